//! The evaluation as a user runs it, and the recorded counts of its programs and of the benches.

mod counts;
mod reduced;

// The programs of `benches/peers/model-checkers` look for it at the root of their crate.
#[path = "../../../peers/model-checkers/src/peer.rs"]
#[expect(unreachable_pub, reason = "shared with a crate that has other lints")]
mod peer;
