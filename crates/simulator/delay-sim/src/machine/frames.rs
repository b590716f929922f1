//! Finds who has called an operation, by the frame pointers on the stack.

use super::stack::{return_addresses, return_addresses_from};
use crate::wire::{
    ATOMIC, Addresses, CODE_BYTES, Code, HOUSEKEEPING, RUST, Site, UNSAFE,
    executable::{COPIES_MAX, COPY_BYTES},
    mix,
};
use libc::c_void;
use std::{
    cell::Cell,
    hint::select_unpredictable,
    ops::Range,
    ptr,
    sync::{
        OnceLock,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

/// The address of the executable, and whose code each part of it is.
static MAP: OnceLock<(usize, Vec<Code>)> = OnceLock::new();

/// The bytes of the map for the same parts, with marks such as [`HOUSEKEEPING`].
static MARKS: OnceLock<Vec<u8>> = OnceLock::new();
/// The address of the loader's arena, and for each executable there its first site and the bytes of its map.
static PROGRAM_MAPS: OnceLock<(usize, Vec<ProgramMap>)> = OnceLock::new();

type ProgramMap = (u32, &'static [u8]);

const FRAMES_MAX: usize = 256;

/// The execution needs no stacks, so each walk finds an empty one.
static SKIPS_WALKS: AtomicBool = AtomicBool::new(false);

/// In a binary without a map, this many of the innermost calls identify a panic. About ten of them are in std.
const PANIC_FRAMES: usize = 16;

/// The kinds of code that neither end a walk nor change more than its callee, one bit for each.
const PASSED_OVER: u32 = 1 << Code::Glue as u32 | 1 << Code::Cleanup as u32 | 1 << Code::Primitive as u32;

/// The same once the caller is known, when the walk only looks for the user's code.
const PASSED_OVER_BEYOND_CALLER: u32 = PASSED_OVER | 1 << Code::Crate as u32 | 1 << Code::Drop as u32;

/// The main thread, and the start and size of its stack.
static MAIN_STACK: OnceLock<(libc::pthread_t, usize, usize)> = OnceLock::new();

thread_local! {
    /// The addresses of this thread's stack.
    static STACK: Cell<(usize, usize)> = const { Cell::new((0, 0)) };
}

#[derive(Clone, Copy)]
pub(crate) struct Call {
    pub(crate) site: Site,
    /// [`Code::Refcount`] or [`Code::Parking`], if it is on behalf of one of these.
    pub(crate) purpose: Option<Code>,
    pub(crate) is_logging: bool,
}

impl Call {
    /// Whether the program uses an atomic itself, and not through a lock, a channel or a logger. In optimised code the method is inlined.
    pub(crate) fn is_on_bare_atomic(self) -> bool {
        let Self { site, purpose, is_logging } = self;
        site.caller != 0 && purpose.is_none() && !is_logging && (site.callee == 0 || has_mark(site.callee, ATOMIC))
    }

    /// Whether the caller may be part of an unsafe abstraction.
    pub(crate) fn may_be_unsafe(self) -> bool {
        has_mark(self.site.caller, UNSAFE)
    }
}

/// The start of the executable, and its program headers.
fn headers() -> (usize, &'static [libc::Elf64_Phdr]) {
    /// # Safety
    /// `info` and its headers can be read, and `result` points to the result of the outer function.
    unsafe extern "C" fn first(info: *mut libc::dl_phdr_info, _: usize, result: *mut c_void) -> i32 {
        *result.cast() =
            ((*info).dlpi_addr as usize, std::slice::from_raw_parts((*info).dlpi_phdr, (*info).dlpi_phnum.into()));
        1
    }
    let mut result: (usize, &[libc::Elf64_Phdr]) = (0, &[]);
    // SAFETY: `first` writes a value of this type. The first object is the executable, which is never unloaded.
    unsafe { libc::dl_iterate_phdr(Some(first), (&raw mut result).cast()) };
    result
}

/// The addresses of the executable, with its statics.
pub(crate) fn image() -> Range<usize> {
    let (start, headers) = headers();
    start..start + headers.iter().map(|header| header.p_vaddr + header.p_memsz).max().unwrap_or(0) as usize
}

/// The writable segments of the executable. Parts of those are read-only after relocation.
pub(crate) fn statics() -> Vec<Range<usize>> {
    let (start, headers) = headers();
    let writable = headers.iter().filter(|it| it.p_type == libc::PT_LOAD && it.p_flags & libc::PF_W != 0);
    writable.map(|it| start + it.p_vaddr as usize..start + (it.p_vaddr + it.p_memsz) as usize).collect()
}

pub(crate) fn set_map(map: Vec<u8>) {
    MAP.get_or_init(|| (image().start, map.iter().copied().map(Code::of).collect()));
    MARKS.get_or_init(|| map);
}

pub(crate) fn set_program_maps(arena: usize, maps: Vec<ProgramMap>) {
    PROGRAM_MAPS.get_or_init(|| (arena, maps));
}

fn has_mark(site: u32, mark: u8) -> bool {
    let of_program = PROGRAM_MAPS.get().and_then(|(_, maps)| maps.iter().rfind(|(first, _)| *first <= site).copied());
    let (first, marks) = of_program.unwrap_or((0, MARKS.get().map_or(&[], Vec::as_slice)));
    marks.get((site - first) as usize / CODE_BYTES).is_some_and(|marks| marks & mark != 0)
}

/// The site of an `address` in a program, and whose code is there. All copies of an executable have the same sites.
#[inline]
fn in_program(address: usize) -> Option<(u32, Code)> {
    let (arena, maps) = PROGRAM_MAPS.get()?;
    let offset = address.wrapping_sub(*arena);
    let (first, map) = maps.get(offset / COPY_BYTES / COPIES_MAX)?;
    let marks = map.get(offset % COPY_BYTES / CODE_BYTES)?;
    Some((first + (offset % COPY_BYTES) as u32, Code::of(*marks)))
}

/// From now on, only [`panicking`] looks at the stack.
pub(crate) fn skip_walks() {
    SKIPS_WALKS.store(true, Relaxed);
}

/// The start and the size of this thread's stack.
fn stack_bounds() -> (usize, usize) {
    let (mut start, mut bytes) = (ptr::null_mut(), 0);
    // SAFETY: the attributes are used only if they were initialised.
    unsafe {
        let mut attributes = std::mem::zeroed();
        if libc::pthread_getattr_np(libc::pthread_self(), &raw mut attributes) == 0 {
            libc::pthread_attr_getstack(&raw const attributes, &raw mut start, &raw mut bytes);
            libc::pthread_attr_destroy(&raw mut attributes);
        }
    }
    (start.expose_provenance(), bytes)
}

/// Learns where the stack of this thread is, and returns its lowest address.
pub(super) fn find_stack() -> usize {
    let (start, bytes) = stack_bounds();
    STACK.set((start, start + bytes));
    start
}

pub(crate) fn remember_main_stack() {
    let (start, bytes) = stack_bounds();
    // SAFETY: it has no preconditions.
    MAIN_STACK.get_or_init(|| (unsafe { libc::pthread_self() }, start, bytes));
}

/// The start and the size of the stack of `thread`, if that is the main thread.
pub(crate) fn main_stack(thread: libc::pthread_t) -> Option<(usize, usize)> {
    MAIN_STACK.get().filter(|(main, _, bytes)| *main == thread && *bytes > 0).map(|(_, start, bytes)| (*start, *bytes))
}

/// The site of the present call.
pub(crate) fn site() -> Site {
    walk().site
}

/// Whether a fault at `address` means that this thread's stack is used up.
pub(crate) fn is_guard(address: usize) -> bool {
    address.abs_diff(STACK.get().0) < 1 << 16
}

/// The return addresses in the executable, innermost first, each with whose code it is.
#[inline(always)]
#[expect(clippy::inline_always, reason = "the frame has to outlive the walk")]
fn callers() -> impl Iterator<Item = (u32, Code)> + Clone {
    let (top, base) = if SKIPS_WALKS.load(Relaxed) { (0, 0) } else { STACK.get() };
    // SAFETY: it is this thread's stack.
    let addresses = unsafe { return_addresses(top..base) };
    classified(addresses)
}

fn classified(addresses: impl Iterator<Item = usize> + Clone) -> impl Iterator<Item = (u32, Code)> + Clone {
    let (start, map) = MAP.get().map_or((0, &[][..]), |(start, map)| (*start, map));
    // A return address lies behind its call.
    let origin = start + 1;
    addresses.filter_map(move |address| {
        let offset = address.wrapping_sub(origin);
        map.get(offset / CODE_BYTES).map(|code| (offset as u32, *code)).or_else(|| in_program(address.wrapping_sub(1)))
    })
}

/// For a signal handler: the place in a dependency whose code was `interrupted`, or has called the interrupted glue; or else 0.
pub(crate) fn running_dependency(interrupted: usize) -> u32 {
    let mut frames = classified([interrupted + 1].into_iter()).chain(callers());
    let innermost = frames.find(|(_, code)| *code >= Code::Primitive);
    innermost.filter(|(_, code)| *code == Code::Crate).map_or(0, |(address, _)| address)
}

/// The call that panics. libtest's hook lies in between, so this looks past what counts as the runtime.
///
/// Without a map of the code, this returns a hash of the innermost calls instead.
pub(crate) fn panicking() -> u32 {
    let (top, base) = STACK.get();
    // SAFETY: it is this thread's stack.
    let addresses = unsafe { return_addresses(top..base) };
    if let Some((start, _)) = MAP.get().filter(|(_, map)| map.is_empty()) {
        let offsets = addresses.filter_map(|address| {
            u32::try_from(address.wrapping_sub(*start)).ok().or_else(|| Some(in_program(address)?.0))
        });
        return offsets.take(PANIC_FRAMES).fold(0, |hash, offset| mix(hash, offset.into())) as u32;
    }
    classified(addresses).find(|(_, code)| *code >= Code::Crate).map_or(0, |(address, _)| address)
}

/// Whose code is the innermost of the program or the runtime, among these return `addresses`. This is [`Code::Glue`] if there is no such
/// code, and `None` in the fast build. Unlike other walks, this one also works in an execution that needs no stacks.
fn innermost_code(addresses: impl Iterator<Item = usize> + Clone) -> Option<Code> {
    MAP.get().filter(|(_, map)| !map.is_empty())?;
    Some(classified(addresses).map(|(_, code)| code).find(|code| *code >= Code::Runtime).unwrap_or(Code::Glue))
}

/// Whose code has made the present call, as [`innermost_code`] defines that.
pub(crate) fn calling_code() -> Option<Code> {
    // SAFETY: it is this thread's stack.
    innermost_code(unsafe { return_addresses(own_stack()) })
}

/// Whether only std's code is left on this thread's stack, from the `instruction` with this `frame` pointer outwards.
pub(crate) fn is_at_root(instruction: usize, frame: usize) -> bool {
    // SAFETY: it is this thread's stack.
    let callers = unsafe { return_addresses_from(frame, own_stack()) };
    innermost_code([instruction].into_iter().chain(callers)) == Some(Code::Glue)
}

/// The calls that have led to the present one, down to the first of the runtime's.
pub(crate) fn stack() -> Addresses {
    stack_of(callers())
}

/// The same from the call that panics.
pub(crate) fn panicking_stack() -> Addresses {
    stack_of(callers().skip_while(|(_, code)| *code < Code::Crate))
}

/// The place in the program that has called the simulator, and its callers. Unlike [`walk`], this looks past `parking_lot_core`.
pub(crate) fn place() -> (Site, Addresses) {
    place_of(callers())
}

/// The site and the stack of the `instruction` at which a signal has interrupted this thread. `frame` is the frame pointer there.
pub(crate) fn interrupted_place(instruction: usize, frame: usize) -> (Site, Addresses) {
    let (top, base) = STACK.get();
    // SAFETY: it is this thread's stack.
    let callers = unsafe { return_addresses_from(frame, top..base) };
    // A panic that aborts passes through libtest's hook, which counts as the runtime.
    let frames = classified([instruction + 1].into_iter().chain(callers));
    place_of(frames.skip_while(|(_, code)| matches!(code, Code::Glue | Code::Runtime)))
}

fn place_of(callers: impl Iterator<Item = (u32, Code)> + Clone) -> (Site, Addresses) {
    let program = callers.clone().take_while(|(_, code)| *code != Code::Runtime);
    let first =
        |is_wanted: fn(Code) -> bool| program.clone().find(|(_, code)| is_wanted(*code)).map(|(address, _)| address);
    let caller = first(|code| code >= Code::Crate).or_else(|| first(|code| code == Code::Drop));
    let site = Site { callee: 0, caller: caller.unwrap_or(0), own: first(|code| code == Code::Own).unwrap_or(0) };
    (site, stack_of(callers))
}

/// Keeps glue only where the user's code calls it, as with `thread::scope`.
fn stack_of(callers: impl Iterator<Item = (u32, Code)>) -> Addresses {
    let (mut stack, mut callers) = (Vec::new(), callers.peekable());
    while let Some((address, code)) = callers.next() {
        if code == Code::Glue && callers.peek().is_none_or(|(_, caller)| *caller != Code::Own) {
            continue;
        }
        stack.push(address);
        if code == Code::Runtime || stack.len() == FRAMES_MAX {
            break;
        }
    }
    Addresses(stack)
}

/// The calls in the user's code that have led to the present one, outermost first.
pub(crate) fn own_calls() -> Vec<u32> {
    let calls = callers().take_while(|(_, code)| *code != Code::Runtime);
    let mut own: Vec<u32> = calls.filter(|(_, code)| *code == Code::Own).map(|(address, _)| address).collect();
    own.reverse();
    own
}

/// The calls in the user's code that have led to the present panic, outermost first.
pub(crate) fn panicking_calls() -> Vec<u32> {
    let calls = callers().skip_while(|(_, code)| *code < Code::Crate).take_while(|(_, code)| *code != Code::Runtime);
    let mut own: Vec<u32> = calls.filter(|(_, code)| *code == Code::Own).map(|(address, _)| address).collect();
    own.reverse();
    own
}

/// Whether the user's code has itself called the dependency's function that is running.
pub(crate) fn is_called_by_own_code() -> bool {
    callers().filter(|(_, code)| *code >= Code::Crate).take(2).any(|(_, code)| code == Code::Own)
}

/// Whether the function that has called the simulator was written in Rust.
pub(crate) fn is_called_by_rust() -> bool {
    callers().next().is_some_and(|(address, _)| has_mark(address, RUST))
}

/// Whether that function belongs to std, or is other glue in Rust.
pub(crate) fn is_called_by_std() -> bool {
    callers().next().is_some_and(|(address, code)| code == Code::Glue && has_mark(address, RUST))
}

/// The addresses of this thread's stack.
pub(crate) fn own_stack() -> Range<usize> {
    STACK.get().0..STACK.get().1
}

/// Whether the present call is part of the drop of a value.
pub(crate) fn is_in_drop() -> bool {
    callers().take_while(|(_, code)| *code != Code::Runtime).any(|(_, code)| matches!(code, Code::Drop | Code::Cleanup))
}

/// Whether the present operation is on the memory of tokio's runtime.
pub(crate) fn is_housekeeping() -> bool {
    callers().take_while(|(_, code)| *code < Code::Crate).any(|(address, _)| has_mark(address, HOUSEKEEPING))
}

/// Whether the user's code or another crate has led to the present call, and not the runtime alone.
pub(crate) fn is_in_program() -> bool {
    callers().take_while(|(_, code)| *code != Code::Runtime).any(|(_, code)| code >= Code::Crate)
}

/// A hash of the calls in the user's code, or else in other crates. There is none for the runtime itself, or a drop.
pub(crate) fn stack_hash() -> Option<u64> {
    stack_hash_without(0)
}

/// The same hash without the `innermost` few of those calls.
pub(crate) fn stack_hash_without(mut innermost: usize) -> Option<u64> {
    let (mut own, mut others) = (None, None);
    for (address, code) in callers().take_while(|(_, code)| *code != Code::Runtime) {
        let hash = match code {
            Code::Drop | Code::Cleanup => return None,
            Code::Own | Code::Crate if innermost > 0 => {
                innermost -= 1;
                continue;
            }
            Code::Own => &mut own,
            Code::Crate => &mut others,
            _ => continue,
        };
        *hash = Some(mix(hash.unwrap_or(0), address.into()));
    }
    own.or(others)
}

/// The innermost call in the user's code and a hash of all those calls, also beyond a `block_on` within a library.
pub(crate) fn own_caller_of_runtime() -> Option<(u32, u64)> {
    let mut own = callers().filter(|(_, code)| *code == Code::Own).map(|(address, _)| address).peekable();
    Some((*own.peek()?, own.fold(0, |hash, address| mix(hash, address.into()))))
}

/// Takes `frames` up to the next one that is not `passed_over`, and returns that with its index. Sets `primitive` to each primitive on the way.
///
/// This loop is the larger part of a step. Glue and primitives come in an order that the processor cannot predict, so one branch
/// serves both. As a function of its own, the loop keeps its state in registers.
#[inline(never)]
fn pass_over(
    frames: &mut (impl Iterator<Item = (usize, (u32, Code))> + Clone),
    passed_over: u32,
    primitive: &mut u32,
) -> Option<(usize, (u32, Code))> {
    let (mut rest, mut last) = (frames.clone(), *primitive);
    let found = rest.find(|(_, (offset, code))| {
        last = select_unpredictable(*code == Code::Primitive, *offset, last);
        1 << *code as u32 & passed_over == 0
    });
    (*frames, *primitive) = (rest, last);
    found
}

/// What the present operation is part of.
pub(crate) fn walk() -> Call {
    let (mut site, mut purpose, mut dropping, mut is_logging) = (Site::default(), None, None, false);
    let (mut frames, mut ignored) = (callers().enumerate(), 0);
    while let Some((depth, (offset, code))) = match site.caller {
        0 => pass_over(&mut frames, PASSED_OVER, &mut site.callee),
        _ => pass_over(&mut frames, PASSED_OVER_BEYOND_CALLER, &mut ignored),
    } {
        let caller = if site.caller == 0 { offset } else { site.caller };
        match code {
            Code::Runtime => break,
            Code::Refcount if depth < 3 => (purpose, site.callee) = (Some(Code::Refcount), offset),
            Code::Parking if site.caller == 0 => return Call { site, purpose: Some(Code::Parking), is_logging },
            Code::Logging => is_logging = true,
            Code::Drop => dropping = dropping.or(Some(Site { caller, ..site })),
            Code::Crate => site.caller = caller,
            Code::Own => return Call { site: Site { caller, own: offset, ..site }, purpose, is_logging },
            Code::Glue | Code::Cleanup | Code::Refcount | Code::Parking | Code::Primitive => {}
        }
    }
    Call { site: dropping.filter(|_| site.caller == 0).unwrap_or(site), purpose, is_logging }
}
