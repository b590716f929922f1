//! Deals the tests of a run out to the parts that `--partition` names.

use crate::{
    cli::partition::{Kind, Partition},
    suite::discover::Test,
};
use delay_sim::wire::mix_bytes;
use std::collections::BTreeMap;

fn hash(start: u64, test: &Test) -> u64 {
    mix_bytes(start, test.label())
}

/// The same in all parts of a run, and in hardly any other run.
pub(crate) fn digest(tests: &[Test]) -> String {
    format!("{} tests ({:08x})", tests.len(), tests.iter().fold(0, hash) as u32)
}

/// Keeps the tests of `partition`.
pub(crate) fn narrow(partition: Partition, tests: &mut Vec<Test>) {
    let mut dealt = BTreeMap::new();
    tests.retain(|test| {
        let turn = dealt.entry((partition.kind == Kind::Count).then(|| test.binary.id.clone())).or_insert(0);
        *turn += 1;
        let number = if partition.kind == Kind::Hash { hash(0, test) } else { *turn - 1 };
        number % u64::from(partition.part.of()) + 1 == u64::from(partition.part.number())
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suite::discover::tests::test;

    #[test]
    fn each_test_is_in_one_part() {
        let all: Vec<Test> = (0..8).map(|nth| test(if nth < 4 { "a" } else { "b" }, &nth.to_string(), false)).collect();
        let part = |text: &str, all: &[Test]| {
            let mut tests = all.to_vec();
            narrow(text.parse().unwrap(), &mut tests);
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
