//! Records events for a report, even if no subscriber wants them. The command inserts this file into its copy of `tracing-core`.

use super::events::{Line, level};
use crate::{Event, Level, Metadata, field};
use core::fmt::{self, Write as _};

impl field::Visit for Line {
    fn record_debug(&mut self, field: &field::Field, value: &dyn fmt::Debug) {
        let _ = match field.name() {
            "message" => write!(self, "{:?} ", value),
            name => write!(self, "{}={:?} ", name, value),
        };
    }
}

fn number(metadata: &Metadata<'_>) -> usize {
    [Level::ERROR, Level::WARN, Level::INFO, Level::DEBUG].iter().position(|it| it == metadata.level()).unwrap_or(4) + 1
}

#[inline]
pub(crate) fn is_recorded(metadata: &Metadata<'_>) -> bool {
    level() > 0 && metadata.is_event() && number(metadata) <= level()
}

/// Records an event. Returns whether the subscriber does not want the event, which then exists only for this record.
pub(crate) fn takes(metadata: &'static Metadata<'static>, fields: &field::ValueSet<'_>) -> bool {
    // The copy of `log` has recorded the events that `tracing-log` passes on.
    if !is_recorded(metadata) || metadata.target() == "log" {
        return false;
    }
    let mut line = Line::new(number(metadata), metadata.target(), metadata.file(), metadata.line());
    Event::new(metadata, fields).record(&mut line);
    line.send();
    !crate::dispatcher::get_default(|current| current.enabled(metadata))
}
