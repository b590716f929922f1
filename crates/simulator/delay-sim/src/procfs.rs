//! Finds other processes and their listening sockets in Linux's `/proc`. On other systems every answer is empty.

use crate::access::Address;
use std::{
    fs::{self, File},
    io::{BufRead as _, BufReader},
};

/// The state of a listener in `/proc/net/tcp`, and its flags in `/proc/net/unix`.
const TCP_LISTENS: &str = "0A";
const UNIX_LISTENS: &str = "00010000";

/// A process or a thread.
#[derive(Clone, Copy, Debug)]
pub struct Status {
    /// As `ps` shows it, such as `R` or `S`.
    pub state: char,
    pub parent: u32,
    pub threads: u32,
}

/// A listening socket.
#[derive(Clone, Copy, Debug)]
pub struct Listener {
    inode: u64,
    /// The user who has made a TCP socket.
    pub user: Option<u32>,
}

impl Listener {
    /// Whether `process` has this socket open. Only its user and root can find that out.
    pub fn is_held_by(self, process: u32) -> bool {
        let wanted = format!("socket:[{}]", self.inode);
        let mut descriptors = fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten().flatten();
        descriptors.any(|fd| fs::read_link(fd.path()).is_ok_and(|target| target.as_os_str() == wanted.as_str()))
    }
}

fn ids(directory: &str) -> impl Iterator<Item = u32> + use<> {
    fs::read_dir(directory).into_iter().flatten().flatten().filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

/// The ids of all processes.
pub fn processes() -> impl Iterator<Item = u32> {
    ids("/proc")
}

/// The ids of the threads of `process`.
pub fn threads(process: u32) -> impl Iterator<Item = u32> {
    ids(&format!("/proc/{process}/task"))
}

/// `None` if the `thread` of `process` is gone. The first thread has the id of its process.
pub fn status(process: u32, thread: u32) -> Option<Status> {
    let line = fs::read(format!("/proc/{process}/task/{thread}/stat")).ok()?;
    let line = String::from_utf8_lossy(&line);
    let mut fields = line.rsplit_once(") ")?.1.split(' ');
    let (state, parent) = (fields.next()?.chars().next()?, fields.next()?.parse().ok()?);
    Some(Status { state, parent, threads: fields.nth(15)?.parse().ok()? })
}

/// The number of the system call in which the first thread of `process` waits. Only its ancestors and root can find that out.
pub fn system_call(process: u32) -> Option<i64> {
    fs::read_to_string(format!("/proc/{process}/syscall")).ok()?.split(' ').next()?.parse().ok()
}

/// Whether a debugger is attached to `process`.
pub fn is_traced(process: u32) -> bool {
    let status = fs::read(format!("/proc/{process}/status")).unwrap_or_default();
    String::from_utf8_lossy(&status)
        .lines()
        .filter_map(|line| line.strip_prefix("TracerPid:"))
        .any(|id| id.trim() != "0")
}

/// The user who owns a file, or for `/proc/ID` a process.
#[cfg(unix)]
pub fn owner(path: &str) -> Option<u32> {
    fs::metadata(path).ok().map(|file| std::os::unix::fs::MetadataExt::uid(&file))
}

/// Files have no such owner here.
#[cfg(not(unix))]
pub fn owner(_: &str) -> Option<u32> {
    None
}

/// The id that the kernel has last given to a process or thread.
pub fn newest_id() -> Option<u32> {
    fs::read_to_string("/proc/loadavg").ok()?.split_whitespace().nth(4)?.parse().ok().filter(|id| *id != 0)
}

/// The sockets that would get a connection to a local `address`.
pub fn listeners(address: &Address) -> Vec<Listener> {
    let rows = |table: &str| {
        let lines = File::open(format!("/proc/net/{table}")).into_iter().flat_map(|file| BufReader::new(file).lines());
        lines.map_while(Result::ok).skip(1).map(|line| line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    };
    match address {
        Address::Tcp(address) if address.ip().is_loopback() => {
            // Listeners come first, and thousands of closed connections may follow.
            let listening = |table| rows(table).take_while(|row| row.get(3).is_some_and(|state| state == TCP_LISTENS));
            let port = format!(":{:04X}", address.port());
            let listener =
                |row: Vec<String>| Some(Listener { inode: row.get(9)?.parse().ok()?, user: row[7].parse().ok() });
            listening("tcp")
                .chain(listening("tcp6"))
                .filter(|row| row[1].ends_with(&port))
                .filter_map(listener)
                .collect()
        }
        Address::Tcp(_) => Vec::new(),
        Address::Unix(_) => rows("unix")
            .filter(|row| row.len() > 7 && row[3] == UNIX_LISTENS && Address::unix(&row[7..].join(" ")) == *address)
            .filter_map(|row| Some(Listener { inode: row[6].parse().ok()?, user: None }))
            .collect(),
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;
    use std::{net::TcpListener, os::unix::process::parent_id, process};

    #[test]
    fn a_process_finds_itself_and_its_listener() {
        let (me, socket) = (process::id(), TcpListener::bind("127.0.0.1:0").unwrap());
        let found = listeners(&Address::Tcp(socket.local_addr().unwrap()));
        assert!(found.iter().any(|listener| listener.is_held_by(me) && !listener.is_held_by(parent_id())));
        assert!(processes().any(|id| id == me) && threads(me).any(|id| id == me));
        assert!(status(me, me).is_some_and(|status| status.parent == parent_id() && status.threads > 0));
    }
}
