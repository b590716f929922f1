//! The settings of a test in words: what shards of one search must agree on, and a search with what it goes on from.
//!
//! Invariant: whatever decides which executions are visited is in it. What only decides how fast, in how much memory, or which of several findings is told, is not.

use super::{
    bound::BeyondBound,
    config::{Config, Expect, Flavor, Resolved},
};
use delay_formats::{
    settings::{
        Delta, Execution, Inputs,
        fault::{Faults, Kind},
    },
    trace::{end_word, granularity_word, waiting_word},
};
use std::collections::BTreeMap;

impl Resolved {
    /// All settings that hold, by their names in the attribute; those without a value are left out.
    pub(super) fn words(&self) -> BTreeMap<String, String> {
        #[rustfmt::skip]
        let Config {
            seed, mode, max_delays, delta, max_steps, granularity, end, endless, cache, fingerprints, reduction,
            execution, budget, max_states, max_cache, samples, expect, waiting, panics, flavor, inputs, faults, time,
            skew, drift, horizon, temperature, beyond_bound,
            explorer: _, plan: _, parts: _, has_own_budget: _, max_memory: _, jobs: _, deterministic: _, shard: _,
            inconclusive: _,
            #[cfg(feature = "test-hooks")] masked: _,
            #[cfg(feature = "test-hooks")] first_splits: _,
            #[cfg(feature = "test-hooks")] wire: _,
            #[cfg(feature = "test-hooks")] clock: _,
        } = self.config;
        let words = [
            ("explorer", word(&self.explorer)),
            ("mode", word(mode.name())),
            ("max_delays", max_delays.and_then(|most| number(most.into()))),
            ("beyond_bound", word("off").filter(|_| beyond_bound == BeyondBound::Off)),
            ("delta", if let Delta::By(delays) = delta { number(delays.into()) } else { word("rising") }),
            ("cache", word(cache.name())),
            ("fingerprints", number(fingerprints.bits().into())),
            ("reduction", word(reduction.name())),
            ("execution", word(if execution == Execution::Live { "live" } else { "learned" })),
            ("max_states", max_states.and_then(number)),
            ("max_cache", max_cache.and_then(number)),
            ("samples", samples.and_then(number)),
            ("seed", number(seed)),
            ("budget", Some(format!("{budget:?}"))),
            ("max_steps", number(max_steps.into())),
            ("granularity", word(granularity_word(granularity))),
            ("end", word(end_word(end))),
            ("waiting", word(waiting_word(waiting))),
            ("faults", budgets(faults)),
            ("endless", word("true").filter(|_| endless)),
            ("panics", word("joined").filter(|_| panics == delay_formats::settings::Panics::Joined)),
            ("flavor", (flavor == Flavor::CurrentThread).then(|| "current_thread".to_owned())),
            ("inputs", (inputs == Inputs::Free).then(|| "free".to_owned())),
            ("time", word(time.name())),
            ("skew", Some(format!("{skew:?}"))),
            ("drift", (drift > 0).then(|| drift.to_string())),
            ("horizon", horizon.map(|horizon| format!("{horizon:?}"))),
            ("temperature", temperature.and_then(|most| number(most.into()))),
            ("expect", word(if expect == Expect::Fail { "fail" } else { "pass" })),
        ];
        words.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
    }
}

#[expect(clippy::unnecessary_wraps, reason = "it stands beside settings that may have no value")]
fn word(word: &str) -> Option<String> {
    Some(word.to_owned())
}

fn number(number: u64) -> Option<String> {
    word(&number.to_string())
}

fn budgets(faults: Faults) -> Option<String> {
    let kinds = Kind::ALL.into_iter().filter(|kind| faults.left(*kind) > 0);
    let budgets: Vec<String> = kinds.map(|kind| format!("{} = {}", kind.name(), faults.left(kind))).collect();
    (!budgets.is_empty()).then(|| budgets.join(", "))
}
