//! What `delay_testkit::check_command` calls, so that its closure counts as a command (`wire/commands.rs`).

use crate::{
    calls::spawn,
    real::guard::journals,
    scheduler::programs::TEST,
    turns::{
        Sim,
        threads::{self, Routine},
        trial::{self, Run},
    },
    wire::End,
};
use libc::c_void;

/// The running thread is about to call the closure. Returns false if that is part of another command.
///
/// In a trial of this command, the function does not return. It calls `routine` with its `argument` on new threads instead.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_begin_command(routine: Routine, argument: *mut c_void) -> bool {
    let Some(mut sim) = Sim::enter() else { return false };
    let Some(command) = trial::next_command(&mut sim, String::new) else { return false };
    let Some(trial) = trial::of(&sim, &command) else {
        let me = sim.scheduler.current;
        trial::follow(&mut sim, command, me, None);
        return true;
    };
    if let Err(error) = spawn::add_test(&mut sim) {
        sim.end(End::Unsupported, &format!("its working directory cannot be opened: {error}"));
    }
    let mut runs = 0;
    trial::run(&mut sim, trial, command, |sim| {
        runs += 1;
        Run::Thread(threads::start_in(sim, TEST, format!("run {runs}"), routine, argument))
    })
}

/// The closure has returned.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_end_command() {
    if let Some(sim) = Sim::enter() {
        let number = std::mem::take(&mut sim.scheduler.me().command);
        journals::set_running_command(0);
        sim.programs.commands.end(|it| it.command.number == number, 0);
    }
}
