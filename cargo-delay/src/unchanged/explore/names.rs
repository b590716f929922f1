//! Turns addresses of the test binary into source lines and functions.

use crate::{job::Job, unchanged::code_map};
use delay_sim::wire::{Addresses, Site};
use std::io;

const CALLS_MAX: usize = 10;

/// Source lines and functions by address.
pub(super) struct Names {
    loader: addr2line::Loader,
    pub(super) root: String,
}

impl Names {
    pub(super) fn of(job: &Job) -> io::Result<Self> {
        let loader = addr2line::Loader::new(&job.binary).map_err(|error| io::Error::other(error.to_string()))?;
        Ok(Self { loader, root: job.root.clone() })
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

    fn shown(&self, place: &addr2line::Location<'_>) -> Option<String> {
        let (file, line) = place.file.zip(place.line)?;
        let is_plumbing = file.starts_with("/rustc/")
            || ["/lib/rustlib/", "/build/patched/tokio-"].iter().any(|part| file.contains(part));
        (!is_plumbing).then(|| format!("{}:{line}", code_map::short_path(file, &self.root)))
    }

    pub(super) fn place(&self, site: Site) -> String {
        match [site.caller, site.own].map(|address| self.line(address).map(|(line, _)| line)) {
            [Some(caller), Some(own)] if caller != own => format!("{caller}, from {own}"),
            [caller, own] => caller.or(own).unwrap_or_default(),
        }
    }

    pub(super) fn operation(&self, site: Site) -> String {
        let symbol = self.loader.find_symbol(site.callee.into()).filter(|_| site.callee != 0).map(str::to_owned);
        let name =
            symbol.or_else(|| self.line(site.caller)?.1).map(|name| code_map::short_name(&code_map::demangle(&name)));
        name.map_or("an atomic operation".to_owned(), |name| name.trim_start_matches(':').to_owned())
    }

    /// A line for each call, with its function.
    pub(super) fn stack(&self, Addresses(addresses): &Addresses) -> Vec<String> {
        let call = |address: &u32| {
            let function = code_map::short_name(&code_map::demangle(self.loader.find_symbol((*address).into())?));
            Some(format!("in {function} at {}", self.line(*address)?.0))
        };
        let mut calls: Vec<String> = addresses.iter().filter_map(call).collect();
        calls.dedup();
        // The innermost say what it does, and the outermost for whom.
        if let Some(excess) = calls.len().checked_sub(CALLS_MAX).filter(|excess| *excess > 1) {
            calls.splice(CALLS_MAX / 2..CALLS_MAX / 2 + excess, [format!("({excess} calls left out)")]);
        }
        calls
    }
}
