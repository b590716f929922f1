//! Decides which connections leave the test, and connects those to their real servers.
//!
//! Invariant: a real connection goes only to a server that the user has named, or to a socket that a child of the test holds.

use super::{Outside, links::Link};
use crate::{
    access::Address,
    devices::Devices,
    kernel::{Endpoint, Object, Socket, descriptors::FdKind},
    procfs,
    real::{address, descriptor, driver, guard},
    scheduler::Scheduler,
    wire::{End, Fact, MILLISECOND},
};
use libc::sockaddr;
use std::{collections::BTreeSet, env, fs, mem, net::Ipv4Addr, os::unix::fs::MetadataExt as _};

/// A test that is refused this often, over this much virtual time, waits for a server that will not come.
const REFUSALS_MAX: u32 = 1_000;
const REFUSED_FOR_MAX: u64 = 600_000 * MILLISECOND;

/// What identifies a Unix socket, also after its file has been renamed.
fn identity(name: &str) -> Option<String> {
    if name.starts_with('@') {
        return Some(name.to_owned());
    }
    fs::metadata(name).ok().map(|file| format!("{}:{}", file.dev(), file.ino()))
}

/// The test's own Unix sockets, which need no permission, and the connections that were refused.
#[derive(Default)]
pub(crate) struct Admission {
    /// The Unix sockets that the test has bound, by device and inode or by their abstract names.
    own_sockets: BTreeSet<String>,
    /// How many connections were refused, and the virtual time of the first.
    refusals: (u32, u64),
}

impl Admission {
    /// Notes that the test has bound the real socket `fd`, so that a refusal there is part of the test. The kernel may have chosen the name.
    pub(crate) fn binds_unix(&mut self, scheduler: &mut Scheduler, fd: i32) {
        scheduler.facts.learn(Fact::SharesFiles);
        // SAFETY: zeros are a valid address, and the kernel writes no more than `size` bytes of it.
        unsafe {
            let (mut bound, mut size) =
                (mem::zeroed::<libc::sockaddr_storage>(), size_of::<libc::sockaddr_storage>() as u32);
            libc::getsockname(fd, (&raw mut bound).cast(), &raw mut size);
            if let Some(name) = address::read_unix((&raw const bound).cast(), size) {
                self.own_sockets.extend(identity(&name));
                scheduler
                    .facts
                    .push_new(Fact::Binds, &Address::unix(&guard::visible(name.into()).to_string_lossy()).binding());
            }
        }
    }

    /// Whether the Unix socket `name` is one that the test has bound.
    pub(crate) fn is_own_socket(&self, name: &str) -> bool {
        // Nobody outside the test knows its temporary directory, so a socket that is missing there is no outside server.
        identity(name).map_or_else(
            || std::path::Path::new(name).starts_with(env::temp_dir()),
            |it| self.own_sockets.contains(&it),
        )
    }

    /// Counts a refusal at the virtual time `now`. Returns whether the test seems to wait for a server that will not come.
    fn count_refusal(&mut self, now: u64) -> bool {
        let (count, first) = self.refusals;
        self.refusals = (count + 1, if count == 0 { now } else { first });
        count >= REFUSALS_MAX && now - first > REFUSED_FOR_MAX
    }
}

impl Outside {
    /// Notes that the test has got no connection to a host or an `address` that may be outside it.
    pub(crate) fn refuses(&mut self, scheduler: &mut Scheduler, devices: &mut Devices, address: &str) {
        if scheduler.facts.push_new(Fact::Refused, &address.to_owned()) {
            // The execution may wait for that server until it is killed.
            driver::tell_known(scheduler, Fact::Refused);
        }
        if self.admission.count_refusal(scheduler.clock.now()) {
            self.end(scheduler, devices, End::Cut, "");
        }
    }

    /// Makes the real connection for `address`, which is at `to`. Returns `None` if the test may not reach that address.
    ///
    /// # Safety
    /// `to` points to a whole socket address of `size` bytes.
    unsafe fn link(
        &mut self,
        scheduler: &mut Scheduler,
        devices: &mut Devices,
        address: &Address,
        to: *const sockaddr,
        size: u32,
    ) -> Option<Result<Link, i32>> {
        if self.children.has_started {
            self.activity.settle_children();
            let listeners = procfs::listeners(address);
            let mut children = self.activity.children();
            if !listeners.is_empty() && children.any(|child| listeners.iter().any(|it| it.is_held_by(child))) {
                drop(children);
                scheduler.facts.push_new(Fact::Binds, &address.binding());
                return Some(Link::connect(to, size, true));
            }
        }
        let is_own_port =
            matches!(address, Address::Tcp(it) if address.is_local() && devices.kernel.was_bound(it.port()));
        if is_own_port || !self.access.allowed.iter().any(|allowed| allowed.includes(address)) {
            return None;
        }
        if self.access.closed.contains(address) {
            return Some(Err(libc::ECONNREFUSED));
        }
        let Some(processes) = self.access.open.get(address) else {
            self.end(scheduler, devices, End::WantsServer, &address.to_string());
        };
        match Link::connect(to, size, !processes.is_empty()) {
            Ok(mut link) => {
                link.is_named = true;
                Some(Ok(link))
            }
            Err(libc::ECONNREFUSED) => self.end(scheduler, devices, End::ServerRefuses, &address.to_string()),
            Err(error) => self.end(
                scheduler,
                devices,
                End::ServerIsDown,
                &format!("{address}: {}", std::io::Error::from_raw_os_error(error)),
            ),
        }
    }

    fn relay(
        &mut self,
        scheduler: &mut Scheduler,
        devices: &mut Devices,
        socket: usize,
        to: Endpoint,
        link: Link,
    ) -> Result<(), i32> {
        let connection = devices.servers.add_connection(scheduler, &mut devices.kernel, socket, to)?;
        self.servers.add_link(&mut self.activity, link);
        self.servers.settle(scheduler, devices, &mut self.activity, connection, None);
        self.deliver(scheduler, &mut devices.kernel);
        Ok(())
    }

    /// Connects a TCP `socket` to a real server, if `to` is the address of one that the test may reach.
    ///
    /// # Safety
    /// `to` is null, or points to a whole socket address of `size` bytes.
    pub(crate) unsafe fn connect_to_server(
        &mut self,
        scheduler: &mut Scheduler,
        devices: &mut Devices,
        socket: usize,
        to: *const sockaddr,
        size: u32,
    ) -> Option<Result<(), i32>> {
        let (kernel, host) = (&devices.kernel, devices.kernel.sockets[socket].host);
        let peer = Endpoint::destination(host, address::read(to)?);
        let is_simulated = devices.hosts.route(host, peer.address.ip()).is_some() && !peer.address.ip().is_loopback();
        if is_simulated || !kernel.sockets[socket].is_fresh() || kernel.has_listener(peer) {
            return None;
        }
        Some(
            self.link(scheduler, devices, &Address::Tcp(peer.address), to, size)?
                .and_then(|link| self.relay(scheduler, devices, socket, peer, link)),
        )
    }

    /// Connects `fd` to the Unix socket `name`, which is at `to` and is not the test's own. From then on `fd` is simulated.
    ///
    /// # Safety
    /// `to` points to a whole socket address of `size` bytes.
    pub(crate) unsafe fn connect_to_unix_server(
        &mut self,
        scheduler: &mut Scheduler,
        devices: &mut Devices,
        fd: i32,
        name: &str,
        to: *const sockaddr,
        size: u32,
    ) -> Result<(), i32> {
        let (address, is_stream) = (Address::unix(name), descriptor::is_stream(&devices.kernel, fd));
        let Some(link) = is_stream.then(|| self.link(scheduler, devices, &address, to, size)).flatten() else {
            // Nobody else listens in the test's temporary directory.
            if is_stream && !name.starts_with(&*env::temp_dir().to_string_lossy()) {
                self.refuses(scheduler, devices, &address.to_string());
            }
            return Err(if identity(name).is_some() { libc::ECONNREFUSED } else { libc::ENOENT });
        };
        let (link, host) = (link?, scheduler.me().host);
        let socket =
            devices.kernel.as_it_is(scheduler).add_socket(Socket::new(host, Ipv4Addr::UNSPECIFIED.into(), true));
        let flags = descriptor::real_flags(fd) | libc::O_CLOEXEC;
        devices.kernel.as_it_is(scheduler).open(fd, FdKind::Simulated(Object::Socket(socket)), flags);
        self.relay(scheduler, devices, socket, Endpoint::destination(host, (Ipv4Addr::LOCALHOST, 0).into()), link)
    }

    /// The real descriptor behind a simulated `socket` that stands for a Unix socket.
    pub(crate) fn unix_link(&self, devices: &Devices, socket: usize) -> Option<i32> {
        let link = &self.servers.links[devices.servers.connection_of(socket)?];
        link.is_unix.then_some(link.fd())
    }
}
