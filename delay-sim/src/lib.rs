//! Runs an unchanged test binary under one schedule at a time. See `docs/design/whole-programs.md`.
//!
//! `cargo delay test --tokio` builds this crate as a shared library and links it into each test binary, where it receives every atomic
//! operation, the calls of libc in [`WRAPPED`], and tokio's tasks. cargo-delay itself uses only [`wire`] and the constants.

pub mod wire;

#[cfg(all(feature = "simulator", target_os = "linux"))]
mod model;
#[cfg(all(feature = "simulator", target_os = "linux"))]
mod native;

/// The functions of libc that the linker redirects to this library.
pub const WRAPPED: &str = "\
    accept accept4 bind clock_gettime clock_nanosleep close connect copy_file_range dlsym epoll_ctl epoll_wait \
    fdatasync flock fork fsync ftruncate64 getaddrinfo getentropy getpeername getrandom getsockname getsockopt kill \
    linkat listen mkdir nanosleep open64 poll posix_spawn posix_spawnp pread64 pthread_cond_timedwait \
    pthread_cond_wait pthread_create pthread_join pthread_mutex_lock pwrite64 read readlink readv recv recvfrom \
    recvmmsg recvmsg rename rmdir sched_getaffinity sched_yield send sendmsg sendto setsockopt shutdown socket statx \
    symlink syscall unlink write writev";

macro_rules! sources {
    ($($path:literal)*) => { &[$(($path, include_str!($path))),*] };
}

/// The paths below `src` and the texts of this crate.
pub const SOURCES: &[(&str, &str)] = sources! {
    "lib.rs" "wire.rs"
    "model/mod.rs" "model/clock.rs" "model/hosts.rs" "model/log.rs" "model/queue.rs" "model/tasks.rs"
    "native/mod.rs" "native/address.rs" "native/atomics.rs" "native/files.rs" "native/frames.rs" "native/hooks.rs" "native/io.rs"
    "native/readiness.rs" "native/repeatable.rs" "native/server.rs" "native/sockets.rs" "native/threads.rs" "native/transfer.rs"
    "native/turns.rs" "native/heap.rs"
};
