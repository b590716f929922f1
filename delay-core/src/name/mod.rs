//! Gives each process and object a *canonical name*, which is the same in every interleaving, so that the states of different
//! executions can be compared. All the code is in this file.
//!
//! A process is named by its spawn path (parent, k-th spawn), an object by its creator and k-th creation, never by a
//! global order of creation. [`Names`] lives as long as a search: the first execution that meets a name gives it an
//! id, every later one gets the same.
//!
//! Ids therefore stay dense. Comparisons and fingerprints use the name and not the id, so the order in which a search
//! discovers names does not matter.

use crate::ids::{FIRST_ENDPOINT, Object, Process};
use delay_formats::{
    hash::{Domain, Fingerprint},
    limits,
};
use std::cmp::Ordering;

/// The names of one search. Invariant: entries are only ever added.
#[derive(Debug, Clone)]
pub struct Names {
    processes: Vec<ProcessName>,
    objects: Vec<ObjectName>,
}

/// Tasks that a process has spawned as copies of one another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Class {
    /// Who spawned them.
    pub parent: Process,
    /// The number of its spawn that the first of them is.
    pub first: u32,
    /// How many there are.
    pub count: u32,
}

impl Class {
    /// Whether another has a task of these.
    pub(crate) fn overlaps(self, other: Self) -> bool {
        (other.first..other.first + other.count).any(|k| self.place(other.parent, k).is_some())
    }

    /// Which of them this spawn is, if it is one.
    fn place(self, parent: Process, k: u32) -> Option<u32> {
        let place = k.checked_sub(self.first).filter(|place| *place < self.count)?;
        (parent == self.parent).then_some(place)
    }
}

const _: () = assert!(limits::PROCESSES_MAX <= FIRST_ENDPOINT, "no endpoint has the number of a task");
const _: () = assert!(FIRST_ENDPOINT + limits::OBJECTS_MAX < u32::MAX - 1, "nor that of the environment");

/// Whether what processes have seen is hashed: what states are compared by.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Histories {
    /// States can be compared.
    Kept,
    /// Nobody compares states: the steps are the same, and cheaper.
    IfNeeded,
}

/// Names in the order of their ids, for a search that is to give them the same: an explorer's state, which is in the cache, holds ids.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Order {
    /// Parent and number of its spawn, of all but the body.
    pub processes: Vec<(u32, u32)>,
    /// Creator and number of its creation, and whether the order of arrival decides in it.
    pub objects: Vec<(u32, u32, bool)>,
    /// Whether the age of mail is part of the state.
    pub sees_old_mail: bool,
}

#[derive(Debug, Clone)]
struct ProcessName {
    /// The print, shortened: looked at with every message.
    short: u64,
    parent: Process,
    /// Which spawn of its parent this is.
    k: u32,
    depth: u32,
    print: Fingerprint,
    children: Vec<Process>,
    objects: Vec<Object>,
}

#[derive(Debug, Clone)]
struct ObjectName {
    creator: Process,
    k: u32,
    print: Fingerprint,
    /// The print, shortened: looked at with every op.
    short: u64,
}

impl Default for Names {
    fn default() -> Self {
        let body = ProcessName {
            short: Fingerprint::of(Domain::ProcessName).short(),
            parent: Process::BODY,
            k: 0,
            depth: 0,
            print: Fingerprint::of(Domain::ProcessName),
            children: Vec::new(),
            objects: Vec::new(),
        };
        Self { processes: vec![body], objects: Vec::new() }
    }
}

impl Names {
    /// Who spawned a process.
    pub fn parent(&self, process: Process) -> Process {
        self.processes[process.index()].parent
    }

    /// The k-th child (from 0) of a process.
    pub fn child(&mut self, parent: Process, k: u32) -> Process {
        // Pitfall B.12: by parent and number, whatever was spawned elsewhere before.
        if let Some(known) = self.processes[parent.index()].children.get(k as usize) {
            return *known;
        }
        assert!(
            self.processes.len() < limits::PROCESSES_MAX as usize,
            "a search holds at most {} processes",
            limits::PROCESSES_MAX
        );
        let id = Process::new(self.processes.len() as u32);
        let of = &mut self.processes[parent.index()];
        debug_assert_eq!(of.children.len(), k as usize, "children are named in order");
        of.children.push(id);
        let (print, depth) = (of.print.with(u64::from(k)), of.depth + 1);
        let name =
            ProcessName { short: print.short(), parent, k, depth, print, children: Vec::new(), objects: Vec::new() };
        self.processes.push(name);
        id
    }

    /// The k-th object (from 0) a process created.
    pub fn object(&mut self, creator: Process, k: u32) -> Object {
        if let Some(known) = self.processes[creator.index()].objects.get(k as usize) {
            return *known;
        }
        assert!(
            self.objects.len() < limits::OBJECTS_MAX as usize,
            "a search holds at most {} channels and endpoints",
            limits::OBJECTS_MAX
        );
        let id = Object::new(self.objects.len() as u32);
        let of = &mut self.processes[creator.index()];
        debug_assert_eq!(of.objects.len(), k as usize, "objects are named in order");
        of.objects.push(id);
        let print = Fingerprint::of(Domain::ObjectName).and(of.print).with(u64::from(k));
        self.objects.push(ObjectName { creator, k, print, short: print.short() });
        id
    }

    /// Fingerprint of a process's name.
    #[inline]
    pub fn process_print(&self, process: Process) -> Fingerprint {
        self.processes[process.index()].print
    }

    /// Fingerprint of the name of a process, or of an endpoint in its place.
    pub fn sender_print(&self, sender: Process) -> Fingerprint {
        sender.endpoint().map_or_else(|| self.process_print(sender), |endpoint| self.object_print(endpoint))
    }

    /// The process itself, or the one that made the endpoint in its place.
    pub fn holder(&self, sender: Process) -> Process {
        sender.endpoint().map_or(sender, |endpoint| self.of_object(endpoint).0)
    }

    /// Canonical order of processes, and of endpoints in their place.
    pub fn cmp_senders(&self, a: Process, b: Process) -> Ordering {
        match (a.endpoint(), b.endpoint()) {
            (Some(a), Some(b)) => self.cmp_objects(a, b),
            _ => self.cmp_processes(a, b),
        }
    }

    /// Fingerprint of a process's name, shortened.
    #[inline]
    pub fn process_short(&self, process: Process) -> u64 {
        self.processes[process.index()].short
    }

    /// Fingerprint of an object's name.
    #[inline]
    pub fn object_print(&self, object: Object) -> Fingerprint {
        self.objects[object.index()].print
    }

    /// Fingerprint of an object's name, shortened.
    #[inline]
    pub fn object_short(&self, object: Object) -> u64 {
        self.objects[object.index()].short
    }

    /// (parent, k-th spawn) of a process.
    pub fn of_process(&self, process: Process) -> (Process, u32) {
        let name = &self.processes[process.index()];
        (name.parent, name.k)
    }

    /// (creator, k-th creation) of an object.
    #[inline]
    pub fn of_object(&self, object: Object) -> (Process, u32) {
        let name = &self.objects[object.index()];
        (name.creator, name.k)
    }

    /// Canonical order of processes: ancestors first, then by k-th spawn.
    #[inline]
    pub fn cmp_processes(&self, a: Process, b: Process) -> Ordering {
        let (x, y) = (&self.processes[a.index()], &self.processes[b.index()]);
        if (x.parent, x.depth) == (y.parent, y.depth) { x.k.cmp(&y.k) } else { self.cmp_by_ancestors(a, b) }
    }

    fn cmp_by_ancestors(&self, a: Process, b: Process) -> Ordering {
        let (mut x, mut y) = (a, b);
        while self.processes[x.index()].depth > self.processes[y.index()].depth {
            x = self.processes[x.index()].parent;
        }
        while self.processes[y.index()].depth > self.processes[x.index()].depth {
            y = self.processes[y.index()].parent;
        }
        if x == y {
            return self.processes[a.index()].depth.cmp(&self.processes[b.index()].depth);
        }
        while self.processes[x.index()].parent != self.processes[y.index()].parent {
            (x, y) = (self.processes[x.index()].parent, self.processes[y.index()].parent);
        }
        self.processes[x.index()].k.cmp(&self.processes[y.index()].k)
    }

    /// Canonical order of objects: by creator, then by k-th creation.
    pub fn cmp_objects(&self, a: Object, b: Object) -> Ordering {
        let (x, y) = (&self.objects[a.index()], &self.objects[b.index()]);
        self.cmp_processes(x.creator, y.creator).then(x.k.cmp(&y.k))
    }

    /// The names in the order of their ids.
    pub(crate) fn order(&self, shows_arrival: impl Fn(Object) -> bool) -> Order {
        let processes = self.processes.iter().skip(1).map(|name| (name.parent.number(), name.k));
        let objects = self
            .objects
            .iter()
            .zip(0..)
            .map(|(name, id)| (name.creator.number(), name.k, shows_arrival(Object::new(id))));
        Order { processes: processes.collect(), objects: objects.collect(), sees_old_mail: false }
    }

    /// Gives names the ids that they have in another search, before any execution gives them others.
    pub(crate) fn follow(&mut self, order: &Order) {
        for (number, (parent, k)) in (1..).zip(&order.processes) {
            let id = self.child(Process::new(*parent), *k);
            assert_eq!(id.number(), number, "the names are those of a search that has not begun");
        }
        for (number, (creator, k, _)) in (0..).zip(&order.objects) {
            let id = self.object(Process::new(*creator), *k);
            assert_eq!(id.index(), number, "the names are those of a search that has not begun");
        }
    }

    /// Which copy a process is, if it is one.
    pub fn place_of_copy(&self, class: Class, process: Process) -> Option<u32> {
        let name = &self.processes[process.index()];
        class.place(name.parent, name.k).filter(|_| process != Process::BODY)
    }

    /// The copy that a process belongs to: which it is, or which is an ancestor.
    pub fn copy_of(&self, class: Class, process: Process) -> Option<u32> {
        let mut at = process;
        while at != Process::BODY {
            if let Some(place) = self.place_of_copy(class, at) {
                return Some(place);
            }
            at = self.processes[at.index()].parent;
        }
        None
    }

    /// All processes that have a name, and all objects.
    pub fn all(&self) -> (impl Iterator<Item = Process>, impl Iterator<Item = Object>) {
        let processes = (0..self.processes.len()).map(|index| Process::new(index as u32));
        (processes, (0..self.objects.len()).map(|index| Object::new(index as u32)))
    }
}

#[cfg(test)]
mod tests;
