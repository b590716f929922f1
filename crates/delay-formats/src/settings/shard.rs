//! One of several equal parts of a search, each for a process of its own.
//!
//! Invariants: every number belongs to just one shard; to which is decided by the number alone, so that shards need not talk
//! to each other.

use std::{fmt, str::FromStr};

/// What a shard looks like, for messages.
pub(crate) const EXPECTED: &str = "i/n with 1 <= i <= n, such as 2/4 for the second of four shards";

/// A part of a search: of what is numbered from 0, every n-th.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Hash)]
#[cfg_attr(
    feature = "results",
    derive(serde::Serialize, serde::Deserialize),
    serde(try_from = "String", into = "String")
)]
pub struct Shard {
    /// The number of shards. It comes first, so that the shards of one search are sorted together.
    of: u32,
    /// From 1.
    number: u32,
}

impl Default for Shard {
    #[inline]
    fn default() -> Self {
        Self::WHOLE
    }
}

impl Shard {
    /// The only part of a search that is not divided.
    pub const WHOLE: Self = Self { of: 1, number: 1 };

    /// The shard with this number, from 1, of so many. None if there is no such shard.
    #[inline]
    pub const fn new(number: u32, of: u32) -> Option<Self> {
        if number >= 1 && number <= of { Some(Self { of, number }) } else { None }
    }

    /// Which it is, from 1.
    #[inline]
    pub const fn number(self) -> u32 {
        self.number
    }

    /// How many there are.
    #[inline]
    pub const fn of(self) -> u32 {
        self.of
    }

    /// Whether the search is not divided.
    #[inline]
    pub const fn is_whole(self) -> bool {
        self.of == 1
    }

    /// The first of its numbers that is not below `from`.
    #[inline]
    pub fn first_from(self, from: u64) -> u64 {
        let of = u64::from(self.of);
        let offset = (u64::from(self.number - 1) + of - from % of) % of;
        from.saturating_add(offset)
    }

    /// Whether a number belongs to it.
    #[inline]
    pub fn owns(self, number: u64) -> bool {
        self.first_from(number) == number
    }

    /// The other shards of the search.
    #[inline]
    pub fn others(self) -> impl Iterator<Item = Self> {
        (1..=self.of).filter(move |number| *number != self.number).map(move |number| Self { of: self.of, number })
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.number, self.of)
    }
}

/// Not a shard.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShardError(String);

impl fmt::Display for ShardError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}\" is not a shard, expected {EXPECTED}", self.0)
    }
}

impl std::error::Error for ShardError {}

impl FromStr for Shard {
    type Err = ShardError;

    fn from_str(text: &str) -> Result<Self, ShardError> {
        // Digits only: `parse` would take a sign, too.
        let number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit()).then(|| text.parse().ok()).flatten();
        let parts = text.split_once('/').and_then(|(shard, of)| Some((number(shard)?, number(of)?)));
        parts.and_then(|(shard, of)| Self::new(shard, of)).ok_or_else(|| ShardError(text.to_owned()))
    }
}

impl TryFrom<String> for Shard {
    type Error = ShardError;

    fn try_from(text: String) -> Result<Self, ShardError> {
        text.parse()
    }
}

impl From<Shard> for String {
    fn from(shard: Shard) -> Self {
        shard.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_number_belongs_to_just_one_shard() {
        for of in 1..=7 {
            let shards: Vec<Shard> = (1..=of).filter_map(|number| Shard::new(number, of)).collect();
            assert_eq!(shards.len(), of as usize);
            for number in 0..50 {
                let owners = shards.iter().filter(|shard| shard.owns(number));
                assert_eq!(owners.count(), 1, "{number} of {of}");
                for shard in &shards {
                    let first = shard.first_from(number);
                    assert!(
                        (number..number + u64::from(of)).contains(&first) && shard.owns(first),
                        "{shard:?} {number}"
                    );
                }
            }
            assert!(shards.iter().all(|shard| shard.others().count() == of as usize - 1));
        }
        assert!(Shard::WHOLE.owns(u64::MAX) && Shard::WHOLE.is_whole());
    }

    #[test]
    fn there_is_no_shard_0_and_none_past_the_last() {
        for (number, of) in [(0, 1), (1, 0), (0, 0), (3, 2)] {
            assert_eq!(Shard::new(number, of), None, "{number}/{of}");
        }
    }

    #[test]
    fn a_shard_reads_back_as_it_was_and_anything_else_is_refused() {
        for text in ["1/1", "2/4", "4/4", "4294967295/4294967295"] {
            assert_eq!(text.parse::<Shard>().map(|shard| shard.to_string()).as_deref(), Ok(text));
        }
        for bad in [
            "0/4",
            "1/0",
            "0/0",
            "3/2",
            "",
            "/",
            "1",
            "1/",
            "/2",
            "a/b",
            "1/2/3",
            "-1/2",
            "+1/2",
            " 1/2",
            "1/4294967296",
        ] {
            let error = bad.parse::<Shard>().expect_err(bad).to_string();
            assert_eq!(
                error,
                format!(
                    "\"{bad}\" is not a shard, expected i/n with 1 <= i <= n, such as 2/4 for the second of four shards"
                )
            );
        }
    }
}
