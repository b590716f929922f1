//! Records what a test does outside its process: the refused connections, and the failures that a real server has confirmed.

use crate::execution::Execution;
use delay_formats::protocol::quoted;
use delay_sim::{access::Address, wire::Fact};
use std::{collections::BTreeSet, rc::Rc};

/// What the executions of one test have shown about its surroundings.
#[derive(Default, Debug)]
pub struct Outside {
    /// The first connection that the simulator has refused, in words that say how to allow it.
    pub refusal: Option<String>,
    /// The ports and Unix sockets at which the test or its children have listened.
    pub(crate) bindings: BTreeSet<String>,
    /// The names of the test's nodes, in lower case. A node may look up a peer that has not started yet.
    nodes: BTreeSet<String>,
    pub(crate) has_looked_for_bindings: bool,
    /// The paced executions that have confirmed a failure.
    pub(crate) confirmed: Vec<Rc<Execution>>,
}

impl Outside {
    /// Whether a `failure` has a wait that was too long to be confirmed in real time.
    pub fn has_unconfirmed_wait(&self, failure: &Execution) -> bool {
        let is_cut_short = |it: &Rc<Execution>| it.outcome == failure.outcome && it.has(Fact::SkipsRealTime);
        failure.has(Fact::SkipsRealTime) && self.confirmed.iter().any(is_cut_short)
    }

    pub(crate) fn learn_bindings(&mut self, execution: &Execution) {
        self.bindings.extend(execution.values(Fact::Binds));
        self.nodes.extend(execution.values(Fact::HasNodes).map(|name| name.to_ascii_lowercase()));
    }

    /// The first address or host that `execution` could not reach, and at which the test does not listen.
    pub(crate) fn refused(&self, execution: &Execution) -> Option<String> {
        let is_own = |refused: &str| local(refused).is_some_and(|it| self.bindings.contains(&it.binding()));
        execution
            .values(Fact::Refused)
            .find(|refused| !is_own(refused) && !self.nodes.contains(&refused.to_ascii_lowercase()))
    }
}

/// Says that the test was refused a connection to `address`, and how to allow it.
pub fn refusal(address: &str) -> String {
    format!("it connects to {address}; `--server {}` allows that", quoted(address))
}

pub(crate) fn local(refused: &str) -> Option<Address> {
    refused.parse().ok().filter(Address::is_local)
}
