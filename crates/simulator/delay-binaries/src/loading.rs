//! Reads all that the simulator's loader needs from an executable, and refuses an executable that the loader could get wrong.

use delay_sim::wire::executable::{COPY_BYTES, Executable, Import, Layout, Segment};
use object::{
    LittleEndian as Little, Object as _, ObjectSection as _, ObjectSymbol as _, ObjectSymbolTable as _,
    RelocationFlags, RelocationTarget, elf,
    read::elf::{ElfFile64, FileHeader as _, ProgramHeader as _},
};

type File<'a> = ElfFile64<'a, Little>;

/// All programs share the statics of a shared library. These libraries keep nothing there that tells one process from another.
const SHARED_LIBRARIES: &str = "ld-linux-x86-64 libc libm libdl librt libpthread libutil libgcc_s libstdc++ libdelay_sim \
                                libz libbz2 liblzma libzstd libpcre2-8 libssl libcrypto";

/// The start of `.eh_frame_hdr`: its version, and the encodings that all linkers use.
const UNWIND_ENCODINGS: [u8; 4] = [1, 0x1b, 0x03, 0x3b];

const UNKNOWN_FORMAT: &str = "has a format that the loader does not know";

/// Returns the description of the executable in `bytes`, and the contents of its file [`Executable::POINTERS`].
pub fn describe(bytes: &[u8]) -> (Executable, Vec<u8>) {
    read(bytes).unwrap_or_else(|why| (Executable { obstacle: Some(why), ..Executable::default() }, Vec::new()))
}

fn read(bytes: &[u8]) -> Result<(Executable, Vec<u8>), String> {
    let file = File::parse(bytes).map_err(|_| UNKNOWN_FORMAT)?;
    if file.elf_header().e_machine(Little) != elf::EM_X86_64 {
        return Err("is not built for x86-64".to_owned());
    }
    if file.elf_header().e_type(Little) != elf::ET_DYN {
        return Err("is not position-independent".to_owned());
    }
    if defined(&file, "malloc").is_some() {
        return Err("replaces `malloc`".to_owned());
    }
    let libraries = libraries(&file).ok_or(UNKNOWN_FORMAT)?;
    let is_known = |name: &&String| SHARED_LIBRARIES.split(' ').any(|known| name.split(".so").next() == Some(known));
    if let Some(library) = libraries.iter().find(|name| !is_known(name)) {
        return Err(format!("needs {library}, whose statics all programs would share"));
    }
    let (imports, pointers) = relocations(&file)?;
    let (layout, segments) = (layout(&file).ok_or(UNKNOWN_FORMAT)?, segments(&file).ok_or(UNKNOWN_FORMAT)?);
    let executable = Executable { layout, segments, libraries, imports, ..Executable::default() };
    // The loader keeps a copy of the statics behind the image.
    if executable.end() > COPY_BYTES / 4 {
        return Err("is too large".to_owned());
    }
    Ok((executable, pointers))
}

fn defined(file: &File<'_>, name: &str) -> Option<usize> {
    let symbol = file.symbols().find(|it| !it.is_undefined() && it.name_bytes() == Ok(name.as_bytes()))?;
    Some(symbol.address() as usize)
}

fn libraries(file: &File<'_>) -> Option<Vec<String>> {
    let table = file.elf_dynamic_table().ok()?;
    let needed = table.iter().filter(|entry| entry.tag == elf::DT_NEEDED);
    needed.map(|entry| String::from_utf8(table.string(entry).ok()?.to_vec()).ok()).collect()
}

/// Returns `None` unless each segment lies within the file and has pages of its own.
fn segments(file: &File<'_>) -> Option<Vec<Segment>> {
    let loaded = file.elf_program_headers().iter().filter(|header| header.p_type(Little) == elf::PT_LOAD);
    let segment = |header: &elf::ProgramHeader64<Little>| Segment {
        address: header.p_vaddr(Little) as usize,
        offset: header.p_offset(Little) as usize,
        file_bytes: header.p_filesz(Little) as usize,
        memory_bytes: header.p_memsz(Little) as usize,
        is_writable: header.p_flags(Little).contains(elf::PF_W),
        is_code: header.p_flags(Little).contains(elf::PF_X),
    };
    let all: Vec<Segment> = loaded.map(segment).collect();
    let is_sound = |it: &Segment| {
        it.address.max(it.memory_bytes) < COPY_BYTES
            && it.address % 4096 == it.offset % 4096
            && it.offset.saturating_add(it.file_bytes) <= file.data().len()
            && (it.memory_bytes == it.file_bytes || it.is_writable && it.memory_bytes > it.file_bytes)
    };
    let are_apart =
        |pair: &[Segment]| (pair[0].address + pair[0].memory_bytes).next_multiple_of(4096) <= pair[1].address;
    (all.iter().all(is_sound) && all.windows(2).all(are_apart)).then_some(all)
}

fn layout(file: &File<'_>) -> Option<Layout> {
    let header = |kind| file.elf_program_headers().iter().find(|header| header.p_type(Little) == kind);
    let array = |name| file.section_by_name(name).map_or((0, 0), |it| (it.address() as usize, it.size() as usize / 8));
    let ((constructors, constructor_count), (destructors, destructor_count)) =
        (array(".init_array"), array(".fini_array"));
    let unwind = file.section_by_name(".eh_frame_hdr")?;
    let (encodings, rest) = unwind.data().ok()?.split_first_chunk::<4>()?;
    let unwind_entries = u32::from_le_bytes(*rest.get(4..)?.first_chunk()?) as usize;
    let mut layout = Layout {
        main: defined(file, "main")?,
        constructors,
        constructor_count,
        destructors,
        destructor_count,
        statics: header(elf::PT_GNU_RELRO)
            .map_or(0, |it| it.p_vaddr(Little).saturating_add(it.p_memsz(Little)) as usize),
        unwind_header: unwind.address() as usize,
        unwind_entries,
        has_own_allocator: !file.symbols().any(|symbol| symbol.name().is_ok_and(|name| name.ends_with("__rdl_alloc"))),
        ..Layout::default()
    };
    if let Some(tls) = header(elf::PT_TLS) {
        let (start, alignment) = (tls.p_vaddr(Little), tls.p_align(Little).max(1));
        // The ELF ABI puts the aligned end of the thread-locals at the thread pointer.
        layout.tls_offset =
            (start.checked_add(tls.p_memsz(Little))?.checked_next_multiple_of(alignment)? - start) as usize;
        (layout.tls_template, layout.tls_template_bytes) = (start as usize, tls.p_filesz(Little) as usize);
        layout.tls_alignment = alignment as usize;
    }
    let has_unknown_section =
        [".preinit_array", ".ctors", ".relr.dyn"].iter().any(|it| file.section_by_name(it).is_some());
    (*encodings == UNWIND_ENCODINGS && !has_unknown_section).then_some(layout)
}

/// The imports, and the contents of [`Executable::POINTERS`].
fn relocations(file: &File<'_>) -> Result<(Vec<Import>, Vec<u8>), String> {
    let (mut imports, mut pointers) = (Vec::new(), Vec::new());
    let (symbols, segments) =
        (file.dynamic_symbol_table().ok_or(UNKNOWN_FORMAT)?, segments(file).ok_or(UNKNOWN_FORMAT)?);
    let versions = file.elf_section_table().versions(Little, file.data()).map_err(|_| UNKNOWN_FORMAT)?;
    for (address, relocation) in file.dynamic_relocations().ok_or(UNKNOWN_FORMAT)? {
        let RelocationFlags::Elf { r_type } = relocation.flags() else { return Err(UNKNOWN_FORMAT.to_owned()) };
        let holds_word =
            |it: &Segment| (it.address..(it.address + it.memory_bytes).saturating_sub(7)).contains(&(address as usize));
        let is_writable = segments.iter().any(|it| it.is_writable && holds_word(it));
        let target = match (r_type, relocation.target()) {
            (elf::R_X86_64_RELATIVE, _) if is_writable => 0,
            (elf::R_X86_64_64 | elf::R_X86_64_GLOB_DAT | elf::R_X86_64_JUMP_SLOT, RelocationTarget::Symbol(index))
                if is_writable =>
            {
                let symbol = symbols.symbol_by_index(index).map_err(|_| UNKNOWN_FORMAT)?;
                if symbol.is_undefined() {
                    let version =
                        versions.as_ref().and_then(|it| it.version(it.version_index(Little, index).index()).ok()?);
                    imports.push(Import {
                        address: address as usize,
                        addend: relocation.addend() as isize,
                        name: symbol.name().map_err(|_| UNKNOWN_FORMAT)?.to_owned(),
                        version: String::from_utf8_lossy(version.map_or(&[], |it| it.name())).into_owned(),
                        is_weak: symbol.is_weak(),
                    });
                    continue;
                }
                symbol.address()
            }
            _ => return Err(format!("has a relocation of type {r_type}, which the loader does not know")),
        };
        pointers.extend(address.to_le_bytes());
        pointers.extend(target.wrapping_add_signed(relocation.addend()).to_le_bytes());
    }
    Ok((imports, pointers))
}

/// A shared library that has nothing but so many `bytes` of thread-locals. `crates/simulator/delay-sim/src/loader/mod.rs` explains its use.
pub fn padding_library(bytes: usize, alignment: usize) -> Vec<u8> {
    // The file is the ELF header, four program headers, the dynamic section, and zeros that serve as its empty tables.
    let (dynamic, tables, end) = (64 + 4 * 56, 64 + 4 * 56 + 3 * 16, 64 + 4 * 56 + 3 * 16 + 24);
    let mut file = b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0".to_vec();
    // `ET_DYN`, `EM_X86_64` and the version; no entry point; the program headers; no section headers; the sizes of the headers.
    let header: [u64; 6] = [3 | 62 << 16 | 1 << 32, 0, 64, 0, 64 << 32 | 56 << 48, 4];
    let readable_and_writable = |kind: u64| kind | 6 << 32;
    let load = [readable_and_writable(1), 0, 0, 0, end, end, 4096];
    let dynamic = [readable_and_writable(2), dynamic, dynamic, dynamic, 3 * 16, 3 * 16, 8];
    let thread_locals = [readable_and_writable(7), 0, 0, 0, 0, bytes as u64, alignment as u64];
    // Without `PT_GNU_STACK`, glibc would make all stacks executable.
    let stack = [readable_and_writable(0x6474_e551), 0, 0, 0, 0, 0, 16];
    // `DT_STRTAB`, `DT_SYMTAB` and `DT_NULL`, and then the tables.
    let entries = [5, tables, 6, tables, 0, 0, 0, 0, 0];
    let words = [&header[..], &load, &dynamic, &thread_locals, &stack, &entries].concat();
    file.extend(words.into_iter().flat_map(u64::to_le_bytes));
    file
}

#[cfg(all(test, target_os = "linux", target_arch = "x86_64"))]
mod tests {
    use super::*;

    fn this_test() -> Vec<u8> {
        std::env::current_exe().and_then(std::fs::read).expect("the test binary can be read")
    }

    #[test]
    fn a_description_survives_its_text() {
        let (executable, pointers) = describe(&this_test());
        assert_eq!(executable.obstacle, None);
        assert!(executable.imports.iter().any(|it| it.name == "malloc" && it.version.starts_with("GLIBC_")));
        assert!(!pointers.is_empty() && !executable.layout.has_own_allocator);
        assert_eq!(Executable::parse_list(&executable.to_string().repeat(2)), Some(vec![executable; 2]));
    }

    #[test]
    fn a_damaged_executable_is_refused_or_stays_within_its_segments() {
        let mut bytes = this_test();
        for length in [0, 3, 64, 4096, bytes.len() / 2] {
            assert!(describe(&bytes[..length]).0.obstacle.is_some(), "{length}");
        }
        // The highest byte of each field of the first program headers.
        for at in (71..64 + 7 * 56).step_by(8) {
            bytes[at] ^= 0x80;
            assert!(describe(&bytes).0.end() <= COPY_BYTES / 4, "{at}");
            bytes[at] ^= 0x80;
        }
    }

    #[test]
    fn the_padding_has_only_thread_locals() {
        let bytes = padding_library(640, 64);
        let headers = File::parse(&bytes).unwrap().elf_program_headers();
        let tls = headers.iter().find(|header| header.p_type(Little) == elf::PT_TLS).unwrap();
        assert_eq!((tls.p_filesz(Little), tls.p_memsz(Little), tls.p_align(Little)), (0, 640, 64));
    }
}
