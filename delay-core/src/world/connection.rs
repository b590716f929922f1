//! Connections that a task watches. Each has a mailbox without messages, which is closed when a crash or a partition breaks it.

use super::{World, journal::Act};
use crate::ids::{Object, Process};
use delay_formats::hash::{Domain, Fingerprint};

/// One that has not broken yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct Connection {
    signal: Object,
    from: Process,
    to: Object,
}

impl World {
    /// From now on the actor watches its connection to an endpoint.
    pub fn watch_connection(&mut self, signal: Object, to: Object) {
        self.journal.note(|| Act::WatchConnection(signal, to));
        self.shared_op();
        self.need_own_step();
        self.environment.connections.push(Connection { signal, from: self.actor, to });
        self.break_connections();
    }

    /// Breaks those whose endpoint went down with its node, or lies across a partition.
    pub(super) fn break_connections(&mut self) {
        while let Some(broken) = self.environment.connections.iter().find(|connection| self.is_broken(connection)) {
            self.close_signal(broken.signal);
        }
    }

    /// Breaks those to an endpoint whose node turns out to have crashed before it bound the name.
    pub(super) fn break_connections_to(&mut self, to: Object) {
        while let Some(broken) = self.environment.connections.iter().find(|connection| connection.to == to) {
            self.close_signal(broken.signal);
        }
    }

    fn is_broken(&self, connection: &Connection) -> bool {
        let peer = &self.mailboxes[connection.to.index()];
        peer.host.is_some() && !peer.is_bound || !self.reaches(connection.from, peer.host)
    }

    pub fn forget_connection(&mut self, signal: Object) {
        self.journal.note(|| Act::ForgetConnection(signal));
        self.close_signal(signal);
    }

    fn close_signal(&mut self, signal: Object) {
        self.environment.connections.retain(|connection| connection.signal != signal);
        self.mailboxes[signal.index()].closed = true;
        self.touch_mailbox_print(signal);
        self.refresh_waiting(signal);
    }

    pub(super) fn connection_print(&self, connection: &Connection) -> Fingerprint {
        // The name of the signal says which task made it.
        let Connection { signal, from: _, to } = *connection;
        Fingerprint::of(Domain::Node).and(self.names.object_print(signal)).and(self.names.object_print(to))
    }
}
