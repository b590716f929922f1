//! Notices when the program runs an atomic operation in assembly, which no hook can see.
//!
//! cargo-delay lists the instructions of such `asm!` blocks. An execution with checks of memory replaces each with an illegal
//! instruction. At the first of those traps, the original instructions come back, and the execution goes on without the checks.

use super::guard;
use crate::machine::frames;
use std::{fs::File, io, os::unix::fs::FileExt as _, ptr, sync::OnceLock};

/// An instruction that raises `SIGILL`: `push es` on x86-64, and `udf` on ARM.
const TRAP: &[u8] = if cfg!(target_arch = "x86_64") { &[0x06] } else { &[0; 4] };

struct Instruction {
    address: usize,
    /// The bytes that a trap replaces.
    original: Vec<u8>,
    /// The file and the line.
    place: String,
}

static INSTRUCTIONS: OnceLock<Vec<Instruction>> = OnceLock::new();

/// Reads the `list` in the file with [`ASSEMBLY_EXTENSION`](crate::wire::ASSEMBLY_EXTENSION).
///
/// # Safety
/// Each offset in the list is that of an instruction in the executable, and no trap has been set.
pub(crate) unsafe fn read(list: &str) {
    let instruction = |line: &str| {
        let (offset, place) = line.split_once(' ')?;
        let address = frames::image().start + offset.parse::<usize>().ok()?;
        let original = std::slice::from_raw_parts(ptr::with_exposed_provenance(address), TRAP.len()).to_vec();
        Some(Instruction { address, original, place: place.to_owned() })
    };
    INSTRUCTIONS.get_or_init(|| list.lines().filter_map(instruction).collect());
}

/// Sets or removes all traps. A snapshot does not restore code, so each execution calls this.
pub(crate) fn set_traps(are_on: bool) -> io::Result<()> {
    let Some(all) = INSTRUCTIONS.get().filter(|all| !all.is_empty()) else { return Ok(()) };
    // The kernel writes even to read-only code through this file, as it does for a debugger.
    let memory = guard::exempt(|| File::options().write(true).open("/proc/self/mem"))?;
    all.iter().try_for_each(|it| memory.write_all_at(if are_on { TRAP } else { &it.original }, it.address as u64))
}

/// The place of the listed instruction at `address`, or of the first one for `None`.
pub(crate) fn place(address: Option<usize>) -> Option<&'static str> {
    let found = INSTRUCTIONS.get()?.iter().find(|it| address.is_none_or(|address| it.address == address));
    found.map(|it| it.place.as_str())
}
