//! `cargo delay show`.

use crate::support::project::Project;
use std::{fs, path::Path};

#[test]
fn a_diagram_goes_where_it_is_asked_for() {
    let votes = Project::votes();
    let show = |words: &[&str]| votes.delay_alone(&[&["show", "shown/a.trace"], words].concat());
    votes.write("shown/a.trace", include_str!("../../traces/crash.trace"));
    show(&[]).ends_with(0).says(&["Wrote TARGET", "a.trace.html"]);
    show(&["-o", "shown/a.html"]).ends_with(0);
    assert_eq!(show(&["-o", "-"]).ends_with(0).stdout, votes.read("shown/a.html"));
    assert!(show(&["--format=mermaid"]).ends_with(0).stdout.starts_with("sequenceDiagram\n"));
    show(&["-o", "./shown/a.trace"]).ends_with(2).says(&["is the trace itself"]);
    votes.write("shown/a.trace", "delay trace 1\n");
    show(&[]).ends_with(96).says(&["shown/a.trace:1: ", "truncated"]);
}

/// Arrows are found by the wording of events, and the examples' pins follow the engine's wording.
#[test]
fn every_receive_of_an_example_has_its_arrow() {
    let pins =
        fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples/protocols/delay-snapshots")).unwrap();
    let pins = pins.map(|pin| pin.unwrap().path().to_str().unwrap().to_owned());
    let mut arrows = 0;
    for pin in pins.filter(|pin| pin.contains("reliable_channel")) {
        let drawn = Project::votes().delay_alone(&["show", &pin, "--format=mermaid"]).ends_with(0).stdout;
        assert!(!drawn.contains(". receives "), "{drawn}");
        arrows += drawn.matches("->>").count();
    }
    assert!(arrows > 0);
}
