//! Turns addresses of the test binary into source lines and functions.

use crate::code_map;
use delay_formats::site::is_std_file;
use delay_sim::wire::{CODE_BYTES, Code, Site};
use std::{cell::RefCell, collections::HashMap, fs, io, path::Path, rc::Rc};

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

/// Source lines and functions by address.
#[expect(missing_debug_implementations, reason = "the loader does not implement `Debug`")]
pub struct Names {
    loader: addr2line::Loader,
    pub root: String,
    /// Reports also show the lines in the dependencies of dependencies.
    pub is_verbose: bool,
    /// The [`Code`] of each part of the binary.
    map: Vec<u8>,
    frames: RefCell<HashMap<u32, Rc<Frame>>>,
    /// The whole path of each file that a line has named.
    paths: RefCell<HashMap<String, String>>,
}

impl Names {
    /// Reads a `binary` and the file with its code `map`. Paths are shown relative to the workspace's `root`.
    pub fn read(binary: &Path, map: &Path, root: &str, is_verbose: bool) -> io::Result<Self> {
        let loader = addr2line::Loader::new(binary).map_err(|error| io::Error::other(error.to_string()))?;
        let (frames, paths) = Default::default();
        Ok(Self { loader, root: root.to_owned(), is_verbose, map: fs::read(map)?, frames, paths })
    }

    pub fn frame(&self, address: u32) -> Rc<Frame> {
        let read = || {
            let code = self.map.get(address as usize / CODE_BYTES).map_or(Code::Glue, |code| Code::of(*code));
            let symbol = self.symbol(address);
            // The lines of other frames are never shown, and finding a line takes time.
            let innermost = (code >= Code::Crate).then(|| self.line(address)).flatten().map(|(line, _)| line);
            let line = innermost.as_ref().and_then(|_| self.line_in_own_package(address)).or(innermost.clone());
            let inlined_line = innermost.filter(|innermost| Some(innermost) != line.as_ref());
            let position = if matches!(code, Code::Own | Code::Drop) { self.position(address.into()) } else { (0, 0) };
            Rc::new(Frame { address, code, symbol, line, inlined_line, position })
        };
        Rc::clone(self.frames.borrow_mut().entry(address).or_insert_with(read))
    }

    /// The full name of the function at `address`.
    pub fn symbol(&self, address: u32) -> String {
        code_map::demangle(self.loader.find_symbol(address.into()).unwrap_or_default())
    }

    fn position(&self, address: u64) -> (u32, u32) {
        let place = self.loader.find_location(address).ok().flatten();
        place.map_or((0, 0), |place| (place.line.unwrap_or(0), place.column.unwrap_or(0)))
    }

    /// Whether `frame` is at the beginning of the line with which its function begins.
    pub fn is_at_start(&self, frame: &Frame) -> bool {
        let start = self.loader.find_symbol_info(frame.address.into()).map(|symbol| self.position(symbol.address()).0);
        start == Some(frame.position.0) && frame.position.1 <= 1
    }

    /// The innermost line that is not inlined from std or tokio, and the function that is inlined there.
    fn line(&self, address: u32) -> Option<(String, Option<String>)> {
        let (mut frames, mut inlined) = (self.loader.find_frames(address.into()).ok().filter(|_| address != 0)?, None);
        while let Some(frame) = frames.next().ok()? {
            if let Some(line) = frame.location.and_then(|place| self.shown(&place)) {
                return Some((line, inlined));
            }
            inlined = frame.function.and_then(|function| Some(function.raw_name().ok()?.into_owned()));
        }
        // In a macro such as `select!`: the nearest line of the same function.
        let start = self.loader.find_symbol_info(address.into())?.address();
        let rows = self.loader.find_location_range(start, address.into()).ok()?;
        rows.filter_map(|(_, _, place)| self.shown(&place)).last().map(|line| (line, None))
    }

    /// The innermost line that is in the package of the function itself.
    fn line_in_own_package(&self, address: u32) -> Option<String> {
        let (mut frames, mut lines) = (self.loader.find_frames(address.into()).ok()?, Vec::new());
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

    pub fn operation(&self, site: Site) -> String {
        let symbol = self.loader.find_symbol(site.callee.into()).filter(|_| site.callee != 0).map(str::to_owned);
        let name =
            symbol.or_else(|| self.line(site.caller)?.1).map(|name| code_map::short_name(&code_map::demangle(&name)));
        name.map_or("an atomic operation".to_owned(), |name| name.trim_start_matches(':').to_owned())
    }
}
