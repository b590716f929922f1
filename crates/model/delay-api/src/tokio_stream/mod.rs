//! Streams over `delay`'s channels and timers. Mirrors the crate `tokio-stream`, with the same names and signatures.
//!
//! Items that need no control are re-exported from that crate. The wrappers, and the methods that need a timer, use `delay`'s types.

// Read `wrappers.rs` first, then `ext.rs` for the methods of streams.

mod ext;
mod join_set;
mod timed;
pub mod wrappers;

pub use crate::time::error::Elapsed;
pub use ::tokio_stream::{
    Empty, FromStream, Iter, Once, Pending, Stream, StreamMap, StreamNotifyClose, empty, iter, once, pending,
};
pub use ext::{Next, StreamExt, TryNext};

/// Streams made of other streams.
pub mod adapters {
    pub use super::timed::{ChunksTimeout, Throttle, Timeout, TimeoutRepeating};
    pub use ::tokio_stream::adapters::{
        Chain, Filter, FilterMap, Fuse, Map, MapWhile, Merge, Peekable, Skip, SkipWhile, Take, TakeWhile, Then,
    };
}
