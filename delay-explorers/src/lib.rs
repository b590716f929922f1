//! Chooses the schedules that a `#[delay_test]` runs. An *explorer* is a deterministic scheduler that sets the default order of
//! tasks, and the [searches](search) try the schedules that deviate from that order.
//!
//! Read `round_robin.rs` first for a small explorer, then `search/mod.rs`. "The paper" is Desai, Qadeer and Seshia, "Systematic
//! testing of asynchronous reactive systems", FSE 2015. These explorers are built in:
//!
//! | name | runs first | good for |
//! |---|---|---|
//! | `rtc` | the receiver of the last message | protocols: follows causal chains. The default |
//! | `rr` | the process that has waited longest | fair turns |
//! | `prr` | `rr`, in a random order of arrival | sampling when the order of creation is unlucky |
//! | `ordered` | the process with the lowest [rank](ordered) | "no failure before it has stabilised" |
//! | `rtc-recv` | as `rtc`, moving every receiver up | comparison with the paper's wording |
//!
//! To write your own, implement [`delay_core::explorer::Explorer`] and check it with [`delay_core::soundness::check`].

pub mod any;
pub mod ordered;
pub mod probabilistic;
pub mod registry;
pub mod round_robin;
pub mod run_to_completion;
pub mod search;

use delay_formats::bug;
pub use registry::known_explorer;
