//! Maps copies of the workspace's executables into this process, so that a child process can run inside the simulation.
//! Start with [`Loader`] in this file. `image.rs` is one copy in memory.
//!
//! Each running program (`wire/executable.rs`) has a copy of its own, with its own statics, std and tokio. libc and the simulator are
//! shared. cargo-delay has read the ELF file, and has refused whatever this loader does not know
//! (`crates/simulator/delay-binaries/src/loading.rs`).
//!
//! # Why this is sound
//! **Addresses.** The server reserves one range, the *arena*, with a slot for each possible copy. Only this module maps memory there.
//! The executable is position-independent, and all its relocations are applied before its code runs.
//!
//! **Snapshots.** The arena is empty and not writable when the snapshot is taken, so a restore leaves the arena alone. A copy
//! therefore stays mapped for all later executions of a runner. The record of the mapped copies is in the server's part of the
//! simulator's heap, which a restore leaves alone too, and which a fork copies together with the mappings. Each program begins with
//! [`Image::reset`], so it finds nothing of an earlier program.
//!
//! **Thread-locals.** An executable expects its thread-locals directly below the thread pointer, where those of the test binary lie. A
//! thread of a program never runs code of the test binary, so [`Image::take_thread`] overwrites that memory. The program may need more
//! room than the test. So a library of unused thread-locals is preloaded first, which glibc puts directly below the test's own.
//! [`Loader::new`] measures that no other library has thread-locals there.
//!
//! # Conditions
//! - A copy serves one program at a time, and no thread of its earlier program runs again (`turns/programs.rs`).
//! - The test binary does not replace `malloc`, which would be its own code on a program's thread. [`Loader::new`] checks that.
//! - Assumed: no signal handler of the test binary uses a thread-local. A real signal can interrupt any thread.
//! - Assumed: a `pthread_t` is the thread pointer, as in glibc on x86-64.
#![expect(unsafe_code, unsafe_op_in_unsafe_fn, reason = "see above")]
#![expect(clippy::cast_possible_wrap, reason = "libc mixes signed and unsigned sizes")]

mod image;
mod symbols;

use crate::wire::executable::{COPIES_MAX, COPY_BYTES, Executable};
pub(crate) use image::Image;
use libc::c_void;
use std::{
    fs::{self, File},
    io,
    ops::Range,
    os::{
        fd::AsRawFd as _,
        unix::fs::{FileExt as _, MetadataExt as _},
    },
    path::Path,
    ptr, slice,
    sync::{
        OnceLock,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};
pub(crate) use symbols::resolve;

/// Where the arena lies if those addresses are free. That is far from all other mappings, which so keep their addresses.
const ARENA_HINT: usize = 0x3000_0000_0000;

/// Two files of the same length count as the same executable if so many bytes at both ends are equal. The start has the build id.
const COMPARED_BYTES: u64 = 64 << 10;

static LOADER: OnceLock<Loader> = OnceLock::new();

pub(crate) struct Loader {
    pub(crate) executables: Vec<Executable>,
    pub(crate) arena: Range<usize>,
    /// For each slot of the arena, whether its copy is mapped and relocated.
    is_mapped: Vec<AtomicBool>,
}

impl Loader {
    /// Makes the loader for these `executables`. `test` holds the addresses of the test binary, and `padding` is the path of the
    /// library of unused thread-locals.
    ///
    /// # Safety
    /// The caller is the server, before its snapshot.
    pub(crate) unsafe fn new(mut executables: Vec<Executable>, test: &Range<usize>, padding: &[u8]) -> &'static Self {
        let (slots, flags) =
            (executables.len() * COPIES_MAX, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_NORESERVE);
        let start =
            libc::mmap(ptr::without_provenance_mut(ARENA_HINT), slots * COPY_BYTES, libc::PROT_NONE, flags, -1, 0);
        let arena =
            if start == libc::MAP_FAILED { 0..0 } else { start.expose_provenance()..start.addr() + slots * COPY_BYTES };
        let (room, malloc) = (symbols::room_for_thread_locals(padding), libc::malloc as *const () as usize);
        for executable in executables.iter_mut().filter(|it| it.obstacle.is_none()) {
            let obstacle = match executable.layout {
                _ if arena.is_empty() => "does not fit under the limit on virtual memory",
                _ if test.contains(&malloc) => "would use the `malloc` that the test binary has replaced",
                layout if layout.tls_offset > room => "has no room for its thread-locals",
                _ => continue,
            };
            executable.obstacle = Some(obstacle.to_owned());
        }
        // A library that is loaded during an execution ends its runner, and this one is common and small.
        if executables.iter().any(|it| it.libraries.iter().any(|name| name == "libm.so.6")) {
            libc::dlopen(c"libm.so.6".as_ptr(), libc::RTLD_NOW | libc::RTLD_GLOBAL);
        }
        LOADER.get_or_init(|| Self { executables, arena, is_mapped: (0..slots).map(|_| false.into()).collect() })
    }

    /// The loader, if the workspace has executables.
    #[inline]
    pub(crate) fn get() -> Option<&'static Self> {
        LOADER.get()
    }

    /// The index of the executable at a canonical `path`. A test may also have linked or copied the executable.
    pub(crate) fn identify(&self, path: &Path) -> Option<usize> {
        let by_path = self.executables.iter().position(|it| Path::new(&it.origin.path) == path);
        by_path.or_else(|| {
            self.executables.iter().position(|it| is_same_file(path, &it.file(Executable::IMAGE)).unwrap_or(false))
        })
    }

    /// The place of one `copy` of the executable with this `index`, whether it is mapped or not.
    pub(crate) fn image(&'static self, index: usize, copy: usize) -> Image {
        let slot = index * COPIES_MAX + copy;
        Image {
            executable: &self.executables[index],
            base: self.arena.start + slot * COPY_BYTES,
            is_mapped: &self.is_mapped[slot],
        }
    }

    /// The mapped copy that holds `address`.
    pub(crate) fn image_at(&'static self, address: usize) -> Option<Image> {
        let slot = address.wrapping_sub(self.arena.start) / COPY_BYTES;
        self.is_mapped.get(slot)?.load(Relaxed).then(|| self.image(slot / COPIES_MAX, slot % COPIES_MAX))
    }
}

fn is_same_file(one: &Path, other: &Path) -> io::Result<bool> {
    let length = fs::metadata(one)?.size();
    if length != fs::metadata(other)?.size() {
        return Ok(false);
    }
    let ends = |path: &Path| {
        let (file, mut ends) = (File::open(path)?, [0; 2].map(|zero| vec![zero; length.min(COMPARED_BYTES) as usize]));
        file.read_exact_at(&mut ends[0], 0)?;
        file.read_exact_at(&mut ends[1], length.saturating_sub(COMPARED_BYTES)).map(|()| ends)
    };
    Ok(ends(one)? == ends(other)?)
}

/// The contents of a file that cargo-delay has written. Only the pages that are used are ever read.
pub(crate) fn map_for_good(path: &Path) -> io::Result<&'static [u8]> {
    let file = File::open(path)?;
    let length @ 1.. = file.metadata()?.len() as usize else { return Ok(&[]) };
    // SAFETY: the mapping is never removed. cargo-delay replaces its files, and never changes one in place.
    unsafe {
        let start: *mut c_void =
            libc::mmap(ptr::null_mut(), length, libc::PROT_READ, libc::MAP_PRIVATE, file.as_raw_fd(), 0);
        if start == libc::MAP_FAILED {
            Err(io::Error::last_os_error())
        } else {
            Ok(slice::from_raw_parts(start.cast(), length))
        }
    }
}
