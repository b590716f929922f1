//! Records what the environment has done: faults, their repairs, and the passing of time.

use super::{SITE, context::Context};
use crate::{
    ids::Process,
    world::cell::{EnvironmentEvent, Link},
};
use delay_formats::{
    event::{Action, Verb},
    settings::fault::Kind,
};
use std::time::Duration;

impl Context {
    /// Writes down what the environment has done in this step so far.
    #[cold]
    pub fn record_environment(&mut self) {
        for what in std::mem::take(&mut self.world.ledger.happened) {
            let action = self.action_of(what);
            // In a trace, the passing of time has always been an event of the faults.
            let is_time = self.labels.is_narrated() && matches!(what, EnvironmentEvent::Passed(_));
            self.record_as(if is_time { Process::CLOCK } else { Process::FAULTS }, SITE, action);
        }
    }

    fn action_of(&self, what: EnvironmentEvent) -> Action {
        let Self { labels, world, .. } = self;
        let node = |root| labels.process(world, root);
        let time = |nanos| format!("{:?}", Duration::from_nanos(nanos));
        let on_link = |Link { from, to, is_one_way }, both_ways: Verb, one_way: Verb| {
            if is_one_way { one_way } else { both_ways }.on(node(from)).with_peer(node(to))
        };
        match what {
            EnvironmentEvent::Message(kind, object, message) => {
                let verb = match kind {
                    Kind::Drop => Verb::Loses,
                    Kind::Duplicate => Verb::Duplicates,
                    Kind::Reorder => Verb::Reorders,
                    Kind::Delay => Verb::HoldsBack,
                    Kind::Partition | Kind::PartialPartition | Kind::Crash | Kind::Restart => {
                        crate::bug!("{kind:?} is no fault of a message")
                    }
                };
                verb.with(labels.message(message)).on(labels.object(world, object))
            }
            EnvironmentEvent::Arrived(object, message, ahead_of) => {
                let delivery = Verb::Delivers.with(labels.message(message)).on(labels.object(world, object));
                if ahead_of == 0 {
                    delivery
                } else {
                    Action { verb: Verb::DeliversAhead, peer: ahead_of.to_string(), ..delivery }
                }
            }
            EnvironmentEvent::Lost(store, lost, is_torn) => {
                let writes = if lost == 1 { "write".to_owned() } else { format!("{lost} writes") };
                if is_torn { Verb::TearsWrites } else { Verb::LosesWrites }.with(writes).on(labels.store(store))
            }
            EnvironmentEvent::Cut => {
                Verb::Isolates.on(world.state.environment.nodes.cut_off().map(node).collect::<Vec<_>>().join(", "))
            }
            EnvironmentEvent::LinkCut(link) => on_link(link, Verb::CutsLink, Verb::CutsOneWay),
            EnvironmentEvent::LinkHealed(link) => on_link(link, Verb::HealsLink, Verb::HealsOneWay),
            EnvironmentEvent::Drifts(root, drift) => Verb::DriftsClock.with(drift.to_string()).on(node(root)),
            EnvironmentEvent::Passed(span) => Verb::LetsTimePass.with(time(span)),
            EnvironmentEvent::Healed => Verb::HealsPartition.into(),
            EnvironmentEvent::Skewed(root, 0) => Verb::SetsClock.on(node(root)),
            EnvironmentEvent::Skewed(root, ahead) => Verb::SkewsClock.with(time(ahead)).on(node(root)),
        }
    }
}
