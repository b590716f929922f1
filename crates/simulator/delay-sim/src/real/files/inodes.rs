//! Holds on to the files and directories that a crash may have to restore, also after they were renamed or removed.

use crate::{
    devices::disk::{BLOCK_BYTES, Image, Inode, crash::Status},
    machine::errno::errno,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::{CString, OsStr},
    fs::File,
    io,
    ops::Range,
    os::{
        fd::{AsRawFd as _, FromRawFd as _},
        unix::{
            ffi::OsStrExt as _,
            fs::{FileExt as _, MetadataExt as _, OpenOptionsExt as _},
        },
    },
    path::{Path, PathBuf},
};

/// Unneeded handles are closed once there are this many, or twice as many as were needed the last time.
const HANDLES_MIN: usize = 16;

/// From this many handles on, the limit on descriptors is raised, so that the program keeps its share.
const HANDLES_WITHIN_LIMIT: usize = 128;

/// At most this many blocks of a file are remembered. A change to more blocks reads the real file.
const REMEMBERED_BLOCKS_MAX: usize = 64;

#[derive(Default)]
pub(crate) struct Inodes {
    /// Opened with `O_PATH`. An inode's number is not reused while it has a handle.
    handles: BTreeMap<Inode, File>,
    /// The files whose handles have been opened again for reading.
    readable: BTreeSet<Inode>,
    /// The length and some blocks of the files that only recorded calls can change.
    contents: BTreeMap<Inode, Image>,
    needed: usize,
    is_limit_raised: bool,
}

/// A path that leads to the inode of `fd`, whatever has become of its name.
pub(crate) fn descriptor_path(fd: i32) -> PathBuf {
    format!("/proc/self/fd/{fd}").into()
}

/// The descriptor whose [`descriptor_path`] is `path`.
pub(crate) fn descriptor_of(path: &Path) -> Option<i32> {
    path.to_str()?.strip_prefix("/proc/self/fd/")?.parse().ok()
}

fn raise_descriptor_limit() {
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: both calls get a pointer to a local.
    unsafe {
        if libc::getrlimit(libc::RLIMIT_NOFILE, &raw mut limit) == 0 {
            limit.rlim_cur = limit.rlim_max;
            libc::setrlimit(libc::RLIMIT_NOFILE, &raw const limit);
        }
    }
}

impl Inodes {
    pub(super) fn raise_limit_once(&mut self) {
        if !std::mem::replace(&mut self.is_limit_raised, true) {
            raise_descriptor_limit();
        }
    }

    fn keep(&mut self, handle: File) -> io::Result<Inode> {
        let metadata = handle.metadata()?;
        let inode = (metadata.dev(), metadata.ino());
        self.handles.entry(inode).or_insert(handle);
        if self.handles.len() == HANDLES_WITHIN_LIMIT {
            self.raise_limit_once();
        }
        Ok(inode)
    }

    /// Remembers that a held `file` has just been created.
    pub(super) fn remember_empty(&mut self, file: Inode) {
        self.contents.extend(self.handles.contains_key(&file).then(|| (file, Image::default())));
    }

    pub(super) fn hold(&mut self, path: &Path) -> io::Result<Inode> {
        self.keep(File::options().read(true).custom_flags(libc::O_PATH).open(path)?)
    }

    /// The same for a `path` that leads to `inode`. That takes no system call if the inode is held already.
    pub(super) fn hold_known(&mut self, path: &Path, inode: Inode) -> io::Result<Inode> {
        if self.handles.contains_key(&inode) { Ok(inode) } else { self.hold(path) }
    }

    /// Holds the inode that has this `name`, if there is one. A symbolic link is not followed.
    pub(super) fn look_up(&mut self, directory: Inode, name: &OsStr) -> io::Result<Option<Inode>> {
        let (name, flags) = (CString::new(name.as_bytes())?, libc::O_PATH | libc::O_NOFOLLOW | libc::O_CLOEXEC);
        // SAFETY: the name is a C string.
        match unsafe { libc::openat(self.handle(directory).as_raw_fd(), name.as_ptr(), flags) } {
            -1 if errno() == libc::ENOENT => Ok(None),
            -1 => Err(io::Error::last_os_error()),
            // SAFETY: the descriptor is new.
            fd => self.keep(unsafe { File::from_raw_fd(fd) }).map(Some),
        }
    }

    pub(super) fn handle(&self, inode: Inode) -> &File {
        &self.handles[&inode]
    }

    pub(super) fn descriptors(&self) -> BTreeSet<i32> {
        self.handles.values().map(File::as_raw_fd).collect()
    }

    pub(super) fn path(&self, inode: Inode) -> PathBuf {
        descriptor_path(self.handle(inode).as_raw_fd())
    }

    pub(super) fn retain(&mut self, needed: impl FnOnce() -> BTreeSet<Inode>) {
        if self.handles.len() >= HANDLES_MIN.max(2 * self.needed) {
            let needed = needed();
            self.handles.retain(|inode, _| needed.contains(inode));
            self.readable.retain(|inode| needed.contains(inode));
            self.contents.retain(|inode, _| needed.contains(inode));
            self.needed = needed.len();
        }
    }

    pub(super) fn status(&self, inode: Inode) -> io::Result<Status> {
        let metadata = self.handle(inode).metadata()?;
        Ok(Status {
            links: if metadata.is_dir() { metadata.nlink().min(1) } else { metadata.nlink() },
            length: metadata.len(),
        })
    }

    /// Opens and closes a `file` that was just truncated to zero bytes, which saves a slow write to the real disk.
    ///
    /// After such a truncation, ext4 flushes the file at its next `close` (`auto_da_alloc`), and deleting the file waits for the flush.
    /// This `close` comes while there is nothing to flush.
    pub(super) fn cancel_flush_on_close(&self, file: Inode) {
        drop(File::open(self.path(file)));
    }

    /// Files may have changed in a way that was not recorded.
    pub(super) fn forget_contents(&mut self) {
        self.contents.clear();
    }

    pub(super) fn remembered_length(&self, file: Inode) -> Option<u64> {
        self.contents.get(&file).map(|image| image.length)
    }

    /// Remembers an `image` of some part of `file` after a change to that part.
    pub(super) fn remember(&mut self, file: Inode, image: Image) {
        let known = self.contents.entry(file).or_default();
        known.truncate(image.length);
        known.blocks.extend(image.blocks);
        if known.blocks.len() > REMEMBERED_BLOCKS_MAX {
            known.blocks.clear();
        }
    }

    /// As [`Self::image`], but without a system call if those `bytes` are remembered.
    pub(super) fn remembered_image(&mut self, file: Inode, bytes: Range<u64>) -> io::Result<Image> {
        let remembered = self.contents.get(&file).and_then(|Image { length, blocks }| {
            let indices = bytes.start / BLOCK_BYTES..bytes.end.min(*length).div_ceil(BLOCK_BYTES);
            let blocks = indices.map(|index| Some((index, blocks.get(&index)?.clone()))).collect::<Option<_>>()?;
            Some(Image { length: *length, blocks })
        });
        remembered.map_or_else(|| self.image(file, bytes), Ok)
    }

    /// Reads the length of `file`, and the blocks that overlap `bytes`.
    pub(super) fn image(&mut self, file: Inode, bytes: Range<u64>) -> io::Result<Image> {
        if !self.readable.contains(&file) {
            // The handle keeps its number, so that the program's descriptors keep theirs.
            let (reader, handle) = (File::open(self.path(file))?, self.handle(file));
            // SAFETY: both descriptors are open and belong to the simulator.
            if unsafe { libc::dup3(reader.as_raw_fd(), handle.as_raw_fd(), libc::O_CLOEXEC) } < 0 {
                return Err(io::Error::last_os_error());
            }
            self.readable.insert(file);
        }
        read_image(self.handle(file), bytes)
    }
}

/// Reads the blocks that overlap `bytes`. In a long range, holes are skipped, since logs are often large and sparse.
pub(super) fn read_image(file: &File, bytes: Range<u64>) -> io::Result<Image> {
    let is_short = bytes.end.saturating_sub(bytes.start) <= BLOCK_BYTES;
    let mut image = Image { length: file.metadata()?.len(), blocks: BTreeMap::new() };
    let mut offset = bytes.start - bytes.start % BLOCK_BYTES;
    while offset < bytes.end.min(image.length) {
        // SAFETY: the descriptor is open.
        let seek_data = || unsafe { libc::lseek64(file.as_raw_fd(), offset as i64, libc::SEEK_DATA) };
        let data = if is_short { offset as i64 } else { seek_data() };
        let start = match u64::try_from(data) {
            Ok(data) => data - data % BLOCK_BYTES,
            Err(_) if errno() == libc::ENXIO => break,
            Err(_) => offset,
        };
        if start < bytes.end {
            let mut block = vec![0; BLOCK_BYTES.min(image.length - start) as usize];
            file.read_exact_at(&mut block, start)?;
            image.blocks.insert(start / BLOCK_BYTES, block);
        }
        offset = start + BLOCK_BYTES;
    }
    Ok(image)
}
