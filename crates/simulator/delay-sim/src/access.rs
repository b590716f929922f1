//! Says which servers and ports an execution may reach outside its process. cargo-delay writes this to a file,
//! and each execution reads that file.
//!
//! A named server is *allowed* from the start, and *open* once the test has asked for it. An execution that asks for an allowed
//! server ends at once, and cargo-delay opens the server and runs the schedule again. So a test that uses no server waits for no
//! other test, and keeps its fixed random numbers.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt, fs,
    net::{IpAddr, SocketAddr},
    path::Path,
    str::FromStr,
};

/// Names the file with the [`Access`]. Without the file, nothing is allowed.
pub const ACCESS_ENV: &str = "CARGO_DELAY_SIM_ACCESS";

/// Asks for a run outside the simulation that reaches only what the [`Access`] allows. Names the file for a refused address.
pub const CONFINED_ENV: &str = "CARGO_DELAY_SIM_CONFINED";

/// Where a server listens.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Address {
    Tcp(SocketAddr),
    /// An absolute path, or an abstract name after `@`.
    Unix(String),
}

impl Address {
    /// The address of a Unix socket, in one spelling for all paths that lead to the socket's directory.
    pub fn unix(name: &str) -> Self {
        let resolved = || {
            let path = std::path::absolute(name).ok().filter(|_| !name.starts_with('@'))?;
            let canonical = path.parent().and_then(|directory| fs::canonicalize(directory).ok());
            Some(canonical.zip(path.file_name()).map_or(path.clone(), |(directory, file)| directory.join(file)))
        };
        Self::Unix(resolved().as_deref().and_then(Path::to_str).unwrap_or(name).to_owned())
    }

    /// Whether the address is on this machine for certain.
    pub fn is_local(&self) -> bool {
        match self {
            Self::Tcp(address) => address.ip().is_loopback(),
            Self::Unix(_) => true,
        }
    }

    /// Whether this allowed address includes `other`. The port 0 stands for all ports.
    pub fn includes(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Tcp(allowed), Self::Tcp(other)) if allowed.port() == 0 => allowed.ip() == other.ip(),
            _ => self == other,
        }
    }

    /// How [`crate::wire::Fact::Binds`] names a local address: by its port or its path.
    pub fn binding(&self) -> String {
        match self {
            Self::Tcp(address) => address.port().to_string(),
            Self::Unix(name) => name.clone(),
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(address) => address.fmt(f),
            Self::Unix(name) => name.fmt(f),
        }
    }
}

impl FromStr for Address {
    type Err = std::net::AddrParseError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.starts_with(['/', '@']) { Ok(Self::Unix(text.to_owned())) } else { text.parse().map(Self::Tcp) }
    }
}

/// The servers and ports of one test.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Access {
    /// The named hosts, in lower case.
    pub hosts: BTreeMap<String, IpAddr>,
    pub allowed: Vec<Address>,
    /// Each open server with the ids of its processes, if those are known.
    pub open: BTreeMap<Address, Vec<u32>>,
    /// The allowed addresses at which nobody listens.
    pub closed: BTreeSet<Address>,
    /// Other tests may use the open servers at the same time.
    pub is_shared: bool,
    /// A free port is one that is free on the machine, because the test passes it to a child process.
    pub has_real_ports: bool,
    /// The origins of the databases that the default schedule drops, and that an execution with races must not leave behind.
    pub disposable: BTreeSet<u64>,
}

impl fmt::Display for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.hosts.iter().try_for_each(|(name, ip)| writeln!(f, "host\t{name}\t{ip}"))?;
        self.allowed.iter().try_for_each(|address| writeln!(f, "allowed\t{address}"))?;
        for (address, processes) in &self.open {
            write!(f, "open\t{address}")?;
            processes.iter().try_for_each(|process| write!(f, "\t{process}"))?;
            writeln!(f)?;
        }
        self.closed.iter().try_for_each(|address| writeln!(f, "closed\t{address}"))?;
        self.disposable.iter().try_for_each(|origin| writeln!(f, "disposable\t{origin}"))?;
        if self.is_shared {
            writeln!(f, "shared")?;
        }
        if self.has_real_ports { writeln!(f, "real ports") } else { Ok(()) }
    }
}

impl Access {
    /// Reads what `Display` has written.
    pub fn parse(text: &str) -> Option<Self> {
        let mut access = Self::default();
        for line in text.lines() {
            match line.split('\t').collect::<Vec<_>>()[..] {
                ["host", name, ip] => drop(access.hosts.insert(name.to_owned(), ip.parse().ok()?)),
                ["allowed", address] => access.allowed.push(address.parse().ok()?),
                ["open", address, ref processes @ ..] => {
                    let processes = processes.iter().map(|id| id.parse().ok()).collect::<Option<_>>()?;
                    access.open.insert(address.parse().ok()?, processes);
                }
                ["closed", address] => drop(access.closed.insert(address.parse().ok()?)),
                ["disposable", origin] => drop(access.disposable.insert(origin.parse().ok()?)),
                ["shared"] => access.is_shared = true,
                ["real ports"] => access.has_real_ports = true,
                _ => return None,
            }
        }
        Some(access)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(text: &str) -> Address {
        text.parse().unwrap()
    }

    #[test]
    fn the_text_holds_everything() {
        let access = Access {
            hosts: [("db".to_owned(), [10, 0, 0, 7].into())].into(),
            allowed: vec![address("10.0.0.7:0"), address("/run/my db.sock"), address("[::1]:6379")],
            open: [(address("[::1]:6379"), vec![7, 8]), (address("10.0.0.7:5432"), Vec::new())].into(),
            closed: [address("10.0.0.7:1")].into(),
            is_shared: true,
            has_real_ports: true,
            disposable: [7].into(),
        };
        assert_eq!(Access::parse(&access.to_string()), Some(access));
    }

    #[test]
    fn only_a_host_without_a_port_includes_other_addresses() {
        let includes = |allowed, other| address(allowed).includes(&address(other));
        assert!(includes("10.0.0.7:0", "10.0.0.7:80") && includes("10.0.0.7:80", "10.0.0.7:80"));
        assert!(!includes("10.0.0.7:0", "10.0.0.8:80") && !includes("10.0.0.7:80", "10.0.0.7:81"));
        assert!(!includes("10.0.0.7:80", "10.0.0.7:0") && !includes("/run/a", "/run/a/b"));
    }
}
