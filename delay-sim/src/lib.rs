//! Runs an unchanged test binary under one schedule at a time. See `docs/design/whole-programs.md`.
//!
//! `cargo delay test` builds this crate as a shared library and links it into each test binary. There it preloads itself, and
//! receives every atomic operation, the calls of libc that wait or reach outside, and tokio's tasks.
//! cargo-delay and its driver use only the public modules and [`SOURCES`].

pub mod access;
pub mod procfs;
pub mod scenario;
pub mod wire;

// The unit tests need no `native`, whose functions would replace those of libc in their process.
#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
#[cfg_attr(not(feature = "simulator"), expect(dead_code, unused_imports, reason = "`native` is its only caller"))]
mod model;
#[cfg(all(feature = "simulator", target_os = "linux"))]
mod native;

macro_rules! sources {
    ($($path:literal)*) => { &[$(($path, include_str!($path))),*] };
}

/// The paths below `src` and the texts of this crate.
pub const SOURCES: &[(&str, &str)] = sources! {
    "lib.rs" "access.rs" "procfs.rs" "scenario.rs" "wire.rs"
    "model/mod.rs" "model/clock.rs" "model/hosts.rs" "model/log.rs" "model/offers.rs" "model/queue.rs" "model/steps.rs" "model/tasks.rs"
    "model/branches.rs" "model/labels.rs" "model/overtime.rs" "model/races.rs" "model/rivals.rs"
    "model/sweep.rs" "model/table.rs" "model/guards.rs" "model/lateness.rs" "model/workers.rs"
    "model/origins.rs" "model/sleeps.rs" "model/yields.rs"
    "model/children.rs" "model/conditions.rs" "model/requests.rs" "model/senders.rs"
    "model/overlaps.rs" "model/server_data.rs" "model/statements/mod.rs" "model/statements/message.rs"
    "model/statements/postgres.rs" "model/statements/redis.rs" "model/statements/sql.rs" "model/statements/tokens.rs"
    "model/scenario/mod.rs" "model/scenario/http.rs" "model/scenario/traffic.rs"
    "model/disk/mod.rs" "model/disk/crash.rs" "model/fault_points.rs" "model/io_errors.rs" "model/workloads.rs"
    "model/kernel/mod.rs" "model/kernel/epoll.rs" "model/kernel/ports.rs" "model/kernel/tcp.rs" "model/kernel/timer.rs"
    "model/kernel/udp.rs"
    "native/mod.rs" "native/address.rs" "native/ancillary.rs" "native/atomics.rs" "native/descriptors.rs" "native/files.rs"
    "native/frames.rs" "native/heap.rs" "native/hooks.rs" "native/io.rs" "native/locks.rs" "native/readiness.rs" "native/repeatable.rs"
    "native/server.rs" "native/sockets.rs" "native/syscalls.rs" "native/threads.rs" "native/transfer.rs" "native/turns.rs"
    "native/timers.rs" "native/watch.rs" "native/races.rs" "native/http_client.rs"
    "native/abandoned.rs" "native/activity.rs" "native/children.rs" "native/confined.rs" "native/links.rs" "native/outside.rs" "native/real_time.rs"
    "native/context.rs" "native/gates.rs" "native/profile.rs" "native/runner.rs" "native/snapshot.rs"
    "native/disk/mod.rs" "native/disk/crash.rs" "native/disk/errors.rs" "native/disk/inodes.rs" "native/disk/mappings.rs"
    "native/disk/restore.rs" "native/file_locks.rs" "native/temporary_files.rs"
    "native/shared/mod.rs" "native/shared/stack.rs" "native/shared/tsan.rs"
};
