//! Makes the calls of a race of HTTP/1 requests. Each caller is a simulated thread, and each call has a connection of its own.

use super::{gates, turns::Sim};
use crate::{
    model::{
        Wait,
        kernel::{Answer, IN, OUT, Socket},
        scenario::{
            http::Message,
            traffic::{Held, Sent},
        },
    },
    wire::{Fact, Site},
};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

const STACK_BYTES: usize = 1 << 20;

impl Sim {
    pub(super) fn end_after_later_reads(&mut self) {
        if self.model.has_enough_later_reads() {
            self.end(Fact::Raced, "");
        }
    }

    /// Returns whether `bytes`, which the program sends to a socket of its own, are kept for a race.
    pub(super) fn holds_for_race(&mut self, socket: usize, bytes: &[u8]) -> bool {
        self.end_after_later_reads();
        match self.model.before_sending(socket, bytes) {
            Sent::PassOn => return false,
            Sent::Held => {}
            Sent::BeginsRace(callers) => (0..=callers).for_each(|caller| self.spawn_caller(caller)),
        }
        true
    }

    fn spawn_caller(&mut self, caller: usize) {
        let work = Box::new(move |gate| {
            let mut sim = Self::join(gate);
            while let Some(request) = sim.next_call(caller) {
                let response = sim.model.held_request(request).map(|held| sim.send_request(&held)).unwrap_or_default();
                sim.model.end_call(caller, &response);
            }
            if caller == 0 {
                sim.model.answer_held_request();
                sim.deliver();
            }
            sim.model.me().has_ended = true;
            loop {
                sim.switch();
            }
        });
        // SAFETY: the attributes are initialised.
        let thread = unsafe { gates::with_stack_size(STACK_BYTES, |attributes| gates::spawn(attributes, work)) };
        self.model.me().next_caller = Some(caller);
        let process = self.model.add_thread(Site::default());
        self.gates.insert(process, thread.expect("the simulator cannot start one more thread").1);
    }

    fn await_socket(&mut self, socket: usize, events: u32) {
        self.deliver();
        self.pause(Wait::Socket(socket, events), None);
    }

    /// Returns the bytes that the server has sent, until its response was complete or the connection ended.
    fn send_request(&mut self, Held { bytes, route }: &Held) -> Vec<u8> {
        let Some((host, server)) = *route else { return Vec::new() };
        let any: IpAddr =
            if server.address.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
        let socket = self.model.kernel_now().add_socket(Socket::new(host, any, true));
        // The first write says how this has ended.
        _ = self.model.kernel.connect(socket, server, Answer::Usual);
        let (mut unsent, mut response) = (&bytes[..], Vec::new());
        while !unsent.is_empty() {
            match self.model.kernel_now().send_bytes(socket, unsent, 0) {
                Ok(length) => unsent = &unsent[length..],
                Err(libc::EAGAIN) => self.await_socket(socket, OUT),
                Err(_) => break,
            }
        }
        while !Message::response(&response, bytes).is_some_and(|it| it.is_complete) {
            match self.model.kernel_now().receive_bytes(socket, usize::MAX, false) {
                Ok(more) if !more.is_empty() => response.extend(more),
                Err(libc::EAGAIN) => self.await_socket(socket, IN),
                _ => break,
            }
        }
        self.model.kernel.release(socket);
        self.deliver();
        response
    }
}
