//! Puts a process back into the state that it had before `main`, so that it can run the next schedule.
//!
//! A new process for each schedule would spend most of a short test on page faults. Copying back the writable memory takes
//! microseconds, because before `main` there is little of that.
//!
//! Of the state that the kernel holds, the descriptors, the working directory and the file mask are reset. A process is not used
//! again if its mappings, threads, signals, priority or children differ from those at its start.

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
};

/// With more writable memory than this, a new process is quicker than the copy.
const BYTES_MAX: usize = 16 << 20;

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

/// The size of the area in which the kernel tells a thread its processor.
const RSEQ_BYTES: usize = 32;

/// The writable memory of the process, by address.
pub(super) struct Snapshot(Vec<(usize, Vec<u8>)>);

/// The private, writable mappings. Of the main thread's stack, only the part from `stack_pointer` on is in use.
fn writable_memory(stack_pointer: usize) -> Option<Vec<Range<usize>>> {
    let range = |line: &str| {
        let (start, end) = line.split(' ').next()?.split_once('-')?;
        let range = usize::from_str_radix(start, 16).ok()?..usize::from_str_radix(end, 16).ok()?;
        Some(if range.contains(&stack_pointer) { stack_pointer..range.end } else { range })
    };
    let is_writable = |line: &&str| matches!(line.split(' ').nth(1), Some("rw-p" | "rwxp"));
    String::from_utf8_lossy(&fs::read("/proc/self/maps").ok()?).lines().filter(is_writable).map(range).collect()
}

/// The area of this thread that only the kernel may write, if glibc has registered one.
unsafe fn rseq_area() -> Option<Range<usize>> {
    let offset = libc::dlsym(libc::RTLD_DEFAULT, c"__rseq_offset".as_ptr()).cast::<isize>().as_ref()?;
    let start = (libc::pthread_self() as usize).wrapping_add_signed(*offset);
    Some(start..start + RSEQ_BYTES)
}

/// Has the kernel map as much of the main thread's stack as an execution will use.
#[inline(never)]
#[expect(clippy::large_stack_arrays, reason = "that is its purpose")]
pub(super) fn grow_stack() {
    hint::black_box(&mut [0_u8; MAIN_STACK_BYTES]);
}

unsafe fn grow_heap() {
    libc::mallopt(libc::M_MMAP_THRESHOLD, HEAP_BLOCK_BYTES_MAX);
    libc::mallopt(libc::M_TRIM_THRESHOLD, i32::MAX);
    libc::mallopt(libc::M_TOP_PAD, HEAP_RESERVE_BYTES);
    libc::free(hint::black_box(libc::malloc(HEAP_BLOCK_BYTES_MAX as usize / 2)));
}

impl Snapshot {
    /// Copies the memory, apart from the `unused` parts. The main thread is suspended at `stack_pointer`, the caller runs on a
    /// stack in the simulator's heap, and all other threads sleep.
    pub(super) unsafe fn take(stack_pointer: usize, unused: &[Range<usize>]) -> Option<Self> {
        let mut ranges = writable_memory(stack_pointer)?;
        for hole in unused.iter().cloned().chain([heap::region()]).chain(rseq_area()) {
            let sides = |it: Range<usize>| [it.start..it.end.min(hole.start), it.start.max(hole.end)..it.end];
            ranges = ranges.into_iter().flat_map(sides).filter(|range| !range.is_empty()).collect();
        }
        if ranges.iter().map(ExactSizeIterator::len).sum::<usize>() > BYTES_MAX {
            return None;
        }
        // The reserve needs no copy, because `malloc` assumes nothing about its contents.
        grow_heap();
        let mut parts: Vec<_> = ranges.into_iter().map(|range| (range.start, vec![0; range.len()])).collect();
        for (start, bytes) in &mut parts {
            bytes.as_mut_ptr().copy_from(ptr::with_exposed_provenance(*start), bytes.len());
        }
        Some(Self(parts))
    }

    /// Resets all statics and thread-locals, also those of the simulator and of libc.
    pub(super) unsafe fn restore(&self) {
        let pieces =
            self.0.iter().flat_map(|(start, bytes)| (*start..).step_by(PIECE_BYTES).zip(bytes.chunks(PIECE_BYTES)));
        for (start, bytes) in pieces {
            let memory = ptr::with_exposed_provenance_mut::<u8>(start);
            if slice::from_raw_parts(memory, bytes.len()) != bytes {
                memory.copy_from(bytes.as_ptr(), bytes.len());
            }
        }
    }
}

/// What the kernel holds for a process that has not run a schedule yet.
pub(super) struct KernelState {
    stat: File,
    fields: [u64; STAT_FIELDS.len()],
    /// The gaps between the open descriptors, each with its first and last number.
    closed: Vec<(u32, u32)>,
    directory: CString,
    file_mask: libc::mode_t,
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
    pub(super) unsafe fn read() -> Option<Self> {
        let stat = File::open("/proc/self/stat").ok()?;
        let number = |entry: fs::DirEntry| entry.file_name().to_str()?.parse::<u32>().ok();
        let mut open: Vec<u32> = fs::read_dir("/proc/self/fd").ok()?.flatten().filter_map(number).collect();
        // One of these was for the listing.
        open.retain(|fd| *fd == stat.as_raw_fd() as u32 || libc::fcntl(*fd as i32, libc::F_GETFD) >= 0);
        open.sort_unstable();
        let ends = open.iter().skip(1).map(|next| next - 1).chain([u32::MAX]);
        let closed = open.iter().map(|fd| fd + 1).zip(ends).filter(|(first, last)| first <= last).collect();
        let file_mask = libc::umask(0);
        libc::umask(file_mask);
        let directory = CString::new(env::current_dir().ok()?.into_os_string().into_vec()).ok()?;
        Some(Self { fields: read_fields(&stat)?, stat, closed, directory, file_mask })
    }

    /// Returns whether the process is in this state again.
    pub(super) unsafe fn restore(&self) -> bool {
        libc::umask(self.file_mask);
        self.closed.iter().all(|(first, last)| libc::syscall(libc::SYS_close_range, *first, *last, 0) == 0)
            && libc::chdir(self.directory.as_ptr()) == 0
            && read_fields(&self.stat) == Some(self.fields)
    }
}
