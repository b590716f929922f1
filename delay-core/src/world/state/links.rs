//! What ties mailboxes to nodes: binding an endpoint, what a crash or a scripted fault does to it, and the connections that break then. Each of these
//! concerns several mailboxes, and calls their rules in turn.

use super::{State, Wake};
use crate::{
    ids::{Object, Process},
    world::{
        assume::Assumption,
        cell::{Cx, Ledger},
        op::{LinkOp, Place},
        rules::{
            faults::{Connection, Held},
            mailbox::Mailbox,
        },
    },
};
use delay_formats::{hash::Fingerprint, settings::fault::Mail};

pub(in crate::world) struct Links<'w> {
    pub(in crate::world) state: &'w mut State,
    pub(in crate::world) ledger: &'w mut Ledger,
}

impl Links<'_> {
    fn on<R>(&mut self, object: Object, op: impl FnOnce(&mut Mailbox, &mut Cx<'_>) -> R) -> R {
        Wake { state: self.state, ledger: self.ledger }.on_mailbox(object, |mailbox, _, cx| op(mailbox, cx))
    }

    /// The actor binds an endpoint. Returns whether it was free.
    pub(in crate::world) fn bind(&mut self, object: Object) -> bool {
        let (node, was_hosted) =
            (self.state.tasks.node_of(self.ledger.actor()), self.state.mailboxes[object].node().is_some());
        let is_free = self.on(object, |mailbox, cx| mailbox.bind(node, cx));
        if is_free {
            if let Some(root) = node.filter(|_| !was_hosted) {
                self.lose_old_mail(root, object);
            }
            self.break_connections();
        }
        is_free
    }

    /// A node may crash before it binds a name. Only a later life shows whose messages those were.
    fn lose_old_mail(&mut self, root: Process, object: Object) {
        let node = &self.state.environment.nodes[root];
        let under_way = |state: &State| {
            state.mailboxes[object].queue.peek().messages.len() + state.environment.late(object).count()
        };
        let (first, before) =
            (node.first_message, if node.past == Fingerprint::default() { 0 } else { under_way(self.state) });
        if before == 0 {
            return;
        }
        self.ledger.refute(Assumption::NoOldMail);
        self.state.environment.transit.late.retain(|(to, queued)| *to != object || queued.message.0 >= first);
        self.on(object, |mailbox, cx| mailbox.queue.amend(cx).messages.retain(|queued| queued.message.0 >= first));
        if under_way(self.state) < before {
            self.break_each(|_, connection| connection.to == object);
        }
    }

    /// The endpoints of a node that has crashed are free to be bound again.
    pub(in crate::world) fn unbind(&mut self, root: Process) {
        let mail = self.state.environment.nodes[root].mail;
        for at in 0..self.state.mailboxes.present().len() {
            let object = self.state.mailboxes.present()[at];
            if self.state.mailboxes[object].node() == Some(root) {
                self.on(object, |mailbox, cx| mailbox.unbind(mail, cx));
            }
        }
        let State { environment, mailboxes, .. } = self.state;
        environment.transit.retain(|to, _| mail != Mail::Lost || mailboxes[to].node() != Some(root));
        self.break_connections();
    }

    /// The test changes the links of a node.
    pub(in crate::world) fn script(&mut self, root: Process, op: LinkOp) {
        self.state.environment.nodes.script(root, op);
        if let LinkOp::Release(peer) = op {
            let State { environment, mailboxes, .. } = self.state;
            let is_released = |held: &mut Held| held.from == root && mailboxes[held.to].node() == Some(peer);
            let released: Vec<Held> = environment.transit.held.extract_if(.., is_released).collect();
            for Held { to, queued, .. } in released {
                Wake { state: self.state, ledger: self.ledger }
                    .on_mailbox(to, |mailbox, around, cx| mailbox.arrive_late(queued, 0, around.environment, cx));
            }
        }
        self.break_connections();
    }

    /// From now on the actor watches its connection to an endpoint.
    pub(in crate::world) fn watch(&mut self, signal: Object, to: Object) {
        let (connections, cx) = (&mut self.state.environment.transit.connections, &mut self.ledger.at(Place::NODES));
        connections.conflict(cx);
        connections.own(cx).push(Connection { signal, from: cx.actor(), to });
        self.break_connections();
    }

    /// Breaks those whose endpoint went down with its node, or lies across a partition.
    pub(in crate::world) fn break_connections(&mut self) {
        self.break_each(|state, connection| {
            let (is_bound, node) = *state.mailboxes[connection.to].host.peek();
            node.is_some_and(|root| {
                !is_bound || !state.environment.nodes.connects(|| state.tasks.node_of(connection.from), root)
            })
        });
    }

    fn break_each(&mut self, is_broken: impl Fn(&State, &Connection) -> bool) {
        let first = |state: &State| {
            let open = state.environment.transit.connections.peek();
            open.iter().find(|connection| is_broken(state, connection)).map(|broken| broken.signal)
        };
        while let Some(signal) = first(self.state) {
            self.close(signal);
        }
    }

    /// A connection is broken, or no longer watched.
    pub(in crate::world) fn close(&mut self, signal: Object) {
        let connections = self.state.environment.transit.connections.own(&mut self.ledger.at(Place::object(signal)));
        connections.retain(|connection| connection.signal != signal);
        self.on(signal, |mailbox, cx| mailbox.closed.force(true, cx));
    }
}
