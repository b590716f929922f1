//! Puts a process back into the state that it had before `main`, so that it can run the next schedule.
//!
//! A new process for each schedule would spend most of a short test on page faults. Copying back the writable memory takes
//! microseconds, because before `main` there is little of that.
//!
//! Of the state that the kernel holds, the descriptors, the working directory, the file mask and the actions for signals are reset, and
//! new mappings, such as those of jemalloc, are removed. A process is not used again if it has lost a mapping, or if its threads, pending
//! or blocked signals, priority or children differ from those at its start.
//!
//! # Why overwriting all memory is sound
//! Rust has no rule that allows this, so the argument is about the machine. A snapshot holds *all* private writable memory at one
//! moment: the statics of the program, of libc and of the simulator, malloc's heap, and the stacks and thread-locals of the main
//! thread and the donors. After [`Snapshot::restore`], the code that was suspended at that moment goes on, and finds every byte
//! as it left it. No frame of the finished execution is ever resumed, so nothing that points into its memory is used again.
//!
//! Only the restoring code sees memory change under it. Its stack and its data lie in the server's part of the simulator's heap,
//! which the snapshot leaves out and executions leave alone (`heap.rs`). It holds no reference into restored memory that it
//! expects to stay the same, and it allocates nothing between a restore and the next execution.
//!
//! # Conditions
//! - The caller's stack and the copy lie in the simulator's heap. [`Snapshot::take`] checks both.
//! - No other thread runs. A runner is forked with one thread, and [`KernelState::restore`] checks that it still has one.
//! - The mappings are those of the snapshot. [`KernelState::restore`] checks only their total size. Assumed: an execution that
//!   unmaps or protects memory from before `main` does not restore that size by chance.
//! - Assumed: no signal handler runs during a restore. The calls that arm a timer are refused, the profiler's timer is stopped
//!   first, and an execution that has started a child is the last of its process.
//! - Assumed: what a program keeps elsewhere, such as in a shared mapping or in a file outside its temporary directory, does not
//!   change its next execution. That would cost a wrong result and not memory safety. Each reported failure is therefore confirmed
//!   in a new process, and the driver repeats a share of the passing schedules.

use super::heap;
use std::{
    env,
    ffi::CString,
    fs::{self, File},
    hint,
    ops::Range,
    os::{
        fd::AsRawFd as _,
        unix::{ffi::OsStringExt as _, fs::FileExt as _},
    },
    ptr, slice,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
};

/// With more writable memory than this, a new process is quicker than the copy.
const BYTES_MAX: usize = 16 << 20;

const PAGE_BYTES: usize = 4 << 10;

/// Memory is compared in such pieces, and most are unchanged. After a fork, a write would also make the kernel copy the page.
const PIECE_BYTES: usize = 2 << 10;

/// `malloc` holds this much in reserve, so that most executions need no further memory from the kernel. Pages count once touched.
const HEAP_RESERVE_BYTES: i32 = 128 << 20;

/// Larger blocks get mappings of their own, whose zeros cost nothing until they are used.
const HEAP_BLOCK_BYTES_MAX: i32 = 4 << 20;

/// libtest's own thread needs less stack than this.
const MAIN_STACK_BYTES: usize = 256 << 10;

/// The fields of `/proc/self/stat` that have to stay the same, counted from 1: the page faults of children, the priority, the
/// threads, the size of all mappings, and the signals that are pending, blocked, ignored and caught.
const STAT_FIELDS: [usize; 8] = [11, 19, 20, 23, 31, 32, 33, 34];

/// The index of the number of threads in [`STAT_FIELDS`].
const THREADS: usize = 2;

/// The size of the area in which the kernel tells a thread its processor.
const RSEQ_BYTES: usize = 32;

/// The execution has done something that the next one in this process could notice.
static IS_SPENT: AtomicBool = AtomicBool::new(false);

/// The writable memory of the process by address, and the layout of its mappings.
pub(crate) struct Snapshot {
    parts: Vec<(usize, Vec<u8>)>,
    /// The addresses that were not mapped, up to the last mapping.
    gaps: Vec<Range<usize>>,
    heap_end: usize,
}

/// One line of `/proc/self/maps`.
struct Mapping {
    addresses: Range<usize>,
    is_private_and_writable: bool,
}

/// The mappings of this process, in the order of their addresses.
fn mappings() -> Option<Vec<Mapping>> {
    let mapping = |line: &str| {
        let mut fields = line.split(' ');
        let (start, end) = fields.next()?.split_once('-')?;
        let addresses = usize::from_str_radix(start, 16).ok()?..usize::from_str_radix(end, 16).ok()?;
        Some(Mapping { addresses, is_private_and_writable: matches!(fields.next()?, "rw-p" | "rwxp") })
    };
    let text = fs::read("/proc/self/maps").ok()?;
    // The page for old system calls lies in the kernel's half of the addresses.
    String::from_utf8_lossy(&text).lines().filter(|line| !line.ends_with("[vsyscall]")).map(mapping).collect()
}

/// The private, writable memory. Of the main thread's stack, only the part from `stack_pointer` on is in use.
fn writable_memory(mappings: &[Mapping], stack_pointer: usize) -> Vec<Range<usize>> {
    let used = |range: Range<usize>| if range.contains(&stack_pointer) { stack_pointer..range.end } else { range };
    mappings.iter().filter(|it| it.is_private_and_writable).map(|it| used(it.addresses.clone())).collect()
}

/// The unused addresses below each of the `mappings`.
fn gaps(mappings: &[Mapping]) -> Vec<Range<usize>> {
    let starts = [0].into_iter().chain(mappings.iter().map(|it| it.addresses.end));
    starts.zip(mappings).map(|(start, above)| start..above.addresses.start).filter(|gap| !gap.is_empty()).collect()
}

/// The end of `malloc`'s heap, as the kernel has it.
fn heap_end() -> usize {
    // SAFETY: with an invalid address, the call changes nothing.
    unsafe { libc::syscall(libc::SYS_brk, 0) as usize }
}

/// The area of this thread that only the kernel may write, if glibc has registered one.
fn rseq_area() -> Option<Range<usize>> {
    // SAFETY: if glibc has that symbol, it is a constant of this type.
    unsafe {
        let offset = libc::dlsym(libc::RTLD_DEFAULT, c"__rseq_offset".as_ptr()).cast::<isize>().as_ref()?;
        let start = (libc::pthread_self() as usize).wrapping_add_signed(*offset);
        Some(start..start + RSEQ_BYTES)
    }
}

/// Has the kernel map as much of the main thread's stack as an execution will use.
#[inline(never)]
#[expect(clippy::large_stack_arrays, reason = "that is its purpose")]
pub(crate) fn grow_stack() {
    hint::black_box(&mut [0_u8; MAIN_STACK_BYTES]);
}

fn grow_heap() {
    // SAFETY: the options only tune `malloc`, and the block that is freed has just come from it.
    unsafe {
        libc::mallopt(libc::M_MMAP_THRESHOLD, HEAP_BLOCK_BYTES_MAX);
        libc::mallopt(libc::M_TRIM_THRESHOLD, i32::MAX);
        libc::mallopt(libc::M_TOP_PAD, HEAP_RESERVE_BYTES);
        libc::free(hint::black_box(libc::malloc(HEAP_BLOCK_BYTES_MAX as usize / 2)));
    }
}

/// Asks the kernel to back `malloc`'s reserve with huge pages. They are quicker to fill, and a fork copies fewer page tables.
pub(crate) fn use_huge_pages() {
    // SAFETY: the first call only reads the end of the heap, and the advice changes no contents.
    unsafe {
        let reserve = libc::sbrk(0).wrapping_byte_sub(HEAP_RESERVE_BYTES as usize);
        libc::madvise(reserve, HEAP_RESERVE_BYTES as usize, libc::MADV_HUGEPAGE);
    }
}

impl Snapshot {
    /// Copies the memory, apart from the `unused` parts. Returns `None` if there is too much of it.
    ///
    /// # Safety
    /// The main thread is suspended at `stack_pointer`, and all other threads sleep.
    pub(crate) unsafe fn take(stack_pointer: usize, unused: &[Range<usize>]) -> Option<Self> {
        let mappings = mappings()?;
        let mut ranges = writable_memory(&mappings, stack_pointer);
        assert!(
            heap::region().contains(&(&raw const ranges).addr()),
            "a snapshot would overwrite the stack of its caller"
        );
        for hole in unused.iter().cloned().chain([heap::region()]).chain(rseq_area()) {
            let sides = |it: Range<usize>| [it.start..it.end.min(hole.start), it.start.max(hole.end)..it.end];
            ranges = ranges.into_iter().flat_map(sides).filter(|range| !range.is_empty()).collect();
        }
        if ranges.iter().map(ExactSizeIterator::len).sum::<usize>() > BYTES_MAX {
            return None;
        }
        // The reserve needs no copy, because `malloc` assumes nothing about its contents.
        grow_heap();
        let copy = |range: Range<usize>| {
            let mut bytes = Vec::<u8>::with_capacity(range.len());
            assert!(heap::region().contains(&bytes.as_ptr().addr()), "a snapshot would overwrite itself");
            bytes.as_mut_ptr().copy_from(ptr::with_exposed_provenance(range.start), range.len());
            bytes.set_len(range.len());
            (range.start, bytes)
        };
        let (mut gaps, heap_end) = (gaps(&mappings), heap_end());
        for gap in gaps.iter_mut().filter(|gap| gap.contains(&heap_end)) {
            gap.start = heap_end.next_multiple_of(PAGE_BYTES);
        }
        Some(Self { parts: ranges.into_iter().map(copy).collect(), gaps, heap_end })
    }

    /// Removes the mappings that the process has got since the snapshot.
    ///
    /// # Safety
    /// No other thread runs, and the caller next [restores](Self::restore) the memory or ends the process.
    unsafe fn remove_new_mappings(&self) {
        libc::syscall(libc::SYS_brk, self.heap_end);
        for gap in &self.gaps {
            libc::syscall(libc::SYS_munmap, gap.start, gap.len());
        }
    }

    /// Resets all statics and thread-locals, also those of the simulator and of libc.
    ///
    /// # Safety
    /// The conditions at the top of this file hold. The caller next resumes the code that was suspended for the snapshot, and never any
    /// code that has run since.
    pub(crate) unsafe fn restore(&self) {
        let pieces =
            self.parts.iter().flat_map(|(start, bytes)| (*start..).step_by(PIECE_BYTES).zip(bytes.chunks(PIECE_BYTES)));
        for (start, bytes) in pieces {
            let memory = ptr::with_exposed_provenance_mut::<u8>(start);
            if slice::from_raw_parts(memory, bytes.len()) != bytes {
                memory.copy_from(bytes.as_ptr(), bytes.len());
            }
        }
    }
}

/// What the kernel holds for a process that has not run a schedule yet.
pub(crate) struct KernelState {
    stat: File,
    fields: [u64; STAT_FIELDS.len()],
    /// The gaps between the open descriptors, each with its first and last number.
    closed: Vec<(u32, u32)>,
    directory: CString,
    file_mask: libc::mode_t,
    /// The signals whose actions a program can change, with those actions.
    actions: Vec<(i32, libc::sigaction)>,
    signal_stack: libc::stack_t,
}

fn action_for(signal: i32) -> Option<(i32, libc::sigaction)> {
    // SAFETY: zeros are a valid action, and the call writes only that local.
    unsafe {
        let mut action = std::mem::zeroed();
        (libc::sigaction(signal, ptr::null(), &raw mut action) == 0).then_some((signal, action))
    }
}

fn read_fields(stat: &File) -> Option<[u64; STAT_FIELDS.len()]> {
    let mut line = [0; 1024];
    let length = stat.read_at(&mut line, 0).ok()?;
    // The second field is a name in parentheses.
    let rest = str::from_utf8(line[..length].rsplit(|byte| *byte == b')').next()?).ok()?;
    let mut wanted = rest.split(' ').zip(2..).filter(|(_, number)| STAT_FIELDS.contains(number));
    Some(STAT_FIELDS.map(|_| wanted.next().map_or(0, |(field, _)| crate::wire::mix_bytes(0, field))))
}

impl KernelState {
    pub(crate) fn read() -> Option<Self> {
        let stat = File::open("/proc/self/stat").ok()?;
        let number = |entry: fs::DirEntry| entry.file_name().to_str()?.parse::<u32>().ok();
        let mut open: Vec<u32> = fs::read_dir("/proc/self/fd").ok()?.flatten().filter_map(number).collect();
        // SAFETY: the call takes no pointer.
        let exists = |fd: u32| unsafe { libc::fcntl(fd as i32, libc::F_GETFD) } >= 0;
        // One of these was for the listing.
        open.retain(|fd| *fd == stat.as_raw_fd() as u32 || exists(*fd));
        open.sort_unstable();
        let ends = open.iter().skip(1).map(|next| next - 1).chain([u32::MAX]);
        let closed = open.iter().map(|fd| fd + 1).zip(ends).filter(|(first, last)| first <= last).collect();
        // SAFETY: neither call has preconditions.
        let file_mask = unsafe {
            let mask = libc::umask(0);
            libc::umask(mask);
            mask
        };
        let directory = CString::new(env::current_dir().ok()?.into_os_string().into_vec()).ok()?;
        let actions = (1..=libc::SIGRTMAX()).filter_map(action_for).collect();
        let mut signal_stack = libc::stack_t { ss_sp: ptr::null_mut(), ss_flags: 0, ss_size: 0 };
        // SAFETY: the call writes only that local.
        unsafe { libc::sigaltstack(ptr::null(), &raw mut signal_stack) };
        Some(Self { fields: read_fields(&stat)?, stat, closed, directory, file_mask, actions, signal_stack })
    }

    /// Returns whether the process is in this state again.
    ///
    /// # Safety
    /// No code that owns a descriptor or a mapping which the process has got since [`Self::read`] is going to run again. The `snapshot`
    /// is that of this process.
    pub(crate) unsafe fn restore(&self, snapshot: &Snapshot) -> bool {
        libc::umask(self.file_mask);
        let close = |(first, last): &(u32, u32)| libc::syscall(libc::SYS_close_range, *first, *last, 0) == 0;
        if !self.closed.iter().all(close) || libc::chdir(self.directory.as_ptr()) != 0 {
            return false;
        }
        // A further thread may use a new mapping.
        let Some(fields) = read_fields(&self.stat).filter(|it| it[THREADS] == self.fields[THREADS]) else {
            return false;
        };
        if fields == self.fields {
            return true;
        }
        for (signal, action) in &self.actions {
            // The process has had this action before, and the snapshot brings back the memory that its handler uses.
            libc::sigaction(*signal, action, ptr::null_mut());
        }
        libc::sigaltstack(&raw const self.signal_stack, ptr::null_mut());
        snapshot.remove_new_mappings();
        read_fields(&self.stat) == Some(self.fields)
    }
}

/// Keeps this process from running another execution.
pub(crate) fn spend() {
    IS_SPENT.store(true, Relaxed);
}

pub(crate) fn is_spent() -> bool {
    IS_SPENT.load(Relaxed)
}
