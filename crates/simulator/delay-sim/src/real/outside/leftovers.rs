//! Drops the databases that a test would have dropped, had a race not ended the test early.
//!
//! The simulator knows no password. So when the program closes the session that has created such a database, the simulator keeps
//! that session, and uses it at the end of the execution.

use super::{activity::Activity, pump::Pump, servers::RealServers};
use crate::{
    devices::{Devices, servers::Delivery},
    machine::real_time,
    scheduler::Scheduler,
    wire::{Database, Fact},
};
use std::time::Duration;

const TERMINATE: &[u8] = b"X\0\0\0\x04";
const DROPPED: &[u8] = b"C\0\0\0\x12DROP DATABASE\0";
const READY: &[u8] = b"Z\0\0\0\x05I";

/// The longest wait for one answer.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(10);

/// Runs `sql` in a session that has no other request. Returns whether that has dropped a database.
fn execute(session: &mut Pump, sql: &str) -> bool {
    session.write(&[b"Q", &(sql.len() as u32 + 5).to_be_bytes()[..], sql.as_bytes(), b"\0"].concat(), false);
    let (start, mut answer) = (real_time::now(), Vec::new());
    while let Some(interest) = session.interest()
        && !answer.ends_with(READY)
        && real_time::since(start) < ANSWER_TIME_MAX
    {
        real_time::nap(&mut [interest], ANSWER_TIME_MAX / 100);
        session.flush();
        answer.extend(session.read().unwrap_or_default());
    }
    answer.windows(DROPPED.len()).any(|it| it == DROPPED)
}

impl RealServers {
    /// Takes the session of a `connection` away from the program if it has a database to drop. Returns whether it has.
    fn keep_session(&mut self, devices: &Devices, connection: usize) -> bool {
        let is_idle = devices.servers.connections[connection].reader.postgres().is_some_and(|it| it.unanswered == 0);
        let is_kept = is_idle
            && self.links[connection].is_open()
            && !devices.servers.created.left_by(connection, &self.disposable).is_empty();
        if is_kept && let Some(mut session) = self.links[connection].take() {
            // These release the locks of the session, as its end would.
            execute(&mut session, "ROLLBACK");
            execute(&mut session, "DISCARD ALL");
            self.kept_sessions.push((connection, session));
        }
        is_kept
    }

    /// If a `delivery` ends a session that is still needed, only the program sees that session end.
    pub(super) fn keep_closing_session(
        &mut self,
        scheduler: &mut Scheduler,
        devices: &mut Devices,
        delivery: &Delivery,
    ) {
        let is_closing = delivery.bytes == TERMINATE || delivery.bytes.is_empty() && delivery.shuts;
        if is_closing && self.keep_session(devices, delivery.connection) {
            devices.servers.receive_answer(scheduler, delivery.connection, &[]);
        }
    }

    /// Ends what the execution has left on its servers: first its requests, and then its databases.
    pub(super) fn clean_up(&mut self, scheduler: &mut Scheduler, devices: &mut Devices, activity: &mut Activity) {
        for connection in 0..self.links.len() {
            self.keep_session(devices, connection);
        }
        self.end_abandoned_requests(scheduler, devices, activity);
        for (connection, mut session) in std::mem::take(&mut self.kept_sessions) {
            for left in devices.servers.created.left_by(connection, &self.disposable) {
                if execute(&mut session, &format!("DROP DATABASE IF EXISTS {} WITH (FORCE)", left.name)) {
                    let dropped = Database { exists: false, ..left.database };
                    scheduler.facts.push(Fact::Databases, &dropped);
                }
            }
            session.write(TERMINATE, true);
        }
    }
}
