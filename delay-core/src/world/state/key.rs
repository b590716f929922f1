//! The key of a state: its fingerprint, up to which copy of a task is which. `record/views.rs` says why it is that.

use super::{
    State,
    fingerprint::{contents, with_arrival, with_choosing},
    parts::Rest,
};
use crate::{
    ids::{Object, Process, Slot},
    name::Class,
    world::{
        assume::Assumption,
        cell::{Ledger, Status},
        op::{MailboxOp, Op, Outcomes, Turn},
        record::views::{Eye, Followable, SHAPE, Summand, UNFOLLOWED, Views, Whose, all_looks, mentioned},
        rules::{mailbox::contents::print_of_queue, task::Pending},
    },
};
use delay_formats::{
    hash::{Domain, Fingerprint},
    settings::Delivery,
};
use std::{collections::BTreeSet, mem};

/// The maximum number of message lists whose looks are cached. Looks can be recomputed, and each order of arrival has a list.
const QUEUES_MAX: usize = 1 << 16;

const MENTION: &str = "one of these tasks has received something from another of them";
const PAIR: &str = "a message that may overtake others depends on two of these tasks";

/// Makes keys, and refutes that copies can be exchanged where it cannot.
pub struct Symmetry<'w> {
    pub(in crate::world) state: &'w mut State,
    pub(in crate::world) ledger: &'w mut Ledger,
}

impl Symmetry<'_> {
    /// The fingerprint of the state; the same for states that differ only in which copy is which, where copies are exchanged.
    #[inline]
    #[expect(clippy::redundant_closure_for_method_calls, reason = "the method alone is bound to one lifetime")]
    pub fn key(self) -> Fingerprint {
        let print = self.state.fingerprint(self.ledger);
        if self.ledger.recorder.views.is_on() {
            self.by(|keys, looks| keys.key_by(looks)).unwrap_or(print)
        } else {
            print
        }
    }

    /// That of a state elsewhere, by the prints of its parts, its queues, and its rest. None if no look was made at one of its parts.
    pub fn key_elsewhere<Q: Iterator<Item = (Process, Fingerprint)>>(
        self,
        parts: impl Iterator<Item = Fingerprint>,
        mut queues: impl Iterator<Item = (Object, Fingerprint, Delivery, Q)>,
        rest: Option<&Rest>,
    ) -> Option<Fingerprint> {
        let mut sums = Sums::of(self.ledger.assumptions.exchanged()?);
        for print in parts {
            sums.add(print, self.ledger.recorder.views.parts.get(&print)?);
        }
        self.by(|keys, looks| {
            queues.try_for_each(|queue| keys.add_queue(looks, &mut sums, queue))?;
            Ok(keys.key_of(&sums, looks, rest.map_or(&[], |rest| &rest.choosing)))
        })
    }

    fn by(self, key: impl FnOnce(Keys<'_>, &mut Views) -> Followable<Fingerprint>) -> Option<Fingerprint> {
        let class = self.ledger.assumptions.exchanged()?;
        let mut looks = mem::take(&mut self.ledger.recorder.views);
        let key = key(Keys { state: self.state, ledger: self.ledger, class }, &mut looks);
        self.ledger.recorder.views = looks;
        key.map_err(|why| self.ledger.refute(Assumption::Symmetric(why))).ok()
    }
}

#[derive(Clone, Copy)]
struct Keys<'w> {
    state: &'w State,
    ledger: &'w Ledger,
    class: Class,
}

impl<'w> Keys<'w> {
    fn eye(self, looks: &'w Views, place: u32) -> Eye<'w> {
        Eye { names: &self.ledger.names, followed: &looks.followed, class: self.class, whose: Whose::Copy(place) }
    }

    fn key_by(self, looks: &mut Views) -> Followable<Fingerprint> {
        if !self.is_followed_whole() {
            return Err(UNFOLLOWED);
        }
        let mut sums = Sums::of(self.class);
        for process in self.state.tasks.present() {
            let (state, history) = (&self.state.tasks[*process], &self.ledger.histories[*process]);
            let look = |eye: &Eye<'_>| Some(state.fingerprint(eye.process(*process)));
            sums.add(state.print, looks.part(state.print, |looks| self.at_part(looks, *process, state.print, look))?);
            sums.add(history.print, looks.part(history.print, |looks| self.at_history(looks, *process))?);
        }
        for object in self.state.mailboxes.present() {
            let mailbox = &self.state.mailboxes[*object];
            let print = mailbox.fingerprint(self.ledger.names.object_print(*object), &self.ledger.names);
            sums.add(print, looks.part(print, |looks| self.at_mailbox(looks, *object))?);
            let queue = contents(mailbox.queue.peek().messages.iter());
            self.add_queue(looks, &mut sums, (*object, mailbox.print.minus(print), mailbox.delivery(), queue))?;
        }
        // These are values, which mention no name.
        let checks = &self.state.specifications.now;
        let shown = checks.shown.peek().iter().copied().filter(|value| *value != Fingerprint::default());
        for print in checks.monitors.iter().map(|monitor| monitor.print).chain(shown) {
            sums.add(print, looks.part(print, |_| Ok(Summand::Same))?);
        }
        Ok(self.key_of(&sums, looks, &self.state.tasks.choosing))
    }

    /// What the messages of a mailbox add.
    fn add_queue<Q: Iterator<Item = (Process, Fingerprint)>>(
        self,
        looks: &mut Views,
        sums: &mut Sums,
        (object, print, delivery, queue): (Object, Fingerprint, Delivery, Q),
    ) -> Followable {
        if !looks.queues.contains_key(&print) {
            if looks.queues.len() > QUEUES_MAX {
                looks.queues.clear();
            }
            let queue: Vec<(Process, Fingerprint)> = queue.collect();
            let summand = self.at_queue(looks, (object, print), delivery, &queue)?;
            looks.queues.insert(print, summand);
        }
        sums.add(print, &looks.queues[&print]);
        Ok(())
    }

    fn key_of(self, sums: &Sums, looks: &Views, choosing: &[(Process, Slot, Outcomes)]) -> Fingerprint {
        let mut keys = Fingerprint::default();
        for (place, (each, own)) in (0..).zip(sums.each.iter().zip(&sums.own)) {
            let eye = self.eye(looks, place);
            let rest = with_choosing(sums.same.plus(*each), choosing, |who| eye.process(who));
            keys = keys.plus(Fingerprint::of(Domain::Copy).and(rest).and(*own));
        }
        Fingerprint::of(Domain::Copy).and(keys)
    }

    /// Whether looks can be made at all that a state is made of. Where shared objects are made, that was seen.
    fn is_followed_whole(self) -> bool {
        let State { clock, stores, environment, .. } = self.state;
        let is_timeless = clock.timers.is_empty() && !environment.plan.premises.reads_clock;
        is_timeless && stores.0.is_empty() && self.state.environment_print(self.ledger).is_none()
    }

    /// What a part with this print adds, whose name is below this process.
    fn at_part(
        self,
        looks: &Views,
        whose: Process,
        print: Fingerprint,
        look: impl Fn(&Eye<'_>) -> Option<Fingerprint>,
    ) -> Followable<Summand> {
        let looks = all_looks(&self.ledger.names, &looks.followed, self.class, look).ok_or(UNFOLLOWED)?;
        let Some(place) = self.ledger.names.copy_of(self.class, whose) else {
            let is_same = looks.iter().all(|look| *look == print);
            return Ok(if is_same { Summand::Same } else { Summand::Each(looks[1..].into()) });
        };
        if self.class.count > 2 && mentioned(&looks).any(|other| other != place) {
            return Err(MENTION);
        }
        Ok(Summand::Own(place, looks[place as usize + 1]))
    }

    fn at_history(self, looks: &mut Views, process: Process) -> Followable<Summand> {
        let history = &self.ledger.histories[process];
        let look = |eye: &Eye<'_>| Some(eye.history(history)?.fingerprint(eye.process(process)));
        let summand = self.at_part(looks, process, history.print, look)?;
        if let Summand::Own(place, own) = &summand {
            let eye = self.eye(looks, *place);
            if let Some(shape) = self.shape(process, &eye)
                && *looks.shapes.entry(*own).or_insert(shape) != shape
            {
                return Err(SHAPE);
            }
        }
        Ok(summand)
    }

    /// What a task waits for, or that it has ended: a function of what it has seen. None where others have a say.
    fn shape(self, process: Process, eye: &Eye<'_>) -> Option<Fingerprint> {
        let state = &self.state.tasks[process];
        let is_foreign = state.is_aborted() || state.status() == Status::Cancelled;
        if is_foreign || state.is_live() && state.waiting().next().is_none() {
            return None;
        }
        let mut bag = Fingerprint::default().with(state.status() as u64);
        for Pending { op, site, .. } in state.waiting() {
            let kind = Fingerprint::of(Domain::Copy).with(op.tag());
            let what = match op {
                Op::Turn(Turn::Start | Turn::Woken) => return None,
                Op::Mailbox(to, MailboxOp::Send(letter)) => {
                    kind.and(eye.object(*to)).and(letter.content.unwrap_or_default())
                }
                Op::Mailbox(object, _) => kind.and(eye.object(*object)),
                Op::Task(child, _) => kind.and(eye.process(*child)),
                Op::Turn(Turn::Choose(outcomes)) => kind.and(Fingerprint::of_value(Domain::Copy, outcomes)),
                _ => kind,
            };
            bag = bag.plus(what.with(u64::from(site.line()) << 32 | u64::from(site.column())));
        }
        Some(bag)
    }

    fn at_mailbox(self, looks: &Views, object: Object) -> Followable<Summand> {
        let mailbox = &self.state.mailboxes[object];
        if mailbox.node().is_some() {
            return Err(UNFOLLOWED);
        }
        let print = |name| mailbox.fingerprint(name, &self.ledger.names);
        let (creator, plain) = (self.ledger.names.of_object(object).0, print(self.ledger.names.object_print(object)));
        self.at_part(looks, creator, plain, |eye| Some(print(eye.object(object))))
    }

    fn at_queue(
        self,
        looks: &Views,
        (object, print): (Object, Fingerprint),
        delivery: Delivery,
        queue: &[(Process, Fingerprint)],
    ) -> Followable<Summand> {
        let creator = self.ledger.names.of_object(object).0;
        let is_bag = delivery != Delivery::Fifo && self.class.count > 2;
        if is_bag && self.ledger.names.copy_of(self.class, creator).is_none() {
            self.see_messages_apart(looks, delivery, queue)?;
        }
        self.at_part(looks, creator, print, |eye| {
            let seen = queue.iter().map(|(sender, id)| Some((*sender, eye.print(*id)?)));
            let seen: Vec<(Process, Fingerprint)> = seen.collect::<Option<_>>()?;
            let contents = print_of_queue(delivery, seen.iter().copied(), eye.object(object), |who| eye.sender(who));
            Some(with_arrival(self.ledger, object, contents, seen.iter().copied()))
        })
    }

    /// Messages whose order does not count mention one block each, or what one sender has sent does.
    fn see_messages_apart(self, looks: &Views, delivery: Delivery, queue: &[(Process, Fingerprint)]) -> Followable {
        for (place, (sender, _)) in queue.iter().enumerate() {
            let mut copies: BTreeSet<u32> =
                self.ledger.names.copy_of(self.class, self.ledger.names.holder(*sender)).into_iter().collect();
            let goes_with_it = |other, from| other == place || delivery == Delivery::PerSender && from == *sender;
            for (_, (_, id)) in queue.iter().enumerate().filter(|(other, (from, _))| goes_with_it(*other, *from)) {
                let looks = looks.followed.get(id).and_then(Option::as_ref);
                copies.extend(looks.into_iter().flat_map(|looks| mentioned(looks)));
            }
            if copies.len() > 1 {
                return Err(PAIR);
            }
        }
        Ok(())
    }
}

/// What each copy sees of a state, summed up.
struct Sums {
    same: Fingerprint,
    each: Vec<Fingerprint>,
    own: Vec<Fingerprint>,
}

impl Sums {
    fn of(class: Class) -> Self {
        let nothing = vec![Fingerprint::default(); class.count as usize];
        Self { same: Fingerprint::default(), each: nothing.clone(), own: nothing }
    }

    #[inline]
    fn add(&mut self, print: Fingerprint, summand: &Summand) {
        match summand {
            Summand::Same => self.same = self.same.plus(print),
            Summand::Each(prints) => {
                self.each.iter_mut().zip(prints).for_each(|(sum, print)| *sum = sum.plus(*print));
            }
            Summand::Own(place, print) => {
                let own = &mut self.own[*place as usize];
                *own = own.plus(*print);
            }
        }
    }
}

impl Views {
    /// What a part with this print adds.
    fn part(
        &mut self,
        print: Fingerprint,
        make: impl FnOnce(&mut Self) -> Followable<Summand>,
    ) -> Followable<&Summand> {
        if !self.parts.contains_key(&print) {
            let made = make(self)?;
            self.parts.insert(print, made);
        }
        Ok(&self.parts[&print])
    }
}
