//! Opens the named servers that a test asks for: waits for the test's turn, finds the server's processes, and resets its state.

use super::sharing::{Locks, Mode, OwnData, has_used_server_to_the_end};
use crate::{
    cli::named_server::{NamedServer, ServerAddress, without_passwords},
    suite::job::Job,
};
use delay_driver::{execution::Execution, need::Need};
use delay_sim::{
    access::{Access, Address},
    procfs,
    wire::{End, Fact, Schedule, Switch},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io, iter, mem,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, ToSocketAddrs as _},
    path::PathBuf,
    process::{self, Command, Stdio},
    time::{Duration, Instant},
};

/// How many times in a row a schedule may run again for other real ports. The test is then `OPEN`.
const PORT_RETRIES_MAX: u32 = 10;

/// The servers of one test.
pub(super) struct Gateway<'a> {
    job: &'a Job,
    /// The file through which executions learn the [`Access`].
    pub(super) file: PathBuf,
    access: Access,
    /// The entry for each of `access.allowed`.
    entries: Vec<&'a NamedServer>,
    /// The named hosts that have no address, with the errors.
    unresolved: BTreeMap<&'a str, String>,
    locks: Locks,
    own_data: OwnData,
    /// The open servers that have taken a connection.
    reached: BTreeSet<Address>,
    /// The default schedule has shown which databases the test drops.
    knows_databases: bool,
    /// How many times the current schedule has run again for other real ports.
    port_retries: u32,
    /// How long the test has waited for other tests.
    pub(super) waited: Duration,
}

impl<'a> Gateway<'a> {
    pub(super) fn new(job: &'a Job, file: PathBuf) -> io::Result<Self> {
        let (access, entries, unresolved, own_data, reached, knows_databases, port_retries, waited) =
            Default::default();
        let locks = Locks::new(job.traces.with_file_name(".servers"));
        let mut gateway = Self {
            job,
            file,
            access,
            entries,
            unresolved,
            locks,
            own_data,
            reached,
            knows_databases,
            port_retries,
            waited,
        };
        for server in &job.servers {
            let addresses = match &server.address {
                ServerAddress::Unix(path) => vec![Address::unix(path)],
                ServerAddress::Tcp(host, port) => {
                    gateway.resolve(host).into_iter().map(|ip| Address::Tcp((ip, port.unwrap_or(0)).into())).collect()
                }
            };
            gateway.entries.extend(iter::repeat_n(server, addresses.len()));
            gateway.access.allowed.extend(addresses);
        }
        if !job.servers.is_empty() {
            gateway.save()?;
        }
        Ok(gateway)
    }

    /// The addresses of a named `host`. The test's own lookup gets the first IPv4 address, if there is one.
    fn resolve(&mut self, host: &'a str) -> Vec<IpAddr> {
        if host == "localhost" {
            return vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()];
        }
        let mut ips: Vec<IpAddr> = match (host, 0).to_socket_addrs() {
            Ok(found) => found.map(|address| address.ip().to_canonical()).collect(),
            Err(error) => {
                self.unresolved.insert(host, error.to_string());
                Vec::new()
            }
        };
        ips.sort_by_key(IpAddr::is_ipv6);
        self.access.hosts.extend(ips.first().map(|ip| (host.to_owned(), *ip)));
        ips
    }

    fn save(&self) -> io::Result<()> {
        fs::write(&self.file, self.access.to_string())
    }

    /// The entries that name `address`.
    fn entries_of<'b>(&'b self, address: &'b Address) -> impl Iterator<Item = &'a NamedServer> + 'b {
        self.access.allowed.iter().zip(&self.entries).filter(|(it, _)| it.includes(address)).map(|(_, entry)| *entry)
    }

    fn is_parallel(&self, address: &Address) -> bool {
        self.entries_of(address).any(|entry| entry.parallel)
    }

    /// The entries of the open servers, in the order in which they were named.
    pub(super) fn used(&self) -> impl Iterator<Item = &'a NamedServer> {
        let is_used =
            |server: &&NamedServer| self.access.open.keys().any(|it| self.entries_of(it).any(|of| of == *server));
        self.job.servers.iter().filter(is_used)
    }

    /// Learns which data an `execution` has used. Fails if it has asked for a server that cannot be reached.
    pub(super) fn learn(&mut self, execution: &Execution) -> io::Result<()> {
        self.own_data.learn(execution);
        if self.wanted_locks(false).values().all(|mode| *mode == Mode::Shared) {
            self.locks.release();
        }
        for host in execution.values(Fact::Refused) {
            if let Some(error) = self.unresolved.get(host.to_ascii_lowercase().as_str()) {
                return Err(io::Error::other(format!("cannot find the server {host}: {error}")));
            }
        }
        execution.ended_by(End::ServerIsDown).map_or(Ok(()), |cause| Err(cannot_connect(cause)))
    }

    /// Learns from an `execution` whose schedule does not run again.
    pub(super) fn finish(&mut self, execution: &Execution) -> io::Result<()> {
        self.port_retries = 0;
        self.reached.extend(self.access.open.keys().cloned());
        self.learn(execution)
    }

    /// Grants a `need` for a server or a port. Returns whether that was possible.
    pub(super) fn grant(&mut self, need: Need) -> io::Result<bool> {
        match need {
            Need::Server(address) => {
                self.access.open.insert(address.clone(), processes_of(&address));
                self.locks.release();
            }
            Need::ClosedPort(address) => self.close(address)?,
            Need::RealPorts if self.port_retries < PORT_RETRIES_MAX => {
                self.access.has_real_ports = true;
                self.port_retries += 1;
            }
            _ => return Ok(false),
        }
        self.save().map(|()| true)
    }

    /// If the test has races, learns from its default schedule which databases later executions must not leave behind.
    pub(super) fn learn_databases(&mut self, schedule: &Schedule, execution: &Execution) -> io::Result<()> {
        let is_default = !schedule.settings.is_generated() && schedule.deviations.is_empty();
        let has_races = schedule.settings.has(Switch::RaceRequests) || !execution.callables.is_empty();
        if self.knows_databases || !is_default || !has_races || !has_used_server_to_the_end(execution) {
            return Ok(());
        }
        self.knows_databases = true;
        self.access.disposable = execution.values(Fact::Disposable).collect();
        self.save()
    }

    /// An `address` has refused a connection. That is an error, unless the user has named only its host and the port has never
    /// been open.
    fn close(&mut self, address: Address) -> io::Result<()> {
        if self.access.allowed.contains(&address) || self.reached.contains(&address) {
            return Err(cannot_connect(&format!("{address}: {}", io::Error::from(io::ErrorKind::ConnectionRefused))));
        }
        self.access.open.remove(&address);
        self.access.closed.insert(address);
        self.locks.release();
        Ok(())
    }

    fn may_share(&self) -> bool {
        self.own_data.is_certain && self.used().all(|server| server.reset.is_none())
    }

    /// Waits for the test's turn at the open servers, and resets them. An execution that decides about a finding `is_alone`, so that
    /// no other test can be its cause. `on_wait` is called again and again while another test has a server.
    pub(super) fn prepare(&mut self, is_alone: bool, on_wait: impl Fn() -> io::Result<()>) -> io::Result<()> {
        let wanted = self.wanted_locks(is_alone);
        let is_shared = wanted.values().any(|mode| *mode == Mode::Shared);
        if self.locks.modes != wanted {
            let start = Instant::now();
            self.locks.acquire(wanted, &self.own_data.database_locks, on_wait)?;
            self.waited += start.elapsed();
        }
        if mem::replace(&mut self.access.is_shared, is_shared) != is_shared {
            self.save()?;
        }
        self.reset()
    }

    /// The locks on the open servers that the next execution needs.
    fn wanted_locks(&self, is_alone: bool) -> BTreeMap<String, Mode> {
        let locks = |(address, processes): (&Address, &Vec<u32>)| {
            let is_shared = !is_alone && (self.may_share() || self.is_parallel(address));
            // The loopback addresses with one port are mostly one server. One server may also have a port and a Unix socket.
            let name = if address.is_local() { address.binding() } else { address.to_string() };
            let names = iter::once(name).chain(processes.iter().min().map(|id| format!("process {id}")));
            names.map(move |name| (name, if is_shared { Mode::Shared } else { Mode::Exclusive }))
        };
        self.access.open.iter().flat_map(locks).collect()
    }

    /// Runs the `reset` commands of the open servers.
    fn reset(&self) -> io::Result<()> {
        for (address, command) in self.used().filter_map(|server| Some((&server.address, server.reset.as_ref()?))) {
            let mut shell = Command::new("/bin/sh");
            let output = shell.args(["-c", command]).current_dir(&self.job.root).stdin(Stdio::null()).output()?;
            if !output.status.success() {
                let printed =
                    String::from_utf8_lossy(if output.stderr.is_empty() { &output.stdout } else { &output.stderr });
                let text = format!("the `reset` command of {address} has failed ({})\n{printed}", output.status);
                return Err(io::Error::other(without_passwords(text.trim_end())));
            }
        }
        Ok(())
    }
}

/// `cause` has the address of a server, and the error.
fn cannot_connect(cause: &str) -> io::Error {
    io::Error::other(format!("cannot connect to the server at {cause}"))
}

/// The processes that listen at `address`, as far as they can be found. The simulator adds their descendants.
fn processes_of(address: &Address) -> Vec<u32> {
    let listeners = procfs::listeners(address);
    let holds = |process: &u32| listeners.iter().any(|listener| listener.is_held_by(*process));
    let mut found: Vec<u32> = procfs::processes().filter(holds).collect();
    if found.is_empty() {
        // The descriptors of another user are hidden. A server such as PostgreSQL has a user to itself.
        let owner = if let Address::Unix(path) = address { procfs::owner(path) } else { None };
        let users: Vec<u32> = listeners.iter().filter_map(|listener| listener.user.or(owner)).collect();
        let is_servers = |user: u32| user != 0 && Some(user) != procfs::owner("/proc/self") && users.contains(&user);
        found.extend(procfs::processes().filter(|it| procfs::owner(&format!("/proc/{it}")).is_some_and(is_servers)));
    }
    // The descendants of an ancestor, such as systemd, include the test itself.
    let mut ancestors = iter::successors(Some(process::id()), |id| Some(procfs::status(*id, *id)?.parent));
    if ancestors.any(|ancestor| found.contains(&ancestor)) { Vec::new() } else { found }
}
