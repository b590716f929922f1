//! The part of the fingerprint that is the environment's.

use super::{Decision, Environment, Faults, Kind, Node, World};
use delay_formats::hash::{Domain, Fingerprint};

impl World {
    /// What the environment's state adds to a fingerprint.
    pub(in crate::world) fn environment_print(&self, print: Fingerprint) -> Fingerprint {
        let Some((bag, flags)) = self.environment_bag() else { return print };
        let mut print = with_environment(print, bag, flags);
        for decision in &self.environment.decisions {
            print = print.and(match decision {
                Decision::Skew(root) => self.names.process_print(*root),
                Decision::Lose(store) => self.store_print(*store),
            });
        }
        print
    }

    /// What it adds to the fingerprint, but for what is to be decided first; nothing where nothing can happen.
    pub(in crate::world) fn environment_bag(&self) -> Option<(Fingerprint, u64)> {
        let Environment {
            // Constant for a search.
            time: _,
            is_real_time: _,
            premises: _,
            skew: _,
            clocks: _,
            asked: _,
            budgets,
            is_hostile: _,
            nodes,
            is_cut,
            deadlines,
            connections,
            late,
            decisions,
            is_over,
            // Never so between steps.
            is_crashing: _,
            // How the state was reached.
            spent: _,
            possible: _,
            met: _,
        } = &self.environment;
        if nodes.is_empty() && !self.environment.is_hostile && deadlines.is_empty() {
            return None;
        }
        let times = deadlines.iter().map(|time| Fingerprint::of(Domain::Clock).with(*time));
        let open = connections.iter().map(|connection| self.connection_print(connection));
        let mut bag = times.chain(open).fold(Fingerprint::default(), Fingerprint::plus);
        bag = bag
            .plus(budgets.print(|budgets| self.budgets_print(budgets)))
            .plus(nodes.print(|nodes| self.nodes_print(nodes)));
        for node in nodes.iter().take_while(|_| self.names.sees_old_mail()) {
            bag = bag.plus(self.names.process_print(node.root).and(self.old_mail_print(node.first_message)));
        }
        for message in late {
            let (object, queued) = message;
            let sender = self.names.sender_print(queued.sender);
            let late = Fingerprint::of(Domain::Late).and(self.names.object_print(*object)).and(sender).and(queued.id);
            bag = bag.plus(self.late_print(late, message));
        }
        Some((bag, u64::from(*is_cut) | u64::from(*is_over) << 1 | (decisions.len() as u64) << 2))
    }

    #[cfg_attr(not(feature = "test-hooks"), expect(clippy::unused_self, reason = "only the hook asks the World"))]
    fn budgets_print(&self, budgets: &[(Fingerprint, Faults)]) -> Fingerprint {
        #[cfg(feature = "test-hooks")]
        let budgets = self.unless(crate::world::masked::Part::Budgets, budgets);
        // Pitfall B.3: what can still go wrong decides what can still be reached.
        budgets.iter().fold(Fingerprint::default(), |bag, (name, faults)| {
            let words = Kind::ALL.into_iter().map(|kind| u64::from(faults.left(kind)));
            bag.plus(words.fold(Fingerprint::of(Domain::Budget).and(*name), Fingerprint::with))
        })
    }

    fn nodes_print(&self, nodes: &[Node]) -> Fingerprint {
        nodes.iter().fold(Fingerprint::default(), |bag, node| {
            // Its mail and its budget are what its spawner said, which is in `initial`; who watches or has a handle, histories tell.
            let Node {
                root,
                initial,
                is_up,
                side,
                // In `old_mail_print`.
                first_message: _,
                past: _,
                mail: _,
                rule: _,
                watchers: _,
                handles: _,
                ahead,
                drift,
                slow,
            } = node;
            let flags = u64::from(*is_up) | u64::from(*side != nodes[0].side) << 1 | u64::from(*drift) << 2;
            let name = self.names.process_print(*root);
            // A restart begins with what its spawner knew, whatever was forgotten since.
            bag.plus(Fingerprint::of(Domain::Node).and(name).and(*initial).with(flags).with(*ahead).with(*slow))
        })
    }
}

/// The fingerprint with that of an environment in which nothing is to be decided first.
pub(in crate::world) fn with_environment(print: Fingerprint, bag: Fingerprint, flags: u64) -> Fingerprint {
    Fingerprint::of(Domain::Environment).and(print).and(bag).with(flags)
}
