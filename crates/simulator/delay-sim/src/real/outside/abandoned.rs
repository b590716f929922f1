//! Ends the requests that an execution leaves unanswered, so that they do not pile up on the server.
//!
//! PostgreSQL does not notice a closed connection while it runs a query, and the query keeps its locks and its place among
//! `max_connections`. So the simulator closes its half of each connection, cancels the queries that it can, and waits until the
//! server has closed the other half. With TLS or another protocol, it can only wait.

use super::{activity::Activity, servers::RealServers};
use crate::{devices::Devices, machine::real_time, real::driver, scheduler::Scheduler, wire::End};
use std::time::Duration;

/// A request that is about to end, such as the last `COMMIT` of a test, gets this long. So does each cancellation.
const GRACE: Duration = Duration::from_millis(20);

/// Even an execution that has used up its time waits this long.
const WAIT_MIN: Duration = Duration::from_millis(150);

impl RealServers {
    /// Whether a named server may still be working on a request of this `connection`.
    pub(super) fn is_running_request(&self, devices: &Devices, connection: usize) -> bool {
        let (link, connection) = (&self.links[connection], &devices.servers.connections[connection]);
        link.is_named && link.is_open() && connection.has_unanswered_request
    }

    pub(super) fn end_abandoned_requests(
        &mut self,
        scheduler: &mut Scheduler,
        devices: &mut Devices,
        activity: &mut Activity,
    ) {
        let busy: Vec<usize> = (0..self.links.len()).filter(|index| self.is_running_request(devices, *index)).collect();
        devices.servers.shut_connections();
        // One query may wait for a lock that another connection holds.
        self.links.iter_mut().for_each(|link| link.write(&[], true));
        let start = real_time::now();
        let (deadline, mut last_cancel) = (self.deadline.max(start + WAIT_MIN), start);
        while real_time::now() < deadline {
            self.exchange(scheduler, devices, activity);
            let mut open = busy.iter().filter(|index| self.links[**index].is_open()).peekable();
            if open.peek().is_none() {
                return;
            }
            if real_time::since(last_cancel) > GRACE {
                for index in open {
                    if let Some(session) = devices.servers.connections[*index].reader.postgres()
                        && let Some(request) = session.cancel_request()
                    {
                        self.links[*index].send_on_new_connection(&request);
                    }
                }
                last_cancel = real_time::now();
            }
            self.nap(GRACE);
        }
    }

    /// Ends the execution and this process.
    pub(super) fn end(
        &mut self,
        scheduler: &mut Scheduler,
        devices: &mut Devices,
        activity: &mut Activity,
        end: End,
        text: &str,
    ) -> ! {
        scheduler.end = end;
        driver::tell_end(end, text);
        self.clean_up(scheduler, devices, activity);
        driver::reply(scheduler, devices);
        // SAFETY: it has no preconditions.
        unsafe { libc::_exit(0) }
    }
}
