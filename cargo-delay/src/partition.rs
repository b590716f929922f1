//! `--partition`: each machine takes some of the tests whole, with the syntax of cargo nextest.

use crate::discover::Test;
use delay_formats::protocol::Shard;
use delay_sim::wire::mix_bytes;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, fmt, str::FromStr};

/// One of the parts of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Partition {
    pub(crate) kind: Kind,
    pub(crate) part: Shard,
}

/// How tests are dealt out.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Kind {
    /// In turn.
    Slice,
    /// By their names, so that a test stays in its part when others come and go.
    Hash,
    /// In turn, within each binary.
    Count,
}

const KINDS: [(&str, Kind); 3] = [("slice", Kind::Slice), ("hash", Kind::Hash), ("count", Kind::Count)];

fn hash(start: u64, test: &Test) -> u64 {
    mix_bytes(start, test.label())
}

/// The same in all parts of a run, and in hardly any other run.
pub(crate) fn digest(tests: &[Test]) -> String {
    format!("{} tests ({:08x})", tests.len(), tests.iter().fold(0, hash) as u32)
}

impl Partition {
    /// Keeps the tests of this part.
    pub(crate) fn narrow(self, tests: &mut Vec<Test>) {
        let mut dealt = BTreeMap::new();
        tests.retain(|test| {
            let turn = dealt.entry((self.kind == Kind::Count).then(|| test.binary.id.clone())).or_insert(0);
            *turn += 1;
            let number = if self.kind == Kind::Hash { hash(0, test) } else { *turn - 1 };
            number % u64::from(self.part.of()) + 1 == u64::from(self.part.number())
        });
    }
}

impl FromStr for Partition {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let read = |(name, kind)| Some(Self { kind, part: text.strip_prefix(name)?.strip_prefix(':')?.parse().ok()? });
        KINDS
            .into_iter()
            .find_map(read)
            .ok_or_else(|| "expected slice:M/N, hash:M/N or count:M/N, with 1 <= M <= N".to_owned())
    }
}

impl fmt::Display for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        KINDS.iter().filter(|(_, kind)| *kind == self.kind).try_for_each(|(name, _)| write!(f, "{name}:{}", self.part))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::discover::tests::test;

    #[test]
    fn each_test_is_in_one_part() {
        let all: Vec<Test> = (0..8).map(|nth| test(if nth < 4 { "a" } else { "b" }, &nth.to_string(), false)).collect();
        let part = |text: &str, all: &[Test]| {
            let mut tests = all.to_vec();
            text.parse::<Partition>().unwrap().narrow(&mut tests);
            tests.iter().map(|test| test.record.path.clone()).collect::<String>()
        };
        assert_eq!([1, 2, 3].map(|nth| part(&format!("slice:{nth}/3"), &all)), ["036", "147", "25"]);
        assert_eq!([1, 2, 3].map(|nth| part(&format!("count:{nth}/3"), &all)), ["0347", "15", "26"]);
        let hashed = [1, 2, 3].map(|nth| part(&format!("hash:{nth}/3"), &all));
        assert!(hashed.concat().len() == 8 && ('0'..'8').all(|name| hashed.concat().contains(name)));
        assert_eq!(part("hash:2/3", &all[1..]), hashed[1].replace('0', ""));
        assert!(["1/3", "hash:0/3", "hash:4/3", "size:1/3"].iter().all(|text| text.parse::<Partition>().is_err()));
    }
}
