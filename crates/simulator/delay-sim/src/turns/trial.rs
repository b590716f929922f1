//! Runs the trial of a command (`wire/commands.rs`), in place of the rest of the test.
//!
//! The thread that was about to start the command stops all other threads for good. It then starts the two runs, waits for them, and
//! reports the files. So each process that still runs belongs to the command.
//!
//! Invariant: a trial has no real effect. It ends before the command starts a real child or signals a real process ([`hinder`]), or
//! changes a file outside `TMPDIR` and the view (`real/guard/journals.rs`). It can reach no server (`Sim::start`).

use super::{Sim, programs::Target};
use crate::{
    machine::{frames, reuse},
    real::{
        commands::{Followed, Progress},
        descendants, descriptor, driver,
        files::{self, descriptor_path, locks},
        guard::journals,
    },
    scenario::Text,
    scheduler::{Wait, programs, queue::Queue},
    wire::{
        Command, End, Explorer, Fact, Fault, Kind, MILLISECOND, Order, RacingSteps, Reply, Runs, Switch, Trial, Trouble,
    },
};
use std::{
    fs::File,
    io::{self, Seek as _, SeekFrom, Write as _},
    os::fd::{AsRawFd as _, OwnedFd},
};

const SECOND: u64 = 1_000 * MILLISECOND;

/// A user needs a moment to run a command again. Tools that compare the times of files rely on that.
const PAUSE: u64 = 2 * SECOND;

/// Each variant begins this much later, so that a time in a file differs in its minutes, its seconds and their fractions.
const VARIANT_TIME: u64 = 1_861_237_419_563;

/// The status of a shell that cannot start its command.
const CANNOT_START: i32 = 127 << 8;

/// One run of a command.
#[derive(Clone, Copy)]
pub(crate) enum Run {
    Program(usize),
    /// The process of the thread that runs a closure. Its result is the exit code.
    Thread(usize),
    /// The run could not start, for example because the first one has removed the working directory.
    Unstarted,
}

/// The running process is about to start a command with these `words`. Returns that command, unless the process is part of one itself.
pub(crate) fn next_command(sim: &mut Sim, words: impl FnOnce() -> String) -> Option<Command> {
    (sim.scheduler.me().command == 0).then(|| {
        sim.programs.commands.count += 1;
        let (number, step) = (sim.programs.commands.count, sim.scheduler.steps);
        Command { number, step, words: Text(words()), ..Command::default() }
    })
}

/// The trial that the schedule has for this `command`.
pub(crate) fn of(sim: &Sim, command: &Command) -> Option<Trial> {
    sim.scheduler.schedule.settings.trial.filter(|trial| trial.command == command.number)
}

/// A `command` begins as the test has meant it to, in this `process`. `program` is `None` for a closure.
pub(crate) fn follow(sim: &mut Sim, command: Command, process: usize, program: Option<usize>) {
    sim.scheduler.processes[process].command = command.number;
    journals::set_running_command(sim.scheduler.me().command);
    let is_wanted = command.is_closure() || !sim.scheduler.has(Switch::NoCommands);
    if is_wanted && sim.devices.fault_points.are_reported && sim.scheduler.schedule.settings.trial.is_none() {
        let stream = |program: usize| sim.programs.all[program].surroundings.streams[0];
        let input = program.map(|program| descriptor::identity(&sim.devices.kernel, stream(program)));
        let pipe = input.filter(|(file_type, _)| *file_type == libc::S_IFIFO).map(|(_, pipe)| pipe);
        journals::begin(command.number, false);
        sim.programs.commands.followed.push(Followed { command, program, pipe, input: Vec::new() });
    }
}

/// The running process is about to do something that a trial or a pair of tests must not do. `why` says what that is.
pub(crate) fn hinder(sim: &mut Sim, why: &str) {
    if sim.programs.commands.trial.is_some() || sim.scheduler.schedule.settings.pair.is_some() {
        sim.end(End::Unsupported, why);
    }
    let number = sim.scheduler.me().command;
    sim.programs.commands.hinder(|it| it.command.number == number, why);
}

/// The standard streams of one run. The input repeats what the command has got on `usual_input`, and the output is discarded.
pub(crate) fn streams(sim: &Sim, usual_input: i32) -> io::Result<[OwnedFd; 3]> {
    let input = if matches!(descriptor::file_type(&sim.devices.kernel, usual_input), libc::S_IFIFO | libc::S_IFSOCK) {
        let bytes = sim.scheduler.schedule.usual_messages.first().map_or_default(Text::to_bytes);
        let (reader, mut writer) = io::pipe()?;
        // SAFETY: the call takes no pointer.
        if unsafe { libc::fcntl(writer.as_raw_fd(), libc::F_SETPIPE_SZ, bytes.len().max(1)) } < 0 {
            return Err(io::Error::last_os_error());
        }
        writer.write_all(&bytes)?;
        reader.into()
    } else {
        let mut file = File::open(descriptor_path(usual_input))?;
        if let Ok(position) = descriptor::real_position(usual_input).try_into() {
            file.seek(SeekFrom::Start(position))?;
        }
        file.into()
    };
    let null = || File::options().write(true).open("/dev/null").map(OwnedFd::from);
    Ok([input, null()?, null()?])
}

/// Runs the `trial` of a `command`, and answers the request. `start` begins one run. The test must be among the programs already.
pub(crate) fn run(sim: &mut Sim, trial: Trial, command: Command, mut start: impl FnMut(&mut Sim) -> Run) -> ! {
    take_over(sim, trial, command.is_closure());
    let mut start = |sim: &mut Sim| {
        let (first, run) = (sim.scheduler.processes.len(), start(sim));
        sim.scheduler.processes[first..].iter_mut().for_each(|it| it.command = trial.command);
        run
    };
    let [first, second] = if trial.order == Order::InTurn {
        let run = start(sim);
        let [first] = finish(sim, [run]);
        journals::mark_halfway(trial.command);
        (progress(sim).is_in_first_run, progress(sim).error) = (false, Vec::new());
        sim.scheduler.clock.pass(PAUSE);
        sim.scheduler.note(Kind::Note, frames::site(), 0, format!("runs {} again", command.name()));
        let run = start(sim);
        [first, finish(sim, [run])[0]]
    } else {
        let runs = [start(sim), start(sim)];
        let statuses = finish(sim, runs);
        journals::mark_halfway(trial.command);
        statuses
    };
    for file in journals::finish_trial(trial.command) {
        driver::send(&Reply::File(file));
    }
    let Progress { trouble, stop, ref error, .. } = *progress(sim);
    let error = Text(String::from_utf8_lossy(error).into_owned());
    driver::send(&Reply::Command(command));
    driver::send(&Reply::Runs(Runs { trouble, stop, first, second, error }));
    sim.answer();
    // SAFETY: this thread has the turn, and the execution has answered. `_exit` runs none of the test's handlers.
    unsafe {
        reuse::go_on();
        libc::_exit(0)
    }
}

fn progress(sim: &mut Sim) -> &mut Progress {
    sim.programs.commands.trial.as_mut().expect("a trial is under way")
}

/// Stops the rest of the test, and makes this the point from which the search may deviate.
fn take_over(sim: &mut Sim, Trial { command, order, variant }: Trial, is_of_closure: bool) {
    sim.scheduler.facts.set(Fact::Raced, &RacingSteps { first: sim.scheduler.steps, last: u32::MAX });
    driver::tell_known(sim.scheduler, Fact::Raced);
    if sim.devices.hosts.has_nodes() || sim.outside.children.has_started && descendants::exist() {
        sim.end(End::Unsupported, "it runs beside a real child process or a node");
    }
    let me = sim.scheduler.me().hash;
    programs::stop(sim.scheduler, |process| process.hash != me);
    sim.scheduler.budgets.clear();
    sim.scheduler.history.log.is_open = true;
    sim.scheduler.history.log.explore_from_here();
    sim.scheduler.schedule.seed = sim.scheduler.schedule.seed.wrapping_add(variant.into());
    sim.scheduler.clock.pass(u64::from(variant) * VARIANT_TIME);
    if variant > 0 {
        sim.scheduler.queue = Queue::new(Explorer::ALL[variant as usize % Explorer::ALL.len()]);
    }
    (0..variant).for_each(|_| sim.programs.skip_id());
    journals::begin(command, true);
    sim.programs.commands.trial = Some(Progress {
        is_of_closure,
        trouble: if order == Order::Together { Trouble::Copy } else { Trouble::None },
        stop: 0,
        is_in_first_run: order == Order::InTurn,
        first_program: sim.programs.all.len(),
        error: Vec::new(),
    });
}

/// The programs of the trial that have not ended.
fn running_programs(sim: &mut Sim) -> Vec<usize> {
    let programs = progress(sim).first_program..sim.programs.all.len();
    programs.filter(|program| sim.programs.all[*program].status.is_none()).collect()
}

/// What has to be awaited next, unless the `runs` and all programs that they have started have ended.
fn awaited(sim: &mut Sim, runs: &[Run]) -> Option<Wait> {
    let thread = runs.iter().find_map(|run| match *run {
        Run::Thread(process) if !sim.scheduler.processes[process].has_ended => Some(Wait::End(process)),
        _ => None,
    });
    thread.or_else(|| running_programs(sim).first().map(|program| Wait::Program(sim.programs.all[*program].parent)))
}

/// Waits until the `runs` have ended, and returns their statuses.
fn finish<const N: usize>(sim: &mut Sim, runs: [Run; N]) -> [i32; N] {
    let deadline = sim.scheduler.clock.after(Runs::MINUTES_MAX * 60 * SECOND);
    while let Some(wait) = awaited(sim, &runs) {
        if !sim.pause(wait, Some(deadline)) {
            kill(sim);
            return [Runs::NO_END; N];
        }
    }
    runs.map(|run| match run {
        Run::Program(program) => sim.programs.all[program].status.unwrap_or(Runs::NO_END),
        Run::Thread(process) if sim.scheduler.processes[process].has_crashed => libc::SIGKILL,
        Run::Thread(process) => i32::from(sim.scheduler.processes[process].result as u8) << 8,
        Run::Unstarted => CANNOT_START,
    })
}

/// Ends all programs and threads of the command, as `SIGKILL` to its process group would.
fn kill(sim: &mut Sim) {
    for program in running_programs(sim) {
        Target { sim, program }.end(libc::SIGKILL);
    }
    let number = sim.scheduler.schedule.settings.trial.map(|trial| trial.command);
    programs::stop(sim.scheduler, |process| Some(process.command) == number && !process.has_ended);
    if progress(sim).is_of_closure {
        locks::release_all(sim.devices.kernel.table(), 0);
    }
    sim.scheduler.wake(usize::MAX, |_| true);
}

/// Whether the schedule may interrupt the command at its present call.
pub(crate) fn is_interruptible(sim: &Sim) -> bool {
    sim.programs.commands.trial.as_ref().is_some_and(|it| it.is_in_first_run && it.trouble == Trouble::None)
}

/// Whether the schedule has this `trouble` at the present call.
fn chooses(sim: &mut Sim, trouble: Trouble) -> bool {
    let (site, fault) = (frames::site(), if trouble == Trouble::Kill { Fault::Kill } else { Fault::IoError });
    let is_chosen = sim.devices.fault_points.chooses_fault(sim.scheduler, fault, site);
    if is_chosen {
        (progress(sim).stop, progress(sim).trouble) = (sim.scheduler.user_site(site).own, trouble);
    }
    is_chosen
}

/// The running process is about to change a file. Does not return if the schedule kills the command here.
pub(crate) fn may_kill(sim: &mut Sim) {
    if is_interruptible(sim) && chooses(sim, Trouble::Kill) {
        kill(sim);
        sim.switch();
        unreachable!("a stopped thread gets no turn");
    }
}

/// How many of `length` bytes the disk has room for, in a write to the file `fd` at the `offset` or else at the file's end.
///
/// The schedule may let the disk fill up halfway through what a write adds to its file. Until the run has ended, no file can then grow.
pub(crate) fn writable_bytes(sim: &mut Sim, fd: i32, offset: impl FnOnce(&Sim) -> Option<i64>, length: usize) -> usize {
    let is_in_first_run = sim.programs.commands.trial.as_ref().is_some_and(|it| it.is_in_first_run);
    if !is_in_first_run || !files::is_on_disk(&descriptor_path(fd)) {
        return length;
    }
    let overwritten = offset(sim).map_or(0, |offset| descriptor::status(fd).st_size - offset);
    let overwritten = usize::try_from(overwritten).unwrap_or(0).min(length);
    if overwritten == length || progress(sim).trouble == Trouble::FullDisk {
        return overwritten;
    }
    if chooses(sim, Trouble::FullDisk) { usize::midpoint(overwritten, length) } else { length }
}
