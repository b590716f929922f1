//! The house rules that no compiler checks, as tests; the rules themselves stand in ARCHITECTURE.md and CONTRIBUTING.md.
//!
//! Invariants: only the text of the tree and `cargo tree` are read, in one order on every machine; comments, literals and test modules of
//! a file do not count where a rule is about its code.

mod arrows;
mod cycles;
mod simulator;
mod source;
mod tiers;
mod world;

use source::{Source, block, positions, read, root, sources};
use std::{collections::BTreeSet, fs, path::Path};

/// The maximum number of lines in a function, without blank lines and comments.
const FUNCTION_LINES: usize = 70;

/// What runs at every step: no allocation of text, no locks, no dynamic calls, no maps in random order.
const INNER_RING: [&str; 17] = [
    "crates/delay-formats/src/settings/fault.rs",
    "crates/delay-formats/src/settings/splits.rs",
    "delay-core/src/explorer.rs",
    "crates/delay-formats/src/hash.rs",
    "delay-core/src/ids.rs",
    "delay-core/src/learned/queues.rs",
    "delay-core/src/learned/state.rs",
    "delay-core/src/learned/steps.rs",
    "delay-core/src/learned/index_table.rs",
    "delay-explorers/src/search/execution/cursor.rs",
    "delay-explorers/src/search/exhaustive/paths.rs",
    "delay-explorers/src/search/execution/run.rs",
    "delay-explorers/src/search/sampling/ss.rs",
    "delay-explorers/src/search/exhaustive/trail.rs",
    "delay-explorers/src/search/exhaustive/walk.rs",
    "delay-explorers/src/search/exhaustive/worker.rs",
    "delay-core/src/world/",
];
/// What notes the steps of the World while somebody wants to know is shared by its tables.
const SHARED_IN_THE_INNER_RING: &str = "delay-core/src/world/record/read_set.rs";
const NOT_IN_THE_INNER_RING: [&str; 9] =
    ["String", "format!", "Box<dyn", "Rc<", "Arc<", "HashMap", "Mutex", "println!", "Instant"];

/// The packages that are published, but for the facade at the root.
const PUBLISHED: [&str; 13] = [
    "cargo-delay",
    "cargo-delay/testkit",
    "cargo-delay/tokio",
    "crates/model/delay-api",
    "crates/simulator/delay-binaries",
    "delay-core",
    "crates/simulator/delay-driver",
    "delay-explorers",
    "crates/delay-formats",
    "crates/model/delay-harness",
    "delay-macros",
    "crates/simulator/delay-sim",
    "crates/model/delay-symbolic",
];

#[track_caller]
fn none(problems: &[String], rule: &str) {
    assert!(problems.is_empty(), "{rule}\n  {}", problems.join("\n  "));
}

#[test]
fn every_file_says_first_what_it_is_for() {
    let silent = sources().into_iter().filter(|source| !source.text.starts_with("//! "));
    let silent: Vec<String> = silent.map(|source| source.path).collect();
    none(&silent, "the first line of a file is `//!` and says what the file is for");
}

#[test]
fn functions_stay_short() {
    let mut problems = Vec::new();
    for source in sources() {
        let long = functions(&source.code).into_iter().filter(|(_, lines)| *lines > FUNCTION_LINES);
        problems.extend(long.map(|(name, lines)| format!("{}: {name} has {lines} lines", source.path)));
    }
    none(&problems, "a function has at most 70 lines");
}

/// Each function with a body, and how many lines of code it has between its braces.
fn functions(code: &str) -> Vec<(String, usize)> {
    let mut functions = Vec::new();
    for at in positions(code, "fn").filter(|at| code[at + 2..].starts_with(' ')) {
        let rest = &code[at + 3..];
        let name: String = rest.chars().take_while(|c| c.is_alphanumeric() || *c == '_' || *c == '#').collect();
        // A declaration ends before it has a body; a semicolon within brackets is that of an array type.
        let mut depth = 0;
        let open = rest.char_indices().find(|(_, c)| {
            depth += i32::from(matches!(c, '(' | '[')) - i32::from(matches!(c, ')' | ']'));
            depth == 0 && matches!(c, '{' | ';')
        });
        if name.is_empty() || !matches!(open, Some((_, '{'))) {
            continue;
        }
        let body = block(&rest[open.map_or(0, |(at, _)| at)..]);
        functions.push((name, body.lines().filter(|line| !line.trim().is_empty()).count().saturating_sub(2)));
    }
    functions
}

#[test]
fn what_the_maps_name_exists() {
    let mut problems = Vec::new();
    let maps = ["ARCHITECTURE.md", "CONTRIBUTING.md", "README.md", "cargo-delay/src/build/toolchain.rs"];
    for map in maps.map(str::to_owned).into_iter().chain(pages("docs/design")) {
        let text = read(&map);
        let names = text.split('`').skip(1).step_by(2).filter(|name| is_path(name));
        let lost = names.filter(|name| {
            let places = PUBLISHED.map(|package| format!("{package}/src"));
            !root().join(name).exists() && !places.iter().any(|place| root().join(place).join(name).exists())
        });
        problems.extend(lost.map(|name| format!("{map} names `{name}`")));
    }
    none(&problems, "a name on a map is that of a file or directory, from the root or within a crate's `src`");
}

/// The files of a directory of the docs, in order.
fn pages(dir: &str) -> BTreeSet<String> {
    let entries = fs::read_dir(root().join(dir)).expect("the docs are there");
    entries.flatten().map(|entry| format!("{dir}/{}", entry.file_name().display())).collect()
}

#[test]
fn the_guides_examples_run() {
    for page in pages("docs/guide").into_iter().chain(pages("docs/reference")) {
        assert!(read("src/guide.rs").contains(&page), "include {page} in src/guide.rs");
        for block in read(&page).split("```rust").skip(1).filter_map(|rest| rest.split("```").next()) {
            // Without the harness rustdoc drops test functions; a `Checker` may run their body instead.
            let is_dropped = block.contains("\n#[delay_test") && !block.contains("Checker");
            let runs = block.starts_with(",test_harness") || !(block.starts_with(',') || is_dropped);
            assert!(runs, "{page}: this example does not run:\n{block}");
        }
    }
}

fn is_path(name: &str) -> bool {
    let plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "._-/".contains(c));
    let extension = Path::new(name).extension().and_then(|extension| extension.to_str());
    let file = extension.is_some_and(|extension| ["rs", "md", "txt", "toml", "json"].contains(&extension));
    plain && !name.starts_with("target/") && (file || (name.ends_with('/') && name.len() > 1))
}

#[test]
fn the_inner_ring_stays_bare() {
    let mut problems = Vec::new();
    let inner = |source: &&Source| {
        let is_exempt = source.path == SHARED_IN_THE_INNER_RING || source.path.contains("/tests/");
        INNER_RING.iter().any(|path| source.path.starts_with(path)) && !is_exempt
    };
    for source in sources().iter().filter(inner) {
        for word in NOT_IN_THE_INNER_RING {
            problems.extend(source.lines_with(source.without_tests(), word));
        }
    }
    none(&problems, "what runs at every step has no strings, locks, dynamic calls, random maps or clocks");
}

#[test]
fn pitfalls_and_their_tests_are_paired() {
    let mut marks = BTreeSet::new();
    for source in sources().iter().filter(|source| ["delay-", "crates/"].iter().any(|it| source.path.starts_with(it))) {
        for (at, mark) in source.text.match_indices("// Pitfall B.") {
            let digits: String = source.text[at + mark.len()..].chars().take_while(char::is_ascii_digit).collect();
            marks.insert(digits.parse::<u32>().unwrap_or_else(|_| panic!("{}: a mark without a number", source.path)));
        }
    }
    let number = |source: &Source| {
        let name = source.path.strip_prefix("tests/search/pitfalls/b")?;
        name.split('_').next()?.parse::<u32>().ok()
    };
    let tests: BTreeSet<u32> = sources().iter().filter_map(number).collect();
    let alone = marks.difference(&tests).map(|n| format!("// Pitfall B.{n} has no tests/search/pitfalls/b{n:02}_*.rs"));
    let lost =
        tests.difference(&marks).map(|n| format!("tests/search/pitfalls/b{n:02}_*.rs guards no `// Pitfall B.{n}`"));
    none(
        &alone.chain(lost).collect::<Vec<_>>(),
        "a pitfall's mark stands at the line that guards it, and has its test",
    );
}

#[test]
fn nothing_is_left_over() {
    let mut problems = Vec::new();
    for source in sources().iter().filter(|source| source.path != "tests/tidy/main.rs") {
        for word in ["todo!", "unimplemented!", "dbg!"] {
            problems.extend(source.lines_with(&source.code, word));
        }
        for word in ["TODO", "FIXME", "XXX"] {
            problems.extend(source.lines_with(&source.text, word));
        }
        let name = source.path.rsplit('/').next().unwrap_or_default();
        if ["util.rs", "utils.rs", "common.rs", "helpers.rs", "types.rs", "imp.rs"].contains(&name) {
            problems.push(format!("{}: a name that says nothing", source.path));
        }
    }
    none(&problems, "nothing is left over, and a file's name says what is in it");
}

#[test]
fn no_comment_opens_with_most() {
    let opens_with_most = |line: &&str| {
        let comment = line.trim_start().strip_prefix("//");
        comment.is_some_and(|text| text.trim_start_matches(['/', '!', ' ']).starts_with("Most "))
    };
    let mut problems = Vec::new();
    for source in sources() {
        problems.extend(source.text.lines().filter(opens_with_most).map(|line| format!("{}: {line}", source.path)));
    }
    none(&problems, "\"Most\" can mean a maximum or a majority: write \"The maximum number of\" or \"Usually\"");
}

#[test]
fn every_published_crate_has_the_licences() {
    // Copies, because a checkout on Windows turns a symbolic link into a file that holds its target's name.
    for package in PUBLISHED {
        for licence in ["LICENSE-APACHE", "LICENSE-MIT"] {
            assert!(read(&format!("{package}/{licence}")) == read(licence), "copy {licence} to {package}/");
        }
    }
}

#[test]
fn the_readme_is_short_and_its_links_lead_somewhere() {
    let readme = read("README.md");
    assert!(readme.split_whitespace().count() <= 900, "details belong in docs/");
    let links = readme.split("](").skip(1).filter_map(|rest| rest.split([')', '#']).next());
    let dead = links.filter(|link| !link.starts_with("https:") && !root().join(link).exists());
    none(&dead.map(str::to_owned).collect::<Vec<_>>(), "a link of the README names a file");
}
