//! Looks at source files for `unsafe` code, and for atomic operations in assembly, which no hook can see.

use std::{fs, ops::RangeInclusive, path::Path};

/// Parts of the instructions of x86 and ARM that are atomic operations or fences.
const ATOMIC_INSTRUCTIONS: [&str; 14] = [
    "\"lock ", "\"lock;", "\"lock\"", "; lock ", "xacquire", "xrelease", "mfence", "cmpxchg", "dmb ", "ldax", "ldxp",
    "ldar", "stlr", "casp",
];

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

/// The lines of each `asm!` in `source` that has an atomic operation or a fence, and of each call of `_mm_mfence`.
pub(crate) fn atomic_assembly(source: &str) -> Vec<RangeInclusive<u32>> {
    // `xchg` is atomic if one of its operands is in memory.
    let is_exchange = |line: &str| line.split_once("xchg ").is_some_and(|(_, operands)| operands.contains('['));
    let is_atomic = |text: &str| mentions(text, &ATOMIC_INSTRUCTIONS) || text.lines().any(is_exchange);
    let blocks = source.match_indices("asm!").chain(source.match_indices("_mm_mfence(")).filter_map(|(at, _)| {
        let block = arguments(&source[at..]);
        // A macro may take its instruction from elsewhere in the file.
        let is_template = mentions(block, &["concat!"]) && block.contains('$');
        let first = source[..at].matches('\n').count() as u32 + 1;
        is_atomic(if is_template { source } else { block }).then(|| first..=first + block.matches('\n').count() as u32)
    });
    blocks.collect()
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
            (r#"asm!("xchg {0:r}, rbx", "cpuid")"#, false),
            (r#"asm!("xchg qword ptr [{0}], {1}")"#, true),
            (r#"asm!(concat!($prefix, "[{0}]")); operation!("lock inc ")"#, true),
            (r#"asm!(concat!("mov ", "eax, [{0}]"), "lock; xadd [{0}], eax", in(reg) word)"#, true),
        ] {
            assert_eq!(!atomic_assembly(source).is_empty(), expected, "{source}");
        }
        assert_eq!(atomic_assembly("asm!(\"nop\");\nasm!(\n\"mfence\"\n);\n"), [RangeInclusive::new(2, 4)]);
    }
}
