//! The contents of a directory, as a value that tests can compare.

use std::{
    collections::BTreeMap,
    fmt::{self, Debug},
    fs, io,
    path::{Path, PathBuf},
};

/// The result of [`directory_contents`]. [`Debug`] prints each path with its contents, in the order of the paths.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct DirectoryContents(BTreeMap<PathBuf, Entry>);

#[derive(Clone, PartialEq, Eq)]
enum Entry {
    File(Vec<u8>),
    Directory,
    Link(PathBuf),
    /// A socket, a pipe or a device. Reading it could block.
    Special,
}

impl Debug for DirectoryContents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(bytes) => match str::from_utf8(bytes) {
                Ok(text) => text.fmt(f),
                Err(_) => write!(f, "b\"{}\"", bytes.escape_ascii()),
            },
            Self::Directory => f.write_str("directory"),
            Self::Link(target) => write!(f, "link to {}", target.display()),
            Self::Special => f.write_str("special file"),
        }
    }
}

impl DirectoryContents {
    /// Adds all that lies in `directory`. `name` is the path of that directory in the result.
    fn read(&mut self, directory: &Path, name: &Path) -> io::Result<()> {
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            let (path, name, file_type) = (entry.path(), name.join(entry.file_name()), entry.file_type()?);
            let value = if file_type.is_dir() {
                self.read(&path, &name)?;
                Entry::Directory
            } else if file_type.is_file() {
                Entry::File(fs::read(path)?)
            } else if file_type.is_symlink() {
                Entry::Link(fs::read_link(path)?)
            } else {
                Entry::Special
            };
            self.0.insert(name, value);
        }
        Ok(())
    }
}

/// Reads all files below `directory`, so that [`Race::then`](crate::Race::then) can compare them with those of the serial orders.
///
/// The value has the names of all entries, the bytes of files and the targets of links. It has no times or permissions. A directory
/// that does not exist counts as empty.
///
/// ```
/// use delay_testkit::{directory_contents, race};
/// use std::fs;
///
/// let directory = tempfile::tempdir().unwrap();
/// let save = |name: &str| fs::write(directory.path().join(name), "text").is_ok();
/// race((|| save("a"), || save("b"))).then(|| directory_contents(&directory)).check();
/// assert_eq!(format!("{:?}", directory_contents(&directory)), r#"{"a": "text", "b": "text"}"#);
/// ```
///
/// # Panics
/// If a file or a directory cannot be read.
#[track_caller]
pub fn directory_contents(directory: impl AsRef<Path>) -> DirectoryContents {
    let (directory, mut contents) = (directory.as_ref(), DirectoryContents::default());
    match directory
        .try_exists()
        .and_then(|exists| if exists { contents.read(directory, Path::new("")) } else { Ok(()) })
    {
        Ok(()) => contents,
        Err(error) => panic!("the contents of {} cannot be read: {error}", directory.display()),
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;
    use std::os::unix::{fs::symlink, net::UnixListener};

    #[test]
    fn each_kind_of_entry_is_shown_and_no_link_is_followed() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name| directory.path().join(name);
        fs::create_dir_all(path("shelf/empty")).unwrap();
        fs::write(path("shelf/memo"), "é\n").unwrap();
        fs::write(path("bytes"), [0xff, b'a']).unwrap();
        symlink(".", path("loop")).unwrap();
        let _listener = UnixListener::bind(path("socket")).unwrap();
        assert_eq!(
            format!("{:?}", directory_contents(&directory)),
            r#"{"bytes": b"\xffa", "loop": link to ., "shelf": directory, "shelf/empty": directory, "shelf/memo": "é\n", "socket": special file}"#
        );
        assert_eq!(directory_contents(path("missing")), directory_contents(path("shelf/empty")));
    }
}
