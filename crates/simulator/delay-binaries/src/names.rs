//! Turns addresses of the test binary and of its programs into source lines and functions.

use crate::code_map;
use delay_formats::site::is_std_file;
use delay_sim::wire::{CODE_BYTES, Code, Site, executable::Executable};
use std::{
    cell::{OnceCell, RefCell},
    collections::HashMap,
    fs, io,
    path::{Path, PathBuf},
    rc::Rc,
};

/// A return address, and what the binary says about it.
#[derive(Debug)]
pub struct Frame {
    pub address: u32,
    pub code: Code,
    /// The full name of its function.
    pub symbol: String,
    /// `file:line`, unless that is in std or tokio.
    pub line: Option<String>,
    /// The line of another package's function that is inlined there.
    pub inlined_line: Option<String>,
    /// The line and the column, in any file.
    pub position: (u32, u32),
}

impl Frame {
    /// Whether the path of its function, or of the type that has the function, begins with `start`.
    pub fn is_in(&self, start: &str) -> bool {
        self.symbol.trim_start_matches(['<', '&']).starts_with(start)
    }

    /// A frame for the line of another package that is inlined here.
    pub fn inlined(&self) -> Option<Self> {
        let line = Some(self.inlined_line.clone()?);
        Some(Self { code: Code::Crate, symbol: String::new(), line, inlined_line: None, ..*self })
    }

    /// The directory of the package that has its line.
    pub fn package(&self) -> Option<&str> {
        self.line.as_deref().map(package_of)
    }
}

fn package_of(line: &str) -> &str {
    line.rsplit_once("/src/").map_or("", |(package, _)| package)
}

/// The test binary, or one of the workspace's executables.
struct Binary {
    first_site: u32,
    path: PathBuf,
    map_path: PathBuf,
    /// The debug information and the [`Code`] of each part, once an address has needed them.
    contents: OnceCell<Option<(addr2line::Loader, Vec<u8>)>>,
}

impl Binary {
    fn read(&self) -> io::Result<(addr2line::Loader, Vec<u8>)> {
        let loader = addr2line::Loader::new(&self.path).map_err(|error| io::Error::other(error.to_string()))?;
        Ok((loader, fs::read(&self.map_path)?))
    }
}

/// An address within one binary.
struct Located<'a> {
    loader: &'a addr2line::Loader,
    address: u64,
    code: Code,
}

impl Located<'_> {
    fn position(&self, address: u64) -> (u32, u32) {
        let place = self.loader.find_location(address).ok().flatten();
        place.map_or((0, 0), |place| (place.line.unwrap_or(0), place.column.unwrap_or(0)))
    }

    fn start_of_function(&self) -> Option<u64> {
        Some(self.loader.find_symbol_info(self.address)?.address())
    }
}

/// Source lines and functions by address.
#[expect(missing_debug_implementations, reason = "the loader does not implement `Debug`")]
pub struct Names {
    /// In the order of their sites.
    binaries: Vec<Binary>,
    pub root: String,
    /// Reports also show the lines in the dependencies of dependencies.
    pub is_verbose: bool,

    frames: RefCell<HashMap<u32, Rc<Frame>>>,
    /// The whole path of each file that a line has named.
    paths: RefCell<HashMap<String, String>>,
}

impl Names {
    /// Reads a test `binary` and the file with its code `map`. Paths are shown relative to the workspace's `root`.
    pub fn read(
        binary: &Path,
        map: &Path,
        executables: &[Executable],
        root: &str,
        is_verbose: bool,
    ) -> io::Result<Self> {
        let new = |first_site, path, map_path| Binary { first_site, path, map_path, contents: OnceCell::new() };
        let mut binaries = vec![new(0, binary.to_owned(), map.to_owned())];
        binaries[0].contents = Some(binaries[0].read()?).into();
        for it in executables.iter().filter(|it| it.obstacle.is_none()) {
            binaries.push(new(it.origin.first_site, it.file(Executable::IMAGE), it.file(Executable::CODE_MAP)));
        }
        let (frames, paths) = Default::default();
        Ok(Self { binaries, root: root.to_owned(), is_verbose, frames, paths })
    }

    fn locate(&self, address: u32) -> Option<Located<'_>> {
        let binary = self.binaries.iter().rfind(|binary| binary.first_site <= address)?;
        let (loader, map) = binary.contents.get_or_init(|| binary.read().ok()).as_ref()?;
        let address = address - binary.first_site;
        let code = map.get(address as usize / CODE_BYTES).map_or(Code::Glue, |code| Code::of(*code));
        Some(Located { loader, address: address.into(), code })
    }

    pub fn frame(&self, address: u32) -> Rc<Frame> {
        let read = || {
            let located = self.locate(address);
            let code = located.as_ref().map_or(Code::Glue, |it| it.code);
            let symbol = self.symbol(address);
            // The lines of other frames are never shown, and finding a line takes time.
            let innermost = (code >= Code::Crate).then(|| self.line(address)).flatten().map(|(line, _)| line);
            let line = innermost.as_ref().and_then(|_| self.line_in_own_package(address)).or(innermost.clone());
            let inlined_line = innermost.filter(|innermost| Some(innermost) != line.as_ref());
            let position =
                located.filter(|_| matches!(code, Code::Own | Code::Drop)).map_or((0, 0), |it| it.position(it.address));
            Rc::new(Frame { address, code, symbol, line, inlined_line, position })
        };
        Rc::clone(self.frames.borrow_mut().entry(address).or_insert_with(read))
    }

    /// The full name of the function at `address`.
    pub fn symbol(&self, address: u32) -> String {
        code_map::demangle(self.mangled_symbol(address).unwrap_or_default())
    }

    fn mangled_symbol(&self, address: u32) -> Option<&str> {
        self.locate(address).and_then(|it| it.loader.find_symbol(it.address))
    }

    /// Whether `frame` is at the beginning of the line with which its function begins.
    pub fn is_at_start(&self, frame: &Frame) -> bool {
        let start = self.locate(frame.address).and_then(|it| Some(it.position(it.start_of_function()?).0));
        start == Some(frame.position.0) && frame.position.1 <= 1
    }

    /// The innermost line that is not inlined from std or tokio, and the function that is inlined there.
    fn line(&self, address: u32) -> Option<(String, Option<String>)> {
        let located @ Located { loader, address, .. } = self.locate(address).filter(|_| address != 0)?;
        let (mut frames, mut inlined) = (loader.find_frames(address).ok()?, None);
        while let Some(frame) = frames.next().ok()? {
            if let Some(line) = frame.location.and_then(|place| self.shown(&place)) {
                return Some((line, inlined));
            }
            inlined = frame.function.and_then(|function| Some(function.raw_name().ok()?.into_owned()));
        }
        // In a macro such as `select!`: the nearest line of the same function.
        let rows = loader.find_location_range(located.start_of_function()?, address).ok()?;
        rows.filter_map(|(_, _, place)| self.shown(&place)).last().map(|line| (line, None))
    }

    /// The innermost line that is in the package of the function itself.
    fn line_in_own_package(&self, address: u32) -> Option<String> {
        let Located { loader, address, .. } = self.locate(address)?;
        let (mut frames, mut lines) = (loader.find_frames(address).ok()?, Vec::new());
        while let Some(frame) = frames.next().ok()? {
            lines.extend(frame.location.and_then(|place| self.shown(&place)));
        }
        let package = package_of(lines.last()?);
        lines.iter().find(|line| package_of(line) == package).cloned()
    }

    /// The source code at a `file:line` of a frame, if that file can be read.
    pub fn source(&self, line: &str) -> Option<String> {
        let (file, number) = line.rsplit_once(':')?;
        let text = fs::read_to_string(self.paths.borrow().get(file)?).ok()?;
        Some(text.lines().nth(number.parse::<usize>().ok()?.checked_sub(1)?)?.trim().to_owned())
    }

    fn shown(&self, place: &addr2line::Location<'_>) -> Option<String> {
        let (file, line) = place.file.zip(place.line)?;
        let is_log_macro =
            file.ends_with("/src/macros.rs") && ["/tracing-0", "/log-0"].iter().any(|it| file.contains(it));
        let is_plumbing = is_std_file(file) || file.contains("/build/patched/tokio-") || is_log_macro;
        let short = (!is_plumbing).then(|| code_map::short_path(file, &self.root))?;
        self.paths.borrow_mut().entry(short.clone()).or_insert_with(|| file.to_owned());
        Some(format!("{short}:{line}"))
    }

    pub fn place(&self, site: Site) -> String {
        match [site.caller, site.own].map(|address| self.line(address).map(|(line, _)| line)) {
            [Some(caller), Some(own)] if caller != own => format!("{caller}, from {own}"),
            [caller, own] => caller.or(own).unwrap_or_default(),
        }
    }

    /// The name of the operation at a `site`. One without a name is taken for an atomic operation, unless it `is_system_call`.
    pub fn operation(&self, site: Site, is_system_call: bool) -> String {
        let symbol = self.mangled_symbol(site.callee).filter(|_| site.callee != 0).map(str::to_owned);
        let name =
            symbol.or_else(|| self.line(site.caller)?.1).map(|name| code_map::short_name(&code_map::demangle(&name)));
        let unnamed = if is_system_call { "a system call" } else { "an atomic operation" };
        name.map_or(unnamed.to_owned(), |name| name.trim_start_matches(':').to_owned())
    }
}
