//! Threads and what they share: std's own.

pub use std::{hint, sync, thread};
