//! The program's `log` and `tracing` events, and which of them `RUST_LOG` asks for.

use delay_sim::wire::{Act, Activity};
use std::env;

/// The levels by their numbers.
const LEVELS: [&str; 6] = ["OFF", "ERROR", "WARN", "INFO", "DEBUG", "TRACE"];
/// Events up to this level are always shown.
const INFO: u8 = 3;

/// The parts of an [`Act::Log`] apart from its message.
pub(super) struct Header<'a> {
    pub(super) level: u8,
    target: &'a str,
    /// The whole path of the source file, a colon and the line.
    pub(super) place: &'a str,
}

impl<'a> Header<'a> {
    pub(super) fn of(activity: &'a Activity) -> Option<Self> {
        let mut words = activity.text.0.splitn(3, ' ').filter(|_| activity.act == Act::Log);
        Some(Self { level: words.next()?.parse().ok()?, target: words.next()?, place: words.next()? })
    }

    pub(super) fn level_name(&self) -> &'static str {
        LEVELS.get(usize::from(self.level)).unwrap_or(&"")
    }
}

/// The directives of `RUST_LOG`: each is the beginning of a target, and its most detailed level.
pub(crate) struct LogFilter(Vec<(String, u8)>);

impl LogFilter {
    pub(crate) fn from_environment() -> Self {
        Self::parse(&env::var("RUST_LOG").unwrap_or_default())
    }

    fn parse(text: &str) -> Self {
        let level =
            |name: &str| (0..).zip(LEVELS).find(|(_, it)| it.eq_ignore_ascii_case(name)).map(|(number, _)| number);
        let directive = |text: &str| match text.rsplit_once('=') {
            Some((target, name)) => Some((target.split('[').next()?.to_owned(), level(name)?)),
            None => Some(
                level(text).map_or_else(|| (text.to_owned(), LEVELS.len() as u8 - 1), |level| (String::new(), level)),
            ),
        };
        Self(text.split(',').map(str::trim).filter(|it| !it.is_empty()).filter_map(directive).collect())
    }

    /// The most detailed level that any target needs.
    pub(crate) fn level(&self) -> u8 {
        self.0.iter().map(|(_, level)| *level).fold(INFO, u8::max)
    }

    pub(super) fn shows(&self, Header { level, target, .. }: &Header<'_>) -> bool {
        let best = self.0.iter().filter(|(start, _)| target.starts_with(start)).max_by_key(|(start, _)| start.len());
        *level <= best.map_or(INFO, |(_, most)| INFO.max(*most))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn levels_below_info_need_a_directive_for_their_target() {
        let shows = |text, level, target| LogFilter::parse(text).shows(&Header { level, target, place: "" });
        assert!(shows("", 3, "raft") && shows("error", 3, "raft") && !shows("", 4, "raft"));
        assert!(shows("debug", 4, "raft") && !shows("debug", 5, "raft") && shows("raft", 5, "raft::log"));
        assert!(
            shows("trace,h2=info", 5, "raft")
                && !shows("trace,h2=info", 4, "h2::codec")
                && !shows("raft=debug", 4, "h2")
        );
        assert_eq!(["", "warn", "info,raft[vote]=DEBUG"].map(|it| LogFilter::parse(it).level()), [3, 3, 4]);
    }
}
