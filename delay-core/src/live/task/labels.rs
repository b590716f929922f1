//! The names people gave to processes and objects, over the canonical ones.

use super::aliases::Aliases;
use crate::{
    ids::{Message, Object, Process},
    live::task::event::Subject,
    world::{
        World,
        op::{LinkOp, MailboxOp, NodeOp, Op, SharedOp, Store, Turn},
    },
};
use delay_formats::{
    event::{Action, Verb},
    site::Site,
    verdict::place,
};
use std::borrow::Cow;

type Label = Option<Cow<'static, str>>;

/// Names for people. An unnamed process is called after its parent: `main.2` is the second that `main` spawned.
#[derive(Debug, Default)]
pub struct Labels {
    /// The name people gave, and where the process was spawned.
    processes: Vec<(Label, Option<Site>)>,
    objects: Vec<(&'static str, Label)>,
    stores: Vec<(Store, String)>,
    /// Messages on networks, while events are recorded.
    messages: Vec<(Message, String)>,
    /// Where the object that is being created was asked for.
    pub creation: Option<Site>,
    /// Present while executions are narrated.
    pub(crate) aliases: Option<Box<Aliases>>,
}

impl Labels {
    pub(crate) fn narrate(&mut self) {
        self.aliases = Some(Box::default());
    }

    #[inline]
    pub fn is_narrated(&self) -> bool {
        self.aliases.is_some()
    }

    /// Where `process` awaits what was created at `site`, if that is known; else `site`.
    pub(crate) fn awaited_at(&self, process: Process, site: Site) -> Site {
        self.aliases.as_ref().and_then(|aliases| aliases.awaited.get(&(process, site)).copied()).unwrap_or(site)
    }

    /// What was named since the last event. Each event names its subject, so no op has to pass it as well.
    pub(crate) fn take_subject(&self) -> Subject {
        self.aliases.as_ref().map_or_default(|aliases| aliases.mentioned.take())
    }

    pub(super) fn mention(&self, change: impl FnOnce(Subject) -> Subject) {
        if let Some(aliases) = &self.aliases {
            aliases.mentioned.update(change);
        }
    }

    /// The next event is about this message.
    pub fn mention_message(&self, message: Message) {
        self.mention(|subject| Subject { message: Some(message), ..subject });
    }

    pub fn name_process(&mut self, process: Process, name: Label, site: Site) {
        self.name_task(process, name, "", site);
    }

    /// `future` is the type name of what the task runs.
    pub fn name_task(&mut self, process: Process, name: Label, future: &str, site: Site) {
        if let Some(aliases) = &mut self.aliases {
            aliases.add_process(process, name.as_deref(), future, site);
        }
        if self.processes.len() <= process.index() {
            self.processes.resize(process.index() + 1, (None, None));
        }
        self.processes[process.index()] = (name, Some(site));
    }

    pub fn name_object(&mut self, object: Object, kind: &'static str, name: Label) {
        if let (Some(aliases), Some(site), None) = (&mut self.aliases, self.creation.take(), &name) {
            aliases.add_object(object, kind, site);
        }
        if self.objects.len() <= object.index() {
            self.objects.resize(object.index() + 1, ("object", None));
        }
        self.objects[object.index()] = (kind, name);
    }

    pub fn name_message(&mut self, message: Message, text: String) {
        self.mention_message(message);
        self.messages.push((message, text));
    }

    /// A message in words, of an execution that is being recorded.
    pub(crate) fn message(&self, message: Message) -> &str {
        self.mention_message(message);
        let named = self.messages.iter().rev().find(|(other, _)| *other == message);
        named.map_or("a message", |(_, text)| text)
    }

    /// Forgets the messages and aliases of an execution.
    pub(crate) fn forget_execution(&mut self) {
        self.messages.clear();
        if self.is_narrated() {
            self.narrate();
        }
    }

    /// What people call a process.
    pub fn process(&self, world: &World, process: Process) -> String {
        let alias = self.aliases.as_ref().and_then(|aliases| aliases.processes.get(&process));
        alias.cloned().unwrap_or_else(|| self.saved_process(world, process))
    }

    /// The spawn of a process. If a report calls the process differently from traces, the remark has the other name.
    pub fn spawn(&self, world: &World, process: Process) -> Action {
        let (shown, saved) = (self.process(world, process), self.saved_process(world, process));
        let remark = if shown == saved { String::new() } else { format!(" ({saved})") };
        Verb::Spawns.on(shown).with_remark(remark)
    }

    /// What a trace calls a process. A name given twice is told apart by the canonical one.
    pub(crate) fn saved_process(&self, world: &World, process: Process) -> String {
        match process {
            Process::CLOCK => return "clock".to_owned(),
            Process::FAULTS => return "faults".to_owned(),
            _ => {}
        }
        match self.given(process) {
            Some(name) if world.state.tasks.present().iter().any(|p| *p != process && self.given(*p) == Some(name)) => {
                format!("{name}@{}", self.canonical(world, process))
            }
            Some(name) => name.to_owned(),
            None => self.canonical(world, process),
        }
    }

    fn given(&self, process: Process) -> Option<&str> {
        self.processes.get(process.index()).and_then(|(label, _)| label.as_deref())
    }

    fn canonical(&self, world: &World, process: Process) -> String {
        if process == Process::BODY {
            return "main".to_owned();
        }
        let (parent, k) = world.ledger.names.of_process(process);
        format!("{}.{}", self.saved_process(world, parent), k + 1)
    }

    /// Name and place of a process: where it was spawned, if it was.
    pub(crate) fn process_at(&self, world: &World, process: Process) -> String {
        let name = self.process(world, process);
        self.site_of(process).map_or(name.clone(), |site| format!("{name} (spawned at {})", place(site)))
    }

    pub(crate) fn site_of(&self, process: Process) -> Option<Site> {
        self.processes.get(process.index()).and_then(|(_, site)| *site)
    }

    /// What people call an object.
    pub fn object(&self, world: &World, object: Object) -> String {
        self.mention(|subject| Subject { object: Some(object), ..subject });
        let alias = self.aliases.as_ref().and_then(|aliases| aliases.objects.get(&object));
        let (kind, name) =
            self.objects.get(object.index()).map_or(("object", None), |(kind, name)| (*kind, name.as_deref()));
        if let Some(name) = name.or(alias.map(String::as_str)) {
            return name.to_owned();
        }
        let (creator, k) = world.ledger.names.of_object(object);
        format!("{kind} {}#{}", self.process(world, creator), k + 1)
    }

    pub fn name_store(&mut self, store: Store, name: String) {
        self.stores.retain(|(other, _)| *other != store);
        self.stores.push((store, name));
    }

    /// What people call a store.
    pub fn store(&self, store: Store) -> &str {
        self.mention(|subject| Subject { store: Some(store), ..subject });
        self.stores.iter().find(|(other, _)| *other == store).map_or("a store", |(_, name)| name)
    }

    /// What the test does to the links of a node.
    pub fn link_change(&self, world: &World, root: Process, op: LinkOp) -> Action {
        let (verb, peer) = match op {
            LinkOp::Isolate => (Verb::Isolates, None),
            LinkOp::Rejoin => (Verb::EndsIsolation, None),
            LinkOp::Cut(peer) => (Verb::CutsLinkByScript, Some(peer)),
            LinkOp::CutOneWay(peer) => (Verb::CutsOneWayByScript, Some(peer)),
            LinkOp::Heal(peer) => (Verb::HealsLink, Some(peer)),
            LinkOp::Hold(peer) => (Verb::HoldsLink, Some(peer)),
            LinkOp::Release(peer) => (Verb::ReleasesLink, Some(peer)),
        };
        let peer = peer.map_or_default(|peer| self.process(world, peer));
        Action { peer, is_scripted: true, ..verb.on(self.process(world, root)) }
    }

    /// What is waited for on a shared object, in words.
    fn shared(&self, world: &World, object: Object, op: SharedOp) -> String {
        let (shared, mut words) = (&world.state.shared[object], String::new());
        // Writing to a string does not fail.
        _ = shared.describe(op, &self.object(world, object), &mut words);
        let holders: Vec<String> = shared.holders().into_iter().map(|holder| self.process(world, holder)).collect();
        if holders.is_empty() { words } else { format!("{words}, held by {}", holders.join(" and ")) }
    }

    /// An op that waits, in words.
    pub(crate) fn op(&self, world: &World, op: Op) -> String {
        match op {
            Op::Turn(Turn::Start) => "its start".to_owned(),
            Op::Turn(Turn::Yield | Turn::Ready | Turn::Resume(_)) => "its turn".to_owned(),
            Op::Mailbox(to, MailboxOp::Send(_)) => format!("room in {}", self.object(world, to)),
            Op::Mailbox(to, MailboxOp::Reserve) => format!("a permit of {}", self.object(world, to)),
            Op::Mailbox(from, MailboxOp::Receive) => format!("a message on {}", self.object(world, from)),
            Op::Mailbox(of, MailboxOp::Closed) => format!("{} to be closed", self.object(world, of)),
            Op::Task(child, _) => format!("{} to end", self.process(world, child)),
            Op::Clock(_) => "a timer".to_owned(),
            Op::Node(node, NodeOp::Crash) => format!("the crash of {}", self.process(world, node)),
            Op::Node(node, NodeOp::Restart) => format!("the restart of {}", self.process(world, node)),
            Op::Node(node, NodeOp::Link(_)) => format!("a change to the links of {}", self.process(world, node)),
            Op::Store(store, _) => format!("storage {}", self.store(store)),
            Op::Node(node, NodeOp::Down) => format!("{} to be down", self.process(world, node)),
            Op::Turn(Turn::Choose(outcomes)) => format!("a choice of {}", outcomes.count),
            Op::Turn(Turn::Woken) => "a call of its waker".to_owned(),
            Op::Turn(Turn::Cancel) => "its cancellation".to_owned(),
            Op::Shared(handle, op) => self.shared(world, handle.object, op),
            op => crate::bug!("{op:?} does not wait"),
        }
    }
}
