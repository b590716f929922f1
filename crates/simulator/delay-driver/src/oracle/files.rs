//! Decides whether the files after a trial (`crates/simulator/delay-sim/src/wire/commands.rs`) are those of clean runs of its command.
//!
//! After an interrupted run and a further one, the files have to be those of one or of two clean runs. After two copies, they have to be
//! those of two runs, and each copy that has failed may count as a run less. Outputs are not compared. These are exempt:
//!
//! - A path that no clean run leaves, such as that of a scratch file.
//! - A file that is only appended to, such as a log with half a line.
//! - A file that differs between clean runs, such as one with a process id or a time. It only must not be emptied or lost.
//!   It also counts as emptied if the interruption has cut it, and the next run has not brought it back to its usual length.
//! - An incomplete new file, if nothing older has changed and the next run refuses to go on, as it does after a clean run.

use crate::execution::{
    Execution,
    damage::{Damage, Harm, Related},
};
use delay_sim::wire::{Change, ChangedFile, Contents, FileKind, Runs, Trouble};
use std::collections::BTreeMap;

/// The files that one execution has changed, by their keys.
type Files<'a> = BTreeMap<u64, &'a ChangedFile>;

/// The numbers of runs after which a clean trial shows its files.
const CLEAN_RUNS: [u64; 2] = [1, 2];

/// A number or a time may be this many bytes shorter than in all clean runs by chance.
const LENGTH_SLACK: u64 = 4;

struct Comparison<'a> {
    tried: Files<'a>,
    /// The first is what the files are compared with. The others show which files vary.
    clean: Vec<Files<'a>>,
    /// Each file that any of these executions has changed. All executions begin with the same files.
    all: Files<'a>,
}

fn by_key(execution: &Execution) -> Files<'_> {
    execution.files.iter().map(|file| (file.key, file)).collect()
}

impl<'a> Comparison<'a> {
    /// The state of a path after so many `runs` of the execution that has changed these `files`.
    fn contents(&self, files: &Files<'a>, key: u64, runs: u64) -> &'a Contents {
        match (files.get(&key), runs) {
            (Some(file), 1) => &file.halfway,
            (Some(file), 2) => &file.after,
            _ => &self.all[&key].before,
        }
    }

    fn actual(&self, key: u64) -> &'a Contents {
        self.contents(&self.tried, key, 2)
    }

    fn expected(&self, key: u64, runs: u64) -> &'a Contents {
        self.contents(&self.clean[0], key, runs)
    }

    fn is_left_by_clean_runs(&self, key: u64) -> bool {
        CLEAN_RUNS.into_iter().any(|runs| self.expected(key, runs).kind != FileKind::Missing)
    }

    fn varies(&self, key: u64) -> bool {
        let differs = |files, runs| !self.contents(files, key, runs).is_same(self.expected(key, runs));
        self.clean.iter().any(|files| CLEAN_RUNS.into_iter().any(|runs| differs(files, runs)))
    }

    /// Whether a path differs from what so many clean `runs` leave, and is not exempt.
    fn is_wrong(&self, key: u64, runs: u64) -> bool {
        let is_left = self.is_left_by_clean_runs(key) || self.expected(key, runs).kind != FileKind::Missing;
        let actual = self.actual(key);
        if !is_left || self.all[&key].is_only_appended {
            return false;
        }
        if !self.varies(key) {
            return !actual.is_same(self.expected(key, runs));
        }
        let always = |holds: fn(&Contents) -> bool| self.clean.iter().all(|it| holds(self.contents(it, key, runs)));
        actual.kind == FileKind::Missing && always(|it| it.kind != FileKind::Missing)
            || actual.is_empty_file() && always(|it| it.length > 0)
            || self.contents(&self.tried, key, 1).length < self.all[&key].before.length
                && self.is_short(key, actual, runs)
    }

    /// Whether these `contents` of a varying file are clearly shorter than that file is after so many clean `runs`.
    fn is_short(&self, key: u64, contents: &Contents, runs: u64) -> bool {
        let lengths = || self.clean.iter().map(|files| self.contents(files, key, runs).length);
        let (least, most) = (lengths().min().unwrap_or(0), lengths().max().unwrap_or(0));
        contents.length + LENGTH_SLACK.max(most - least) < least
    }

    /// The paths that existed before the command, and that the tried execution has changed.
    fn changed_older_files(&self) -> impl Iterator<Item = &'a ChangedFile> {
        let is_changed = |it: &&ChangedFile| it.before.kind != FileKind::Missing && !it.after.is_same(&it.before);
        self.tried.values().copied().filter(is_changed).filter(|it| !it.is_only_appended)
    }

    /// The older file whose data so many clean `runs` move to this path, if that data has left its file.
    fn source(&self, key: u64, runs: u64) -> Option<&'a ChangedFile> {
        let expected = self.expected(key, runs);
        self.changed_older_files().find(|it| it.key != key && expected.length > 0 && it.before.is_same(expected))
    }

    /// Whether the tried execution has a file with these `contents` that is no scratch file of the interrupted run.
    fn is_kept(&self, contents: &Contents) -> bool {
        let holds = |it: &&ChangedFile| self.is_left_by_clean_runs(it.key) || !it.halfway.is_same(contents);
        self.tried.values().filter(|it| it.after.is_same(contents)).any(holds)
    }

    fn harm(&self, key: u64, runs: u64, trouble: Trouble) -> Harm {
        let (before, actual) = (&self.all[&key].before, self.actual(key));
        let older = self.source(key, runs).map_or(before, |source| &source.before);
        // After an interruption, each file may be right on its own. Two copies that act as one have lost an update.
        let is_clean = trouble != Trouble::Copy && CLEAN_RUNS.into_iter().any(|runs| !self.is_wrong(key, runs));
        if older.length == 0 || actual.is_same(older) || self.is_kept(older) || is_clean {
            Harm::Unrepaired
        } else if actual.kind == FileKind::Missing {
            Harm::Destroyed
        } else if actual.is_empty_file() || self.contents(&self.tried, key, 1).is_empty_file() {
            Harm::Emptied
        } else {
            Harm::Damaged
        }
    }

    /// The file whose change is to blame for the wrong file `key`. That must not depend on how far the command has got after that change.
    ///
    /// A file that the interruption has left half done comes first, and then the wrong file itself. If the interrupted run has not got
    /// to that file, something else that it has left has misled the next run, such as a lock file.
    fn culprit(&self, key: u64, trouble: Trouble) -> &'a ChangedFile {
        let is_half_done = |it: &ChangedFile| {
            let is_incomplete = !self.varies(it.key) || self.is_short(it.key, &it.halfway, 1);
            self.is_left_by_clean_runs(it.key)
                && !it.is_only_appended
                && !it.halfway.is_same(self.expected(it.key, 1))
                && is_incomplete
        };
        let left = self.tried.values().filter(|it| !it.halfway.is_same(&it.before));
        let is_directory = |it: &ChangedFile| it.halfway.kind == FileKind::Directory;
        let first =
            left.min_by_key(|it| (!is_half_done(it), it.key != key, it.is_only_appended, is_directory(it), it.rank));
        let of_copies = self.tried.get(&key).filter(|_| trouble == Trouble::Copy);
        of_copies.or(first).unwrap_or(&self.all[&key])
    }

    fn related(&self, key: u64, runs: u64, trouble: Trouble) -> Option<Related> {
        let name = |file: &ChangedFile| file.name.0.clone();
        let source = self.source(key, runs).map(name).map(Related::Source);
        if trouble == Trouble::Copy {
            return source;
        }
        let fitting = CLEAN_RUNS.into_iter().find(|runs| !self.is_wrong(key, *runs));
        let conflict = fitting.and_then(|runs| self.all.values().find(|it| self.is_wrong(it.key, runs)));
        let leftover =
            Some(self.culprit(key, trouble)).filter(|it| it.key != key && it.halfway.kind != FileKind::Missing);
        source.or(conflict.map(|it| Related::Conflict(name(it)))).or(leftover.map(name).map(Related::Leftover))
    }

    fn damage(&self, tried: &Runs, clean: &Runs) -> Option<Damage> {
        let failures = [tried.first, tried.second].into_iter().filter(|status| *status != 0).count() as u64;
        let allowed = if tried.trouble == Trouble::Copy { 2 - failures..=2 } else { 1..=2 };
        let wrong = |runs| self.all.keys().copied().filter(|key| self.is_wrong(*key, runs)).collect::<Vec<_>>();
        // On a tie, a report says more with a run than without any.
        let (runs, wrong) = allowed.map(|runs| (runs, wrong(runs))).min_by_key(|(runs, it)| (it.len(), *runs == 0))?;
        let is_refused = tried.trouble != Trouble::Copy && tried.second != 0 && tried.second == clean.second;
        if is_refused
            && wrong.iter().all(|key| self.all[key].before.kind == FileKind::Missing)
            && self.changed_older_files().all(|it| self.varies(it.key) && it.after.kind != FileKind::Missing)
        {
            return None;
        }
        let is_directory = |key: u64| self.expected(key, runs).kind == FileKind::Directory;
        let harm = |key: u64| self.harm(key, runs, tried.trouble);
        let key = *wrong.iter().min_by_key(|key| (harm(**key), is_directory(**key), self.all[key].rank))?;
        let [halfway, after] = [1, 2].map(|runs| self.contents(&self.tried, key, runs).clone());
        let culprit = self.culprit(key, tried.trouble);
        let ignores_error = tried.trouble == Trouble::FullDisk
            && culprit.change.is_rename
            && culprit.halfway.kind == FileKind::File
            && culprit.halfway.length < self.expected(culprit.key, 1).length;
        Some(Damage {
            harm: harm(key),
            file: ChangedFile { halfway, after, ..self.all[&key].clone() },
            expected: self.expected(key, runs).clone(),
            clean_runs: runs,
            related: self.related(key, runs, tried.trouble),
            others: wrong.len() as u64 - 1,
            cause: if ignores_error { Change { site: tried.stop, ..Change::default() } } else { culprit.change },
            ignores_error,
        })
    }
}

/// What is wrong with the files of a `tried` execution, if anything. The `clean` executions are trials of the same command without
/// any trouble, and there is at least one.
pub(crate) fn damage(tried: &Execution, clean: &[&Execution]) -> Option<Damage> {
    // Where several executions have changed a file, the record of the tried one counts.
    let all = clean.iter().rev().chain([&tried]).flat_map(|execution| by_key(execution)).collect();
    let comparison = Comparison { tried: by_key(tried), clean: clean.iter().map(|it| by_key(it)).collect(), all };
    comparison.damage(tried.runs.as_ref()?, clean[0].runs.as_ref()?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::{scenario::Text, wire::mix_bytes};

    /// Each of the `files` is `name:before,halfway,after`, where `-` is a missing file. A name that begins with `+` is only appended to.
    /// The sites count from 1.
    fn trial(trouble: Trouble, [first, second]: [i32; 2], files: &str) -> Execution {
        let contents = |text: &str| match text {
            "-" => Contents::default(),
            _ => Contents {
                kind: FileKind::File,
                length: text.len() as u64,
                digest: mix_bytes(0, text),
                text: Text::default(),
            },
        };
        let file = |(file, rank): (&str, u32)| {
            let [name, before, halfway, after] = file.split([':', ',']).collect::<Vec<_>>()[..] else {
                panic!("{file}")
            };
            let [before, halfway, after] = [before, halfway, after].map(contents);
            let (is_only_appended, name) = (name.starts_with('+'), Text(name.trim_start_matches('+').to_owned()));
            ChangedFile {
                key: mix_bytes(0, &name.0),
                name,
                rank,
                change: Change { site: rank, ..Change::default() },
                is_only_appended,
                before,
                halfway,
                after,
            }
        };
        let runs = Some(Runs { trouble, stop: 0, first, second, error: Text::default() });
        Execution { runs, files: files.split_whitespace().zip(1..).map(file).collect(), ..Execution::default() }
    }

    /// The damage as `harm name site`. The second of the `clean` runs ends with `clean_status`.
    fn judged(tried: &Execution, clean_status: i32, clean: &[&str]) -> String {
        let clean: Vec<_> = clean.iter().map(|files| trial(Trouble::None, [0, clean_status], files)).collect();
        damage(tried, &Vec::from_iter(&clean))
            .map_or_default(|it| format!("{:?} {} {}", it.harm, it.file.name.0, it.cause.site))
    }

    fn after_kill(files: &str, clean: &[&str]) -> String {
        judged(&trial(Trouble::Kill, [9, 0], files), 0, clean)
    }

    #[test]
    fn all_files_have_to_be_those_of_one_run_or_all_those_of_two() {
        let clean = ["a:0,1,2 b:0,1,2"];
        assert_eq!(after_kill("a:0,0,1 b:0,0,1", &clean), "");
        assert_eq!(after_kill("a:0,1,2 b:0,1,2", &clean), "");
        assert_eq!(after_kill("a:0,1,2 b:0,0,1", &clean), "Unrepaired a 1");
        assert_eq!(after_kill("a:0,0,1 b:0,,x", &clean), "Emptied b 2");
    }

    #[test]
    fn scratch_files_logs_and_varying_contents_are_exempt() {
        let clean = ["+log:x,xa,xaa pid:0,1,2 n:0,1,2 r1:-,x,x", "+log:x,xa,xaa pid:0,3,4 n:0,1,2 r2:-,x,x"];
        assert_eq!(after_kill("+log:x,xb,xba pid:0,,2 scratch:-,,  n:0,0,1", &clean), "");
        assert_eq!(after_kill("pid:0,, n:0,0,1", &clean), "Emptied pid 1");
        assert_eq!(after_kill("n:0,0,1 pid:0,-,-", &clean), "Destroyed pid 2");
        assert_eq!(after_kill("log:x,,a n:0,0,1", &clean), "Emptied log 1");
    }

    #[test]
    fn a_varying_file_is_emptied_unless_the_next_run_restores_its_length() {
        let clean = ["db:old-lines,old-lines+t1,old-lines+t1+t2", "db:old-lines,old-lines+t3,old-lines+t3+t4"];
        assert_eq!(after_kill("db:old-lines,,+t2", &clean), "Emptied db 1");
        assert_eq!(after_kill("db:old-lines,,old-lines+t", &clean), "");
    }

    #[test]
    fn a_file_that_was_never_reached_is_blamed_on_what_the_first_run_has_left() {
        let clean = ["+log:-,a,aa lock:-,-,- n:0,1,2"];
        assert_eq!(after_kill("+log:-,a,aa lock:-,, ", &clean), "Unrepaired n 2");
    }

    #[test]
    fn a_half_done_file_is_to_blame_for_what_the_next_run_moves() {
        let clean = ["done:-,x,x old:a,a,a new:-,-,- index:ab,b,b", "done:-,x,x index:ab,b,b"];
        assert_eq!(after_kill("done:-,x,x old:a,a,- index:ab,,b", &clean), "Destroyed old 3");
        assert_eq!(after_kill("done:-,x,a old:a,a,- index:ab,,b", &clean), "Unrepaired done 3");
    }

    #[test]
    fn a_refusal_excuses_a_new_file_only_if_it_is_usual_and_nothing_older_is_gone() {
        let refused = |files| trial(Trouble::Kill, [9, 256], files);
        assert_eq!(judged(&refused("new:-,,"), 256, &["new:-,x,x"]), "");
        assert_eq!(judged(&refused("new:-,,"), 0, &["new:-,x,x"]), "Unrepaired new 1");
        assert_eq!(judged(&refused("old:x,-,- new:-,,"), 256, &["old:x,-,- new:-,x,x"]), "Emptied new 2");
    }

    #[test]
    fn only_a_copy_that_has_failed_may_be_without_effect() {
        let copies = |statuses, files| judged(&trial(Trouble::Copy, statuses, files), 0, &["n:0,1,2"]);
        assert_eq!(copies([0, 0], "n:0,2,2"), "");
        assert_eq!(copies([0, 0], "n:0,1,1"), "Damaged n 1");
        assert_eq!(copies([256, 0], "n:0,1,1"), "");
        assert_eq!(copies([256, 0], ""), "Unrepaired n 1");
        assert_eq!(copies([256, 256], ""), "");
        let moved = trial(Trouble::Copy, [256, 256], "old:x,-,- new:-,-,-");
        assert_eq!(judged(&moved, 256, &["old:x,-,- new:-,x,x"]), "Destroyed new 2");
    }
}
