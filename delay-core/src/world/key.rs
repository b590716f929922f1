//! The key of a state: its fingerprint, up to which copy of a task is which. Why it is that, `copies.rs` says.

use super::{
    World,
    contents::print_of_queue,
    copies::{Eye, SHAPE, Summand, SymmetryViews, UNFOLLOWED, Whose, all_looks, mentioned},
    op::{Op, Outcomes, Pending},
    parts::Rest,
    process::Status,
};
use crate::{
    ids::{Object, Process, Slot},
    name::{Class, Names},
};
use delay_formats::{
    hash::{Domain, Fingerprint},
    settings::Delivery,
};
use std::collections::BTreeSet;

/// Most lists of messages whose looks are kept; they can be made again, and there are as many as orders of arrival.
const QUEUES_MAX: usize = 1 << 16;

const MENTION: &str = "what one of them has seen comes from another of them";
const PAIR: &str = "a message that may overtake others comes from two of them";

impl World {
    /// The fingerprint of the state; the same for states that differ only in which copy is which, where copies are exchanged.
    pub fn key(&mut self) -> Fingerprint {
        let print = self.fingerprint();
        let (true, Some(class)) = (self.looks.follow(), self.names.exchanged()) else { return print };
        let mut looks = std::mem::take(&mut self.looks);
        let key = self.key_by(&mut looks, class);
        self.looks = looks;
        key.unwrap_or_else(|why| {
            self.names.tell_copies_apart(why);
            print
        })
    }

    fn key_by(&self, looks: &mut SymmetryViews, class: Class) -> Result<Fingerprint, &'static str> {
        if !self.is_followed_whole() {
            return Err(UNFOLLOWED);
        }
        let mut sums = Sums::of(class);
        for process in &self.present {
            let (state, history) = (&self.processes[process.index()], &self.histories[process.index()]);
            sums.add(state.print, looks.part(state.print, |looks| self.at_state(looks, class, *process))?);
            sums.add(history.print, looks.part(history.print, |looks| self.at_history(looks, class, *process))?);
        }
        for object in &self.present_mailboxes {
            let mailbox = &self.mailboxes[object.index()];
            let print = mailbox.fingerprint(self.names.object_print(*object), &self.names);
            sums.add(print, looks.part(print, |looks| self.at_mailbox(looks, class, *object))?);
            let queue = mailbox.queue.iter().map(|queued| (queued.sender, queued.id));
            self.add_queue(looks, class, &mut sums, (*object, mailbox.print.minus(print), mailbox.delivery, queue))?;
        }
        for monitor in 0..self.monitors.len() {
            // A value: it mentions nobody.
            let print = self.monitor_print(monitor);
            sums.add(print, looks.part(print, |_| Ok(Summand::Same))?);
        }
        for value in self.shown.values.iter().filter(|value| **value != Fingerprint::default()) {
            sums.add(*value, looks.part(*value, |_| Ok(Summand::Same))?);
        }
        Ok(self.key_of(&sums, looks, class, &self.choosing))
    }

    /// The key of a state elsewhere, by the prints of its parts, its queues, and its rest. None if no look was made at one of its parts.
    pub fn key_elsewhere<Q: Iterator<Item = (Process, Fingerprint)>>(
        &mut self,
        parts: impl Iterator<Item = Fingerprint>,
        queues: impl Iterator<Item = (Object, Fingerprint, Delivery, Q)>,
        rest: Option<&Rest>,
    ) -> Option<Fingerprint> {
        let class = self.names.exchanged()?;
        let mut sums = Sums::of(class);
        for print in parts {
            sums.add(print, self.looks.parts.get(&print)?);
        }
        let mut looks = std::mem::take(&mut self.looks);
        let added = queues.into_iter().try_for_each(|queue| self.add_queue(&mut looks, class, &mut sums, queue));
        let choosing = rest.map(Rest::list).unwrap_or_default();
        let key = added.map(|()| self.key_of(&sums, &looks, class, choosing));
        self.looks = looks;
        key.map_err(|why| self.names.tell_copies_apart(why)).ok()
    }

    /// What the messages of a mailbox add.
    fn add_queue<Q: Iterator<Item = (Process, Fingerprint)>>(
        &self,
        looks: &mut SymmetryViews,
        class: Class,
        sums: &mut Sums,
        (object, print, delivery, queue): (Object, Fingerprint, Delivery, Q),
    ) -> Result<(), &'static str> {
        if !looks.queues.contains_key(&print) {
            if looks.queues.len() > QUEUES_MAX {
                looks.queues.clear();
            }
            let queue: Vec<(Process, Fingerprint)> = queue.collect();
            let summand = self.at_queue(looks, class, (object, print), delivery, &queue)?;
            looks.queues.insert(print, summand);
        }
        sums.add(print, &looks.queues[&print]);
        Ok(())
    }

    fn key_of(
        &self,
        sums: &Sums,
        looks: &SymmetryViews,
        class: Class,
        choosing: &[(Process, Slot, Outcomes)],
    ) -> Fingerprint {
        let mut keys = Fingerprint::default();
        for (place, (each, own)) in (0..).zip(sums.each.iter().zip(&sums.own)) {
            let eye = Eye { names: &self.names, followed: &looks.followed, class, whose: Whose::Copy(place) };
            let rest = Self::print_of_rest(sums.same.plus(*each), choosing, |who| eye.process(who));
            keys = keys.plus(Fingerprint::of(Domain::Copy).and(rest).and(*own));
        }
        Fingerprint::of(Domain::Copy).and(keys)
    }

    /// Whether looks can be made at all that a state is made of. Where shared objects are made, that was seen.
    fn is_followed_whole(&self) -> bool {
        let print = Fingerprint::default();
        self.timers.is_empty()
            && self.stores.is_empty()
            && !self.reads_clock()
            && self.environment_print(print) == print
    }

    fn at_state(&self, looks: &SymmetryViews, class: Class, process: Process) -> Result<Summand, &'static str> {
        let state = &self.processes[process.index()];
        looks.at_part(&self.names, class, process, state.print, |eye| Some(state.fingerprint(eye.process(process))))
    }

    fn at_history(&self, looks: &mut SymmetryViews, class: Class, process: Process) -> Result<Summand, &'static str> {
        let history = &self.histories[process.index()];
        let look = |eye: &Eye<'_>| Some(eye.history(history)?.fingerprint(eye.process(process)));
        let summand = looks.at_part(&self.names, class, process, history.print, look)?;
        if let Summand::Own(place, own) = &summand {
            let eye = Eye { names: &self.names, followed: &looks.followed, class, whose: Whose::Copy(*place) };
            if let Some(shape) = self.shape(process, &eye)
                && *looks.shapes.entry(*own).or_insert(shape) != shape
            {
                return Err(SHAPE);
            }
        }
        Ok(summand)
    }

    /// What a process waits for, or that it has ended: a function of what it has seen. None where others have a say.
    fn shape(&self, process: Process, eye: &Eye<'_>) -> Option<Fingerprint> {
        let state = &self.processes[process.index()];
        let is_foreign = state.cancelled || state.status == Status::Cancelled;
        if is_foreign || state.is_live() && state.waiting().next().is_none() {
            return None;
        }
        let mut bag = Fingerprint::default().with(state.status as u64);
        for Pending { op, site, .. } in state.waiting() {
            let kind = Fingerprint::of_value(Domain::Copy, &std::mem::discriminant(op));
            let what = match op {
                Op::Start | Op::Woken => return None,
                Op::Send { to, content, .. } => {
                    let kind = kind.and(eye.object(*to));
                    content.map_or(kind, |content| kind.and(content))
                }
                Op::Reserve(object) | Op::Receive(object) | Op::Closed(object) => kind.and(eye.object(*object)),
                Op::Join(child) => kind.and(eye.process(*child)),
                Op::Choose(outcomes) => kind.and(Fingerprint::of_value(Domain::Copy, outcomes)),
                _ => kind,
            };
            bag = bag.plus(what.with(u64::from(site.line()) << 32 | u64::from(site.column())));
        }
        Some(bag)
    }

    fn at_mailbox(&self, looks: &SymmetryViews, class: Class, object: Object) -> Result<Summand, &'static str> {
        let mailbox = &self.mailboxes[object.index()];
        if mailbox.host.is_some() {
            return Err(UNFOLLOWED);
        }
        let print = |name| mailbox.fingerprint(name, &self.names);
        let (creator, plain) = (self.names.of_object(object).0, print(self.names.object_print(object)));
        looks.at_part(&self.names, class, creator, plain, |eye| Some(print(eye.object(object))))
    }

    fn at_queue(
        &self,
        looks: &SymmetryViews,
        class: Class,
        (object, print): (Object, Fingerprint),
        delivery: Delivery,
        queue: &[(Process, Fingerprint)],
    ) -> Result<Summand, &'static str> {
        let creator = self.names.of_object(object).0;
        let is_bag = delivery != Delivery::Fifo && class.count > 2;
        if is_bag && self.names.copy_of(class, creator).is_none() {
            self.see_messages_apart(looks, class, delivery, queue)?;
        }
        looks.at_part(&self.names, class, creator, print, |eye| {
            let seen = queue.iter().map(|(sender, id)| Some((*sender, eye.print(*id)?)));
            let seen: Vec<(Process, Fingerprint)> = seen.collect::<Option<_>>()?;
            let contents = print_of_queue(delivery, seen.iter().copied(), eye.object(object), |who| eye.sender(who));
            Some(self.with_arrival(object, contents, seen.iter().copied()))
        })
    }

    /// Messages whose order does not count mention one block each, or what one sender has sent does.
    fn see_messages_apart(
        &self,
        looks: &SymmetryViews,
        class: Class,
        delivery: Delivery,
        queue: &[(Process, Fingerprint)],
    ) -> Result<(), &'static str> {
        for (place, (sender, _)) in queue.iter().enumerate() {
            let mut copies: BTreeSet<u32> = self.names.copy_of(class, self.names.holder(*sender)).into_iter().collect();
            let with_it = queue
                .iter()
                .enumerate()
                .filter(|(other, (from, _))| *other == place || delivery == Delivery::PerSender && from == sender);
            for (_, (_, id)) in with_it {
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

impl SymmetryViews {
    /// What a part with this print adds.
    fn part(
        &mut self,
        print: Fingerprint,
        make: impl FnOnce(&mut Self) -> Result<Summand, &'static str>,
    ) -> Result<&Summand, &'static str> {
        if !self.parts.contains_key(&print) {
            let made = make(self)?;
            self.parts.insert(print, made);
        }
        Ok(&self.parts[&print])
    }

    /// The same, of a part whose name is below this process.
    fn at_part(
        &self,
        names: &Names,
        class: Class,
        whose: Process,
        print: Fingerprint,
        look: impl Fn(&Eye<'_>) -> Option<Fingerprint>,
    ) -> Result<Summand, &'static str> {
        let looks = all_looks(names, &self.followed, class, look).ok_or(UNFOLLOWED)?;
        let Some(place) = names.copy_of(class, whose) else {
            let is_same = looks.iter().all(|look| *look == print);
            return Ok(if is_same { Summand::Same } else { Summand::Each(looks[1..].into()) });
        };
        if class.count > 2 && mentioned(&looks).any(|other| other != place) {
            return Err(MENTION);
        }
        Ok(Summand::Own(place, looks[place as usize + 1]))
    }
}
