//! Lets a test find the executables of the present build at the paths that they have under `cargo test`.

use super::{exempt, judge};
use std::{
    env,
    ffi::{CStr, CString, OsStr},
    os::unix::{
        ffi::{OsStrExt as _, OsStringExt as _},
        fs::PermissionsExt as _,
    },
    path::{Path, PathBuf},
    sync::OnceLock,
};

/// What `current_exe` returns in the test. Set before `main`.
static TEST_PATH: OnceLock<CString> = OnceLock::new();

pub(super) fn remember_test() {
    if let Ok(path) = env::current_exe() {
        TEST_PATH.get_or_init(|| own_path(path));
    }
}

/// The path that `current_exe` returns in the test.
pub(crate) fn test_path() -> Option<&'static CStr> {
    TEST_PATH.get().map(CString::as_c_str)
}

/// The path that `current_exe` returns in the executable at a canonical `real` path.
pub(crate) fn own_path(real: PathBuf) -> CString {
    let path = match judge() {
        Some(judge) => judge.own_path(real),
        None => real,
    };
    CString::new(path.into_os_string().into_vec()).unwrap_or_default()
}

/// The paths that a child which begins in `directory` tries for the executable with this `name`, in their order.
pub(crate) fn candidates(name: &Path, searches_path: bool, directory: &Path) -> Vec<PathBuf> {
    let is_searched = searches_path && !name.as_os_str().as_bytes().contains(&b'/');
    let places = if is_searched { env::var_os("PATH").unwrap_or_default() } else { ".".into() };
    env::split_paths(&places).map(|place| directory.join(place).join(name)).collect()
}

pub(crate) fn is_executable(path: &Path) -> bool {
    path.metadata().is_ok_and(|it| it.is_file() && it.permissions().mode() & 0o111 != 0)
}

/// The path that a real child has to execute in place of `name`, if that name leads to an output of the build. The other arguments are
/// those of [`candidates`].
pub(crate) fn present_build(name: &CStr, searches_path: bool, directory: &Path) -> Option<CString> {
    let judge = judge()?;
    exempt(|| {
        let all = candidates(OsStr::from_bytes(name.to_bytes()).as_ref(), searches_path, directory);
        let mut visible = all.iter().filter_map(|path| judge.canonical(path.as_os_str().as_bytes())?.ok());
        let path = visible.find(|path| is_executable(&judge.places.view.source(path)))?;
        let built = Some(judge.places.view.source(&path)).filter(|built| *built != path)?;
        CString::new(built.as_os_str().as_bytes()).ok()
    })
}

/// The same for the child of a `fork`. Another thread may have held the lock of the heap, so this allocates only for the name of an
/// output. The supervisor stops a child that reaches an output by another name.
pub(crate) fn present_build_after_fork(name: &CStr) -> Option<CString> {
    judge().filter(|judge| judge.may_be_output(name.to_bytes())).and_then(|_| present_build(name, true, "".as_ref()))
}
