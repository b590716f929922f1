//! The requests that a test makes itself, through `delay-testkit`, `delay-tokio` or `sometimes!`.
//!
//! Users link those packages, perhaps of another release than their command's. So these requests cross as text, and a name never
//! changes its meaning. A name that the simulator does not know leaves the test open. `tests/tidy` checks the names that we send.

use crate::text::named;

named! {
    /// A request comes with a text, which is the name of a node unless a comment says otherwise. The answer is false outside a
    /// simulation and for an unknown node. Otherwise it is true, unless a comment gives it a meaning.
    Control {
        /// Does nothing.
        IsExplored = "is explored",
        /// With a budget such as `drop=1`.
        Faults = "faults",
        /// Allows one crash, unless crashes have a budget.
        NeedsCrash = "needs a crash",
        /// The test's set-up ends here.
        Explore = "explore",
        /// With the place and the name of a `sometimes!` line.
        ConditionHolds = "condition holds",
        /// The same.
        ConditionIsFalse = "condition is false",
        /// The answer says whether the execution records the next two requests.
        WantsValues = "wants values",
        /// With the name and the value that were passed to `observe`.
        Observe = "observe",
        /// With a sentence about a call in a history.
        Call = "call",
        /// With the reason why a check of the test cannot decide. Ends the execution without a verdict.
        Undecided = "undecided",
        /// Waits until all other processes wait.
        Settle = "settle",
        /// The answer is false if the name is taken.
        AddNode = "add node",
        /// The answer is false if a node exists already.
        ShareLoopback = "share loopback",
        EnterNode = "enter node",
        LeaveNode = "leave node",
        /// Waits until the node has crashed or finished. The answer says whether it has crashed.
        AwaitCrash = "await crash",
        /// The running node may crash here.
        MayCrash = "may crash",
        /// Crashes the node unless it is down, and lets it start again.
        Crash = "crash",
        /// With a [`Script`], a node, and any further arguments. Null characters separate them.
        Script = "script",
        /// With the longest outage and the highest latency in milliseconds, and a space between them.
        LimitOutages = "limit outages",
        /// With the milliseconds.
        Skew = "skew",
        /// With the parts per million.
        Drift = "drift",
        /// Ends all outages, and sets all budgets of faults to 0.
        EndFaults = "end faults",
        BeginWorkload = "begin workload",
        /// The answer says whether the running workload has had a deferred crash.
        HasCrashed = "has crashed",
        /// The answer says the same.
        EndWorkload = "end workload",
    }
}

named! {
    /// The methods of `Node` that begin or end a fault.
    Script {
        Crash = "crash",
        Isolate = "isolate",
        Rejoin = "rejoin",
        Pause = "pause",
        Resume = "resume",
        /// This one and those below come with a second node.
        Partition = "partition",
        PartitionOneWay = "partition one way",
        Heal = "heal",
        Hold = "hold",
        Release = "release",
        /// Also with the nanoseconds.
        SetLatency = "set latency",
    }
}
