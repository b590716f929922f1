//! Looks at source files for `unsafe` code, and for atomic operations in assembly, which no hook can see.

use crate::code_map;
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

/// These packages fence in assembly, except under Miri. They are compiled with `--cfg=miri`, so that the hooks see their fences.
pub const PORTABLE_UNDER_MIRI: [&str; 2] = ["concurrent-queue", "event-listener"];

/// Parts of the instructions of x86 and ARM that are atomic operations or fences.
const ATOMIC_INSTRUCTIONS: [&str; 6] = ["mfence", "cmpxchg", "\"dmb ", "\"ldax", "\"ldxp", "\"casp"];

/// Whether the `source` has one of the `parts` outside its line comments.
fn mentions(source: &str, parts: &[&str]) -> bool {
    let mut code = source.lines().map(|line| line.split("//").next().unwrap_or_default());
    code.any(|line| parts.iter().any(|part| line.contains(part)))
}

/// Whether a source `file` has `unsafe` code.
pub(crate) fn is_in(file: &Path) -> bool {
    fs::read_to_string(file).is_ok_and(|source| mentions(&source, &["unsafe {", "unsafe impl", "unsafe fn"]))
}

/// The start of `text`, up to the bracket that closes its first one.
fn arguments(text: &str) -> &str {
    let mut depth = 0;
    let closes = |character| {
        depth += i32::from("([{".contains(character)) - i32::from(")]}".contains(character));
        depth <= 0 && ")]}".contains(character)
    };
    text.split(closes).next().unwrap_or(text)
}

fn has_atomic_assembly(source: &str) -> bool {
    // `lock` is also an ordinary word, so that prefix counts only within the arguments of the macro.
    let has_lock_prefix = source.split("asm!").skip(1).any(|rest| mentions(arguments(rest), &["\"lock ", "\"lock;"]));
    has_lock_prefix || mentions(source, &["asm!", "_mm_mfence"]) && mentions(source, &ATOMIC_INSTRUCTIONS)
}

/// Returns a message that names the first of the `files` with atomic operations in assembly. Paths are shown relative to `root`.
pub(crate) fn find_assembly(files: &BTreeSet<PathBuf>, root: &str) -> Option<String> {
    let suspects =
        files.iter().filter(|file| fs::read_to_string(file).is_ok_and(|source| has_atomic_assembly(&source)));
    let is_portable = |file: &String| PORTABLE_UNDER_MIRI.iter().any(|package| file.starts_with(package));
    let file =
        suspects.map(|file| code_map::short_path(&file.to_string_lossy(), root)).find(|file| !is_portable(file))?;
    Some(format!("{file} has atomic operations in assembly"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_assembly_with_an_atomic_instruction_counts() {
        for (source, expected) in [
            (r#"unsafe { asm!("lock not qword ptr [{0}]", in(reg) word) }"#, true),
            ("unsafe { core::arch::x86_64::_mm_mfence() }", true),
            (r#"unsafe { asm!("cpuid") } // needs no mfence"#, false),
            (r#"asm!("pause"); mutex.lock().expect("lock is poisoned")"#, false),
            (r#"asm!(concat!("mov ", "eax, [{0}]"), "lock; xadd [{0}], eax", in(reg) word)"#, true),
        ] {
            assert_eq!(has_atomic_assembly(source), expected, "{source}");
        }
    }
}
