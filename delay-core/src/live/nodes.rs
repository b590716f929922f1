//! Nodes that crash and start again, and what the environment did, in words.

use super::{Live, context::Context, poll::SITE};
use crate::{
    ids::{Process, Slot},
    learned::Call,
    world::cell::EnvironmentEvent,
};

impl Live<'_> {
    /// Drops the processes of a node. Returns whom to poll then: who asked for it, if it was not of that node.
    #[cold]
    pub(super) fn crash(&mut self, root: Process, then: Option<(Process, Slot)>) -> Option<(Process, Slot)> {
        let actor = then.map_or(Process::FAULTS, |(process, _)| process);
        self.record_of(actor, |live| format!("crashes {}", live.label(root)));
        self.outside_mut().world.state.environment.nodes.is_crashing = true;
        self.cut_short(root);
        let live = self.world().state.tasks.members(root);
        let keys: Vec<_> = live.into_iter().map(|process| self.key_of(process, Call::Crashed)).collect();
        self.outside_mut().world.ledger.act_as(actor);
        let members = self.outside_mut().world.crash(root);
        for process in &members {
            self.outside_mut().world.ledger.act_as(*process);
            self.unwind(*process, false);
        }
        self.end_crashed(&members);
        // Nobody is left to join them.
        let Context { unjoined, world, .. } = self.outside_mut();
        unjoined.retain(|(task, _)| world.state.tasks.node_of(*task) != Some(root));
        for (process, key) in members.iter().copied().zip(keys) {
            self.outside_mut().world.ledger.act_as(process);
            self.learn_at(key, process, |live| live.drop_task(process));
        }
        for process in members {
            self.unwind(process, true);
        }
        // What its destructors spawned is gone with it.
        let context = self.outside_mut();
        let (gone, kept): (Vec<_>, Vec<_>) = std::mem::take(&mut context.spawned)
            .into_iter()
            .partition(|(process, _)| context.world.state.tasks.node_of(*process) == Some(root));
        context.spawned = kept;
        for (process, task) in gone {
            let world = &mut self.outside_mut().world;
            world.ledger.act_as(process);
            if world.state.tasks.is_live(process) {
                world.finish(process);
            }
            self.add_task(process, task);
            self.drop_task(process);
        }
        // A poll that unwinds may have waited for those.
        self.end_crashed(&[]);
        self.outside_mut().world.state.environment.nodes.is_crashing = false;
        self.outside_mut().world.ledger.act_as(actor);
        then.filter(|(process, _)| self.world().state.tasks.is_live(*process))
    }

    /// Starts a node again, up to the first op of its first process.
    #[cold]
    pub(super) fn restart_node(&mut self, root: Process, by: Option<Process>) {
        let actor = by.unwrap_or(Process::FAULTS);
        self.record_of(actor, |live| format!("restarts {}", live.label(root)));
        let context = self.outside_mut();
        let known = context.nodes.iter().find(|(other, _)| *other == root).map(|(_, init)| init.clone());
        let init = known.unwrap_or_else(|| crate::bug!("{root:?} cannot be started again"));
        context.world.restart(root, SITE);
        let task = self.installed(root, |_| init()).0;
        self.add_task(root, task);
        if self.world().task(root).waiting().next().is_none() {
            self.first_poll(root, actor);
        }
        self.poll_spawned(actor);
    }

    fn record_of(&mut self, process: Process, text: impl FnOnce(&Self) -> String) {
        if self.outside().recorder.is_some() {
            let text = text(self);
            self.outside_mut().record_text(process, SITE, text);
        }
    }
}

impl Context {
    /// Writes down what the environment has done in this step so far.
    #[cold]
    pub fn record_environment(&mut self) {
        for what in std::mem::take(&mut self.world.ledger.happened) {
            let text = self.words_for(what);
            // Traces have had it so from their first version.
            let is_time = self.labels.is_narrated() && matches!(what, EnvironmentEvent::Passed(_));
            self.record_text(if is_time { Process::CLOCK } else { Process::FAULTS }, SITE, text);
        }
    }

    fn words_for(&self, what: EnvironmentEvent) -> String {
        use delay_formats::settings::fault::Kind;
        let Self { labels, world, .. } = self;
        match what {
            EnvironmentEvent::Message(kind, object, message) => {
                let (what, to) = (labels.message(message), labels.object(world, object));
                match kind {
                    Kind::Drop => format!("loses {what} to {to}"),
                    Kind::Duplicate => format!("duplicates {what} to {to}"),
                    Kind::Reorder => format!("lets {what} to {to} overtake others"),
                    Kind::Delay => format!("holds back {what} to {to}"),
                    Kind::Partition | Kind::Crash | Kind::Restart => kind.name().to_owned(),
                }
            }
            EnvironmentEvent::Arrived(object, message, ahead_of) => {
                let (what, to) = (labels.message(message), labels.object(world, object));
                let place = if ahead_of > 0 { format!(", ahead of {ahead_of}") } else { String::new() };
                format!("delivers {what}, held back before, to {to}{place}")
            }
            EnvironmentEvent::Lost(store, lost, is_torn) => {
                let writes = if lost == 1 { "the last write".to_owned() } else { format!("the last {lost} writes") };
                let torn = if is_torn { ", the first of them torn" } else { "" };
                format!("loses {writes} of {}{torn}", labels.store(store))
            }
            EnvironmentEvent::Cut => {
                let side: Vec<String> =
                    world.state.environment.nodes.cut_off().map(|root| labels.process(world, root)).collect();
                format!("cuts {} off from the other nodes", side.join(", "))
            }
            EnvironmentEvent::Drifts(root, drift) => {
                format!("lets the clock of {} run fast by {drift} ppm", labels.process(world, root))
            }
            EnvironmentEvent::Passed(span) => format!("lets {:?} pass", std::time::Duration::from_nanos(span)),
            EnvironmentEvent::Healed => "heals the partition".to_owned(),
            EnvironmentEvent::Skewed(root, 0) => format!("sets the clock of {}", labels.process(world, root)),
            EnvironmentEvent::Skewed(root, ahead) => {
                let ahead = std::time::Duration::from_nanos(ahead);
                format!("sets the clock of {} ahead by {ahead:?}", labels.process(world, root))
            }
        }
    }
}
