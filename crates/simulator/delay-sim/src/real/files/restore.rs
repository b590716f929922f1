//! Puts the real files into the state that a crash has left.
//!
//! This is the only code in which the simulator itself changes the test's files. It changes none that belongs to the user.

use super::{
    WHOLE,
    inodes::{Inodes, read_image},
};
use crate::{
    devices::disk::{BLOCK_BYTES, Cell, Inode, Value},
    real::guard,
};
use std::{
    collections::BTreeMap,
    ffi::{CString, OsStr},
    fs::{self, File, Permissions},
    io,
    os::{
        fd::AsRawFd as _,
        unix::{
            ffi::OsStrExt as _,
            fs::{FileExt as _, MetadataExt as _, symlink},
        },
    },
    path::{Path, PathBuf},
};

/// Begins the name that a file has while it is set aside.
const ASIDE: &str = ".delay-restores-";

/// Gives each of the `cells` its value.
pub(crate) fn restore(inodes: &mut Inodes, cells: &[(&Cell, &Value)], sector_bytes: u64) -> io::Result<()> {
    let (mut files, mut names) = (BTreeMap::<Inode, (Vec<_>, Option<u64>)>::new(), Vec::new());
    for cell in cells {
        match *cell {
            (Cell::Sector(file, index), Value::Bytes(bytes)) => {
                files.entry(*file).or_default().0.push((*index, &bytes[..]));
            }
            (Cell::Length(file), Value::Length(length)) => files.entry(*file).or_default().1 = Some(*length),
            (Cell::Name(directory, name), Value::Link(inode)) => names.push((*directory, name.as_os_str(), *inode)),
            _ => unreachable!("each kind of cell has its kind of value"),
        }
    }
    let linked = names.iter().filter_map(|(.., inode)| *inode);
    files.keys().copied().chain(linked).try_for_each(|inode| check_inode(inodes, inode))?;
    guard::exempt(|| {
        for (directory, name, _) in &names {
            guard::check_damage(&fs::read_link(inodes.path(*directory))?.join(name))?;
        }
        for (file, (sectors, length)) in files {
            restore_contents(&inodes.path(file), &sectors, sector_bytes, length)?;
        }
        restore_names(inodes, &names)
    })
}

/// Fails if `inode` is now one of the user's files.
fn check_inode(inodes: &Inodes, inode: Inode) -> io::Result<()> {
    let has_no_name = || inodes.status(inode).is_ok_and(|status| status.links == 0);
    let path = guard::exempt(|| fs::read_link(inodes.path(inode)))?;
    guard::check_damage(&path).or_else(|error| if has_no_name() { Ok(()) } else { Err(error) })
}

fn restore_contents(path: &Path, sectors: &[(u64, &[u8])], sector_bytes: u64, length: Option<u64>) -> io::Result<()> {
    let metadata = fs::metadata(path)?;
    // The program may have made the file read-only after it has written it.
    fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(metadata.mode() | 0o200))?;
    let file = File::options().write(true).open(path)?;
    file.set_permissions(metadata.permissions())?;
    for (index, bytes) in sectors {
        let mut sector = bytes.to_vec();
        sector.resize(sector_bytes as usize, 0);
        file.write_all_at(&sector, index * sector_bytes)?;
    }
    file.set_len(length.unwrap_or(metadata.len()))
}

/// First sets aside what has the `names` now, so that each inode that still has a name can be linked or moved from there.
fn restore_names(inodes: &mut Inodes, names: &[(Inode, &OsStr, Option<Inode>)]) -> io::Result<()> {
    let mut aside = Vec::new();
    for (index, (directory, name, _)) in names.iter().enumerate() {
        let path = inodes.path(*directory).join(name);
        if path.symlink_metadata().is_ok() {
            aside.push(path.with_file_name(format!("{ASIDE}{index}")));
            fs::rename(&path, &aside[aside.len() - 1])?;
        }
    }
    // The kernel cannot give a name to an inode that has none left, so a copy takes its place.
    let mut copies = BTreeMap::new();
    let mut pending: Vec<_> =
        names.iter().filter_map(|&(directory, name, inode)| Some((directory, name, inode?))).collect();
    loop {
        let current = |inode: Inode| copies.get(&inode).copied().unwrap_or(inode);
        let exists = |directory| inodes.status(current(directory)).is_ok_and(|status| status.links > 0);
        // What is left at the end lies in directories that are gone.
        let Some(next) = pending.iter().position(|(directory, ..)| exists(*directory)) else { break };
        let (directory, name, inode) = pending.remove(next);
        let directory = current(directory);
        attach(inodes, current(inode), &inodes.path(directory).join(name))?;
        copies.extend(inodes.look_up(directory, name)?.map(|copy| (inode, copy)));
    }
    for path in aside {
        match path.symlink_metadata() {
            Ok(metadata) if metadata.is_dir() => fs::remove_dir_all(path)?,
            Ok(_) => fs::remove_file(path)?,
            Err(_) => {}
        }
    }
    Ok(())
}

/// Makes `path` a name of `inode`, or of a copy.
fn attach(inodes: &Inodes, inode: Inode, path: &Path) -> io::Result<()> {
    let (metadata, source) = (inodes.handle(inode).metadata()?, inodes.path(inode));
    match (metadata.is_dir(), metadata.nlink()) {
        (true, 0) => fs::create_dir(path).and_then(|()| fs::set_permissions(path, metadata.permissions())),
        (true, _) => fs::rename(fs::read_link(source)?, path),
        _ if metadata.is_symlink() => symlink(link_target(inodes.handle(inode))?, path),
        (false, 0) if metadata.is_file() => copy(&source, path, metadata.permissions()),
        // A socket or a pipe has ended with its process.
        (false, 0) => Ok(()),
        (false, _) => link(&source, path),
    }
}

/// Replaces the file at a canonical `path` by a copy, which has another inode. Does nothing if that is one of the user's files.
pub(super) fn renew_inode(path: &Path) -> io::Result<()> {
    if guard::check_damage(path).is_err() {
        return Ok(());
    }
    let aside = path.with_file_name(ASIDE);
    copy(path, &aside, fs::metadata(path)?.permissions())?;
    fs::rename(aside, path)
}

fn copy(from: &Path, to: &Path, permissions: Permissions) -> io::Result<()> {
    let (image, file) = (read_image(&File::open(from)?, WHOLE)?, File::create_new(to)?);
    image.blocks.iter().try_for_each(|(index, bytes)| file.write_all_at(bytes, index * BLOCK_BYTES))?;
    file.set_len(image.length)?;
    file.set_permissions(permissions)
}

/// Unlike `fs::hard_link`, this follows the path of a descriptor.
fn link(from: &Path, to: &Path) -> io::Result<()> {
    let (from, to) = (CString::new(from.as_os_str().as_bytes())?, CString::new(to.as_os_str().as_bytes())?);
    // SAFETY: both strings end in a zero byte.
    let result =
        unsafe { libc::linkat(libc::AT_FDCWD, from.as_ptr(), libc::AT_FDCWD, to.as_ptr(), libc::AT_SYMLINK_FOLLOW) };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

fn link_target(handle: &File) -> io::Result<PathBuf> {
    let mut target = [0_u8; libc::PATH_MAX as usize];
    // SAFETY: the call writes no more than the buffer holds.
    let length =
        unsafe { libc::readlinkat(handle.as_raw_fd(), c"".as_ptr(), target.as_mut_ptr().cast(), target.len()) };
    let length = usize::try_from(length).map_err(|_| io::Error::last_os_error())?;
    Ok(OsStr::from_bytes(&target[..length]).into())
}
