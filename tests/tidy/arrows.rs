//! Which crate and which room may use which.

use crate::{
    cycles::arrows_in,
    none,
    source::{block, positions, read, root, sources},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    process::Command,
};

/// The command holds these files as text, and compiles them into other crates.
const COMPILED_ELSEWHERE: [&str; 3] = [
    "cargo-delay/src/model/watch/hooks.rs",
    "cargo-delay/src/unchanged/build/hooks.rs",
    "cargo-delay/src/unchanged/build/library_hooks/",
];

/// A crate or a folder, and one of its top-level modules.
type Room = (String, String);

/// Parses `arrows.txt`: each module, with the sibling modules that it may import.
fn arrows() -> Vec<(Room, BTreeSet<String>)> {
    let (mut place, mut rows) = ("", Vec::new());
    for line in include_str!("arrows.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        match line.split_once(':') {
            Some((room, uses)) => {
                rows.push(((place.to_owned(), room.to_owned()), uses.split_whitespace().map(str::to_owned).collect()));
            }
            None => place = line.trim_matches(['[', ']']),
        }
    }
    rows
}

/// The rooms that a file names after `root`, such as `crate::`, alone or in the braces of an import.
pub(crate) fn named_rooms(code: &str, root: &str) -> BTreeSet<String> {
    let mut rooms = BTreeSet::new();
    for at in positions(code, root) {
        let rest = &code[at + root.len()..];
        if rest.starts_with('{') {
            let mut depth = 0;
            let mut item = String::new();
            for c in block(rest).chars() {
                depth += i32::from(c == '{') - i32::from(c == '}');
                if (c == ',' && depth == 1) || depth == 0 {
                    rooms.insert(first_word(std::mem::take(&mut item).trim()));
                } else if depth == 1 && c != '{' {
                    item.push(c);
                }
            }
        } else {
            rooms.insert(first_word(rest));
        }
    }
    rooms.remove("");
    rooms
}

fn first_word(text: &str) -> String {
    text.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect()
}

#[test]
fn rooms_are_read_from_imports() {
    let code = "use crate::{\n    a::{b, c},\n    d,\n};\nfn f() { crate::e::g(); crate::bug!() }";
    assert_eq!(Vec::from_iter(named_rooms(code, "crate::")), ["a", "bug", "d", "e"]);
}

#[test]
fn the_arrows_of_the_map_are_those_of_the_code() {
    let allowed = BTreeMap::from_iter(arrows());
    let mut used: BTreeMap<Room, BTreeMap<String, String>> = BTreeMap::new();
    for source in sources() {
        let Some((package, inside)) = source.path.split_once("/src/") else { continue };
        let is_in_room = !["lib.rs", "main.rs"].contains(&inside)
            && !COMPILED_ELSEWHERE.iter().any(|it| source.path.starts_with(it));
        if !is_in_room || inside.contains("/tests/") || allowed.keys().all(|(mapped, _)| mapped != package) {
            continue;
        }
        let room = inside.split(['/', '.']).next().unwrap_or_default();
        let arrows = used.entry((package.to_owned(), room.to_owned())).or_default();
        // A path can also leave its room by `super`.
        let to_root = "super::".repeat(inside.matches('/').count() + usize::from(!inside.ends_with("mod.rs")));
        let named = ["crate::", &to_root].into_iter().flat_map(|root| named_rooms(source.without_tests(), root));
        for other in named.filter(|other| ![room, "bug"].contains(&other.as_str())) {
            arrows.entry(other).or_insert_with(|| source.path.clone());
        }
    }
    let folders: BTreeSet<_> = allowed.keys().map(|(place, _)| place).filter(|place| place.ends_with('/')).collect();
    for folder in folders {
        used.extend(arrows_in(folder).into_iter().map(|(part, arrows)| ((folder.clone(), part), arrows)));
    }
    let mut problems = Vec::new();
    for (key @ (package, room), arrows) in &used {
        let Some(may_use) = allowed.get(key) else {
            problems.push(format!("the room `{room}` of {package} is not on the map"));
            continue;
        };
        let new = arrows.iter().filter(|(other, _)| !may_use.contains(*other));
        problems.extend(new.map(|(other, path)| format!("`{room}` must not use `{other}`, but {path} does")));
        let unused = may_use.iter().filter(|other| !arrows.contains_key(*other));
        problems.extend(
            unused.map(|other| format!("`{room}` does not use `{other}` any more: take the arrow off the map")),
        );
    }
    let gone = allowed.keys().filter(|key| !used.contains_key(*key));
    problems.extend(gone.map(|(package, room)| format!("{package} has no room `{room}`")));
    none(&problems, "a new arrow is rare, and stands in tests/tidy/arrows.txt first");
}

#[test]
fn a_room_uses_only_those_before_it() {
    let rows = arrows();
    let mut problems = Vec::new();
    for (index, ((package, room), may_use)) in rows.iter().enumerate() {
        let is_before = |other: &&String| rows[..index].iter().any(|((its, name), _)| its == package && name == *other);
        let later = may_use.iter().filter(|other| !is_before(other));
        problems
            .extend(later.map(|other| format!("`{room}` of {package} uses `{other}`, which does not come before it")));
    }
    none(&problems, "arrows.txt lists the lowest layer first, so it has no cycle");
}

#[test]
fn the_architecture_lists_the_rooms_of_the_command_and_the_simulator() {
    let page = read("ARCHITECTURE.md");
    let rows = page
        .split("| room | job |\n|---|---|\n")
        .skip(1)
        .flat_map(|table| table.lines().take_while(|row| !row.is_empty()));
    let listed: Vec<&str> = rows.filter_map(|row| row.split('`').nth(1)).collect();
    let rooms = arrows()
        .into_iter()
        .filter(|((place, _), _)| ["cargo-delay", "crates/simulator/delay-sim"].contains(&place.as_str()));
    assert_eq!(listed, rooms.map(|((_, room), _)| room).collect::<Vec<_>>());
}

/// Those of our packages that `cargo tree` lists with these options.
fn ours_in_tree(options: &[&str]) -> BTreeSet<String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(root()).args(["tree", "--frozen", "--edges=normal,build", "--prefix=none"]).args(options);
    let tree = cargo.output().expect("cargo runs");
    assert!(tree.status.success(), "{}", String::from_utf8_lossy(&tree.stderr));
    let tree = String::from_utf8_lossy(&tree.stdout);
    tree.lines()
        .filter_map(|line| line.split(' ').next())
        .filter(|name| name.starts_with("delay-"))
        .map(str::to_owned)
        .collect()
}

#[test]
fn the_command_and_deployed_programs_have_no_engine() {
    assert_eq!(
        Vec::from_iter(ours_in_tree(&["--package=cargo-delay"])),
        ["delay-binaries", "delay-driver", "delay-formats", "delay-sim", "delay-testkit"]
    );
    let deployed = ours_in_tree(&["--package=delay-test", "--no-default-features", "--features=tls,test-util"]);
    assert_eq!(Vec::from_iter(deployed), ["delay-api", "delay-formats", "delay-macros", "delay-test"]);
}

#[test]
fn an_unchanged_test_checks_histories_without_an_engine() {
    let linked = ours_in_tree(&["--package=delay-testkit", "--features=linearizability"]);
    assert_eq!(Vec::from_iter(linked), ["delay-formats", "delay-testkit"]);
}

#[test]
fn reports_know_every_package_that_runs_in_a_test() {
    let mut linked = ours_in_tree(&["--package=delay-test", "--features=inputs"]);
    linked.retain(|name| name != "delay-test" && name != "delay-macros");
    assert_eq!(Vec::from_iter(linked), delay_formats::site::PACKAGES);
}

#[test]
fn searches_know_neither_traces_nor_the_command() {
    let mut problems = Vec::new();
    for source in sources().iter().filter(|source| source.path.starts_with("delay-explorers/src/")) {
        let rooms = named_rooms(source.without_tests(), "delay_formats::").into_iter();
        problems.extend(
            rooms
                .filter(|room| room == "trace" || room == "protocol")
                .map(|room| format!("{} uses {room}", source.path)),
        );
    }
    for source in sources().iter().filter(|source| source.path.starts_with("delay-core/src/")) {
        let rooms = named_rooms(source.without_tests(), "delay_formats::").into_iter();
        let is_hidden = |room: &String| room == "protocol" || room == "trace" && !source.path.contains("/live/");
        problems.extend(rooms.filter(is_hidden).map(|room| format!("{} uses {room}", source.path)));
    }
    none(&problems, "only `live` writes events, and only the harness speaks the protocol");
}
