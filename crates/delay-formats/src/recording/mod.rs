//! Writes and reads the files in which deployed programs record their events. `delay::record` describes the format. Read
//! `line.rs` first, then `writer.rs` and `merge.rs`.

pub mod clock;
pub mod line;
pub mod merge;
pub mod writer;

/// What happens to a message.
#[derive(Debug, Clone, Copy)]
pub enum Travel {
    Sent,
    Received,
}
