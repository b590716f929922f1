//! Lists the statics that the tests of a binary can share.

use crate::{
    code_map::{classify, crate_of},
    own_code::OwnCode,
    symbols::demangle,
};
use delay_sim::wire::{Code, ENVIRONMENT_LOCK, FOREIGN_MARK};
use object::{Object as _, ObjectSection as _, ObjectSymbol as _, SymbolKind};
use std::{collections::BTreeMap, io};

/// The name under which the simulator is to know the static with this `path`. The statics of std, of the runtime and of our own
/// packages have none, because they only count and cache.
fn name(path: String, own: &OwnCode) -> Option<String> {
    if path.starts_with("std::") && path.ends_with("::ENV_LOCK") {
        return Some(ENVIRONMENT_LOCK.to_owned());
    }
    let is_ignored = |krate: &str| krate.starts_with("delay_") || krate == "std_detect";
    match classify(&path, own) {
        Code::Own => Some(path),
        Code::Parking | Code::Primitive | Code::Runtime => None,
        _ => crate_of(&path).filter(|krate| !is_ignored(krate)).map(|_| format!("{FOREIGN_MARK}{path}")),
    }
}

/// The text of the file with [`STATICS_EXTENSION`](delay_sim::wire::STATICS_EXTENSION).
pub fn list(executable: &[u8], own: &OwnCode) -> io::Result<String> {
    let file = object::File::parse(executable).map_err(io::Error::other)?;
    let writable = [".data", ".bss"].map(|name| file.section_by_name(name).map(|section| section.index()));
    let mut names = BTreeMap::new();
    for symbol in file.symbols().filter(|it| it.kind() == SymbolKind::Data && writable.contains(&it.section_index())) {
        if let Some(name) = name(demangle(symbol.name().unwrap_or_default()), own).filter(|_| symbol.size() > 0) {
            names.insert(symbol.address(), name);
            names.entry(symbol.address() + symbol.size()).or_default();
        }
    }
    Ok(names.iter().map(|(start, name)| format!("{start} {name}\n")).collect::<Vec<_>>().concat())
}
