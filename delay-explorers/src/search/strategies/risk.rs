//! How the search asks the harness about a sample that has failed beyond `max_delays`.

use super::Ended;
use delay_core::live::Options;

/// Confirms, minimises and reports such a failure. See `Shared::judge` for the time that this takes.
pub type Judge<'j> = &'j dyn Fn(Ended) -> Judgement;

/// How the search goes on.
#[derive(Debug)]
pub enum Judgement {
    /// The failure is the search's result.
    EndSearch(Box<Ended>),
    /// The search goes on within the bound only.
    EndSamples,
    /// The failure is a risk, is accepted, or rested on a wrong assumption. Further samples run with these options.
    Retry(Box<Options>),
}

/// The judge of a search that any failure ends.
pub fn end_search(ended: Ended) -> Judgement {
    Judgement::EndSearch(Box::new(ended))
}
