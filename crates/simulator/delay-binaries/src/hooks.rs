//! Checks that a test binary has the simulator's hooks. Otherwise nothing would be explored, and every test would seem to pass.
//!
//! Only an execution can show that the calls of libc reach the simulator, and each execution reports that.

use crate::{
    code_map::{self, Function},
    files::section,
};

/// The ends of the names of std's atomic operations.
const OPERATIONS: [&str; 5] = ["load", "store", "swap", "compare_exchange", "fetch_add"];

/// Checks an executable that should be linked with the simulator's `library`. The error says what is missing, and what can cause that.
pub fn check(executable: &[u8], functions: &[Function], library: &str) -> Result<(), String> {
    let names = section(executable, &[".dynstr"]).unwrap_or_default();
    let mut imports = names.split(|byte| *byte == 0);
    let is_atomic = |Function { name, .. }: &Function| {
        let operation = code_map::short_name(name);
        name.trim_start_matches('<').starts_with("core::sync::atomic::")
            && OPERATIONS.iter().any(|end| operation.ends_with(end))
    };
    let flaw = if !imports.clone().any(|name| name.ends_with(library.as_bytes())) {
        "it is not linked with the simulator. Is it linked statically, or does a wrapper of rustc or of the linker drop arguments?"
    } else if functions.is_empty() {
        "it has no symbols. Does a linker argument such as `-s` strip them?"
    } else if functions.iter().any(is_atomic) && !imports.any(|name| name.starts_with(b"__tsan_atomic")) {
        "its atomic operations are not instrumented. That needs LLVM as the back end, and no wrapper of rustc may drop `-Cpasses=tsan`"
    } else if !functions.iter().any(|function| code_map::dropped_by(&function.name).is_some()) {
        "this compiler has a new name for the code that drops values, which needs a newer cargo-delay"
    } else {
        return Ok(());
    };
    Err(flaw.to_owned())
}
