//! The examples as they are deployed: on tokio, and between processes.

mod judge;
mod machines;
mod on_tokio;
mod place;
mod services;
mod services_file;
mod two_phase_commit;
