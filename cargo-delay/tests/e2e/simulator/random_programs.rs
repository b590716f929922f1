//! A property of random programs: each schedule gives the same events in a reused process as in a fresh one.
//!
//! `tests/unchanged/random_program.rs` interprets a program that a seed chooses. So one binary serves all programs, and the
//! executions that a reused process has run before are mostly those of other programs.
//!
//! `RANDOM_PROGRAMS=1000` runs more programs than the default.

use crate::support::{project::Project, simulator::Simulator};
use delay_sim::wire::{Explorer, Limits, Reply, Schedule, Settings, mix};
use std::{
    collections::{BTreeMap, BTreeSet},
    env, fs,
};

const PROGRAMS: u64 = 40;

/// The first schedule of a program has no deviation, and each further one extends its predecessor by a random candidate.
const SCHEDULES_PER_PROGRAM: usize = 4;

/// The number of operations that the interpreter has.
const OPERATIONS: usize = 20;

/// As in a search. The replies hold a digest of all events, and the deviations that could be added.
fn searching() -> Limits {
    Limits { steps: 1_000_000, milliseconds: 600_000, memory: 1 << 30, ..Limits::default() }
}

/// As for a report. The replies hold each event, and the process ends afterwards.
fn narrated() -> Limits {
    Limits { is_narrated: true, ..searching() }
}

/// One schedule of one program.
#[derive(Clone, Debug)]
struct Case {
    program: u64,
    schedule: Schedule,
}

struct Execution {
    replies: Vec<Reply>,
    /// The results of the program's operations, one on each line.
    observations: String,
    /// The id of the process that ran the program.
    process: String,
}

struct Interpreter {
    project: Project,
    simulator: Simulator,
    /// The id of the process that `run_fresh` has started last.
    last_process: String,
}

impl Interpreter {
    fn start() -> Self {
        let project = Project::without_delay("random-program", include_str!("../../unchanged/random_program.rs"), "");
        Self { simulator: Simulator::start(&project), project, last_process: String::new() }
    }

    fn run(&mut self, case: &Case, limits: Limits) -> Execution {
        self.project.write("seed", &mix(case.program, 0).to_string());
        let replies = self.simulator.run(&case.schedule, limits);
        let take = |file: &str| {
            let text = fs::read_to_string(self.project.path(file));
            let text = text.unwrap_or_else(|_| panic!("{case:?} did not run to its end: {replies:#?}"));
            fs::remove_file(self.project.path(file)).unwrap();
            text
        };
        let (observations, process) = (take("observations"), take("process"));
        assert_eq!(replies.last(), Some(&Reply::Exit(0)), "{case:?}");
        Execution { replies, observations, process }
    }

    fn run_fresh(&mut self, case: &Case, limits: Limits) -> Execution {
        self.simulator.end_process();
        let execution = self.run(case, limits);
        assert_ne!(execution.process, self.last_process, "the process was reused for {case:?}");
        self.last_process.clone_from(&execution.process);
        execution
    }

    fn run_reused(&mut self, case: &Case, limits: Limits) -> Execution {
        let execution = self.run(case, limits);
        assert_eq!(execution.process, self.last_process, "the process was not reused for {case:?}");
        execution
    }
}

/// Chooses schedules of `program` at random, and returns each with its execution in a fresh process.
fn sample(interpreter: &mut Interpreter, program: u64) -> Vec<(Case, Execution)> {
    let mut random = program;
    let mut below = |limit: usize| {
        random = mix(random, 1);
        random as usize % limit
    };
    let explorer = Explorer::ALL[below(Explorer::ALL.len())];
    let settings = Settings { explorer, ..Settings::new(Vec::new(), Vec::new()) };
    let mut case = Case { program, schedule: Schedule::new(settings, program, Vec::new()) };
    let mut samples = Vec::new();
    for _ in 0..SCHEDULES_PER_PROGRAM {
        let execution = interpreter.run_fresh(&case, searching());
        let candidates: Vec<_> = (execution.replies.iter())
            .filter_map(|reply| if let Reply::Candidate(candidate) = reply { Some(candidate.clone()) } else { None })
            .collect();
        samples.push((case.clone(), execution));
        if candidates.is_empty() {
            break;
        }
        let candidate = &candidates[below(candidates.len())];
        case.schedule.deviations.truncate(candidate.after);
        case.schedule.deviations.push(candidate.deviation.clone());
    }
    samples
}

#[track_caller]
fn assert_same(case: &Case, fresh: &Execution, reused: &Execution) {
    for (fresh, reused) in fresh.observations.lines().zip(reused.observations.lines()) {
        assert_eq!(fresh, reused, "an operation has another result in a reused process: {case:?}");
    }
    // Both lists end with the exit status, so a difference in length shows too.
    for (index, (fresh, reused)) in fresh.replies.iter().zip(&reused.replies).enumerate() {
        assert_eq!(fresh, reused, "reply {index} differs in a reused process: {case:?}");
    }
}

/// The comparison would say little if the programs were alike, or if their results did not depend on any state.
fn assert_variety(samples: &[(Case, Execution)], programs: u64) {
    let mut by_program = BTreeMap::<u64, BTreeSet<&str>>::new();
    let mut by_operation = BTreeMap::<&str, BTreeSet<&str>>::new();
    for (case, execution) in samples {
        by_program.entry(case.program).or_default().insert(&execution.observations);
        for (operation, result) in execution.observations.lines().map(|line| line.split_once(": ").unwrap()) {
            by_operation.entry(operation).or_default().insert(result);
        }
    }
    assert_eq!(by_program.values().collect::<BTreeSet<_>>().len() as u64, programs, "two programs are alike");
    let racy = by_program.values().filter(|outcomes| outcomes.len() > 1).count() as u64;
    assert!(racy > programs / 2, "the schedule changes the results of only {racy} programs");
    let stateful = by_operation.iter().filter(|(_, results)| results.len() > 1);
    let stateful: BTreeSet<_> = stateful.map(|(operation, _)| operation.split_once(' ').unwrap().0).collect();
    assert_eq!(stateful.len(), OPERATIONS, "only these operations have results that depend on state: {stateful:?}");
}

#[test]
fn each_schedule_gives_the_same_events_in_a_reused_process_as_in_a_fresh_one() {
    let programs = env::var("RANDOM_PROGRAMS").map_or(PROGRAMS, |count| count.parse().unwrap());
    let mut interpreter = Interpreter::start();
    let mut samples: Vec<_> = (0..programs).flat_map(|program| sample(&mut interpreter, program)).collect();
    assert_variety(&samples, programs);
    samples.sort_by_key(|(case, _)| mix(case.program, case.schedule.deviations.len() as u64));

    // One process runs all schedules.
    for (case, fresh) in &samples {
        assert_same(case, fresh, &interpreter.run_reused(case, searching()));
    }

    // A narrated execution is the last of its process, so each needs a process of its own, which runs another schedule first.
    for ((case, _), (predecessor, _)) in samples.iter().zip(samples.iter().cycle().skip(1)) {
        let fresh = interpreter.run_fresh(case, narrated());
        assert!(fresh.replies.iter().any(|reply| matches!(reply, Reply::Event(_))), "{case:?} has no events");
        interpreter.run_fresh(predecessor, searching());
        assert_same(case, &fresh, &interpreter.run_reused(case, narrated()));
    }
}
