//! Which of the discovered tests are meant: words, `--exact`, `--skip`, `--run-ignored`, filtersets.
//!
//! Invariant: what looks like an option and is none is refused and never taken for a word: a mistyped option must not end as
//! a filter that matches nothing.

use crate::{
    build::workspace::Workspace,
    cli::{FilterArgs, RunIgnored},
    exit::error::Error,
    suite::discover::Test,
};
use delay_formats::settings_file::filterset::{Filterset, Members, Subject};

/// A test is meant if it matches one of the words (or there are none), none of the skipped ones, and is as ignored as asked.
#[derive(Debug, Clone)]
pub(crate) struct Filter {
    /// If there are any filtersets, a test also has to be in one of them.
    filtersets: Vec<Filterset>,
    words: Vec<String>,
    skipped: Vec<String>,
    comparison: Comparison,
    ignored: RunIgnored,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Comparison {
    Substring,
    Exact,
}

impl Filter {
    /// The filter of the command line, with the words and options given behind `--`.
    pub(crate) fn new(arguments: &FilterArgs) -> Result<Self, Error> {
        let FilterArgs { filters, filtersets, exact, skip, run_ignored, behind } = arguments;
        let mut filter = Self {
            filtersets: filtersets.clone(),
            words: filters.clone(),
            skipped: skip.clone(),
            comparison: if *exact { Comparison::Exact } else { Comparison::Substring },
            ignored: *run_ignored,
        };
        let mut behind = behind.iter();
        while let Some(word) = behind.next() {
            filter.add(word, &mut behind)?;
        }
        Ok(filter)
    }

    /// Takes one of libtest's arguments, with its value from `rest` if it has one.
    fn add<'a>(&mut self, word: &str, rest: &mut impl Iterator<Item = &'a String>) -> Result<(), Error> {
        match word {
            "--exact" => self.comparison = Comparison::Exact,
            "--ignored" => self.ignored = RunIgnored::Only,
            "--include-ignored" => self.ignored = RunIgnored::All,
            "--skip" => {
                let value = rest.next().ok_or_else(|| Error::Usage("`--skip` after `--` needs a value".to_owned()))?;
                self.skipped.push(value.clone());
            }
            _ => match word.strip_prefix("--skip=") {
                Some(value) => self.skipped.push(value.to_owned()),
                None if word.starts_with('-') => {
                    return Err(Error::Usage(format!(
                        "unknown option `{word}` after `--`; allowed are --exact, --skip, --ignored and --include-ignored"
                    )));
                }
                None => self.words.push(word.to_owned()),
            },
        }
        Ok(())
    }

    /// What to suggest if none of `tests` is meant.
    pub(crate) fn suggestions(&self, tests: &[Test]) -> String {
        let is_unknown = |word: &&String| !tests.iter().any(|test| names(test).contains(word));
        self.words.iter().filter(is_unknown).map(|word| near_test(word, tests)).collect()
    }

    /// Returns the `tests` that match the whole filter.
    pub(crate) fn select_in(&self, workspace: &Workspace, tests: &[Test]) -> Vec<Test> {
        let mut tests = self.select(tests);
        tests
            .retain(|test| self.filtersets.is_empty() || self.filtersets.iter().any(|set| is_in(set, workspace, test)));
        tests
    }

    /// Returns the `tests` that match the words and options. Filtersets are not applied.
    fn select(&self, tests: &[Test]) -> Vec<Test> {
        let mut filter = self.clone();
        // The shell splits a name that was pasted as it is printed, `BINARY NAME`; as two words it would match the whole binary.
        filter.words.dedup_by(|name, binary| {
            let label = format!("{binary} {name}");
            let is_label = tests.iter().any(|test| test.label() == label);
            if is_label {
                *binary = label;
            }
            is_label
        });
        tests.iter().filter(|test| filter.admits(test)).cloned().collect()
    }

    /// Whether `test` is meant.
    fn admits(&self, test: &Test) -> bool {
        let Self { filtersets: _, words, skipped, comparison, ignored } = self;
        let names = names(test);
        let matches = |word: &String| match comparison {
            Comparison::Exact => names.contains(word),
            Comparison::Substring => names.contains(word) || test.label().contains(word.as_str()),
        };
        let wanted = match ignored {
            RunIgnored::Default => !test.ignored,
            RunIgnored::Only => test.ignored,
            RunIgnored::All => true,
        };
        wanted && (words.is_empty() || words.iter().any(matches)) && !skipped.iter().any(matches)
    }
}

/// Whether a test of `workspace` is in `set`.
pub(crate) fn is_in(set: &Filterset, workspace: &Workspace, test: &Test) -> bool {
    let (names, depends) = (&workspace.members(), &|user: &str, used: &str| workspace.depends(user, used));
    let members = Some(Members { names, depends });
    set.matches(&Subject { binary_id: &test.binary.id, test: &test.record.path, members })
}

/// The one of `known` whose name is most like `wanted`, if it is like it at all.
pub(crate) fn nearest<T>(wanted: &str, known: impl Iterator<Item = (String, T)>) -> Option<T> {
    // A filter is any part of a name, so a slip is looked for in each part of that length.
    let distance = |name: &str| {
        let (name, length): (Vec<char>, _) = (name.chars().collect(), wanted.chars().count());
        let parts = (length.saturating_sub(1).max(1)..=length + 1)
            .flat_map(|length| name.windows(length.min(name.len()).max(1)));
        (parts.map(|part| strsim::osa_distance(wanted, &String::from_iter(part))).min(), name.len().abs_diff(length))
    };
    let ((slips, _), near) = known.map(|(name, it)| (distance(&name), it)).min_by_key(|(distance, _)| *distance)?;
    (slips? <= (wanted.len() / 4).min(4)).then_some(near)
}

/// A line that suggests the test which `wanted` may mean, or nothing.
pub(crate) fn near_test(wanted: &str, tests: &[Test]) -> String {
    let near = nearest(wanted, tests.iter().map(|test| (test.label(), test)));
    near.map_or_else(String::new, |test| format!("\n  did you mean `{}`?", test.record.path))
}

/// The whole names of a test, as libtest, this command, error messages and the files of traces write them.
fn names(test: &Test) -> [String; 5] {
    let path = &test.record.path;
    let in_crate = format!("{}::{path}", test.record.krate);
    [path.clone(), test.label(), format!("{}::{path}", test.binary.id), in_crate.replace("::", "__"), in_crate]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suite::discover::tests::test;

    fn filter(words: &[&str], behind: &[&str]) -> Result<Filter, Error> {
        let strings = |words: &[&str]| words.iter().map(|&word| word.to_owned()).collect();
        Filter::new(&FilterArgs { filters: strings(words), behind: strings(behind), ..FilterArgs::default() })
    }

    fn admitted(words: &[&str], behind: &[&str]) -> Vec<&'static str> {
        let filter = filter(words, behind).unwrap();
        let all = [("ex::ring", "elects", false), ("ex::ring", "elects_late", false), ("ex", "a::votes", true)];
        all.iter().filter(|(id, name, ignored)| filter.admits(&test(id, name, *ignored))).map(|test| test.1).collect()
    }

    #[test]
    fn a_name_selects_its_test_in_every_form_that_is_printed() {
        for line in ["ex::ring elects", "ex::ring::elects", "ring::elects", "ring__elects"] {
            for behind in [&[][..], &["--exact"]] {
                let all = [("ex::ring", "elects"), ("ex::ring", "votes"), ("ex::star", "elects")];
                let all = all.map(|(id, name)| test(id, name, false));
                let tests = filter(&line.split(' ').collect::<Vec<_>>(), behind).unwrap().select(&all);
                assert_eq!(tests.iter().map(Test::label).collect::<Vec<_>>(), ["ex::ring elects"], "{line}");
            }
        }
    }

    #[test]
    fn words_are_alternatives_and_may_name_binary_or_test() {
        assert_eq!(admitted(&[], &[]), ["elects", "elects_late"]);
        assert_eq!(admitted(&["late", "votes"], &[]), ["elects_late"]);
        assert_eq!(admitted(&["ring"], &["--skip", "late"]), ["elects"]);
        assert_eq!(admitted(&[], &["elects", "--exact"]), ["elects"]);
        assert_eq!(admitted(&["ex::ring elects"], &["--exact"]), ["elects"]);
        assert_eq!(admitted(&[], &["--include-ignored", "--skip=elects"]), ["a::votes"]);
        assert_eq!(admitted(&[], &["--ignored"]), ["a::votes"]);
    }

    #[test]
    fn unknown_options_behind_the_dashes_are_no_words() {
        let text = filter(&[], &["--include-ignore"]).unwrap_err().to_string();
        assert!(text.starts_with("unknown option `--include-ignore` after `--`"), "{text}");
        assert!(filter(&[], &["--skip"]).is_err());
    }
}
