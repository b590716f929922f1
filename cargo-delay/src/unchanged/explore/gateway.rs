//! Opens the named servers that a test asks for: waits for the test's turn, finds the server's processes, and resets its state.

use crate::{
    job::Job,
    named_server::{NamedServer, ServerAddress},
};
use delay_driver::execution::Execution;
use delay_sim::{
    access::{Access, Address},
    procfs,
    wire::{Fact, mix_bytes},
};
use std::{
    collections::BTreeMap,
    fs::{self, File, TryLockError},
    io, iter,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, ToSocketAddrs as _},
    path::PathBuf,
    process::{self, Command, Stdio},
    thread,
    time::{Duration, Instant},
};

const TURN_POLL: Duration = Duration::from_millis(20);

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
    /// The locked files that give this test its turn at the open servers.
    turns: Vec<File>,
    /// How long the test has waited for other tests.
    pub(super) waited: Duration,
}

impl<'a> Gateway<'a> {
    pub(super) fn new(job: &'a Job, file: PathBuf) -> io::Result<Self> {
        let (access, entries, unresolved, turns, waited) = Default::default();
        let mut gateway = Self { job, file, access, entries, unresolved, turns, waited };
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

    /// Gives an `execution` what it has ended for, and returns whether to run its schedule again. `on_wait` is called again and again
    /// while another test has the server.
    pub(super) fn grant(&mut self, execution: &Execution, on_wait: impl Fn() -> io::Result<()>) -> io::Result<bool> {
        if let Some(cause) = execution.facts.get(&Fact::ServerIsDown) {
            return Err(io::Error::other(format!("cannot connect to the server at {cause}")));
        }
        for host in execution.items(Fact::Refused) {
            if let Some(error) = self.unresolved.get(host.to_ascii_lowercase().as_str()) {
                return Err(io::Error::other(format!("cannot find the server {host}: {error}")));
            }
        }
        if let Some(address) = execution.facts.get(&Fact::WantsServer) {
            let address: Address = address.parse().map_err(io::Error::other)?;
            // A server that works for other tests too is never at rest.
            let processes = if self.is_parallel(&address) { Vec::new() } else { processes_of(&address) };
            self.access.open.insert(address, processes);
            self.take_turns(on_wait)?;
        } else if execution.has(Fact::WantsRealPorts) {
            self.access.has_real_ports = true;
        } else {
            return Ok(false);
        }
        self.save().map(|()| true)
    }

    /// Locks all open servers anew, in one order for all tests, so that no two tests wait for each other.
    fn take_turns(&mut self, on_wait: impl Fn() -> io::Result<()>) -> io::Result<()> {
        let (start, directory) = (Instant::now(), self.job.traces.with_file_name(".servers"));
        // The loopback addresses with one port are mostly one server.
        let name = |address: &Address| if address.is_local() { address.binding() } else { address.to_string() };
        let mut names: Vec<String> = self.access.open.keys().filter(|it| !self.is_parallel(it)).map(name).collect();
        // One server may also have a port and a Unix socket.
        names.extend(self.access.open.values().filter_map(|ids| Some(format!("process {}", ids.iter().min()?))));
        names.sort();
        names.dedup();
        self.turns.clear();
        fs::create_dir_all(&directory)?;
        for name in names {
            let file = File::create(directory.join(format!("{:016x}.lock", mix_bytes(0, name))))?;
            while let Err(error) = file.try_lock() {
                let TryLockError::WouldBlock = error else { return Err(error.into()) };
                on_wait()?;
                thread::sleep(TURN_POLL);
            }
            self.turns.push(file);
        }
        self.waited += start.elapsed();
        Ok(())
    }

    /// Runs the `reset` commands of the open servers.
    pub(super) fn reset(&self) -> io::Result<()> {
        for (address, command) in self.used().filter_map(|server| Some((&server.address, server.reset.as_ref()?))) {
            let mut shell = Command::new("/bin/sh");
            let output = shell.args(["-c", command]).current_dir(&self.job.root).stdin(Stdio::null()).output()?;
            if !output.status.success() {
                let printed =
                    String::from_utf8_lossy(if output.stderr.is_empty() { &output.stdout } else { &output.stderr });
                let text = format!("the `reset` command of {address} has failed ({})\n{printed}", output.status);
                return Err(io::Error::other(text.trim_end()));
            }
        }
        Ok(())
    }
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
