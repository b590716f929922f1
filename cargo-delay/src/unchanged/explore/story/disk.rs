//! Says what a crash or a failed sync has left on the disk: the changes that are lost, the later ones that are kept, and the missing syncs.

use super::Story;
use delay_formats::coverage::count;
use delay_sim::wire::{Event, Kind, MISSING_SYNC};

/// The most rows for lost changes, for kept changes, and for missing syncs.
const ROWS_MAX: [(&str, usize); 3] = [("lost:", 5), ("kept:", 3), (MISSING_SYNC, 3)];

impl Story<'_> {
    /// The rows of a report, which are none if nothing was lost.
    pub(super) fn disk_rows(&self) -> Vec<String> {
        let events = self.execution.events.iter().filter(|event| event.kind == Kind::Disk);
        let (mut rows, mut room, mut left_out) = (Vec::new(), ROWS_MAX, 0);
        for Event { text, site, .. } in events {
            let Some((_, room @ 1..)) = room.iter_mut().find(|(start, _)| text.starts_with(start)) else {
                left_out += 1;
                continue;
            };
            *room -= 1;
            let place = self.names.place(*site);
            rows.push(if place.is_empty() { format!("  {text}") } else { format!("  {text}, at {place}") });
        }
        rows.extend((left_out > 0).then(|| format!("  ({} left out)", count(left_out, "line"))));
        rows.splice(..0, (!rows.is_empty()).then(|| "\non the disk:".to_owned()));
        rows
    }
}
