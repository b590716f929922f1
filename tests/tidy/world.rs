//! The shape of the engine: one door, modules in order, and tables that only cells feed. Types are counted across all files.

use crate::{
    arrows::named_rooms,
    functions, none,
    source::{Source, block, positions, sources},
};
use std::collections::BTreeMap;

/// The maximum number of methods of a type, in all its files.
pub(crate) const METHODS_MAX: usize = 80;

const WORLD: &str = "delay-core/src/world/";
/// Each uses only those before it.
const MODULES: [&str; 7] = ["op", "assume", "record", "cell", "rules", "state", "door"];

const LIVE: &str = "delay-core/src/live/";
const LAYERS: [&str; 4] = ["native", "task", "memory", "run"];

pub(crate) fn below(dir: &str) -> Vec<Source> {
    sources().into_iter().filter(|source| source.path.starts_with(dir) && !source.path.contains("/tests/")).collect()
}

/// The name and the body of each `impl`, `struct` or `enum` of a file. An `impl` of a trait is left out.
pub(crate) fn items<'s>(source: &'s Source, keyword: &str) -> Vec<(&'s str, &'s str)> {
    let code = source.without_tests();
    let item = |at: usize| {
        let (head, _) = code[at + keyword.len()..].split_once('{')?;
        let mut depth = 0;
        let name = head.trim_start_matches(|c: char| {
            depth += i32::from(c == '<') - i32::from(c == '>');
            depth > 0 || !c.is_alphabetic()
        });
        let name = name.split(|c: char| !c.is_alphanumeric()).next()?;
        let starts_line = code[..at].rsplit('\n').next()?.split_whitespace().all(|word| word.contains(['p', ')']));
        let is_item = starts_line && !head.contains(';') && !head.contains(" for ");
        is_item.then(|| (name, block(&code[at + keyword.len() + head.len()..])))
    };
    positions(code, keyword).filter_map(item).collect()
}

/// Where a module in the directory of a room names anything of that room but itself and the modules before it.
fn out_of_order(dir: &str, room: &str, modules: &[&str]) -> Vec<String> {
    let mut problems = Vec::new();
    for source in below(dir) {
        let inside = &source.path[dir.len()..];
        let Some((module, _)) = inside.split_once('/') else {
            problems.extend((inside != "mod.rs").then(|| format!("{inside} belongs to no module")));
            continue;
        };
        let rank = modules.iter().position(|known| *known == module).expect("each module has its rank");
        let levels = inside.matches('/').count() + usize::from(!inside.ends_with("mod.rs"));
        let mut used = named_rooms(source.without_tests(), room);
        used.extend(named_rooms(source.without_tests(), &"super::".repeat(levels)));
        let lower = used.into_iter().filter(|other| !modules[..=rank].contains(&other.as_str()));
        problems.extend(lower.map(|other| format!("{inside} uses `{other}`")));
    }
    problems
}

#[test]
fn the_layers_of_live_have_no_circle() {
    let mut problems = out_of_order(LIVE, "live::", &LAYERS);
    for source in below(LIVE) {
        let (inside, code) = (&source.path[LIVE.len()..], source.without_tests());
        if inside.starts_with("native/") {
            let rooms = named_rooms(code, "crate::").into_iter().filter(|room| room != "live");
            problems.extend(rooms.map(|room| format!("{inside} uses `{room}`")));
        } else if !inside.starts_with("task/") {
            // A method needs no `use`, so the layer below could call it unseen.
            let lent =
                items(&source, "impl").into_iter().filter(|(name, body)| *name == "Context" && body.contains("pub"));
            problems.extend(lent.map(|_| format!("{inside} adds a method to `Context` that is not private")));
        }
    }
    none(&problems, "a layer of `live` names only those above it in the table of `live/mod.rs`");
}

#[test]
fn no_module_of_the_world_uses_one_below_it() {
    let problems = out_of_order(WORLD, "world::", &MODULES);
    none(&problems, "a module of `world` names only those above it in the table of `world/mod.rs`");
}

#[test]
fn no_type_of_the_engine_grows_without_bounds() {
    let mut methods: BTreeMap<String, (Vec<String>, usize)> = BTreeMap::new();
    let mut problems = Vec::new();
    for source in below("delay-core/src/") {
        for (name, body) in items(&source, "impl") {
            let (files, count) = methods.entry(name.to_owned()).or_default();
            *count += functions(body).len();
            files.push(source.path.clone());
            files.dedup();
        }
        for (name, body) in items(&source, "struct")
            .into_iter()
            .filter(|(name, _)| source.path.starts_with(WORLD) || *name == "Context")
        {
            let fields = body.matches(": ").count();
            let most = if name == "World" { 12 } else { 16 };
            problems.extend((fields > most).then(|| format!("{name} has {fields} fields, at most {most}")));
        }
    }
    assert!((1..=3).contains(&methods["World"].0.len()), "`impl World` stands in {:?}", methods["World"].0);
    for (name, (_, count)) in methods {
        let most = if name == "Live" { 147 } else { METHODS_MAX };
        problems.extend((count > most).then(|| format!("{name} has {count} methods, at most {most}")));
    }
    none(&problems, "a type that takes a second job is split");
}

#[test]
fn an_op_stands_in_one_enum() {
    let mut problems = Vec::new();
    for source in below("delay-core/src/").iter().filter(|source| !source.path.starts_with(&format!("{WORLD}op/"))) {
        let names = items(source, "enum").into_iter().map(|(name, _)| name);
        let ops = names.filter(|name| ["Op", "Act", "Ask", "Look", "Query"].iter().any(|word| name.ends_with(word)));
        problems.extend(ops.map(|name| format!("{}: {name}", source.path)));
    }
    none(&problems, "what a task can do stands in `world/op/`, which the journal and the API use as it is");
}

#[test]
fn only_cells_report() {
    let mut problems = Vec::new();
    for source in sources().iter().filter(|source| source.path.starts_with("delay-")) {
        let mut forbid = |words: &[&str]| {
            problems.extend(words.iter().flat_map(|word| source.lines_with(source.without_tests(), word)));
        };
        if !source.path.starts_with(&format!("{WORLD}cell/")) {
            forbid(&["note_use", "note_for_movers", "accesses.push"]);
        }
        if source.path.starts_with(&format!("{WORLD}rules/shared/")) && !source.path.ends_with("mod.rs") {
            forbid(&["peek", "peek_gone", "Look::", "ledger"]);
        }
    }
    none(&problems, "cells feed the tables of conflicts, and the rule of a primitive has no way around them");
}

#[test]
fn one_loop_begins_anew() {
    let mut problems = Vec::new();
    for source in sources().iter().filter(|source| source.path.starts_with("delay-")) {
        let is_caught = |line: &String| line.contains("Err(Refuted) =");
        problems.extend(source.lines_with(source.without_tests(), "Refuted").into_iter().filter(is_caught));
    }
    none(&problems, "`Refuted` is passed up to `assume::refine`, and caught nowhere else");
}
