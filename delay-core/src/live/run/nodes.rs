//! Nodes that crash and start again.

use super::Live;
use crate::{
    ids::{Process, Slot},
    learned::Call,
    live::task::{SITE, context::Context},
};
use delay_formats::event::Verb;

impl Live<'_> {
    /// Drops the processes of a node. Returns whom to poll then: who asked for it, if it was not of that node.
    #[cold]
    pub(super) fn crash(&mut self, root: Process, then: Option<(Process, Slot)>) -> Option<(Process, Slot)> {
        let actor = then.map_or(Process::FAULTS, |(process, _)| process);
        self.record_outage(actor, Verb::Crashes, root);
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
        let Context { tasks, world, .. } = self.outside_mut();
        tasks.unjoined.retain(|(task, _)| world.state.tasks.node_of(*task) != Some(root));
        for (process, key) in members.iter().copied().zip(keys) {
            self.outside_mut().world.ledger.act_as(process);
            self.learn_at(key, process, |live| live.drop_task(process));
        }
        for process in members {
            self.unwind(process, true);
        }
        // What its destructors spawned is gone with it.
        let context = self.outside_mut();
        let (gone, kept): (Vec<_>, Vec<_>) = std::mem::take(&mut context.tasks.spawned)
            .into_iter()
            .partition(|(process, _)| context.world.state.tasks.node_of(*process) == Some(root));
        context.tasks.spawned = kept;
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
        self.record_outage(actor, Verb::Restarts, root);
        let context = self.outside_mut();
        let known = context.cluster.nodes.iter().find(|(other, _)| *other == root).map(|(_, init)| init.clone());
        let init = known.unwrap_or_else(|| crate::bug!("{root:?} cannot be started again"));
        context.world.restart(root, SITE);
        let task = self.installed(root, |_| init()).0;
        self.add_task(root, task);
        if self.world().task(root).waiting().next().is_none() {
            self.first_poll(root, actor);
        }
        self.poll_spawned(actor);
    }

    fn record_outage(&mut self, actor: Process, verb: Verb, node: Process) {
        if self.outside().recorder.is_some() {
            let action = verb.on(self.label(node));
            self.outside_mut().record_as(actor, SITE, action);
        }
    }
}
