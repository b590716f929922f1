//! Checks the compile errors of the attribute, as rustc 1.100 prints them. Each file in `delay-macros/tests/ui` breaks one rule.
//!
//! Not by trybuild, which would compile the engine and its dependencies once more.

use crate::support::project::Project;
use cargo_metadata::Message;
use std::{collections::BTreeMap, fmt::Write as _, fs, path::Path};

#[test]
fn each_mistake_has_its_error() {
    let cases = Path::new(env!("CARGO_MANIFEST_DIR")).join("../delay-macros/tests/ui");
    let project = Project::new("refused", "");
    let (mut manifest, mut errors) = (project.read("Cargo.toml"), BTreeMap::new());
    for path in fs::read_dir(&cases).unwrap().map(|entry| entry.unwrap().path()) {
        let Some(name) = path.file_name().unwrap().to_str().unwrap().strip_suffix(".rs") else { continue };
        project.write(&format!("tests/ui/{name}.rs"), &fs::read_to_string(&path).unwrap());
        writeln!(manifest, "[[bin]]\nname = '{name}'\npath = 'tests/ui/{name}.rs'").unwrap();
        errors.insert(name.to_owned(), String::new());
    }
    project.write("Cargo.toml", &manifest);
    let mut build = project.in_place(env!("CARGO"));
    build.args(["build", "--offline", "--bins", "--keep-going", "--message-format=json"]);
    for message in Message::parse_stream(project.outcome(build).ends_with(101).stdout.as_bytes()) {
        if let Message::CompilerMessage(said) = message.unwrap()
            && !said.message.spans.is_empty()
        {
            // What follows this note has the paths of this machine.
            let text = said.message.rendered.unwrap();
            errors.get_mut(&said.target.name).unwrap().push_str(text.split("  |\nnote: inside").next().unwrap());
        }
    }
    assert!(!errors.is_empty());
    insta::with_settings!({ snapshot_path => cases, prepend_module_to_snapshot => false, omit_expression => true }, {
        for (name, text) in errors {
            insta::assert_snapshot!(name, text);
        }
    });
}
