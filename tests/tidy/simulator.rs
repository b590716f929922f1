//! The shape of the simulator: types of bounded size that stay in their layers, and `unsafe` with its reasons.

use crate::{
    functions, none,
    source::{Source, positions, read, sources},
    world::{METHODS_MAX, below, items},
};
use std::collections::{BTreeMap, BTreeSet};

const SIMULATOR: &str = "crates/simulator/delay-sim/src/";

/// The packages that users link, and that send the requests of `wire/control.rs`.
const CONTROLLING: [&str; 3] =
    ["cargo-delay/testkit/src/", "cargo-delay/tokio/src/", "crates/model/delay-api/src/sometimes.rs"];

fn layer(source: &Source) -> &str {
    source.path[SIMULATOR.len()..].split(['/', '.']).next().unwrap_or_default()
}

#[test]
fn no_type_of_the_simulator_grows_without_bounds() {
    let mut methods = BTreeMap::<String, usize>::new();
    for source in below(SIMULATOR) {
        for (name, body) in items(&source, "impl") {
            *methods.entry(name.to_owned()).or_default() += functions(body).len();
        }
    }
    assert!(["Sim", "Scheduler"].iter().all(|name| methods[*name] > 20), "the methods were not found");
    let large = methods.iter().filter(|(_, count)| **count > METHODS_MAX);
    let problems = large.map(|(name, count)| format!("{name} has {count} methods, at most {METHODS_MAX}"));
    none(&problems.collect::<Vec<_>>(), "a part with a job of its own gets a type with that part's state");
}

/// A method needs no `use`, so the table of layers would not see a lower layer call one that a higher layer has added.
#[test]
fn a_layer_keeps_the_methods_that_it_adds_to_a_lower_type() {
    let (sources, mut problems) = (below(SIMULATOR), Vec::new());
    let mut types = BTreeSet::new();
    for source in &sources {
        let defined = ["struct", "enum"].into_iter().flat_map(|keyword| items(source, keyword));
        types.extend(defined.map(|(name, _)| (layer(source), name)));
        for record in source.code.split("record! {").skip(1) {
            let header = record.lines().map(str::trim).find(|line| line.ends_with('{'));
            types.extend(header.and_then(|line| line.split(' ').next()).map(|name| (layer(source), name)));
        }
    }
    for source in &sources {
        for (name, body) in items(source, "impl") {
            let is_foreign = !types.contains(&(layer(source), name)) && types.iter().any(|(_, other)| *other == name);
            let is_root = source.path == format!("{SIMULATOR}{}/mod.rs", layer(source));
            let is_lent =
                body.contains("pub ") || body.contains("pub(crate)") || is_root && body.contains("pub(super)");
            problems.extend((is_foreign && is_lent).then(|| format!("{} lends methods of `{name}`", source.path)));
        }
    }
    none(&problems, "a method of another layer's type is visible only within the layer that adds it");
}

/// The numbers of the lines that begin an unsafe function whose comment has no section on safety.
fn unexplained(text: &str, code: &str) -> Vec<usize> {
    let lines: Vec<&str> = text.lines().map(str::trim_start).collect();
    let defines_function = |at: &usize| {
        let words = code[*at..].split_whitespace().filter(|word| *word != "extern");
        words.take(2).eq(["unsafe", "fn"])
    };
    let is_explained = |index: &usize| {
        let mut comment =
            lines[..*index].iter().rev().take_while(|line| line.starts_with("//") || line.starts_with("#["));
        comment.any(|line| *line == "/// # Safety")
    };
    let indices = positions(code, "unsafe").filter(defines_function).map(|at| code[..at].matches('\n').count());
    indices.filter(|index| !is_explained(index)).map(|index| index + 1).collect()
}

#[test]
fn an_unsafe_function_without_its_section_is_found() {
    let text = "/// # Safety\n/// Why.\n#[inline]\npub unsafe fn a() {}\n/// What.\nunsafe extern fn b(c: unsafe fn(u8)) {}\n\
        fn d() { unsafe { a() } }\nunsafe fn e() {}\n#[unsafe(no_mangle)]\nextern fn f() {}";
    assert_eq!(unexplained(text, text), [6, 8]);
}

#[test]
fn every_unsafe_function_of_the_simulator_says_what_it_needs() {
    let mut problems = Vec::new();
    for source in below(SIMULATOR) {
        problems.extend(unexplained(&source.text, &source.code).iter().map(|line| format!("{}:{line}", source.path)));
    }
    none(&problems, "an unsafe function has a section `# Safety`; only those in `wrap!` share one");
}

#[test]
fn one_module_knows_the_revisions() {
    let mut problems = Vec::new();
    let is_reader = |source: &Source| source.path == format!("{SIMULATOR}wire/settings.rs");
    for source in [SIMULATOR, "crates/simulator/delay-driver/src/"]
        .into_iter()
        .flat_map(below)
        .filter(|source| !is_reader(source))
    {
        let lines = source.without_tests().lines().filter(|line| line.contains(".revision"));
        problems.extend(lines.map(|line| format!("{}: {}", source.path, line.trim())));
    }
    none(&problems, "the simulator has one behaviour, and an old trace is migrated when it is loaded");
}

#[test]
fn the_packages_send_the_requests_that_the_simulator_knows() {
    let control = read(&format!("{SIMULATOR}wire/control.rs"));
    let known: BTreeSet<&str> = control.split(" = \"").skip(1).filter_map(|rest| rest.split('"').next()).collect();
    let (sources, mut sent) = (sources(), BTreeSet::new());
    for source in sources.iter().filter(|source| CONTROLLING.iter().any(|start| source.path.starts_with(start))) {
        for at in ["call(", "script("].into_iter().flat_map(|name| positions(&source.text, name)) {
            let request = source.text[at..].split([',', '\n']).next().unwrap_or_default();
            sent.extend(request.split('"').skip(1).step_by(2));
        }
    }
    assert_eq!(sent, known);
}

#[test]
fn the_invariants_of_the_simulator_name_tests_that_exist() {
    let map = read("ARCHITECTURE.md");
    let (_, table) = map.split_once("## Invariants of the simulator").expect("ARCHITECTURE.md has that section");
    let rows = table.lines().take_while(|line| !line.starts_with("## ")).filter(|line| line.starts_with("| ")).skip(1);
    let (sources, mut problems) = (sources(), Vec::new());
    for row in rows {
        let cell = row.trim_end_matches('|').rsplit('|').next().unwrap_or_default();
        let tests: Vec<&str> = cell.split('`').skip(1).step_by(2).collect();
        problems.extend(tests.is_empty().then(|| format!("no test checks {row}")));
        let exists = |test: &str| sources.iter().any(|source| source.code.contains(&format!("fn {test}()")));
        problems.extend(tests.iter().filter(|test| !exists(test)).map(|test| format!("there is no test `{test}`")));
    }
    none(&problems, "each invariant names the tests that check it");
}
