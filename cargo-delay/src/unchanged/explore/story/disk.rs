//! Says what each crash or failed sync has left on the disk: the changes that are lost, those that are kept, and what follows.

use super::{
    Story,
    page::Page,
    places::{Within, first_line, place},
};
use delay_formats::report::Row;
use delay_sim::wire::{Disruption, Event, Kind};
use std::collections::{HashMap, HashSet};

/// Each further row of one kind ranks this far behind the one before.
const ROW_RANKS: usize = 3;

impl Story<'_> {
    /// Adds what the crash has done to the disk. If `is_brief`, the surviving changes are listed only if other changes were lost.
    pub(super) fn push_disk(&self, page: &mut Page, is_brief: bool) {
        let events = self.execution.events.iter();
        let events: Vec<&Event> =
            events.filter(|it| matches!(it.kind, Kind::Lost | Kind::Kept | Kind::Disk | Kind::Intact)).collect();
        let states: Vec<_> = events.chunk_by(|a, b| a.step == b.step).collect();
        let has_power_cut = self.injections().iter().any(|it| it.disruption == Disruption::PowerCut);
        for (later_states, state) in (0..states.len()).rev().zip(&states) {
            let when = match self.crash_at(state[0].step) {
                Some(crash) => format!(" {crash}"),
                None if states.len() > 1 => format!(" at step {}", state[0].step),
                None => String::new(),
            };
            let first_rank = later_states * ROW_RANKS;
            page.push(&format!("\non the disk{when}:"), first_rank);
            let (mut counts, mut stacks) = (HashMap::new(), HashSet::new());
            let kept = state.iter().filter(|event| event.kind == Kind::Kept).count();
            let is_intact = is_brief && state.iter().any(|event| event.kind == Kind::Intact);
            for event in state.iter().filter(|event| !is_intact || event.kind != Kind::Kept) {
                let count = counts.entry(event.kind).and_modify(|count| *count += 1).or_insert(0);
                // The first loss and the last change that is kept say the most.
                let (fate, nth) = match event.kind {
                    Kind::Lost => ("lost: ", *count),
                    Kind::Kept => ("kept: ", kept - 1 - *count),
                    _ => ("", *count),
                };
                let (call, rank) = (self.calls.of(event), first_rank + nth * ROW_RANKS);
                let within = Within::of(event, &call);
                let at = place(&self.names, first_line(&call.own), within.as_slice()).map(|it| format!(", at {it}"));
                let text = match event.kind {
                    // The failure may need the silence of a power cut, whatever the disk has kept.
                    Kind::Intact if has_power_cut => "nothing is lost",
                    Kind::Intact => "nothing is lost: this crash needs no power cut, and killing the process is enough",
                    _ => &event.text,
                };
                page.push(&format!("  {fate}{text}{}", at.unwrap_or_default()), rank);
                if let Some(within) = within.filter(|_| stacks.insert(event.stack)) {
                    page.push_callers(|text| Row::Verbatim(format!("   {text}")), within.frames(), &[], rank);
                }
            }
        }
    }
}
