//! Keeps a run outside the simulation from reaching addresses that the user has not named.
//!
//! cargo-delay makes such a plain run of a test for which no schedule passes. That run may get further than the simulated ones,
//! and come to a connection that no schedule has shown. The process then writes the address to a file, and ends.

use crate::{
    access::{Access, Address},
    kernel::Endpoint,
    procfs,
    real::address,
};
use libc::{addrinfo, c_char, sockaddr};
use std::{ffi::CStr, fs, iter, path::PathBuf, process, sync::OnceLock};

struct Confinement {
    access: Access,
    refusal_file: PathBuf,
}

static CONFINEMENT: OnceLock<Confinement> = OnceLock::new();

pub(crate) fn begin(access: Access, refusal_file: PathBuf) {
    CONFINEMENT.get_or_init(|| Confinement { access, refusal_file });
}

impl Confinement {
    fn refuse(&self, address: &str) -> ! {
        // Without the file, the run counts as a failed one.
        let _ = fs::write(&self.refusal_file, address);
        // SAFETY: it has no preconditions.
        unsafe { libc::_exit(1) }
    }
}

/// Whether nobody listens at the local `address`, or else the test or one of its descendants does.
fn has_no_foreign_listener(address: &Address) -> bool {
    let listeners = procfs::listeners(address);
    let is_own = |id: &u32| {
        iter::successors(Some(*id), |id| Some(procfs::status(*id, *id)?.parent)).any(|id| id == process::id())
    };
    listeners.is_empty() || procfs::processes().filter(is_own).any(|id| listeners.iter().any(|it| it.is_held_by(id)))
}

/// Returns unless the process is confined and may not reach the address at `to`, which may be null.
///
/// # Safety
/// `to` is null, or points to a whole socket address of `size` bytes.
pub(super) unsafe fn check_address(to: *const sockaddr, size: u32) {
    let Some(confinement) = CONFINEMENT.get() else { return };
    let ip = address::read(to).map(|address| Address::Tcp(Endpoint::destination(0, address).address));
    let Some(address) = ip.or_else(|| address::read_unix(to, size).map(|name| Address::unix(&name))) else { return };
    let is_allowed = confinement.access.allowed.iter().any(|allowed| allowed.includes(&address));
    if !(is_allowed || address.is_local() && has_no_foreign_listener(&address)) {
        confinement.refuse(&address.to_string());
    }
}

/// The same for the address of a message.
///
/// # Safety
/// `message` is valid for `sendmsg`.
pub(super) unsafe fn check_message(message: &libc::msghdr) {
    check_address(message.msg_name.cast(), message.msg_namelen);
}

/// The same for the lookup of a host.
///
/// # Safety
/// The arguments are valid for `getaddrinfo`.
pub(super) unsafe fn check_host(name: *const c_char, hints: *const addrinfo) {
    let Some(confinement) = CONFINEMENT.get().filter(|_| !name.is_null()) else { return };
    let name = CStr::from_ptr(name).to_string_lossy().to_ascii_lowercase();
    if address::needs_query(&name, hints) && !confinement.access.hosts.contains_key(&name) {
        confinement.refuse(&name);
    }
}
