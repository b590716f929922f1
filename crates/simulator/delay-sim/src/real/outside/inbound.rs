//! Lets a real child process call the test's own TCP servers, such as a mock server.
//!
//! While such a child runs, each simulated listener on loopback has a real listener on the same port. The simulator accepts the
//! child's connections there, and copies the bytes to and from a simulated client socket. Bytes move only when the children have
//! settled, so the test sees the same steps in every execution.
//!
//! Invariant: a real listener is bound to a loopback address, even if the test listens on all addresses.

use super::pump::{Pump, READ_BYTES};
use crate::{
    devices::kernel::KernelDevice,
    kernel::{Answer, Endpoint, Kernel, Socket},
    machine::real_time,
    scheduler::Scheduler,
    wire::End,
};
use std::{
    io::{self, ErrorKind},
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, TcpStream},
    time::Duration,
};

/// How long to retry when the test's hard-coded port is in use. A parallel test may hold the port, but releases it after each schedule.
const PORT_PATIENCE: Duration = Duration::from_secs(1);

/// A real listening socket that passes its connections on to one of the test's simulated listeners.
struct Port {
    /// The index of the simulated socket.
    listener: usize,
    address: SocketAddr,
    real: TcpListener,
}

/// A child's connection, and the simulated client socket that stands for the child.
struct Caller {
    child: Pump,
    socket: usize,
    /// The child's bytes for which the simulated socket has had no room yet.
    to_test: Vec<u8>,
    test_has_ended: bool,
}

#[derive(Default)]
pub(super) struct Inbound {
    ports: Vec<Port>,
    callers: Vec<Caller>,
}

/// The loopback addresses at which a simulated `listener` takes connections.
fn loopback_addresses(listener: &Socket) -> impl Iterator<Item = SocketAddr> {
    let own = Some(listener.local.ip()).filter(IpAddr::is_loopback);
    let all = [Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()].into_iter();
    let ips = own.into_iter().chain(all.filter(move |ip| own.is_none() && listener.takes(*ip)));
    ips.map(|ip| (ip, listener.local.port()).into())
}

fn bind(address: SocketAddr, patience: Duration) -> io::Result<TcpListener> {
    let start = real_time::now();
    loop {
        match TcpListener::bind(address) {
            Err(error) if error.kind() == ErrorKind::AddrInUse && real_time::since(start) < patience => {
                real_time::nap(&mut [], real_time::backoff(real_time::since(start)));
            }
            result => return result.and_then(|real| real.set_nonblocking(true).map(|()| real)),
        }
    }
}

impl Inbound {
    /// Opens a real port for each listener that a child could reach. An error says how the execution has to end.
    pub(super) fn open_ports(&mut self, kernel: &Kernel, has_real_ports: bool) -> Result<(), (End, String)> {
        self.ports.retain(|port| kernel.sockets[port.listener].is_listening());
        let sockets = kernel.sockets.iter().enumerate();
        for (listener, socket) in sockets.filter(|(_, it)| it.is_listening() && (it.host == 0 || kernel.shares_ports)) {
            let is_any_port = kernel.seekers.contains(&listener);
            for address in loopback_addresses(socket) {
                if self.ports.iter().any(|port| port.address == address) {
                    continue;
                }
                // All tests get the same simulated port numbers, so one test's child could otherwise reach another test's server.
                if is_any_port && !has_real_ports {
                    return Err((End::WantsRealPorts, String::new()));
                }
                match bind(address, if is_any_port { Duration::ZERO } else { PORT_PATIENCE }) {
                    Ok(real) => self.ports.push(Port { listener, address, real }),
                    Err(error) if error.kind() == ErrorKind::AddrInUse && is_any_port => {
                        let why = "it listens on port 0 beside a real child process, and another process takes each port that it gets";
                        return Err((End::WantsRealPorts, why.to_owned()));
                    }
                    Err(error) if error.kind() == ErrorKind::AddrInUse => {
                        let why = format!(
                            "it listens on {address} beside a real child process, and another process has that port; \
                             stop that process, or bind port 0"
                        );
                        return Err((End::PortIsTaken, why));
                    }
                    // The machine lacks IPv6, or the port needs privileges. Only the test itself can then use this address.
                    Err(_) => {}
                }
            }
        }
        Ok(())
    }

    /// Accepts the children's connections, and moves the bytes in both directions. Returns whether anything has happened.
    pub(super) fn relay(&mut self, scheduler: &mut Scheduler, kernel: &mut KernelDevice, has_children: bool) -> bool {
        if self.ports.is_empty() && self.callers.is_empty() {
            return false;
        }
        let (mut kernel, mut has_moved) = (kernel.now(scheduler), false);
        self.ports.retain(|port| kernel.sockets[port.listener].is_listening());
        for port in &self.ports {
            while let Ok((real, _)) = port.real.accept() {
                self.callers.extend(Caller::connect(&mut kernel, real, port.address));
            }
        }
        if !has_children {
            self.ports.clear();
        }
        self.callers.retain_mut(|caller| {
            let moved = caller.relay(&mut kernel);
            has_moved |= moved != Some(false);
            if moved.is_none() {
                kernel.release(caller.socket);
            }
            moved.is_some()
        });
        has_moved
    }
}

impl Caller {
    fn connect(kernel: &mut Kernel, real: TcpStream, to: SocketAddr) -> Option<Self> {
        real.set_nonblocking(true).and_then(|()| real.set_nodelay(true)).ok()?;
        let socket = kernel.add_socket(Socket::new(0, to.ip(), true));
        // The result is ignored, because `connect` never finishes at once. A refusal shows at the first read.
        _ = kernel.connect(socket, Endpoint::destination(0, to), Answer::Usual);
        Some(Self { child: Pump::new(real.into()), socket, to_test: Vec::new(), test_has_ended: false })
    }

    /// Returns whether any bytes have moved, or `None` once the connection is over.
    fn relay(&mut self, kernel: &mut Kernel) -> Option<bool> {
        let has_moved = self.relay_to_child(kernel)? | self.relay_to_test(kernel)?;
        (!self.child.has_ended() || !self.test_has_ended).then_some(has_moved)
    }

    fn relay_to_test(&mut self, kernel: &mut Kernel) -> Option<bool> {
        // The socket is not connected yet if the listener's backlog is full. The `shutdown` below would then abort the connect.
        if kernel.other_end(self.socket).is_none() {
            return Some(false);
        }
        if self.to_test.is_empty()
            && let Some(bytes) = self.child.read()
        {
            if self.child.has_failed() {
                return None;
            }
            if bytes.is_empty() {
                _ = kernel.shutdown(self.socket, libc::SHUT_WR);
                return Some(true);
            }
            self.to_test = bytes;
        }
        if self.to_test.is_empty() {
            return Some(false);
        }
        match kernel.send_bytes(self.socket, &self.to_test, 0) {
            Ok(length) => Some(self.to_test.drain(..length).len() > 0),
            Err(error) => (error == libc::EAGAIN).then_some(false),
        }
    }

    fn relay_to_child(&mut self, kernel: &mut Kernel) -> Option<bool> {
        let has_moved = if !self.child.is_flushed() {
            self.child.flush()
        } else if self.test_has_ended {
            // The test can still reset a connection after it has ended its own direction.
            return kernel.other_end(self.socket).map(|_| false);
        } else {
            match kernel.receive_bytes(self.socket, READ_BYTES, false) {
                Ok(bytes) => {
                    self.test_has_ended = bytes.is_empty();
                    self.child.write(&bytes, self.test_has_ended) || self.test_has_ended
                }
                Err(error) => return (error == libc::EAGAIN).then_some(false),
            }
        };
        (!self.child.has_failed()).then_some(has_moved)
    }
}
