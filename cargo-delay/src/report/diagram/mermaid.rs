//! A diagram as a Mermaid sequence diagram. Its arrows cannot slope, so each stands where its message arrives.
//!
//! Invariant: lanes are called by number and all text is escaped, so no name or value is read as Mermaid or HTML.

use super::{Diagram, Kind, Row};

/// The source of the diagram.
pub(crate) fn draw(diagram: &Diagram) -> String {
    let Diagram { test, summary, violation, lanes, rows, .. } = diagram;
    let all = format!("p0,p{}", lanes.len() - 1);
    let mut lines = vec!["sequenceDiagram".to_owned()];
    lines.extend(lanes.iter().enumerate().map(|(lane, name)| format!("participant p{lane} as {}", escape(name))));
    lines.push(format!("Note over {all}: {}<br/>{}", escape(test), escape(summary)));
    for row in rows {
        let line = arrow(diagram, row).unwrap_or_else(|| {
            let over = row.lane.map_or_else(|| all.clone(), |lane| format!("p{lane}"));
            let is_own = row.lane.is_some_and(|lane| lanes[lane] == row.actor);
            let text = if is_own { row.text.clone() } else { format!("{} {}", row.subject(), row.text) };
            format!("Note over {over}: {}. {}", row.step, escape(&text))
        });
        let line = line + &escape(&row.at());
        match background(row.kind) {
            Some(colour) => {
                lines.extend([format!("rect rgba({colour}, 0.2)"), format!("    {line}"), "end".to_owned()]);
            }
            None => lines.push(line),
        }
    }
    if !violation.is_empty() {
        let text: Vec<String> = violation.iter().map(|line| escape(line)).collect();
        lines.push(format!("Note over {all}: {}", text.join("<br/>")));
    }
    lines.join("\n    ") + "\n"
}

fn arrow(diagram: &Diagram, row: &Row) -> Option<String> {
    if let Some([from, connection, to]) = row.path() {
        let (step, text) = (row.step, escape(&row.text));
        return Some(if to == connection {
            format!("p{from}-xp{to}: {step}. {text}")
        } else {
            format!("p{from}->>p{connection}: {step}.\n    p{connection}->>p{to}: {text}")
        });
    }
    let (message, sent) = diagram.arrival(row)?;
    let shaft = if message.is_guess { "--" } else { "-" };
    let (head, text) = if row.kind == Kind::Fault { ("x", &row.text) } else { (">>", &message.value) };
    Some(format!("p{}{shaft}{head}p{}: {}. {}{}", sent.lane?, row.lane?, row.step, escape(text), diagram.sent_at(row)))
}

fn background(kind: Kind) -> Option<&'static str> {
    match kind {
        Kind::Event | Kind::Announcement => None,
        Kind::Difference => Some("20, 100, 200"),
        Kind::Delay | Kind::Loop => Some("230, 160, 0"),
        Kind::Fault => Some("160, 60, 200"),
        Kind::Failure => Some("220, 40, 40"),
    }
}

/// Even a colon is escaped: `wrap:` at the start of a text is a directive.
fn escape(text: &str) -> String {
    let is_plain = |c: char| c.is_alphanumeric() || " _.,()[]{}'=-/!?".contains(c);
    text.chars().map(|c| if is_plain(c) { c.to_string() } else { format!("#{};", u32::from(c)) }).collect()
}
