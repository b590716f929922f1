//! `--partition`: each machine takes some of the tests whole, with the syntax of cargo nextest.

use delay_formats::protocol::Shard;
use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};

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
