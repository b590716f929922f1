//! Every format, from fixed traces.

use super::*;
use anstream::adapter::strip_str;
use delay_formats::trace::{Line, text::parse};

const CRASH: &str = include_str!("../../../tests/traces/crash.trace");
const NETWORK: &str = include_str!("../../../tests/traces/network.trace");

fn of(text: &str) -> Diagram {
    let trace = parse(text).unwrap();
    Diagram::of(&trace, &Notes::bare(&trace))
}

/// Each event is `TASK: TEXT`, in a step of its own.
fn with_events(events: &[impl AsRef<str>]) -> Diagram {
    let line = |(step, event): (u64, &str)| {
        let (process, text) = event.split_once(": ").unwrap();
        Line { step, process: process.to_owned(), text: text.to_owned() }
    };
    let events = (0..).zip(events.iter().map(AsRef::as_ref)).map(line).collect();
    let trace = Trace { events, schedule: Vec::new(), ..parse(CRASH).unwrap() };
    Diagram::of(&trace, &Notes::bare(&trace))
}

#[test]
fn the_formats_look_like_this() {
    for (name, diagram) in [("crash", of(CRASH)), ("network", of(NETWORK))] {
        let text = strip_str(&text::draw(&diagram, 80)).to_string();
        assert!(text.lines().all(|line| console::measure_text_width(line) <= 80), "{text}");
        insta::assert_snapshot!(format!("{name}_text"), text);
        insta::assert_snapshot!(format!("{name}_mermaid"), mermaid::draw(&diagram));
        let page = html::draw(&diagram).replace(include_str!("page.css"), "..").replace(include_str!("page.js"), "..");
        let page = page.replace("><", ">\n<").replace("\n</", "</").replace("\n<b>", "<b>");
        insta::assert_snapshot!(format!("{name}_html"), page);
    }
    insta::assert_snapshot!("crash_colours", text::draw(&of(CRASH), 80).replace('\u{1b}', "^"));
}

#[test]
fn the_users_text_stays_text() {
    let diagram = of(NETWORK);
    let page = html::draw(&diagram);
    assert_eq!(page.matches("</script>").count(), 1);
    assert!(!page.contains("<i>") && !page.contains("<once>"));
    assert!(!mermaid::draw(&diagram).replace("<br/>", "").contains(['<', '%', '$', '\u{1b}']));
    assert!(text::draw(&diagram, 80).contains("\\u{1b}[31m"));
    assert!(!page.contains("\\n"));
}

#[test]
fn a_receive_finds_its_send_or_says_that_it_guesses() {
    let last = |events: &[&str]| {
        let diagram = with_events(events);
        diagram.sent_at(diagram.rows.last().unwrap())
    };
    assert_eq!(last(&["a: sends 1 to ch", "b: sends 1 to ch", "c: receives 1 from ch"]), " (sent at 0)");
    assert_eq!(last(&["a: sends 1 to c", "b: sends 1 to c", "c: receives 1 from b"]), " (sent at 1)");
    assert_eq!(last(&["a: sends 1 to c", "b: sends 1 to c", "c: receives 1 from port"]), " (sent at 0?)");
    assert_eq!(last(&["a: sends 1 to b", "b: sends 1 to a", "a: receives 1 from b"]), " (sent at 1)");
    assert_eq!(last(&["a: sends 1 to ch", "b: receives 1 from ch", "c: receives 1 from ch"]), " (sent at 0?)");
    assert_eq!(last(&["a: sends 1 to to and from b", "b: receives 1 from to and from b"]), " (sent at 0)");
    assert_eq!(last(&["a: sends 1 in vain to b", "b: receives 1 from a"]), "");
}

#[test]
fn no_events_and_very_many_tasks_can_be_drawn() {
    for (tasks, lanes) in [(0, 1), (200, LANES_MAX + 1)] {
        let diagram = with_events(&(0..tasks).map(|task| format!("t{task}: goes on")).collect::<Vec<_>>());
        assert_eq!(diagram.lanes.len(), lanes);
        for drawn in [html::draw(&diagram), mermaid::draw(&diagram), text::draw(&diagram, 0)] {
            assert_eq!(drawn.matches("goes on").count(), tasks);
        }
    }
}

#[test]
fn the_docs_show_what_is_drawn() {
    let page = include_str!("../../../../docs/diagrams.md");
    assert!(page.contains(&strip_str(&text::draw(&of(CRASH), 80)).to_string()));
}
