//! The examples as they are deployed: on tokio, and between processes.

mod judge;
mod on_tokio;
mod place;
mod services;
mod two_phase_commit;
