//! One copy of an executable in memory. `mod.rs` says why all of this is sound.

use crate::wire::executable::{Executable, Segment};
use libc::{MAP_ANONYMOUS, MAP_FIXED, MAP_PRIVATE, PROT_EXEC, PROT_READ, PROT_WRITE, c_void};
use std::{
    fs::{self, File},
    io,
    ops::Range,
    os::fd::AsRawFd as _,
    ptr, slice,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
};

const PAGE_BYTES: usize = 4096;

/// The bytes of `.eh_frame_hdr` before its table.
const UNWIND_HEADER_BYTES: usize = 12;

fn page_start(address: usize) -> usize {
    address - address % PAGE_BYTES
}

/// A slot of the arena. The executable comes first, and then the *pristine* statics, as they are after relocation.
#[derive(Clone, Copy)]
pub(crate) struct Image {
    pub(crate) executable: &'static Executable,
    pub(crate) base: usize,
    pub(super) is_mapped: &'static AtomicBool,
}

impl Image {
    fn at<T>(self, address: usize) -> *mut T {
        ptr::with_exposed_provenance_mut(self.base + address)
    }

    /// The addresses of the code and the statics.
    pub(crate) fn range(self) -> Range<usize> {
        self.base..self.base + self.executable.end()
    }

    /// The addresses of the statics that a program can change.
    pub(crate) fn statics_range(self) -> Range<usize> {
        self.base + self.statics().next().map_or(0, |(data, _)| data.start)..self.range().end
    }

    /// Maps the pages of a `range` of addresses, from an offset in a `file` or else as zeros.
    ///
    /// # Safety
    /// Nothing uses those pages.
    unsafe fn map(self, range: Range<usize>, protection: i32, file: Option<(&File, usize)>) -> io::Result<()> {
        let (start, end) = (page_start(range.start), range.end.next_multiple_of(PAGE_BYTES));
        let (flags, fd, offset) =
            file.map_or((MAP_ANONYMOUS, -1, 0), |(file, offset)| (0, file.as_raw_fd(), page_start(offset)));
        let map =
            || libc::mmap(self.at(start), end - start, protection, flags | MAP_PRIVATE | MAP_FIXED, fd, offset as i64);
        if end > start && map() == libc::MAP_FAILED { Err(io::Error::last_os_error()) } else { Ok(()) }
    }

    /// For each writable segment: the part that a program can change and that comes from the file, and the pages of zeros after that.
    fn statics(self) -> impl Iterator<Item = (Range<usize>, Range<usize>)> {
        self.executable.segments.iter().filter(|segment| segment.is_writable).map(move |segment| {
            let middle = (segment.address + segment.file_bytes).next_multiple_of(PAGE_BYTES);
            let start = segment.address.max(page_start(self.executable.layout.statics)).min(middle);
            (start..middle, middle..segment.address + segment.memory_bytes)
        })
    }

    fn pristine(self, address: usize) -> usize {
        self.executable.end().next_multiple_of(PAGE_BYTES) + address
    }

    /// Maps the executable, and applies its relocations. `imports` has an address for each of its imports.
    ///
    /// # Safety
    /// No program uses this copy.
    unsafe fn load(self, imports: &[usize]) -> io::Result<()> {
        let file = File::open(self.executable.file(Executable::IMAGE))?;
        for &Segment { address, offset, file_bytes, memory_bytes, is_writable, is_code } in &self.executable.segments {
            let protection = PROT_READ | if is_writable { PROT_WRITE } else { 0 } | if is_code { PROT_EXEC } else { 0 };
            let (end, next_page) = (address + file_bytes, (address + file_bytes).next_multiple_of(PAGE_BYTES));
            self.map(address..end, protection, Some((&file, offset)))?;
            if memory_bytes > file_bytes {
                self.at::<u8>(end).write_bytes(0, next_page - end);
                self.map(next_page..address + memory_bytes, protection, None)?;
            }
        }
        let pointers = fs::read(self.executable.file(Executable::POINTERS))?;
        for [address, target] in pointers.as_chunks().0.as_chunks().0.iter().map(|pair| pair.map(usize::from_le_bytes))
        {
            self.at::<usize>(address).write_unaligned(self.base.wrapping_add(target));
        }
        for (import, value) in self.executable.imports.iter().zip(imports) {
            self.at::<usize>(import.address).write_unaligned(*value);
        }
        for (data, _) in self.statics() {
            self.map(self.pristine(data.start)..self.pristine(data.end), PROT_READ | PROT_WRITE, None)?;
            self.at::<u8>(self.pristine(data.start)).copy_from_nonoverlapping(self.at(data.start), data.len());
        }
        Ok(())
    }

    /// Makes this copy ready for a new program. `imports` has an address for each import of the executable.
    ///
    /// # Safety
    /// No thread of an earlier program of this copy will run again.
    pub(crate) unsafe fn reset(self, imports: &[usize]) -> io::Result<()> {
        if !self.is_mapped.load(Relaxed) {
            return self.load(imports).map(|()| self.is_mapped.store(true, Relaxed));
        }
        self.statics().try_for_each(|(data, zeros)| {
            self.at::<u8>(data.start).copy_from_nonoverlapping(self.at(self.pristine(data.start)), data.len());
            self.map(zeros, PROT_READ | PROT_WRITE, None)
        })
    }

    /// Gives the calling thread the thread-locals of this copy.
    ///
    /// # Safety
    /// The copy is mapped. The calling thread is new, and will run no code of any other executable.
    pub(crate) unsafe fn take_thread(self) {
        let layout = self.executable.layout;
        let block = ptr::with_exposed_provenance_mut::<u8>(libc::pthread_self() as usize - layout.tls_offset);
        block.write_bytes(0, layout.tls_offset);
        block.copy_from_nonoverlapping(self.at(layout.tls_template), layout.tls_template_bytes);
    }

    /// The addresses of the functions that run before `main`, and of those that run at the exit.
    ///
    /// # Safety
    /// The copy is mapped.
    pub(crate) unsafe fn constructors_and_destructors(self) -> [&'static [usize]; 2] {
        let layout = self.executable.layout;
        [(layout.constructors, layout.constructor_count), (layout.destructors, layout.destructor_count)]
            .map(|(address, count)| slice::from_raw_parts(self.at::<usize>(address), count))
    }

    /// The start of the function that holds `instruction`, and its entry in `.eh_frame`.
    ///
    /// # Safety
    /// The copy is mapped.
    pub(crate) unsafe fn unwind_entry(self, instruction: usize) -> Option<(usize, *const c_void)> {
        let layout = self.executable.layout;
        let table = slice::from_raw_parts(
            self.at::<[i32; 2]>(layout.unwind_header + UNWIND_HEADER_BYTES),
            layout.unwind_entries,
        );
        let address = |offset: i32| (self.base + layout.unwind_header).wrapping_add_signed(offset as isize);
        let [start, entry] =
            table[table.partition_point(|[start, _]| address(*start) <= instruction).checked_sub(1)?];
        Some((address(start), ptr::with_exposed_provenance(address(entry))))
    }
}
