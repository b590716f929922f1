//! Says what a test shares with the partner beside which it has failed, and how to keep the two apart.

use super::Story;
use delay_sim::wire::{Fact, PARTNER, Pair, Schedule, SharedKind, SharedUse, Start, Usage};

/// The name by which the source knows the static with this `path`. Macros hide their statics in functions of their own.
fn source_name(path: &str) -> &str {
    let of_lazy_static = path.strip_prefix('<').and_then(|rest| rest.split_once(" as core::ops::deref::Deref>"));
    of_lazy_static.map_or(path, |(name, _)| name)
}

fn thing(SharedUse { kind, name, .. }: &SharedUse) -> String {
    match (kind, name.0.as_str()) {
        (SharedKind::Variable, name) => format!("the environment variable `{name}`"),
        (SharedKind::Port, port) => format!("port {port}"),
        (SharedKind::Path, path) => format!("the path `{path}`"),
        (SharedKind::Directory, _) => "the current directory".to_owned(),
        (SharedKind::Descriptors, _) => "the numbers of file descriptors".to_owned(),
        (SharedKind::CallSite, _) => "`tracing`'s cache of call sites".to_owned(),
        (SharedKind::Static | SharedKind::ForeignStatic | SharedKind::Logger, path) => {
            format!("the static `{}`", source_name(path))
        }
    }
}

fn remedy(kind: SharedKind, start: Start) -> &'static str {
    match kind {
        SharedKind::Port => "bind port 0, or let both tests hold the same lock; under nextest, that takes a test group",
        SharedKind::Path => "give each test a temporary directory of its own",
        SharedKind::CallSite | SharedKind::Descriptors | SharedKind::Logger => {
            "let both tests hold the same lock, or move one of them to a test binary of its own"
        }
        _ if start == Start::InTurn => {
            "reset that state under a lock that both tests hold, or move one of them to a test binary of its own"
        }
        _ => {
            "let both tests hold the same lock, such as `#[serial]`, until any change is undone, even if one only reads"
        }
    }
}

impl Story<'_> {
    /// The thing that has most likely caused the failure of a pair.
    pub(crate) fn shared_thing(&self) -> Option<String> {
        self.execution.values(Fact::Disturbances).next().as_ref().map(thing)
    }

    /// A paragraph on the partner in this story's `schedule`, if there is one.
    pub(super) fn explain_partner(&self, schedule: &Schedule) -> Option<String> {
        let has_failed = self.execution.has(Fact::HasPartner) && self.execution.failure().is_some();
        let Pair { start, partner, .. } = schedule.settings.pair.as_ref().filter(|_| has_failed)?;
        let when = if *start == Start::InTurn { "after" } else { "beside" };
        let mut lines = vec![format!("the test fails {when} the test `{partner}`, whose thread is `{PARTNER}` below")];
        let uses: Vec<SharedUse> = self.execution.values(Fact::Disturbances).collect();
        let Some(([change, used], others)) = uses.as_chunks().0.split_first() else {
            lines.push("  remedy:  let both tests hold the same lock, such as `#[serial]`".to_owned());
            return Some(lines.join("\n"));
        };
        let line = |it: &SharedUse| {
            let own = self.names.frame(it.site.own).line.clone().filter(|_| it.site.own != 0);
            let source = own.and_then(|place| self.names.source(&place)).map_or_default(|source| format!(": {source}"));
            format!("{}{source}", self.names.place(it.site))
        };
        let verb = if change.usage == Usage::Initialises { "initialises" } else { "changes" };
        lines.push(format!("  they share {}", thing(change)));
        lines.push(format!("    the other test {verb} that at {}", line(change)));
        lines.push(format!("    this test then uses it at {}", line(used)));
        let mut further: Vec<_> = others.iter().map(|[it, _]| thing(it)).filter(|it| *it != thing(change)).collect();
        further.dedup();
        lines.extend((!further.is_empty()).then(|| format!("  they also share {}", super::listed(&further))));
        lines.push(format!("  remedy:  {}", remedy(change.kind, *start)));
        Some(lines.join("\n"))
    }
}
