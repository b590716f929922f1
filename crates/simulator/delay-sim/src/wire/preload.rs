//! The variables that put the simulator before libc in a test binary.
//!
//! A binary that starts without them executes itself once more to get them. That is needed behind a runner or a debugger, which must not
//! get the simulator themselves. cargo-delay sets them where it starts the binary directly, which saves the second start.

use super::executable::PADDING_EXTENSION;
use std::{
    env,
    ffi::OsString,
    path::{Path, PathBuf},
};

/// Holds what `LD_PRELOAD` was before. Its presence tells the simulator that it is preloaded.
pub const PRELOAD_ENV: &str = "CARGO_DELAY_SIM_PRELOAD";

/// Whether the path of a `library` can stand in `LD_PRELOAD`, where spaces and colons separate the paths.
pub fn can_be_listed(library: &Path) -> bool {
    !library.as_os_str().as_encoded_bytes().iter().any(|byte| b" :".contains(byte))
}

/// The library of unused thread-locals that belongs to a list of `executables`, if the loader needs one.
pub fn padding(executables: Option<&Path>) -> Option<PathBuf> {
    executables.filter(|_| cfg!(target_arch = "x86_64")).map(|list| list.with_extension(PADDING_EXTENSION))
}

/// The variables that preload these libraries. The thread-locals of the `padding` have to follow those of the test binary, so that
/// library comes first.
pub fn variables(padding: Option<PathBuf>, simulator: PathBuf) -> [(&'static str, OsString); 2] {
    let before = env::var_os("LD_PRELOAD").unwrap_or_default();
    let libraries = [padding.unwrap_or_default().into(), simulator.into(), before.clone()];
    [("LD_PRELOAD", libraries.join(&OsString::from(":"))), (PRELOAD_ENV, before)]
}
