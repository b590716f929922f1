//! What the hooks in tokio (`cargo-delay/src/unchanged/build/hooks.rs`) and the packages `delay-testkit` and `delay-tokio` call. Each returns false outside a simulation.

use super::{frames, turns::Sim};
use crate::{
    model::{Wait, fault_points::Before, guards::FailurePlace, hosts::NodeEnd, tasks::Poll},
    wire::{Fact, Fault, Kind, MILLISECOND, Switch, parse_fault},
};
use std::{env, slice, str};

/// What std gives a thread unless it is told otherwise.
const STACK_BYTES: usize = 2 << 20;

/// How often a body that lingers lets its runtime go round.
const LINGERINGS: u32 = 16;

#[unsafe(no_mangle)]
extern "C" fn delay_sim_schedule(
    runtime: usize,
    task: u64,
    run: unsafe extern "C" fn(usize, bool),
    data: usize,
    has_slot: bool,
) {
    if let Some(mut sim) = Sim::enter() {
        sim.model.schedule(task, Poll { runtime, run, data }, has_slot, frames::site);
    }
}

/// Returns `usize::MAX` unless the caller is a task that the simulator polls.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_worker_index() -> usize {
    let Some(mut sim) = Sim::enter() else { return usize::MAX };
    let Some(runtime) = sim.model.polling_runtime() else { return usize::MAX };
    loop {
        if let Some(index) = sim.model.worker_index(runtime) {
            return index;
        }
        sim.block(Wait::Worker(runtime), None);
    }
}

#[unsafe(no_mangle)]
extern "C" fn delay_sim_lend_thread(runtime: usize) {
    if let Some(sim) = Sim::enter() {
        sim.lend_thread(runtime);
    }
}

/// # Safety
/// Each pointer and length are those of a `str`.
#[unsafe(no_mangle)]
pub(super) unsafe extern "C" fn delay_sim_call(
    request: *const u8,
    length: usize,
    text: *const u8,
    bytes: usize,
    number: u64,
) -> bool {
    let [request, text] = [(request, length), (text, bytes)]
        .map(|(start, bytes)| str::from_utf8_unchecked(slice::from_raw_parts(start, bytes)));
    Sim::enter().is_some_and(|mut sim| {
        sim.hear_task(request, number)
            .or_else(|| sim.hear_timer(request, text, number))
            .or_else(|| sim.hear_workers(request, number as usize))
            .or_else(|| sim.hear_runtime(request, number))
            .unwrap_or_else(|| sim.hear_test(request, text))
    })
}

impl Sim {
    fn hear_task(&mut self, request: &str, number: u64) -> Option<bool> {
        let model = &mut self.model;
        match request {
            // With one worker that the program has asked for, no two tasks run at once.
            "divert" => return Some(number > 1 || model.facts.contains_key(&Fact::IsConverted)),
            "run" => {
                model.polls(number);
                model.narrate_poll(number, frames::stack);
            }
            "poll" => {
                model.future_is_polled();
                model.narrate_poll(0, frames::stack);
            }
            "block in place" => model.leave_worker((number == 0).then(frames::site)),
            "select" => model.learn(Fact::Selects, ""),
            "waker" => model.gets_waker(number as usize),
            // The answer says whether the task has used up its cooperative budget.
            "budget" if model.has(Switch::Yields) => {
                self.keep_stack();
                return Some(self.model.chooses_yield(frames::site(), number as usize));
            }
            "budget" => {
                return Some(
                    !model.facts.contains_key(&Fact::UsesBudget)
                        && model.chooses_yield(frames::site(), number as usize),
                );
            }
            "yield" => {
                model.calls_yield_now();
                if model.is_body() { self.give_way() } else { model.task_yields() }
            }
            "end" => {
                let site = model.me().site;
                self.point(Kind::End, Some(site), 0);
                self.model.task_ends(number);
            }
            "panic" => model.task_panics(number),
            "await" => model.joins(),
            "join" => model.task_is_joined(number),
            _ => return None,
        }
        Some(true)
    }

    /// Answers the hooks in the multi-threaded `runtime`.
    fn hear_workers(&mut self, request: &str, runtime: usize) -> Option<bool> {
        match request {
            "open" => {
                self.model.open(runtime);
                let bytes = self.stacks.get(&0).copied().unwrap_or(STACK_BYTES);
                self.stacks.insert(runtime, bytes);
                self.idle_workers.remove(&runtime);
            }
            "has thread hooks" => self.model.borrow_threads(runtime),
            "borrows threads" => return Some(self.model.borrows_threads(runtime)),
            "count workers" => self.model.counts_workers(runtime),
            "drop tasks" => self.before_dropping_tasks(runtime),
            "stop drivers" => {
                while self.model.close(runtime) {
                    self.block(Wait::Worker(runtime), None);
                }
            }
            _ => return None,
        }
        Some(true)
    }

    /// A runtime shuts down. The polls that are under way get a moment to end, but one that blocks may be waiting for the
    /// drop of another task, which any free worker does.
    fn before_dropping_tasks(&mut self, runtime: usize) {
        let deadline = self.model.clock.after(MILLISECOND);
        while self.model.close(runtime) {
            let is_free = self.model.has_free_worker(runtime);
            if is_free && self.model.clock.now() >= deadline {
                break;
            }
            self.block(Wait::Worker(runtime), is_free.then_some(deadline));
        }
        self.return_threads(runtime);
    }

    fn hear_runtime(&mut self, request: &str, number: u64) -> Option<bool> {
        let model = &mut self.model;
        match request {
            "test" => {
                if number != 0 {
                    model.learn(Fact::CannotConvert, "");
                }
                model.clock.align();
                (model.tasks.is_tokio_test, model.clock.is_held) = (true, true);
            }
            "convert" if model.has(Switch::AsWritten) => {
                model.learn(Fact::MayConvert, "");
                return Some(false);
            }
            "convert" => {
                model.learn(Fact::IsConverted, "");
                model.tasks.is_converting = true;
            }
            // The one worker of a converted runtime is ours.
            "workers" if std::mem::take(&mut model.tasks.is_converting) => model.workers.asked = 0,
            "workers" => model.workers.asked = number as usize,
            "stack" => {
                let usual =
                    || env::var("RUST_MIN_STACK").ok().and_then(|bytes| bytes.parse().ok()).unwrap_or(STACK_BYTES);
                self.stacks.insert(0, if number == 0 { usual() } else { number as usize });
            }
            "runtime" => {
                model.learn(Fact::HasRuntime, "");
                model.builds_runtime();
                model.log.is_open = true;
            }
            "threads" => model.workers.threads = number as usize,
            "runs hooks" => return Some(!model.is_legacy()),
            "runtime context" => model.race.runtime_context = number as usize,
            "block on" => model.blocks_on(),
            "lingers" => return Some(self.lingers()),
            "return" => {
                model.gets_waker(0);
                if model.is_body() {
                    self.body_returns();
                }
            }
            "is explored" => {}
            "pause" if model.facts.contains_key(&Fact::IsConverted) => self.end(Fact::PausesTime, ""),
            "pause" | "paused" => model.learn(Fact::PausesTime, ""),
            _ => return None,
        }
        Some(true)
    }

    /// Whether the body, which has its result, is to be polled once more.
    fn lingers(&mut self) -> bool {
        let model = &mut self.model;
        let is_outermost = model.is_body() && model.tasks.depth == 1;
        is_outermost && model.has(Switch::Lingers) && model.tasks.lingered < LINGERINGS && {
            model.tasks.lingered += 1;
            self.block(Wait::Idle, None)
        }
    }

    fn body_returns(&mut self) {
        let model = &mut self.model;
        model.tasks.depth = model.tasks.depth.saturating_sub(1);
        model.log.is_open &= !model.tasks.is_tokio_test || model.tasks.depth > 0;
        if model.tasks.is_tokio_test && model.tasks.depth == 0 {
            model.may_fail(FailurePlace::END_OF_TEST);
        }
        // A supervisor may not have had its turn yet.
        if model.tasks.depth == 0 && model.tasks.has_unjoined_panic() {
            self.block(Wait::Idle, None);
        }
    }

    fn hear_test(&mut self, request: &str, text: &str) -> bool {
        let model = &mut self.model;
        match (request, model.hosts.named(text)) {
            ("faults", _) => {
                model.budgets.extend(parse_fault(text));
                // A test with one thread has had nothing to log so far.
                model.log.is_open |= model.allows(Fault::IoError);
            }
            ("needs a crash", _) => _ = model.budgets.entry(Fault::Crash).or_insert(1),
            ("begin workload", Some(host)) => self.begin_workload(host),
            // The answers say whether the workload has had a deferred crash.
            ("has crashed", _) => return self.has_deferred_crash(),
            ("end workload", Some(host)) => return self.end_workload(host),
            ("explore", _) => {
                model.learn(Fact::SkipsSetUp, "");
                model.log.explore_from_here();
            }
            ("condition holds", _) => model.note_condition(text, true),
            ("condition is false", _) => model.note_condition(text, false),
            ("settle", _) => return self.block(Wait::Idle, None),
            ("add node", None) => {
                model.learn(Fact::HasNodes, "");
                model.hosts.nodes.push(text.to_owned());
            }
            ("enter node", Some(host)) => model.enter_node(host),
            ("leave node", _) => model.leave_node(),
            // The answer is false if the node has finished instead.
            ("await crash", Some(host)) => {
                if !model.hosts.ends.contains_key(&host) {
                    self.block(Wait::Crash(host), None);
                }
                return self.model.hosts.ends.remove(&host) == Some(NodeEnd::Crashed);
            }
            ("may crash", _) => self.crash_point(Before::Output),
            ("crash", Some(host)) => {
                model.note(Kind::Note, frames::site(), 0, format!("restarts {text}"));
                self.restart(host);
            }
            _ => return false,
        }
        true
    }
}
