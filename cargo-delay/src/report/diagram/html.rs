//! A diagram as one HTML page: an SVG of lanes and arrows, laid over a list of rows of equal height.
//!
//! Invariants: the page loads nothing; the user's text is only ever escaped text, never part of the script; the script adds
//! the stepping, and the picture is whole without it.

use super::{Diagram, Kind, Row, messages::Message};
use delay_formats::event::Verb;
use maud::{DOCTYPE, Html, html};
use std::time::Duration;

/// In pixels: a row, the column of step numbers, and what the lanes share unless they are very few or very many.
const ROW_HEIGHT: usize = 24;
const STEP_WIDTH: usize = 56;
const LANES_WIDTH: usize = 420;

/// Two executions side by side leave less room for their lanes.
const COMPARED_LANES_WIDTH: usize = 160;

const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'";

/// The page.
pub(crate) fn draw(diagram: &Diagram) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width";
                meta http-equiv="Content-Security-Policy" content=(POLICY);
                title { (diagram.test) }
                style { (Html::from_already_escaped_const(include_str!("page.css"))) }
            }
            body class=[diagram.is_unchanged.then_some("unchanged")] {
                svg width="0" height="0" aria-hidden="true" {
                    marker #head viewBox="0 0 8 8" refX="12" refY="4" markerWidth="9" markerHeight="9"
                        markerUnits="userSpaceOnUse" orient="auto" { path d="M0 0L8 4L0 8z" {} }
                }
                header {
                    h1 { (diagram.test) }
                    p { (diagram.summary) }
                    pre { (diagram.violation.join("\n")) }
                    @if !diagram.why.is_empty() { pre #why { (diagram.why.join("\n")) } }
                }
                main style={ "--row:" (ROW_HEIGHT) "px;--lanes:" (width(diagram)) "px" } {
                    @if let Some(passing) = &diagram.passing {
                        (picture(diagram, Some("This schedule fails"), &diagram.rows, &diagram.messages))
                        (picture(diagram, Some("This schedule passes"), passing, &[]))
                    } @else {
                        (picture(diagram, None, &diagram.rows, &diagram.messages))
                    }
                }
                @if diagram.is_unchanged { (source_panel(diagram)) } @else { (panel(diagram)) }
                script { (Html::from_already_escaped_const(include_str!("page.js"))) }
            }
        }
    };
    page.into_string() + "\n"
}

/// The lanes and the `rows` of one execution.
fn picture(diagram: &Diagram, heading: Option<&str>, rows: &[Row], messages: &[Message]) -> Html {
    let (lanes, width, height) = (&diagram.lanes, width(diagram), rows.len() * ROW_HEIGHT);
    let is_timed = rows.iter().any(|row| row.now > 0);
    html! {
        section {
            div.names {
                @if let Some(heading) = heading { h2 { (heading) } }
                @for (lane, name) in lanes.iter().enumerate() {
                    span title=(name) style={ "left:" (x(diagram, lane)) "px" } { (name) }
                }
            }
            svg width=(width) height=(height) aria-hidden="true" {
                @for lane in 0..lanes.len() {
                    path.lane d={ "M" (x(diagram, lane)) " 0V" (height) } {}
                    path.alive d=(lifeline(diagram, rows, lane)) {}
                }
                @for message in messages { (arrow(diagram, message)) }
                @for (at, row) in rows.iter().enumerate() {
                    @if let Some([from, via, to]) = row.path().map(|path| path.map(|lane| x(diagram, lane))) {
                        path.request d={ "M" (from) " " (y(at)) "H" (to) } {}
                        circle.request cx=(via) cy=(y(at)) r="3" {}
                    }
                    @if let Some(lane) = row.lane { (mark(row, x(diagram, lane), y(at))) }
                }
            }
            ol.rows {
                @for (at, row) in rows.iter().enumerate() {
                    @let time = is_timed.then(|| format!("{:?}", Duration::from_nanos(row.now)));
                    @let has_time_passed = at == 0 || rows[at - 1].now != row.now;
                    li class=(class(row.kind)) title=[&row.source] data-step=(row.step) data-time=[&time]
                        data-cause[row.is_cause] data-told[row.action.verb.is_announcement()] {
                        b data-time=[time.as_ref().filter(|_| has_time_passed)] { (row.subject()) } " " span { (row.text) }
                        @if let Some(place) = &row.place { " " small { (place) } }
                    }
                }
            }
        }
    }
}

/// The panel of an unchanged test. The script fills it for the row that is selected or under the pointer.
fn source_panel(diagram: &Diagram) -> Html {
    html! {
        aside {
            p.keys {
                kbd { "↓" } kbd { "↑" } " next, previous row" br;
                kbd { "n" } kbd { "p" } " next, previous marked row" br;
                @if diagram.passing.is_some() { kbd { "←" } kbd { "→" } " failing, passing schedule" }
            }
            h2 #step {}
            p #event aria-live="polite" {}
            pre #source {}
        }
    }
}

/// The script fills it for the selected row.
fn panel(diagram: &Diagram) -> Html {
    html! {
        aside {
            h2 #step {}
            p #event aria-live="polite" {}
            h2 { "Sent and not yet received" }
            ul #mail {}
            @if !diagram.monitors.is_empty() {
                h2 { "Monitors after this step" }
                ul #monitors {
                    @for state in &diagram.monitors {
                        li hidden data-step=(state.step) data-monitor=(state.monitor) { (state.text) }
                    }
                }
            }
            h2 { "Told to monitors and invariants" }
            ul #told {}
            h2 { "Keys" }
            p.keys {
                kbd { "↓" } kbd { "↑" } " next, previous row" br;
                kbd { "n" } kbd { "p" } " next, previous delay or fault" br;
                kbd { "←" } kbd { "→" } " to the send, to the receive" br;
                kbd { "Home" } kbd { "End" } " first, last row" br;
                "A row with > is a cause of the failure. "
                "A dashed arrow is one of several equal messages. A short stub was never received."
            }
        }
    }
}

/// The parts of a lane in which its task or node is up.
fn lifeline(diagram: &Diagram, rows: &[Row], lane: usize) -> String {
    let name = diagram.lanes[lane].as_str();
    let x = x(diagram, lane);
    let mut parts = Vec::new();
    let mut since = None;
    for (at, row) in rows.iter().enumerate() {
        let action = &row.action;
        if action.verb == Verb::Crashes && action.object == name
            || row.actor == name && matches!(action.verb, Verb::Ends | Verb::IsAborted)
        {
            parts.extend(since.take().map(|since| format!("M{x} {since}V{}", y(at))));
        } else if action.starts(name)
            || parts.is_empty() && (row.actor == name || row.route.is_some_and(|it| it.contains(&lane)))
        {
            since.get_or_insert(y(at));
        }
    }
    parts.extend(since.map(|since| format!("M{x} {since}V{}", rows.len() * ROW_HEIGHT)));
    parts.concat()
}

fn arrow(diagram: &Diagram, message: &Message) -> Html {
    let Message { value, mailbox, sent, since, ended, is_guess } = message;
    let point = |at: usize| (x(diagram, diagram.rows[at].lane.unwrap_or(0)), y(at));
    let (x0, y0) = point(*sent);
    let path = match ended.map(point) {
        // A straight line would hide in the lane.
        Some((x1, y1)) if x1 == x0 => format!("M{x0} {y0}Q{} {} {x1} {y1}", x0 + 30, y0.midpoint(y1)),
        Some((x1, y1)) => format!("M{x0} {y0}L{x1} {y1}"),
        None => format!("M{x0} {y0}l14 9"),
    };
    let is_lost = ended.is_some_and(|at| diagram.rows[at].kind == Kind::Fault);
    html! {
        path.message.guess[*is_guess].fault[is_lost] d=(path) data-sent=(sent) data-since=(since) data-ended=[ended]
            data-mailbox=(mailbox) data-value=(value) {}
    }
}

fn mark(row: &Row, x: usize, y: usize) -> Html {
    html! {
        @if row.kind == Kind::Fault && row.action.verb != Verb::Restarts {
            path.cross.fault d={ "M" (x - 5) " " (y - 5) "l10 10m0 -10l-10 10" } {}
        } @else {
            circle class=(class(row.kind)) cx=(x) cy=(y) r="4" {}
        }
    }
}

fn class(kind: Kind) -> &'static str {
    match kind {
        Kind::Event => "event",
        Kind::Announcement => "announcement",
        Kind::Delay => "delay",
        Kind::Fault => "fault",
        Kind::Loop => "loop",
        Kind::Difference => "difference",
        Kind::Failure => "failure",
    }
}

fn lane_width(diagram: &Diagram) -> usize {
    (if diagram.passing.is_some() { COMPARED_LANES_WIDTH } else { LANES_WIDTH } / diagram.lanes.len()).clamp(26, 90)
}

fn width(diagram: &Diagram) -> usize {
    STEP_WIDTH + diagram.lanes.len() * lane_width(diagram)
}

fn x(diagram: &Diagram, lane: usize) -> usize {
    STEP_WIDTH + lane * lane_width(diagram) + lane_width(diagram) / 2
}

fn y(row: usize) -> usize {
    row * ROW_HEIGHT + ROW_HEIGHT / 2
}
