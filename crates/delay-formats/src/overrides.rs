//! The one table of the settings that a flag or a `DELAY_*` variable can override, for both engines and the command.
//!
//! A flag wins over its variable, and a variable over the attribute or the settings file.

use crate::{
    numbers::{parse_bytes, parse_milliseconds},
    settings::{Algorithm, ConfigError, Fingerprints, Reduction, Shard, either, shard},
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, env, ops::RangeInclusive};

/// The words for what an inconclusive search leads to.
pub const INCONCLUSIVE: [&str; 3] = ["allow", "warn", "deny"];

/// The words for what a failure beyond `max_delays` leads to.
pub const BEYOND_BOUND: [&str; 4] = ["auto", "warn", "deny", "off"];

/// The maximum number of threads that search in one test.
pub const JOBS_MAX: u32 = 1024;

/// Defines [`Overrides`] from a row for each setting: its field, its variable, and a function that parses the variable or says what was
/// expected.
macro_rules! settings {
    ($($(#[$meaning:meta])* $field:ident: $type:ty = $variable:literal, $parse:expr;)*) => {
        /// The settings that win over a test's own. `None` leaves the test's own value.
        #[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(deny_unknown_fields, default)]
        pub struct Overrides {
            $($(#[$meaning])* #[serde(skip_serializing_if = "Option::is_none")] pub $field: Option<$type>,)*
            /// How many test processes run side by side, and so share `max_memory`.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub processes: Option<u32>,
            /// A delay test allows at least so many faults of each kind. The keys are the names of the attribute.
            #[serde(skip_serializing_if = "BTreeMap::is_empty")]
            pub faults: BTreeMap<String, u32>,
            /// The names of the findings that the search passes over.
            #[serde(skip_serializing_if = "Vec::is_empty")]
            pub accepted_findings: Vec<String>,
        }

        impl Overrides {
            /// The names of the variables, in the order of the table.
            pub const VARIABLES: &[&str] = &[$($variable),*];

            /// Fills in each setting that is not set yet from its variable. `lookup` gives the text of a variable.
            pub fn or_variables(mut self, lookup: impl Fn(&str) -> Option<String>) -> Result<Self, ConfigError> {
                $(if self.$field.is_none() && let Some(text) = lookup($variable).filter(|text| !text.is_empty()) {
                    let parse: fn(&str) -> Result<$type, String> = $parse;
                    self.$field = Some(parse(&text).map_err(|expected| ConfigError::new($variable, &text, &expected))?);
                })*
                Ok(self)
            }
        }
    };
}

settings! {
    /// A name of the registry.
    explorer: String = "DELAY_EXPLORER", |text| Ok(text.to_owned());
    /// The search algorithm.
    mode: Algorithm = "DELAY_MODE", |text| one_of(text, Algorithm::ALL, |it| it.name().to_owned());
    /// How an exhaustive search skips equivalent schedules.
    reduction: Reduction = "DELAY_REDUCTION", |text| one_of(text, &Reduction::ALL, |it| it.name().to_owned());
    /// The largest number of delays in one execution.
    max_delays: u32 = "DELAY_MAX_DELAYS", |text| small_number(text, 0..=u32::MAX);
    /// The seed of sampling and of seeded explorers.
    seed: u64 = "DELAY_SEED", |text| number(text, 0..=u64::MAX);
    /// The time to search, in milliseconds.
    budget_ms: u64 = "DELAY_BUDGET", time;
    /// How many executions to sample.
    samples: u64 = "DELAY_SAMPLES", |text| number(text, 1..=u64::MAX);
    /// The most states to visit.
    max_states: u64 = "DELAY_MAX_STATES", |text| number(text, 1..=u64::MAX);
    /// How many bytes the visited states may take.
    max_cache: u64 = "DELAY_MAX_CACHE", size;
    /// How many resident bytes the test processes of the run may have together.
    max_memory: u64 = "DELAY_MAX_MEMORY", size;
    /// How many bits of a fingerprint are kept.
    fingerprints: Fingerprints = "DELAY_FINGERPRINTS", |text| one_of(text, &Fingerprints::ALL, |it| it.bits().to_string());
    /// The most steps of one execution. Each engine has a range of its own for this number.
    max_steps: u64 = "DELAY_MAX_STEPS", |text| number(text, 0..=u64::MAX);
    /// How many threads search.
    jobs: u32 = "DELAY_JOBS", |text| small_number(text, 1..=JOBS_MAX);
    /// The part of a divided search.
    shard: Shard = "DELAY_SHARD", |text| text.parse().map_err(|_| shard::EXPECTED.to_owned());
    /// The directory in which searches are saved.
    checkpoint: String = "DELAY_CHECKPOINT", |text| Ok(text.to_owned());
    /// How often a search is saved, in milliseconds.
    checkpoint_every_ms: u64 = "DELAY_CHECKPOINT_EVERY", time;
    /// Whether to continue the saved search.
    resume: bool = "DELAY_RESUME", switch;
    /// One of [`INCONCLUSIVE`]. Unlike the other settings, it yields to the test's own.
    inconclusive: String = "DELAY_INCONCLUSIVE", |text| word(text, &INCONCLUSIVE);
    /// One of [`BEYOND_BOUND`]. A test whose own setting is `off` keeps that setting.
    beyond_bound: String = "DELAY_BEYOND_BOUND", |text| word(text, &BEYOND_BOUND);
}

impl Overrides {
    /// Whether `text` is an allowed value for the variable of this `name`.
    pub fn is_valid(name: &str, text: &str) -> bool {
        Self::default().or_variables(|other| (other == name).then(|| text.to_owned())).is_ok()
    }
}

/// The variables that replay a trace instead of overriding a setting.
pub const REPLAY_ENV: &str = "DELAY_REPLAY";
/// See [`REPLAY_ENV`].
pub const STOP_AT_ENV: &str = "DELAY_STOP_AT";

/// The text of a variable of this process. An empty variable counts as not set.
pub fn variable(name: &str) -> Option<String> {
    env::var(name).ok().filter(|text| !text.is_empty())
}

fn switch(text: &str) -> Result<bool, String> {
    if matches!(text, "0" | "1") { Ok(text == "1") } else { Err("1 to resume a saved search, or 0".to_owned()) }
}

fn time(text: &str) -> Result<u64, String> {
    parse_milliseconds(text).map_err(|_| r#"a time such as "500ms", "10s", "5m" or "1h""#.to_owned())
}

fn size(text: &str) -> Result<u64, String> {
    parse_bytes(text).ok_or_else(|| r#"a size such as "64KiB", "512MiB" or "2GiB""#.to_owned())
}

/// The value among `all` whose `name` is `text`.
fn one_of<T: Copy>(text: &str, all: &[T], name: fn(T) -> String) -> Result<T, String> {
    let names: Vec<String> = all.iter().copied().map(name).collect();
    let known = names.iter().position(|name| name == text).map(|at| all[at]);
    known.ok_or_else(|| either(&names.iter().map(String::as_str).collect::<Vec<_>>()))
}

fn word(text: &str, words: &[&str]) -> Result<String, String> {
    one_of(text, words, str::to_owned).map(str::to_owned)
}

/// A whole number, which may have underscores between its digits.
fn number(text: &str, range: RangeInclusive<u64>) -> Result<u64, String> {
    let number = text.replace('_', "").parse().ok().filter(|number| range.contains(number));
    number.ok_or_else(|| match range.into_inner() {
        (least, u64::MAX) => format!("a whole number, {least} or more"),
        (least, most) => format!("a whole number, {least} to {most}"),
    })
}

fn small_number(text: &str, range: RangeInclusive<u32>) -> Result<u32, String> {
    number(text, (*range.start()).into()..=(*range.end()).into()).map(|number| number as u32)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(flags: Overrides, variable: &str, text: &str) -> Result<Overrides, ConfigError> {
        flags.or_variables(|name| (name == variable).then(|| text.to_owned()))
    }

    #[test]
    fn numbers_may_have_underscores_and_times_a_space() {
        let steps = |text| read(Overrides::default(), "DELAY_MAX_STEPS", text).unwrap().max_steps;
        assert_eq!(["1_000", "+7", "5000000000", ""].map(steps), [Some(1_000), Some(7), Some(5_000_000_000), None]);
        let budget = |text| read(Overrides::default(), "DELAY_BUDGET", text).unwrap().budget_ms;
        assert_eq!(["2m", "2 m"].map(budget), [Some(120_000); 2]);
    }

    #[test]
    fn saved_reports_name_a_mode_as_its_flag_does() {
        for mode in Algorithm::ALL {
            assert_eq!(serde_json::json!(mode), mode.name());
        }
    }

    #[test]
    fn a_flag_wins_over_its_variable() {
        let flags = Overrides { budget_ms: Some(5), ..Overrides::default() };
        assert_eq!(read(flags.clone(), "DELAY_BUDGET", "2m"), Ok(flags));
    }

    #[test]
    fn an_error_names_the_variable_and_what_it_takes() {
        let jobs = |text| read(Overrides::default(), "DELAY_JOBS", text).map(|it| it.jobs);
        assert_eq!((jobs("1"), jobs("1_024")), (Ok(Some(1)), Ok(Some(1024))));
        for bad in ["0", "1025", "-1", "two"] {
            let text = format!("DELAY_JOBS is \"{bad}\", expected a whole number, 1 to 1024");
            assert_eq!(jobs(bad).unwrap_err().to_string(), text);
        }
    }
}
