//! Finds the `sometimes!` lines of a binary that is built for the simulator, so that a test can name one that it never reaches.
//!
//! Each line leaves a static with its text. The static's symbol tells the function that the line is in.

use super::code_map::demangle;
use delay_formats::coverage::{ConditionStatus, Conditions, is_written_in};
use delay_sim::wire::Evaluation;
use object::{Object as _, ObjectSection as _, ObjectSymbol as _};
use std::io;

/// The name of the static, in the macros of both `delay-api` and `delay-testkit`.
const STATIC: &str = "DELAY_SOMETIMES";

/// The lines of one binary, each with the path of its static.
#[derive(Debug)]
pub struct Lines(Vec<(String, Evaluation)>);

impl Lines {
    pub fn read(executable: &[u8]) -> io::Result<Self> {
        let file = object::File::parse(executable).map_err(io::Error::other)?;
        let line = |symbol: object::Symbol<'_, '_>| {
            let path = demangle(symbol.name().ok().filter(|name| name.contains(STATIC))?);
            let section = file.section_by_index(symbol.section_index()?).ok()?;
            let text = str::from_utf8(section.data_range(symbol.address(), symbol.size()).ok()??).ok()?;
            (path.rsplit("::").next() == Some(STATIC)).then(|| (path, Evaluation::new(text, None)))
        };
        Ok(Self(file.symbols().filter_map(line).collect()))
    }

    /// The conditions that are written in the `function` with this path, before any execution.
    pub fn written_in(&self, function: &str) -> Conditions {
        let mut conditions = Conditions::default();
        for (_, line) in self.0.iter().filter(|(path, _)| is_written_in(path, function)) {
            conditions.note(&line.name, &line.place, ConditionStatus::NeverReached);
        }
        conditions
    }
}
