//! Makes the calls of a race of HTTP/1 requests. Each caller is a simulated thread, and each call has a connection of its own.

use crate::{
    devices::race::{
        obstacles,
        traffic::{Held, Sent},
    },
    http::Message,
    kernel::{Answer, IN, OUT, Socket},
    machine::gates,
    scenario::Obstacle,
    scheduler::Wait,
    turns::{Sim, callers::Caller},
    wire::Site,
};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

const STACK_BYTES: usize = 1 << 20;

impl Sim {
    /// Returns whether `bytes`, which the program sends to a socket of its own, are kept for a race.
    pub(super) fn holds_for_race(&mut self, socket: usize, bytes: &[u8]) -> bool {
        self.end_after_later_reads();
        match self.devices.race.before_sending(self.scheduler, &mut self.devices.kernel, socket, bytes) {
            Sent::PassOn => return false,
            Sent::Held => {}
            Sent::BeginsRace(callers) => (0..=callers).for_each(|caller| self.spawn_caller(caller)),
        }
        true
    }

    /// Notes whether `bytes` begin requests that no race can hold. They may go to the real server of a `connection`.
    pub(super) fn note_obstacle(&mut self, connection: Option<usize>, bytes: &[u8]) {
        if self.devices.race.awaits_request(self.scheduler) {
            let server = |it: usize| {
                if self.outside.servers.links[it].is_named { Obstacle::NamedServer } else { Obstacle::Child }
            };
            obstacles::note_bytes(self.scheduler, bytes, connection.map(server));
        }
    }

    fn spawn_caller(&mut self, caller: usize) {
        let work = Box::new(move |gate| {
            // SAFETY: the body of a thread runs at its first turn.
            let sim = &mut unsafe { Sim::join(gate) };
            while let Some(request) = (Caller { sim, index: caller }).next_call() {
                let response = sim
                    .devices
                    .race
                    .held_request(request)
                    .map_or_default(|held| Caller { sim, index: caller }.send_request(&held));
                sim.devices.race.end_call(sim.scheduler, caller, &response);
            }
            if caller == 0 {
                sim.devices.race.answer_held_request(sim.scheduler, &mut sim.devices.kernel);
                sim.deliver();
            }
            sim.scheduler.me().has_ended = true;
            loop {
                sim.switch();
            }
        });
        // SAFETY: the attributes are initialised.
        let thread = unsafe { gates::with_stack_size(STACK_BYTES, |attributes| gates::spawn(attributes, work)) };
        self.scheduler.me().next_caller = Some(caller);
        let process = self.scheduler.add_thread(Site::default());
        self.threads.gates.insert(process, thread.expect("the simulator cannot start one more thread").1);
    }
}

impl Caller<'_> {
    fn await_socket(&mut self, socket: usize, events: u32) {
        self.sim.deliver();
        self.sim.pause(Wait::Socket(socket, events), None);
    }

    /// Returns the bytes that the server has sent, until its response was complete or the connection ended.
    fn send_request(&mut self, Held { bytes, route }: &Held) -> Vec<u8> {
        let Some((host, server)) = *route else { return Vec::new() };
        let any: IpAddr =
            if server.address.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
        let socket = self.sim.devices.kernel.now(self.sim.scheduler).add_socket(Socket::new(host, any, true));
        self.sim.devices.handlers.connects(self.sim.scheduler, socket);
        // The first write says how this has ended.
        _ = self.sim.devices.kernel.as_it_is(self.sim.scheduler).connect(socket, server, Answer::Usual);
        let (mut unsent, mut response) = (&bytes[..], Vec::new());
        while !unsent.is_empty() {
            let sent = self.sim.devices.kernel.now(self.sim.scheduler).send_bytes(socket, unsent, 0);
            match sent {
                Ok(length) => unsent = &unsent[length..],
                Err(libc::EAGAIN) => self.await_socket(socket, OUT),
                Err(_) => break,
            }
        }
        while !Message::response(&response, bytes).is_some_and(|it| it.is_complete) {
            let received = self.sim.devices.kernel.now(self.sim.scheduler).receive_bytes(socket, usize::MAX, false);
            match received {
                Ok(more) if !more.is_empty() => response.extend(more),
                Err(libc::EAGAIN) => self.await_socket(socket, IN),
                _ => break,
            }
        }
        self.sim.devices.kernel.as_it_is(self.sim.scheduler).release(socket);
        self.sim.deliver();
        response
    }
}
