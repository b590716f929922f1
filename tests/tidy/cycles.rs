//! The command has no import cycle: neither among its files, nor among the modules of one directory. The simulator has none
//! among its folders.

use crate::{none, source::sources};
use std::collections::{BTreeMap, BTreeSet};

/// The path of a module from the root of its crate.
type Module = Vec<String>;

/// The modules that each module names.
type Imports = BTreeMap<Module, BTreeSet<Module>>;

/// Reads one path from the start of `code`, and adds it to `paths`. A path with braces stands for several.
fn read_path(code: &mut &str, mut path: Vec<String>, paths: &mut Vec<Vec<String>>) {
    loop {
        if let Some(list) = code.strip_prefix('{') {
            *code = list.trim_start();
            while !code.starts_with('}') {
                read_path(code, path.clone(), paths);
                *code = code.trim_start_matches(|c| c != ',' && c != '}').trim_start_matches(',').trim_start();
            }
            *code = &code[1..];
            return;
        }
        let rest = code.trim_start_matches(|c: char| c.is_alphanumeric() || c == '_');
        path.push(code[..code.len() - rest.len()].to_owned());
        *code = rest.strip_prefix("::").unwrap_or(rest);
        if !rest.starts_with("::") {
            return paths.push(path);
        }
    }
}

/// The modules that the code of `module` names, in imports or in expressions.
fn named_modules(module: &Module, mut code: &str, files: &BTreeMap<Module, String>) -> BTreeSet<Module> {
    let mut paths = Vec::new();
    while let Some(start) = code.find(|c: char| c.is_alphabetic() || c == '_') {
        code = &code[start..];
        read_path(&mut code, Vec::new(), &mut paths);
    }
    let resolve = |path: &Vec<String>| {
        let mut target = module.clone();
        for segment in path {
            match segment.as_str() {
                "crate" => target.clear(),
                "super" => drop(target.pop()),
                "self" => {}
                _ if files.contains_key(&[&target[..], std::slice::from_ref(segment)].concat()) => {
                    target.push(segment.clone());
                }
                _ => break,
            }
        }
        target
    };
    paths.iter().filter(|path| path.len() > 1).map(resolve).filter(|target| target != module).collect()
}

fn imports(files: &BTreeMap<Module, String>) -> Imports {
    files.iter().map(|(module, code)| (module.clone(), named_modules(module, code, files))).collect()
}

/// The same imports, each between the two modules of one directory that hold its ends.
fn among_siblings(imports: &Imports) -> Imports {
    let mut siblings = Imports::new();
    for (module, target) in imports.iter().flat_map(|(module, targets)| targets.iter().map(move |it| (module, it))) {
        let shared = module.iter().zip(target).take_while(|(a, b)| a == b).count();
        if let Some((from, to)) = module.get(..=shared).zip(target.get(..=shared)) {
            siblings.entry(from.to_vec()).or_default().insert(to.to_vec());
        }
    }
    siblings
}

/// Each import that is part of a cycle, in words.
fn cycles(files: &BTreeMap<Module, String>) -> Vec<String> {
    let (imports, mut problems) = (imports(files), BTreeSet::new());
    for graph in [&imports, &among_siblings(&imports)] {
        for (from, targets) in graph {
            let cyclic = targets.iter().filter(|to| reaches(graph, to, from));
            problems.extend(cyclic.map(|to| format!("{} uses {}", from.join("::"), to.join("::"))));
        }
    }
    problems.into_iter().collect()
}

fn reaches(graph: &Imports, from: &Module, to: &Module) -> bool {
    let (mut seen, mut open) = (BTreeSet::new(), vec![from]);
    while let Some(module) = open.pop() {
        open.extend(graph.get(module).into_iter().flatten().filter(|next| seen.insert(*next)));
    }
    seen.contains(to)
}

/// `a/b/mod.rs` and `a/b.rs` are both `a::b`.
fn module_of(path: &str) -> Module {
    let parts = path.trim_end_matches(".rs").split('/');
    parts.filter(|part| !["mod", "lib"].contains(part)).map(str::to_owned).collect()
}

#[test]
fn cycles_are_found_among_files_and_among_directories() {
    let of =
        |files: &[(&str, &str)]| cycles(&files.iter().map(|(path, code)| (module_of(path), (*code).into())).collect());
    let a = ("a/mod.rs", "mod x; fn f() { x::g(); }");
    assert_eq!(of(&[a, ("a/x.rs", "use crate::{b::{self, T as _}};"), ("b.rs", "")]), [""; 0]);
    assert_eq!(of(&[a, ("a/x.rs", "use super::f;")]), ["a uses a::x", "a::x uses a"]);
    let through_two_files = [a, ("a/x.rs", "use crate::b::T;"), ("a/y.rs", ""), ("b.rs", "use crate::{a::y::U};")];
    assert_eq!(of(&through_two_files), ["a uses b", "b uses a"]);
}

/// The code of the modules below a `directory`, without their tests.
fn modules(directory: &str) -> BTreeMap<Module, String> {
    let mut files = BTreeMap::new();
    for source in sources() {
        let Some(module) = source.path.strip_prefix(directory).map(module_of) else { continue };
        // The tests come last. But a file may declare a module for its tests before its imports.
        let is_declaration = |rest: &str| rest.lines().nth(2).is_some_and(|line| line.ends_with(';'));
        let mut marks = source.code.match_indices("\n#[cfg(test)]\n").map(|(at, _)| at);
        let end = marks.find(|at| !is_declaration(&source.code[*at..])).unwrap_or(source.code.len());
        let without_tests = &source.code[..end];
        files.extend((!module.iter().any(|part| part == "tests")).then(|| (module, without_tests.to_owned())));
    }
    assert!(files.len() > 10, "{directory} was not found");
    files
}

/// For each part of a `folder` such as `a/src/b/`, the other parts that it names, each with a module that does so.
/// The folder's own file is above all its parts, and is named as `mod.rs`.
pub(crate) fn arrows_in(folder: &str) -> BTreeMap<String, BTreeMap<String, String>> {
    let (package, inside) = folder.split_once("/src/").expect("the folder is in a crate's sources");
    let (inside, mut files) = (module_of(inside.trim_end_matches('/')), modules(&format!("{package}/src/")));
    for code in files.values_mut() {
        // A visibility imports nothing.
        *code = code.replace("pub(in crate::", "pub(in _");
    }
    let mut parts: BTreeMap<String, BTreeMap<_, _>> = BTreeMap::new();
    for (module, targets) in imports(&files) {
        let Some([part, ..]) = module.strip_prefix(&inside[..]) else { continue };
        let named = targets.iter().filter_map(|target| target.strip_prefix(&inside[..]));
        let others = named.map(|rest| rest.first().map_or("mod.rs", String::as_str)).filter(|other| other != part);
        parts.entry(part.clone()).or_default().extend(others.map(|other| (other.to_owned(), module.join("::"))));
    }
    parts
}

#[test]
fn the_command_and_its_driver_have_no_import_cycle() {
    for directory in ["cargo-delay/src/", "crates/simulator/delay-driver/src/"] {
        none(&cycles(&modules(directory)), "move what both modules need into a third one");
    }
}

/// The files of one folder may use each other, since they often share the methods of one type.
#[test]
fn the_folders_of_the_simulator_have_no_import_cycle() {
    let files = modules("crates/simulator/delay-sim/src/");
    let is_folder = |module: &Module| files.keys().any(|other| other.len() > module.len() && other.starts_with(module));
    let (siblings, mut problems) = (among_siblings(&imports(&files)), Vec::new());
    for (from, targets) in siblings.iter().filter(|(from, _)| is_folder(from)) {
        let cyclic = targets.iter().filter(|to| reaches(&siblings, to, from));
        problems.extend(cyclic.map(|to| format!("{} uses {}", from.join("::"), to.join("::"))));
    }
    assert!(siblings.len() > 10, "the imports were not found");
    none(&problems, "move what both folders need into a lower one");
}
