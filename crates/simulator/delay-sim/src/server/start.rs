//! Runs several incidents from one *kept start*: the state of a cluster when its test calls `explore_from_here`.
//!
//! On request, a runner stops at that call and becomes the server of further runners. Each of those is a fork that reads one request,
//! takes over the sample of that request, and goes on from the call. An empty request gives the start up.
//!
//! A fork copies all memory, and `runner.rs` says why that is sound. The forks share what the kernel holds:
//!
//! - cargo-delay restores the temporary directory before each request.
//! - Each fork restores the offsets, flags and locks of the open descriptors (`real/files/shared.rs`).
//! - Other state of the kernel, such as a socket's timeout, can leak from one fork to the next. A leak cannot corrupt memory, but it
//!   can make a test fail. So cargo-delay runs each failing incident again from `main`.

use super::{next_request, runner::Server};
use crate::{
    machine::{counter, gates, snapshot},
    real::{driver, files::shared::SharedDescriptors},
    turns::Sim,
    wire::Fact,
};
use std::sync::OnceLock;

/// Unset under a debugger, where there is only one request.
pub(super) static SERVER: OnceLock<Server> = OnceLock::new();

/// The open descriptors, if forks of this process would go on as the process itself does.
fn shareable(sim: &Sim) -> Option<SharedDescriptors> {
    let is_self_contained = !snapshot::is_spent() && !sim.outside.quiet_epolls.has_real_use();
    (gates::are_coroutines() && is_self_contained)
        .then(|| SharedDescriptors::read(sim.files, &sim.devices.kernel.descriptors))?
}

/// The test calls `explore_from_here`. If the request asks to keep this start, returns once in each fork.
pub(crate) fn reach(sim: &mut Sim) {
    if sim.devices.measurement().is_some() && shareable(sim).is_some() {
        let steps = sim.scheduler.steps;
        sim.devices.measurement().into_iter().for_each(|measurement| measurement.can_share_start(steps));
    }
    let Some(server) = SERVER.get().filter(|_| std::mem::take(&mut sim.scheduler.limits.keeps_start)) else { return };
    let Some(descriptors) = shareable(sim) else { return };
    // The server reads the real clock.
    counter::release();
    descriptors.release_process_locks();
    driver::tell(Fact::KeepsStart.with(&descriptors.inodes_in_use()));
    // SAFETY: threads are coroutines, so all other threads are sleeping donors.
    unsafe { server.fork_from_start() };
    snapshot::spend();
    descriptors.restore(sim.files);
    let (schedule, _) = next_request(server).expect("cargo-delay sends valid requests");
    sim.scheduler.schedule.draw = schedule.draw;
    sim.scheduler.facts.learn(Fact::IsFromKeptStart);
    counter::trap();
}
