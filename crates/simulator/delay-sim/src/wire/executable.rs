//! Describes the workspace's executables to the simulator. A child process that the simulator runs from one of those, inside the
//! test's own process, is called a *program*.
//!
//! cargo-delay reads each ELF file, so the simulator's loader needs to know nothing of that format.

use crate::text::record;
use std::{fmt, path::PathBuf};

/// Names the file with the list of [`Executable`]s. Without that file, every child process is real.
pub const EXECUTABLES_ENV: &str = "CARGO_DELAY_SIM_EXECUTABLES";

/// The extension of the library beside that list, which reserves room for the thread-locals of the executables.
pub const PADDING_EXTENSION: &str = "padding.so";

/// The sites of the test binary lie below this number, and those of the executables follow.
pub const FIRST_PROGRAM_SITE: u32 = 1 << 30;

/// The addresses that one loaded copy of an executable may use.
pub const COPY_BYTES: usize = 1 << 30;

/// How many programs of one executable can run at the same time.
pub const COPIES_MAX: usize = 64;

record! {
    /// A part of the file that is mapped into memory.
    #[derive(Copy, Default)]
    Segment '\t' {
        address: usize,
        offset: usize,
        file_bytes: usize,
        /// The bytes beyond `file_bytes` are zeros.
        memory_bytes: usize,
        is_writable: bool,
        is_code: bool,
    }
}

record! {
    /// A word that gets the address of a symbol from a shared library.
    Import '\t' {
        address: usize,
        addend: isize,
        name: String,
        /// Empty if any version will do.
        version: String,
        /// The word is 0 if no library has the symbol.
        is_weak: bool,
    }
}

record! {
    /// Where the parts of an executable are. All addresses count from its start.
    #[derive(Copy, Default)]
    Layout '\t' {
        main: usize,
        constructors: usize,
        constructor_count: usize,
        destructors: usize,
        destructor_count: usize,
        /// The writable memory below this address changes only during relocation.
        statics: usize,
        /// The sorted table of `.eh_frame_hdr`, and its number of entries.
        unwind_header: usize,
        unwind_entries: usize,
        /// The first values of the thread-locals, and the size of those values.
        tls_template: usize,
        tls_template_bytes: usize,
        /// How far below the thread pointer the thread-locals begin.
        tls_offset: usize,
        tls_alignment: usize,
        /// The executable has a `#[global_allocator]`.
        has_own_allocator: bool,
    }
}

record! {
    /// Where an executable is.
    #[derive(Default)]
    Origin '\t' {
        name: String,
        /// The path at which cargo has put the executable.
        path: String,
        /// The directory with the files of [`Executable::file`].
        directory: String,
        /// The site of the executable's first byte.
        first_site: u32,
    }
}

/// One of the workspace's executables.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Executable {
    pub origin: Origin,
    /// Why the executable cannot be loaded, as the end of a sentence about it. The other fields are then empty.
    pub obstacle: Option<String>,
    pub layout: Layout,
    pub segments: Vec<Segment>,
    pub libraries: Vec<String>,
    pub imports: Vec<Import>,
    /// In a build for `--check-memory`: the file and the line of an atomic operation in assembly.
    pub assembly: Option<String>,
}

impl Executable {
    /// The file that is a link to the executable itself. Another build may replace the file at cargo's path.
    pub const IMAGE: &str = "image";
    /// The file with pairs of 64-bit numbers: the address of a word, and the address to which that word points.
    pub const POINTERS: &str = "pointers";
    /// The files that correspond to those of [`MAP_ENV`](super::MAP_ENV) and [`FUNCTIONS_EXTENSION`](super::FUNCTIONS_EXTENSION).
    pub const CODE_MAP: &str = "code-map";
    pub const FUNCTIONS: &str = "functions";

    /// The path of the file with this `name`, such as [`Self::IMAGE`].
    pub fn file(&self, name: &str) -> PathBuf {
        PathBuf::from(&self.origin.directory).join(name)
    }

    /// The address after the last segment.
    pub fn end(&self) -> usize {
        self.segments.iter().map(|segment| segment.address + segment.memory_bytes).max().unwrap_or(0)
    }

    /// Reads what `Display` has written for any number of executables.
    pub fn parse_list(text: &str) -> Option<Vec<Self>> {
        let mut all: Vec<Self> = Vec::new();
        for line in text.lines() {
            match (line.split_once(' ')?, all.last_mut()) {
                (("executable", rest), _) => all.push(Self { origin: rest.parse().ok()?, ..Self::default() }),
                (("obstacle", rest), Some(last)) => last.obstacle = Some(rest.to_owned()),
                (("assembly", rest), Some(last)) => last.assembly = Some(rest.to_owned()),
                (("layout", rest), Some(last)) => last.layout = rest.parse().ok()?,
                (("segment", rest), Some(last)) => last.segments.push(rest.parse().ok()?),
                (("library", rest), Some(last)) => last.libraries.push(rest.to_owned()),
                (("import", rest), Some(last)) => last.imports.push(rest.parse().ok()?),
                _ => return None,
            }
        }
        Some(all)
    }
}

impl fmt::Display for Executable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { origin, obstacle, layout, segments, libraries, imports, assembly } = self;
        writeln!(f, "executable {origin}\nlayout {layout}")?;
        obstacle.iter().try_for_each(|why| writeln!(f, "obstacle {why}"))?;
        assembly.iter().try_for_each(|place| writeln!(f, "assembly {place}"))?;
        segments.iter().try_for_each(|segment| writeln!(f, "segment {segment}"))?;
        libraries.iter().try_for_each(|library| writeln!(f, "library {library}"))?;
        imports.iter().try_for_each(|import| writeln!(f, "import {import}"))
    }
}
