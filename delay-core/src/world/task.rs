//! The life of a process: it is spawned, polled for the first time, aborted, joined, and ends.

use super::{
    World,
    access::{Kind, Place},
    journal::Act,
    network::Fate,
    op::{Grant, Observation, Op},
    process::Status,
    split::race::{Aspect, Use},
};
use crate::{
    explorer::Event,
    ids::{Message, Object, Process, Slot},
    name::Point,
};
use delay_formats::{
    hash::{Domain, Fingerprint},
    settings::{
        fault::Rule,
        splits::{Class, Origin},
    },
    site::Site,
};

impl World {
    /// Spawns a process from the actor. It is polled to its first op right after the actor, unless its start is a step of its
    /// own: then it waits for that.
    pub fn spawn(&mut self, site: Site) -> Process {
        self.journal.note(|| Act::Spawn(site));
        let parent = self.actor;
        let history = &mut self.histories[parent.index()];
        let k = history.spawned;
        history.spawned += 1;
        // With the counters: a child may hold what its parent drew or created.
        let local = Fingerprint::of(Domain::Process).and(history.of(Fingerprint::default())).with(u64::from(k));
        let history = *history;
        self.touch_print(parent);
        let child = self.names.child(parent, k);
        self.follow_start(child, history, k, local);
        self.touch_process(child, Kind::Spawn);
        self.begin(child, local);
        self.histories[child.index()].inherit(&history);
        let node = self.processes[parent.index()].node;
        let state = &mut self.processes[child.index()];
        (state.node, state.origin) = (node, Origin::of(site));
        self.commit();
        if self.splits(Class::Start.at(self.origin())) || self.splits(Class::Begin.at(Origin::of(site))) {
            self.start_apart(child, site);
        } else if self.names.is_apart(Point::Start(local)) {
            self.record_start();
            self.start_apart(child, site);
        }
        child
    }

    /// Makes the start of a process that was spawned in this step a step of its own.
    pub(crate) fn start_apart(&mut self, child: Process, site: Site) {
        self.processes[child.index()].insert(Op::Start, site);
        self.refresh(child);
    }

    /// A freshly spawned process is about to be polled within its spawner's step.
    pub fn begin_first_poll(&mut self, child: Process) {
        self.actor = child;
        self.continue_phase();
        self.first_poll = child != Process::BODY;
        self.inside = self.first_poll.then(|| Point::Start(self.local_of(child)));
    }

    /// Its first poll is over.
    pub fn end_first_poll(&mut self, child: Process, spawner: Process) {
        (self.first_poll, self.inside) = (false, None);
        // Whoever could not run before can now because of the spawner's step.
        self.actor = spawner;
        if self.processes[child.index()].is_live() {
            self.touch_waits(child);
            self.refresh(child);
        }
    }

    /// The actor has returned.
    pub fn finish(&mut self, process: Process) {
        if self.first_poll && self.processes[process.index()].handles > 0 {
            self.visible();
        }
        self.end(process, Status::Finished);
    }

    pub(super) fn end(&mut self, process: Process, status: Status) {
        self.touch_process(process, Kind::End);
        let mut pending = std::mem::take(&mut self.processes[process.index()].pending);
        for (index, op) in pending.iter_mut().enumerate() {
            if status == Status::Finished {
                self.need_place(op);
            }
            if !self.holds_place(process, op) {
                self.withdraw(process, Slot(index as u32), *op);
                op.state = Grant::Free;
            }
            op.behind = 0;
        }
        let in_use = pending.iter().filter(|op| op.is_in_use()).count() as u32;
        if in_use == 0 {
            pending.clear();
        }
        let state = &mut self.processes[process.index()];
        (state.pending, state.in_use, state.unseen, state.status) = (pending, in_use, 0, status);
        (state.fast_path, state.is_interrupted) = (None, false);
        // An abort that came too late leaves no trace.
        state.cancelled &= status == Status::Cancelled;
        state.lingers = false;
        if let Some(to) = state.reports_to
            && let Observation::Sent(message) = self.enqueue(process, process, to, None, Rule::TEST, Fate::AheadOf(0))
        {
            // Later numbers are of steps that were taken back.
            self.reports.truncate(self.reports.partition_point(|(other, _)| other.0 < message.0));
            self.reports.push((message, process));
        }
        self.uses_place(Place::process(process), Use::Give);
        self.touch_print(process);
        self.refresh(process);
        self.events.push(Event::Finish(process));
        let joiners = std::mem::take(&mut self.processes[process.index()].joiners);
        for joiner in &joiners {
            self.refresh(*joiner);
        }
        self.processes[process.index()].joiners = joiners;
    }

    /// When the process ends, a message is sent to the mailbox.
    pub fn report_to(&mut self, process: Process, to: Object) {
        self.journal.note(|| Act::ReportTo(process, to));
        self.processes[process.index()].reports_to = Some(to);
    }

    /// The process whose end this message reports.
    pub fn reported_by(&self, message: Message) -> Process {
        self.reports[self.reports.partition_point(|(other, _)| other.0 < message.0)].1
    }

    /// A handle that can abort the process exists: an abort can hit it between any two of its ops.
    pub fn add_handle(&mut self, process: Process) {
        self.journal.note(|| Act::AddHandle(process));
        self.processes[process.index()].handles += 1;
    }

    /// Such a handle is gone. Returns whether the process is over.
    pub fn release_handle(&mut self, process: Process) -> bool {
        self.journal.note(|| Act::ReleaseHandle(process));
        // Whoever ends last drops the result.
        self.touch_process(process, Kind::Read);
        let state = &mut self.processes[process.index()];
        // The process may belong to an execution that is being dropped after its state was reset.
        state.handles = state.handles.saturating_sub(1);
        let is_over = state.status.is_over();
        self.journal.note(|| Act::Answered(u64::from(is_over)));
        is_over
    }

    /// A result with a destructor will not be joined. The task drops it, or the actor if the task has ended.
    pub fn abandon_result(&mut self, process: Process) {
        self.journal.note(|| Act::AbandonResult(process));
        self.note_for_movers(Place::process(process), Aspect::Contents, Use::Read);
    }

    /// Aborts a process: it is dropped where it waits.
    pub fn abort(&mut self, target: Process, site: Site) {
        self.journal.note(|| Act::Abort(target, site));
        self.touch_process(target, Kind::Abort);
        self.note_for_movers(Place::process(target), Aspect::Handles, Use::Write);
        self.shared_op();
        let state = &self.processes[target.index()];
        if !state.is_live() || state.cancelled {
            return;
        }
        self.need_own_step();
        let lingers = self.lingers(target);
        let state = &mut self.processes[target.index()];
        (state.cancelled, state.lingers) = (true, lingers);
        state.insert(Op::Cancel, site);
        // It never runs on, whatever its timers do.
        for slot in (0..state.pending.len() as u32).map(Slot) {
            let pending = &self.process(target).pending[slot.index()];
            if let Op::Sleep(deadline) = pending.op
                && !pending.is_blocking()
            {
                self.remove_timer(target, slot, deadline);
            }
        }
        self.choosing.retain(|(process, ..)| *process != target);
        self.touch_print(target);
        if target != self.actor {
            self.refresh(target);
        }
    }

    /// Looks at how far a process has come: an observation.
    pub fn look_at_process(&mut self, process: Process) -> Status {
        self.journal.note(|| Act::LookAtProcess(process));
        self.uses_place(Place::process(process), Use::Read);
        self.touch_process(process, Kind::Read);
        self.shared_op();
        let status = self.processes[process.index()].status;
        self.follow_value(Fingerprint::default().with(status as u64));
        self.observe_of(self.names.process_print(process), Fingerprint::default().with(status as u64));
        self.journal.note(|| Act::Answered(status as u64));
        status
    }

    /// Joins a process without waiting; returns whether it has ended.
    pub fn join_now(&mut self, child: Process) -> bool {
        self.journal.note(|| Act::JoinNow(child));
        self.uses_place(Place::process(child), Use::Read);
        self.touch_process(child, Kind::Read);
        self.shared_op();
        let over = !self.processes[child.index()].is_live();
        let seen = if over { self.result_of(child) } else { Fingerprint::default() };
        let actor = self.actor;
        self.observe(actor, Op::Join(child), Observation::Done, Some(seen));
        let seen = self.local_of(actor);
        self.journal.note(|| Act::Answered(seen.short()));
        over
    }
}
