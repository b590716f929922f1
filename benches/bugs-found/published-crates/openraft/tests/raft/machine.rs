//! A state machine that only remembers how far it has applied the log.
use crate::{Snapshot, Types};
use futures_util::{Stream, TryStreamExt};
use openraft::{
    EntryPayload, RaftSnapshotBuilder, StoredMembership,
    storage::{EntryResponder, RaftStateMachine},
    type_config::alias::{LogIdOf, SnapshotMetaOf, StoredMembershipOf},
};
use std::io;

#[derive(Clone, Default)]
pub struct Machine(SnapshotMetaOf<Types>);

impl RaftSnapshotBuilder<Types> for Machine {
    #[cfg(feature = "alpha-37")]
    type SnapshotData = ();

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        Ok(Snapshot { meta: self.0.clone(), snapshot: () })
    }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotBuilder = Self;
    #[cfg(feature = "alpha-37")]
    type SnapshotData = ();

    async fn applied_state(&mut self) -> io::Result<(Option<LogIdOf<Types>>, StoredMembershipOf<Types>)> {
        Ok((self.0.last_log_id, self.0.last_membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin,
    {
        while let Some((entry, client)) = entries.try_next().await? {
            self.0.last_log_id = Some(entry.log_id);
            if let EntryPayload::Membership(members) = entry.payload {
                self.0.last_membership = StoredMembership::new(self.0.last_log_id, members);
            }
            if let Some(client) = client {
                client.send(());
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    #[cfg(not(feature = "alpha-37"))]
    async fn begin_receiving_snapshot(&mut self) -> io::Result<()> {
        Ok(())
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMetaOf<Types>, (): ()) -> io::Result<()> {
        self.0 = meta.clone();
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        Ok(self.0.last_log_id.map(|_| Snapshot { meta: self.0.clone(), snapshot: () }))
    }
}
