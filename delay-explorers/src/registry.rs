//! The built-in explorers by name.

use crate::{
    any::AnyExplorer,
    ordered::Ordered,
    probabilistic::ProbabilisticRoundRobin,
    round_robin::RoundRobin,
    run_to_completion::{RunToCompletion, RunToReceiver},
};

/// Their names.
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

const fn same(a: &str, b: &str) -> bool {
    let (a, b) = (a.as_bytes(), b.as_bytes());
    if a.len() != b.len() {
        return false;
    }
    let mut at = 0;
    while at < a.len() {
        if a[at] != b[at] {
            return false;
        }
        at += 1;
    }
    true
}

/// Checks an explorer's name at compile time.
///
/// # Panics
/// If there is no such explorer.
pub const fn known_explorer(name: &str) {
    let mut at = 0;
    while at < NAMES.len() {
        if same(name, NAMES[at]) {
            return;
        }
        at += 1;
    }
    panic!(
        "unknown explorer: expected one of \"rtc\", \"rr\", \"prr\", \"ordered\", \"rtc-recv\", or an expression of your own type"
    );
}
