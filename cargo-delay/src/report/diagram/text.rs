//! A diagram as text: narrow lanes on the left, as in `git log --graph`, so that long events stay readable beside them.

use super::{Diagram, Kind, Row};
use crate::report::style::{ERROR, FAULT, WARNING};
use anstyle::Style;
use console::measure_text_width;
use delay_formats::report::wrap;

const LANE: &str = "|  ";

/// With many lanes the lines get longer rather than the text narrower than this.
const TEXT_COLUMNS_MIN: usize = 30;

/// The diagram in colour, `columns` wide.
pub(crate) fn draw(diagram: &Diagram, columns: usize) -> String {
    let Diagram { test, summary, violation, lanes, rows, .. } = diagram;
    let mut lines: Vec<String> =
        [test, summary].into_iter().chain(violation).flat_map(|line| wrap(line, columns, measure_text_width)).collect();
    lines.push(String::new());
    let digits = rows.iter().map(|row| row.step).max().unwrap_or(0).to_string().len();
    lines.extend(lanes.iter().enumerate().map(|(lane, name)| format!("{:digits$}  {}{name}", "", LANE.repeat(lane))));
    let idle = format!("{:digits$}  {}", "", LANE.repeat(lanes.len()));
    for row in rows {
        let style = match row.kind {
            Kind::Event | Kind::Announcement => Style::new(),
            Kind::Difference => Style::new().bold(),
            Kind::Delay | Kind::Loop => WARNING,
            Kind::Fault => FAULT,
            Kind::Failure => ERROR,
        };
        let text = format!("{} {}{}{}", row.subject(), row.text, diagram.sent_at(row), row.at());
        let mut left = format!("{:>digits$}  {}", row.step, graph(diagram, row));
        for part in wrap(&text, columns.saturating_sub(idle.len() + 2).max(TEXT_COLUMNS_MIN), measure_text_width) {
            lines.push(format!("{left}{style}{part}{style:#}"));
            left = format!("{idle}  ");
        }
    }
    lines.join("\n") + "\n"
}

/// The lanes in one row: its mark, and the arrow that ends there.
fn graph(diagram: &Diagram, row: &Row) -> String {
    let Some(own) = row.lane else { return ":  ".repeat(diagram.lanes.len()) };
    let mut cells: Vec<char> = LANE.repeat(diagram.lanes.len()).chars().collect();
    let sender = diagram.arrival(row).and_then(|(_, sent)| sent.lane).unwrap_or(own);
    let [from, via, to] = row.path().unwrap_or([sender, sender, own]).map(|lane| lane * LANE.len());
    if from != to {
        cells[from.min(to)..from.max(to)].fill('-');
        (cells[from], cells[via]) = ('+', '+');
        let (place, head) = if from < to { (to - 1, '>') } else { (to + 1, '<') };
        cells[place] = head;
    }
    cells[to] = match row.kind {
        Kind::Event | Kind::Announcement | Kind::Delay | Kind::Loop | Kind::Difference => '*',
        Kind::Fault => 'x',
        Kind::Failure => '!',
    };
    cells.into_iter().collect()
}
