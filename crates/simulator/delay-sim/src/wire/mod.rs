//! The messages between cargo-delay and the simulator: a [`Schedule`] one way, and [`Reply`] lines the other.
//! Start with `schedule.rs`, and then read `reply.rs`.
//!
//! Both sides are built from the same sources, so only the text of [`Settings`], which traces hold, has to stay readable.

mod code;
mod commands;
mod control;
mod end;
pub mod executable;
mod fact_set;
mod facts;
mod hash;
pub mod hook;
mod incident;
mod library;
mod memory;
mod pairs;
pub mod preload;
mod reply;
mod schedule;
mod settings;
mod stream;
mod timeline;

pub use code::{ATOMIC, Addresses, CODE_BYTES, Code, HOUSEKEEPING, RUST, Site, UNSAFE};
pub use commands::{Change, ChangedFile, Command, Contents, FileKind, Order, Runs, Trial, Trouble};
pub use control::{Control, Script};
pub use end::{End, THREADS_MAX};
pub use fact_set::{Fact, Facts, Item, Learned, Value};
pub use facts::{
    AllowedFault, Branch, Database, Evaluation, FactName, FaultPoint, JoinedPanic, RacingSteps, SocketType, SocketUse,
    Suspect, UnracedRequest,
};
pub use hash::{mix, mix_bytes};
pub use incident::{Disruption, Draw, Incident, Injection, Sample, Scale, TEST_HOST};
pub use library::LibraryHook;
pub use memory::Culprit;
pub use pairs::{
    ENVIRONMENT_LOCK, FOREIGN_MARK, PARTNER, PROCESS_ID, Pair, STATICS_EXTENSION, SharedKind, SharedUse, Start, Usage,
};
pub use reply::{
    Candidate, Effect, Event, FILES, FileAction, FileCall, Kind, MAIN, REQUEST, Relevance, Reply, SOCKETS,
    ServerExchange, Taken, Totals, WITHIN_CALL,
};
pub use schedule::{Deviation, ForcedSelect, Label, Limits, Pace, Schedule, Visit, delay};
pub use settings::{Explorer, Fault, REVISION, Settings, Switch, parse_fault};
pub use stream::Stream;
pub use timeline::{Act, Activity, Fate};

/// Names the file with a [`Code`] for each [`CODE_BYTES`] of the executable. Without it the simulator passes every call on.
pub const MAP_ENV: &str = "CARGO_DELAY_SIM_MAP";

/// Is set if the test may start nodes, so that the simulator prepares more threads.
pub const NODES_ENV: &str = "CARGO_DELAY_SIM_NODES";

/// The extension of the file beside the map that names functions: a line `START NAME` for each, in the order of addresses.
pub const FUNCTIONS_EXTENSION: &str = "functions";

/// The extension of the file beside the map that lists atomic operations in assembly: a line `OFFSET PLACE` for each instruction.
pub const ASSEMBLY_EXTENSION: &str = "assembly";

/// Names the file for what an execution prints.
pub const OUTPUT_ENV: &str = "CARGO_DELAY_SIM_OUTPUT";

/// Holds one request, to run in this very process and on its terminal, as under a debugger.
pub const REQUEST_ENV: &str = "CARGO_DELAY_SIM_REQUEST";

/// At this step an execution that only waits beside a ticker says so, in case it is ended for its time.
pub const IDLE_STEPS: u32 = 2_000_000;

/// In nanoseconds, the unit of virtual time.
pub const MILLISECOND: u64 = 1_000_000;

/// A loaded machine holds a task up for so many milliseconds. Only to make a timeout expire is one later than that.
pub const LATENESS: u32 = 100;

/// A century: no test waits for a later deadline.
pub const NEVER: u64 = 100 * 365 * 86_400 * 1_000_000_000;

/// The text of the module [`hook`], which cargo-delay adds to its copy of tokio.
pub const HOOK_SOURCE: &str = include_str!("hook.rs");
