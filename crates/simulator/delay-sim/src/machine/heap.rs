//! The simulator's own memory. If it shared the program's heap, the program's addresses would depend on the text of the schedule,
//! and some programs hash or compare addresses.

use std::{
    alloc::{GlobalAlloc, Layout},
    cell::UnsafeCell,
    hint,
    ops::Range,
    ptr,
    sync::atomic::{AtomicBool, Ordering},
};

/// Only reserved: a page counts once it is touched.
const REGION_BYTES: usize = 3 << 30;

/// The first part of the region is for the server, and the rest for the execution.
const SERVER_BYTES: usize = 1 << 30;
const HUGE_PAGE_BYTES: usize = 2 << 20;

#[global_allocator]
static HEAP: Heap = Heap {
    is_locked: AtomicBool::new(false),
    blocks: UnsafeCell::new(Blocks { start: 0, next: 0, end: 0, free: [0; 64] }),
};

/// Only the thread that has the turn allocates, apart from rare helper threads of glibc. So a spin lock does, at half the cost of a mutex.
struct Heap {
    is_locked: AtomicBool,
    blocks: UnsafeCell<Blocks>,
}

// SAFETY: the blocks are used only under the lock.
unsafe impl Sync for Heap {}

impl Heap {
    #[inline]
    fn with_blocks<T>(&self, work: impl FnOnce(&mut Blocks) -> T) -> T {
        while self.is_locked.swap(true, Ordering::Acquire) {
            hint::spin_loop();
        }
        // SAFETY: this thread holds the lock.
        let result = work(unsafe { &mut *self.blocks.get() });
        self.is_locked.store(false, Ordering::Release);
        result
    }
}

/// A block has a power of two as its size and its alignment.
struct Blocks {
    /// Blocks below this address are the server's, and an execution leaves them as they are.
    start: usize,
    next: usize,
    end: usize,
    /// For each power the first free block, which holds the address of the next; or 0.
    free: [usize; 64],
}

/// The addresses of all blocks.
pub(super) fn region() -> Range<usize> {
    let end = HEAP.with_blocks(|blocks| blocks.end);
    end - REGION_BYTES..end
}

/// Gives an execution an empty heap. That begins with one huge page, where the kernel grants it, which most executions do not exceed.
pub(crate) fn begin_execution() {
    let start = (region().start + SERVER_BYTES).next_multiple_of(HUGE_PAGE_BYTES);
    let used = HEAP.with_blocks(|blocks| blocks.next);
    assert!(used <= start, "an execution would overwrite the memory of the server");
    HEAP.with_blocks(|blocks| (blocks.start, blocks.next, blocks.free) = (start, start, [0; 64]));
    // SAFETY: the advice changes no contents.
    unsafe { libc::madvise(start as *mut _, HUGE_PAGE_BYTES, libc::MADV_HUGEPAGE) };
}

fn power(layout: Layout) -> usize {
    layout.size().max(layout.align()).max(size_of::<usize>()).next_power_of_two().ilog2() as usize
}

// SAFETY: a block is a fresh part of the region, or was freed with the same power; either way it fits the layout and has no other user.
unsafe impl GlobalAlloc for Heap {
    /// # Safety
    /// As for [`GlobalAlloc::alloc`].
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let power = power(layout);
        self.with_blocks(|blocks| {
            let free = blocks.free[power] as *mut usize;
            if !free.is_null() {
                blocks.free[power] = *free;
                return free.cast();
            }
            if blocks.end == 0 {
                let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_NORESERVE;
                let region =
                    libc::mmap(ptr::null_mut(), REGION_BYTES, libc::PROT_READ | libc::PROT_WRITE, flags, -1, 0);
                if region != libc::MAP_FAILED {
                    (blocks.next, blocks.end) = (region as usize, region as usize + REGION_BYTES);
                }
            }
            let start = blocks.next.next_multiple_of(1 << power);
            if start.saturating_add(1 << power) > blocks.end {
                return ptr::null_mut();
            }
            blocks.next = start + (1 << power);
            start as *mut u8
        })
    }

    /// # Safety
    /// `block` has come from this heap with this `layout`, and is not used again.
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        self.with_blocks(|blocks| {
            if block.addr() < blocks.start {
                return;
            }
            let free = &mut blocks.free[power(layout)];
            block.cast::<usize>().write_unaligned(*free);
            *free = block as usize;
        });
    }
}
