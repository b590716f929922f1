//! The fingerprint of the whole state, kept incrementally. Each task and object has a cached fingerprint, *print* for short,
//! which is recomputed only when it is dirty.

use super::State;
use crate::{
    ids::{Object, Process, Slot},
    world::{
        cell::Ledger,
        op::Outcomes,
        record::{Mask, history::History, read_set::Queued},
        rules::{
            faults::{Budgets, Environment, Held, Transit},
            mailbox::contents::{print_of_queue, print_of_sequence},
            node::Decision,
            store::Stores,
        },
    },
};
use delay_formats::{
    hash::{Domain, Fingerprint},
    settings::Delivery,
};
use std::mem::replace;

/// Of each message its sender and what it is.
pub(super) trait Contents: Iterator<Item = (Process, Fingerprint)> + Clone {}
impl<I: Iterator<Item = (Process, Fingerprint)> + Clone> Contents for I {}

pub(super) fn contents<'q>(queue: impl Iterator<Item = &'q Queued> + Clone) -> impl Contents {
    queue.map(|queued| (queued.sender, queued.id))
}

/// What these messages of a mailbox add to the fingerprint.
pub(super) fn messages_print(ledger: &Ledger, object: Object, delivery: Delivery, queue: impl Contents) -> Fingerprint {
    let print = print_of_queue(delivery, queue.clone(), ledger.names.object_print(object), |sender| {
        ledger.names.sender_print(sender)
    });
    with_arrival(ledger, object, print, queue)
}

/// The same with their order, where a receive that does not wait has shown it.
pub(super) fn with_arrival(ledger: &Ledger, object: Object, print: Fingerprint, queue: impl Contents) -> Fingerprint {
    if !ledger.assumptions.shows_arrival(object) {
        return print;
    }
    print.plus(queue.fold(Fingerprint::of(Domain::Queue), |print, (_, id)| print.and(id)))
}

/// The sum of the parts, and what is to be chosen first.
#[inline]
pub(super) fn with_choosing(
    sum: Fingerprint,
    choosing: &[(Process, Slot, Outcomes)],
    name: impl Fn(Process) -> Fingerprint,
) -> Fingerprint {
    choosing.iter().fold(sum, |print, (task, _, outcomes)| {
        let word = u64::from(outcomes.count) | u64::from(outcomes.is_committed) << 32;
        Fingerprint::of(Domain::Choosing).and(print).and(name(*task)).with(word)
    })
}

pub(super) fn with_timers(print: Fingerprint, timers: Fingerprint) -> Fingerprint {
    Fingerprint::of(Domain::Clock).and(print).and(timers)
}

pub(super) fn with_environment(print: Fingerprint, (bag, flags): (Fingerprint, u64)) -> Fingerprint {
    Fingerprint::of(Domain::Environment).and(print).and(bag).with(flags)
}

impl State {
    /// The fingerprint, between steps.
    pub(in crate::world) fn fingerprint(&mut self, ledger: &mut Ledger) -> Fingerprint {
        self.renew_prints(ledger);
        // The tables are in the sum. The totals of the tasks follow from them, and the rest is constant or empty between steps.
        let Self {
            tasks,
            clock,
            environment,
            stores,
            mailboxes: _,
            shared: _,
            specifications: _,
            sum: _,
            tells_sent: _,
            may_interrupt: _,
            carried: _,
            scratch: _,
        } = &*self;
        let mut print = with_choosing(self.sum_of_parts(), &tasks.choosing, |task| ledger.names.process_print(task));
        if !clock.timers.is_empty() && !ledger.recorder.masks(Mask::Timers) {
            print = with_timers(print, clock.timers_print());
        }
        if !stores.0.is_empty() && !ledger.recorder.masks(Mask::Storage) {
            print = Fingerprint::of(Domain::Store).and(print).and(stores.print(Stores::fingerprint));
        }
        if environment.plan.premises.reads_clock {
            print = Fingerprint::of(Domain::Clock).and(print).with(clock.now());
        }
        let Some(rest) = self.environment_print(ledger) else { return print };
        environment.nodes.decisions.iter().fold(with_environment(print, rest), |print, decision| match decision {
            Decision::Skew(root) => print.and(ledger.names.process_print(*root)),
            Decision::Lose(store) => print.and(stores[*store].name),
        })
    }

    /// The prints of all parts, summed up. The fingerprint must be current.
    #[inline]
    pub fn sum_of_parts(&self) -> Fingerprint {
        self.sum.plus(self.specifications.sum())
    }

    #[inline(always)]
    fn renew_prints(&mut self, ledger: &mut Ledger) {
        while let Some(task) = ledger.histories.next_dirty() {
            let mut name = ledger.names.process_print(task);
            if ledger.recorder.masks(Mask::Names) {
                name = Fingerprint::of(Domain::Process)
                    .with(self.tasks.present().iter().take_while(|other| **other != task).count() as u64);
            }
            // Two prints that are added up, so that a cache that knows what became of each knows the sum.
            let (state, history) = (&mut self.tasks[task], &mut ledger.histories[task]);
            let counted =
                if ledger.recorder.masks(Mask::Counters) { &History::begin(history.local) } else { &*history };
            let (print, seen) = (state.fingerprint(name), counted.fingerprint(name));
            self.sum = self.sum.minus(replace(&mut state.print, print)).plus(print);
            self.sum = self.sum.minus(replace(&mut history.print, seen)).plus(seen);
        }
        while let Some(object) = self.mailboxes.next_dirty() {
            let (mailbox, name) = (&mut self.mailboxes[object], ledger.names.object_print(object));
            let buffer = mailbox.queue.unreported();
            let queued = if buffer.delivery == Delivery::Fifo && !ledger.assumptions.shows_arrival(object) {
                print_of_sequence(name, buffer.len().into(), buffer.messages.sequence())
            } else {
                messages_print(ledger, object, buffer.delivery, contents(buffer.messages.iter()))
            };
            let print = masked(ledger, name, || buffer.messages.iter().map(|queued| queued.id));
            let print = print.unwrap_or_else(|| mailbox.fingerprint(name, &ledger.names).plus(queued));
            self.sum = self.sum.minus(replace(&mut mailbox.print, print)).plus(print);
        }
        while let Some(object) = self.shared.next_dirty() {
            let shared = &mut self.shared[object];
            let print = shared.fingerprint(ledger.names.object_print(object), &ledger.names);
            self.sum = self.sum.minus(replace(&mut shared.print, print)).plus(print);
        }
    }

    /// What the environment adds, but for what is to be decided first; nothing where nothing can happen.
    #[inline]
    pub(super) fn environment_print(&self, ledger: &Ledger) -> Option<(Fingerprint, u64)> {
        let is_any =
            self.environment.nodes.is_any() || self.environment.is_hostile() || !self.clock.deadlines.is_empty();
        is_any.then(|| self.print_of_environment(ledger))
    }

    fn print_of_environment(&self, ledger: &Ledger) -> (Fingerprint, u64) {
        let (Environment { plan: _, budgets, nodes, transit }, names) = (&self.environment, &ledger.names);
        let Transit { late, held, connections } = &**transit;
        let times = self.clock.deadlines.iter().map(|time| Fingerprint::of(Domain::Clock).with(*time));
        // The name of a signal says which task made it.
        let open = connections.peek().iter().map(|open| {
            Fingerprint::of(Domain::Node).and(names.object_print(open.signal)).and(names.object_print(open.to))
        });
        let with_mail = nodes.all.iter().take_while(|_| ledger.assumptions.sees_old_mail());
        let old_mail =
            with_mail.map(|node| names.process_print(node.root).and(self.old_mail_print(node.first_message, ledger)));
        let late = late.iter().map(|(to, queued)| self.late_print(*to, queued, ledger));
        let held = held.iter().zip(0..).map(|(Held { from, to, queued }, place)| {
            let link = Fingerprint::of(Domain::Late).and(names.process_print(*from)).and(names.object_print(*to));
            link.and(names.sender_print(queued.sender)).and(queued.id).with(place)
        });
        let budgets_print = if ledger.recorder.masks(Mask::Budgets) {
            Fingerprint::default()
        } else {
            budgets.print(Budgets::fingerprint)
        };
        let bag = budgets_print.plus(nodes.print(|nodes| nodes.fingerprint(names)));
        let flags = u64::from(nodes.is_cut) | u64::from(budgets.is_over) << 1 | (nodes.decisions.len() as u64) << 2;
        (times.chain(open).chain(old_mail).chain(late).chain(held).fold(bag, Fingerprint::plus), flags)
    }

    /// A message that was held back, and which others to its mailbox it may pass, where that decides where it lands.
    fn late_print(&self, to: Object, late: &Queued, Ledger { names, .. }: &Ledger) -> Fingerprint {
        let print =
            Fingerprint::of(Domain::Late).and(names.object_print(to)).and(names.sender_print(late.sender)).and(late.id);
        if !self.environment.plan.decides_at_send() {
            return print;
        }
        let buffer = self.mailboxes[to].queue.peek();
        let others = buffer.messages.iter().chain(self.environment.late(to));
        others.fold(print, |print, other| print.with(u64::from(buffer.may_pass(late, other))))
    }

    /// The messages that a node would lose if it bound their name, since they came before this one.
    fn old_mail_print(&self, first: u32, ledger: &Ledger) -> Fingerprint {
        if first == 0 {
            return Fingerprint::default();
        }
        let unhosted = self.mailboxes.present().iter().filter(|object| self.mailboxes[**object].is_unhosted());
        let prints = unhosted.flat_map(|object| {
            let queued = self.mailboxes[*object].queue.peek().messages.iter().map(|queued| (queued, 0));
            let old = queued
                .chain(self.environment.late(*object).map(|queued| (queued, 1)))
                .filter(|(queued, _)| queued.message.0 < first);
            old.map(|(queued, is_late)| ledger.names.object_print(*object).and(queued.id).with(is_late))
        });
        prints.fold(Fingerprint::default(), Fingerprint::plus)
    }
}

/// The print of a mailbox with these messages, if a test leaves something of it out.
#[inline(always)]
fn masked<I: Iterator<Item = Fingerprint>>(
    ledger: &Ledger,
    name: Fingerprint,
    messages: impl Fn() -> I,
) -> Option<Fingerprint> {
    let mask = [Mask::Order, Mask::Multiplicity, Mask::Closed].into_iter().find(|mask| ledger.recorder.masks(*mask))?;
    let (name, messages) =
        (Fingerprint::of(Domain::Mailbox).and(name), messages().map(|id| Fingerprint::of(Domain::Mailbox).and(id)));
    Some(match mask {
        Mask::Order => name.and(messages.fold(Fingerprint::default(), Fingerprint::plus)),
        Mask::Multiplicity => name.with(messages.fold(0, |all, print| all ^ print.short())),
        _ => name.and(messages.fold(name, Fingerprint::and)),
    })
}
