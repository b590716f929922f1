//! What the hooks in web frameworks, loggers and SQLite's bindings tell the simulator. They cross as text, like a [`Control`](super::Control).

use crate::text::named;

named! {
    /// `cargo-delay/src/unchanged/build/libraries.rs` adds the calls.
    LibraryHook {
        /// A framework gets a request. The answer says whether the framework has to show that request to the race.
        GetsRequest = "gets request",
        /// With an [`Obstacle`](crate::scenario::Obstacle), a space, and the method and target of a request that no race can hold.
        CannotRace = "cannot race",
        /// tower's `oneshot` is called with an HTTP request.
        Oneshot = "oneshot",
        /// The test calls an actix `App`. The answer says whether racing requests may run in parallel.
        SharesApp = "shares app",
        /// With a token. A caller tells it first, and then the task that serves its request.
        HandsOver = "hands over",
        /// The answer says whether the execution logs statements.
        WantsStatements = "wants statements",
        /// SQLite has executed a statement. With the address of the connection, a space, and the SQL.
        Statement = "statement",
        /// With the text of an [`Act::Log`](super::Act::Log), a line break, and the message.
        Log = "log",
        /// `tracing` gives the running thread a subscriber of its own.
        ScopesSubscriber = "scopes subscriber",
        /// With the path of a gRPC method that a client calls.
        CallsMethod = "calls method",
    }
}
