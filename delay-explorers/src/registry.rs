//! The built-in explorers by name.

use crate::{
    any::AnyExplorer,
    ordered::Ordered,
    probabilistic::ProbabilisticRoundRobin,
    round_robin::RoundRobin,
    run_to_completion::{RunToCompletion, RunToReceiver},
};

/// The names of the built-in explorers.
pub const NAMES: [&str; 5] = ["rtc", "rr", "prr", "ordered", "rtc-recv"];

/// The explorer of that name, in its initial state.
pub fn by_name(name: &str, seed: u64) -> Option<AnyExplorer> {
    Some(match name {
        "rtc" => AnyExplorer::Rtc(RunToCompletion::default()),
        "rr" => AnyExplorer::Rr(RoundRobin::default()),
        "prr" => AnyExplorer::Prr(ProbabilisticRoundRobin::new(seed)),
        "ordered" => AnyExplorer::Ordered(Ordered::default()),
        "rtc-recv" => AnyExplorer::RtcRecv(RunToReceiver::default()),
        _ => return None,
    })
}

/// Checks an explorer's name at compile time.
///
/// # Panics
/// If there is no such explorer.
pub const fn known_explorer(name: &str) {
    assert!(
        matches!(name.as_bytes(), b"rtc" | b"rr" | b"prr" | b"ordered" | b"rtc-recv"),
        "unknown explorer: expected one of \"rtc\", \"rr\", \"prr\", \"ordered\", \"rtc-recv\", or an expression of your own type"
    );
}
