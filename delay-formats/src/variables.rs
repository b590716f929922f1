//! The `DELAY_*` variables that stand for flags, as both engines read them.

use crate::{
    numbers::{parse_bytes, parse_milliseconds},
    protocol::{BEYOND_BOUND, INCONCLUSIVE, JOBS_MAX, MODES, Overrides, REDUCTIONS, shard},
    settings::{ConfigError, either},
};
use std::{env, ops::RangeInclusive};

/// An environment variable, and how to read its value.
#[derive(Debug)]
pub struct Variable<T> {
    /// Its name in the environment.
    pub name: &'static str,
    /// The error says what was expected.
    parse: fn(&str) -> Result<T, String>,
}

pub const EXPLORER: Variable<String> = Variable::new("DELAY_EXPLORER", |text| Ok(text.to_owned()));
pub const MAX_DELAYS: Variable<u32> = Variable::new("DELAY_MAX_DELAYS", |text| small_number(text, 0..=u32::MAX));
pub const SEED: Variable<u64> = Variable::new("DELAY_SEED", |text| number(text, 0..=u64::MAX));
/// In milliseconds.
pub const BUDGET: Variable<u64> = Variable::new("DELAY_BUDGET", time);
pub const SAMPLES: Variable<u64> = Variable::new("DELAY_SAMPLES", |text| number(text, 1..=u64::MAX));
pub const MAX_MEMORY: Variable<u64> = Variable::new("DELAY_MAX_MEMORY", size);
/// Each engine has a range of its own for this number.
pub const MAX_STEPS: Variable<u64> = Variable::new("DELAY_MAX_STEPS", |text| number(text, 0..=u64::MAX));
pub const ON_INCONCLUSIVE: Variable<String> = Variable::new("DELAY_INCONCLUSIVE", |text| word(text, &INCONCLUSIVE));

impl<T> Variable<T> {
    const fn new(name: &'static str, parse: fn(&str) -> Result<T, String>) -> Self {
        Self { name, parse }
    }

    /// The value of `text` as this variable.
    pub fn parse(&self, text: &str) -> Result<T, ConfigError> {
        (self.parse)(text).map_err(|expected| ConfigError::new(self.name, text, &expected))
    }

    /// The value in this process, if the variable is set.
    pub fn read(&self) -> Result<Option<T>, ConfigError> {
        text(self.name).map(|text| self.parse(&text)).transpose()
    }

    /// The `flag` if it was given, and the variable otherwise.
    pub fn read_unless(&self, flag: Option<T>) -> Result<Option<T>, ConfigError> {
        if flag.is_some() { Ok(flag) } else { self.read() }
    }
}

/// The part of a divided search.
pub const SHARD: Variable<shard::Shard> =
    Variable::new("DELAY_SHARD", |text| text.parse().map_err(|_| shard::EXPECTED.to_owned()));

/// The text of a variable. An empty variable counts as not set.
pub fn text(name: &str) -> Option<String> {
    env::var(name).ok().filter(|text| !text.is_empty())
}

/// Reads all variables, including those that only the model knows.
pub fn read_all() -> Result<Overrides, ConfigError> {
    let switch = |text: &str| match text {
        "0" | "1" => Ok(text == "1"),
        _ => Err("1 to resume a saved search, or 0".to_owned()),
    };
    Ok(Overrides {
        explorer: EXPLORER.read()?,
        mode: Variable::new("DELAY_MODE", |text| word(text, &MODES)).read()?,
        reduction: Variable::new("DELAY_REDUCTION", |text| word(text, &REDUCTIONS)).read()?,
        max_delays: MAX_DELAYS.read()?,
        seed: SEED.read()?,
        budget_ms: BUDGET.read()?,
        samples: SAMPLES.read()?,
        max_states: Variable::new("DELAY_MAX_STATES", |text| number(text, 1..=u64::MAX)).read()?,
        max_cache: Variable::new("DELAY_MAX_CACHE", size).read()?,
        max_memory: MAX_MEMORY.read()?,
        processes: None,
        fingerprints: Variable::new("DELAY_FINGERPRINTS", |text| small_number(text, 0..=u32::MAX)).read()?,
        max_steps: MAX_STEPS.read()?,
        jobs: Variable::new("DELAY_JOBS", |text| small_number(text, 1..=JOBS_MAX)).read()?,
        shard: SHARD.read()?,
        checkpoint: text("DELAY_CHECKPOINT"),
        checkpoint_every_ms: Variable::new("DELAY_CHECKPOINT_EVERY", time).read()?,
        resume: Variable::new("DELAY_RESUME", switch).read()?,
        inconclusive: ON_INCONCLUSIVE.read()?,
        beyond_bound: Variable::new("DELAY_BEYOND_BOUND", |text| word(text, &BEYOND_BOUND)).read()?,
        accepted_findings: Vec::new(),
    })
}

fn time(text: &str) -> Result<u64, String> {
    parse_milliseconds(text).map_err(|_| r#"a time such as "500ms", "10s", "5m" or "1h""#.to_owned())
}

fn size(text: &str) -> Result<u64, String> {
    parse_bytes(text).ok_or_else(|| r#"a size such as "64KiB", "512MiB" or "2GiB""#.to_owned())
}

fn word(text: &str, words: &[&str]) -> Result<String, String> {
    if words.contains(&text) { Ok(text.to_owned()) } else { Err(either(words)) }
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

    #[test]
    fn numbers_may_have_underscores_and_times_a_space() {
        assert_eq!(["1_000", "+7", "5000000000"].map(|text| MAX_STEPS.parse(text).unwrap()), [1_000, 7, 5_000_000_000]);
        assert_eq!(["2m", "2 m"].map(|text| BUDGET.parse(text).unwrap()), [120_000; 2]);
    }

    #[test]
    fn an_error_names_the_variable_and_what_it_takes() {
        let jobs = Variable::new("DELAY_JOBS", |text| small_number(text, 1..=1024));
        assert_eq!((jobs.parse("1"), jobs.parse("1_024")), (Ok(1), Ok(1024)));
        for bad in ["0", "1025", "-1", "two", ""] {
            let text = format!("DELAY_JOBS is \"{bad}\", expected a whole number, 1 to 1024");
            assert_eq!(jobs.parse(bad).unwrap_err().to_string(), text);
        }
    }
}
