//! Looking up names. No query leaves the process: glibc only gets numbers.

use super::confined;
use crate::{
    devices::incident::Call,
    kernel::address_of,
    machine::frames,
    real::address::needs_query,
    turns::{
        Sim,
        incident::{FAILS_LOOKUP, Faults},
    },
    wire::Fault,
};
use libc::{addrinfo, c_char};
use std::{
    ffi::{CStr, CString},
    net::{IpAddr, Ipv4Addr},
};

/// The name server of the simulated network.
struct Resolver<'a> {
    sim: &'a mut Sim,
}

impl Resolver<'_> {
    /// The address of `name`, or an error of `getaddrinfo`. `is_queried` says that a real look-up would ask a name server.
    fn look_up(&mut self, name: &str, is_queried: bool) -> Result<IpAddr, i32> {
        let (hosts, relative) = (&mut self.sim.devices.hosts, name.strip_suffix('.').unwrap_or(name));
        let mut node = hosts.named(name).or_else(|| hosts.named(relative));
        let local = name.eq_ignore_ascii_case("localhost").then(|| Ipv4Addr::LOCALHOST.into());
        let other =
            local.or(self.sim.outside.access.hosts.get(&name.to_ascii_lowercase()).copied()).or(name.parse().ok());
        if node.is_none() && other.is_none() && is_queried && hosts.has_started_nodes() {
            node = Some(hosts.reserve(relative));
            self.sim.devices.outages.apply(self.sim.scheduler, &mut self.sim.devices.kernel, hosts);
        }
        // If no node ever gets this name, the search learns that the test wants a host outside it.
        if node.map_or(other.is_none() && is_queried, |host| self.sim.devices.hosts.is_reserved(host)) {
            self.sim.outside.refuses(
                self.sim.scheduler,
                self.sim.devices,
                if node.is_some() { relative } else { name },
            );
        }
        match node {
            Some(host) if self.lookup_fails(host) => Err(libc::EAI_AGAIN),
            Some(host) => Ok(address_of(host)),
            None => other.ok_or(libc::EAI_NONAME),
        }
    }

    /// Whether the schedule injects a fault here, so that resolving the name of `host` fails.
    fn lookup_fails(&mut self, host: usize) -> bool {
        Faults::of(self.sim).inject_before(Call::Lookup(host)).is_some()
            || self.sim.scheduler.budgets.may_deviate_with(Fault::Drop) && {
                let site = self.sim.scheduler.user_site(frames::site());
                self.sim.scheduler.choose_fault(Fault::Drop, site, &[FAILS_LOOKUP]) > 0
            }
    }
}

wrap! {
    fn getaddrinfo(sim, name: *const c_char, service: *const c_char, hints: *const addrinfo, found: *mut *mut addrinfo) -> i32 {
        if name.is_null() {
            return libc::getaddrinfo(name, service, hints, found);
        }
        let name = CStr::from_ptr(name).to_string_lossy();
        match (Resolver { sim }).look_up(&name, needs_query(&name, hints)) {
            Ok(ip) => libc::getaddrinfo(CString::new(ip.to_string()).unwrap_or_default().as_ptr(), service, hints, found),
            Err(error) => error,
        }
    } else {
        confined::check_host(name, hints);
    }
}
