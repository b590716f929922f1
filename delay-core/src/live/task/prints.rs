//! The fingerprints of the user's values. Those of `delay_formats::hash` are the same, but would be compiled with their caller, and so
//! without optimisation in a debug build.

use delay_formats::{
    hash::{Domain, Fingerprint, PrintHasher},
    site::Site,
};
use std::hash::{Hash, Hasher};

/// The print of a value.
#[inline]
pub fn of<T: Hash + ?Sized>(domain: Domain, value: &T) -> Fingerprint {
    in_domain(domain, &mut |mut hasher| value.hash(&mut hasher))
}

#[cfg_attr(not(debug_assertions), inline)]
fn in_domain(domain: Domain, write: &mut dyn FnMut(&mut dyn Hasher)) -> Fingerprint {
    after(Fingerprint::of(domain), write)
}

/// The print of text.
#[cfg_attr(not(debug_assertions), inline)]
pub fn of_text(domain: Domain, text: &str) -> Fingerprint {
    Fingerprint::of_text(domain, text)
}

/// The print of a task's state at a checkpoint. Where the task is, is part of it.
#[cfg_attr(not(debug_assertions), inline)]
pub fn of_checkpoint(site: Site, write: &mut dyn FnMut(&mut dyn Hasher)) -> Fingerprint {
    let file = Fingerprint::of_text(Domain::Checkpoint, site.file());
    after(file.with(u64::from(site.line())).with(u64::from(site.column())), write)
}

#[inline]
fn after(start: Fingerprint, write: &mut dyn FnMut(&mut dyn Hasher)) -> Fingerprint {
    let mut hasher = PrintHasher(start);
    write(&mut hasher);
    hasher.0
}
