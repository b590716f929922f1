//! The fault model: each kind of fault finds what cannot be found without it, within its budget and no further.

mod bad_input;
mod differential;
mod granularity;
mod messages;
mod nodes;
mod outcomes;
mod partial_partitions;
mod sans_io;
mod scripted_partitions;
mod scripts;
mod storage;
mod time;
