//! The table of all kinds of events, of both engines.
//!
//! Each verb has a *saved form*: the sentence that a trace holds, with a gap for each field of the [`Action`](super::Action). Saved forms
//! are part of the trace format, so they never change. To change what a report says, edit `wording.rs`.
//!
//! To add a kind of event, add a line to this table, and record the new verb where the event happens.

macro_rules! verbs {
    ($($(#[$meaning:meta])* $verb:ident = $saved:literal,)*) => {
        /// The kind of an event.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
        #[cfg_attr(feature = "results", derive(serde::Serialize, serde::Deserialize), serde(rename_all = "kebab-case"))]
        pub enum Verb {
            $($(#[$meaning])* #[doc = concat!("`", $saved, "`")] $verb,)*
        }

        impl Verb {
            /// All verbs, in the order of the table.
            pub const ALL: &[Self] = &[$(Self::$verb),*];

            /// The sentence that a trace holds. Its gaps are `{value}`, `{object}` and `{peer}`.
            pub fn saved_form(self) -> &'static str {
                match self {
                    $(Self::$verb => $saved,)*
                }
            }
        }
    };
}

verbs! {
    /// An event that needs no verb of its own, such as a call in an unchanged test. The value is the whole sentence.
    #[default]
    Other = "{value}",

    // Tasks, threads and nodes.
    Spawns = "spawns {object}",
    StartsNode = "starts node {object}",
    Joins = "joins {object}",
    Aborts = "aborts {object}",
    FindsTask = "finds {object} {value}",
    Ends = "ends",
    IsAborted = "is aborted",
    Panics = "panics: {value}",
    /// A panic whose message may hold secrets.
    PanicsSilently = "panics",
    Waits = "waits for {object}",
    Runs = "runs",
    GoesOn = "goes on",
    Spins = "spins",
    BlocksInStd = "blocks in std",
    HasAnotherWaker = "is not woken: its future has another waker",
    SeesThreadEnd = "sees {object}",
    LeavesScope = "leaves {object}",
    Unparks = "gives {object}",
    IsUnparked = "takes {object}",
    SeesNodeDown = "sees that {object} is down",

    // Messages.
    Sends = "sends {value} to {object}",
    /// The message never reaches the mailbox.
    SendsInVain = "sends {value} in vain to {object}",
    /// The object is a channel, or on a network the sender. If the receiving endpoint is not named after its task, the verb is `ReceivesOn`.
    Receives = "receives {value} from {object}",
    ReceivesOn = "receives {value} from {peer} on {object}",
    /// The channels of std do not show their values.
    SendsUnseen = "sends to {object}",
    ReceivesUnseen = "receives from {object}",
    TakesBack = "takes its message back from {object}",
    CannotSend = "cannot send {value} to {object}",
    CannotSendToClosed = "cannot send {value} to closed {object}",
    FindsNoReceiver = "finds no receiver of {object}",
    FindsNoRoom = "finds no room in {object}",
    FindsNothing = "finds nothing in {object}",
    GetsPermit = "gets a permit of {object}",
    GetsNoPermit = "gets no permit of {object}",
    GetsNoPermitOfClosed = "gets no permit of closed {object}",
    SeesClosed = "sees closed {object}",
    SeesEnd = "sees the end of {object}",
    IsDoneWith = "is done with {object}",
    Lags = "has lost {value} of {object}",
    SeesConnectionBreak = "sees its connection to {object} break",

    // Shared objects and storage.
    /// The value is a property with its result, such as `len = 3`.
    Finds = "finds {value} in {object}",
    Acquires = "acquires {object}",
    CannotAcquire = "cannot acquire {object}",
    Releases = "releases {object}",
    Locks = "locks {object}",
    LocksForReading = "locks for reading {object}",
    FailsToLock = "fails to lock {object}",
    CannotLock = "cannot lock {object}",
    Unlocks = "unlocks {object}",
    Notifies = "notifies {object}",
    NotifiesNobody = "notifies nobody on {object}",
    NotifiesOne = "notifies one on {object}",
    NotifiesAll = "notifies all on {object}",
    IsNotified = "is notified by {object}",
    IsWoken = "is woken by {object}",
    TimesOutOn = "times out on {object}",
    Changes = "changes {object}",
    DoesNotChange = "does not change {object}",
    SeesChange = "sees a change of {object}",
    Reads = "reads {object}",
    ReadsValue = "reads {value} in {object}",
    ReadsStore = "reads {value} from {object}",
    Writes = "writes {object}",
    WritesUnseen = "writes to {object}",
    WritesValue = "writes {value} to {object}",
    /// The peer is the old value.
    Overwrites = "writes {value} over {peer} in {object}",
    Syncs = "syncs {object}",
    Clones = "clones {object}",
    DropsShare = "drops a share of {object}",
    DropsLastShare = "drops the last share of {object}",

    // Time.
    SeesTimer = "sees its timer fire",
    SeesIntervalStart = "sees its interval start",
    HasSlept = "has slept",
    ReadsClock = "reads the clock: {value}",
    FiresTimer = "fires a timer",
    LetsTimePass = "lets {value} pass",

    // Choices, inputs and specifications.
    /// The object is the number of outcomes.
    Chooses = "chooses {value} of {object}",
    Flips = "flips {value}",
    PollsBranchFirst = "polls branch {value} of its select! first",
    HasInput = "has input {object} = {value}",
    Decides = "decides that {value}",
    Announces = "announces {value}",
    Observes = "observes {value}",
    StartsLoop = "the loop starts here",
    ClosesLoop = "back in the state after step {value}",

    // Faults.
    InjectsNothing = "injects no fault",
    Crashes = "crashes {object}",
    Restarts = "restarts {object}",
    Loses = "loses {value} to {object}",
    Duplicates = "duplicates {value} to {object}",
    Reorders = "lets {value} to {object} overtake others",
    HoldsBack = "holds back {value} to {object}",
    ReleasesMessage = "releases {value} to {object}",
    Delivers = "delivers {value}, held back before, to {object}",
    /// The peer is the number of messages that this one overtakes.
    DeliversAhead = "delivers {value}, held back before, to {object}, ahead of {peer}",
    /// The value is `write`, or a count such as `3 writes`.
    LosesWrites = "loses the last {value} of {object}",
    TearsWrites = "loses the last {value} of {object}, the first of them torn",
    /// The object is a list of nodes, separated by commas.
    Isolates = "cuts {object} off from the other nodes",
    EndsIsolation = "ends the isolation of {object}",
    HealsPartition = "heals the partition",
    CutsLink = "cuts the link between {object} and {peer}, in both directions",
    CutsOneWay = "cuts the link from {object} to {peer}, in that direction only",
    CutsLinkByScript = "cuts the link between {object} and {peer}",
    CutsOneWayByScript = "cuts the link from {object} to {peer}",
    HealsLink = "heals the link between {object} and {peer}",
    HealsOneWay = "heals the link from {object} to {peer}",
    HoldsLink = "holds the messages from {object} to {peer}",
    ReleasesLink = "releases the messages from {object} to {peer}",
    SetsClock = "sets the clock of {object}",
    SkewsClock = "sets the clock of {object} ahead by {value}",
    DriftsClock = "lets the clock of {object} run fast by {value} ppm",

    // Unchanged tests.
    /// A caller of a generated race begins an operation or a request.
    Begins = "begins {value}",
}

/// Why an operation has not done what the program asked for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Setback {
    /// A channel does not take a message.
    Refused,
    /// A channel has no sender left.
    Closed,
    /// A channel has no message.
    Empty,
    /// Another task holds a lock.
    Busy,
    /// A receiver of a broadcast has missed messages.
    Lagged,
    /// A wait has reached its time limit.
    TimedOut,
    /// A message never reaches its mailbox.
    Lost,
}

impl Verb {
    /// `None` if the operation has succeeded.
    pub fn setback(self) -> Option<Setback> {
        Some(match self {
            Self::CannotSend
            | Self::CannotSendToClosed
            | Self::FindsNoReceiver
            | Self::FindsNoRoom
            | Self::GetsNoPermit
            | Self::GetsNoPermitOfClosed => Setback::Refused,
            Self::SeesEnd | Self::IsDoneWith => Setback::Closed,
            Self::FindsNothing => Setback::Empty,
            Self::CannotAcquire | Self::FailsToLock | Self::CannotLock => Setback::Busy,
            Self::Lags => Setback::Lagged,
            Self::TimesOutOn => Setback::TimedOut,
            Self::SendsInVain => Setback::Lost,
            _ => return None,
        })
    }

    /// Whether the event sends a message, which may never arrive.
    pub fn is_send(self) -> bool {
        matches!(self, Self::Sends | Self::SendsInVain | Self::SendsUnseen)
    }

    /// Whether the event receives a message.
    pub fn is_receipt(self) -> bool {
        matches!(self, Self::Receives | Self::ReceivesOn | Self::ReceivesUnseen)
    }

    /// Whether a message or a watched value gets through.
    pub fn communicates(self) -> bool {
        self.is_receipt() || matches!(self, Self::Sends | Self::SendsUnseen | Self::Changes | Self::SeesChange)
    }

    /// Whether the event tells something to monitors or invariants.
    pub fn is_announcement(self) -> bool {
        matches!(self, Self::Announces | Self::Observes)
    }

    /// Whether the event is a panic.
    pub fn is_panic(self) -> bool {
        matches!(self, Self::Panics | Self::PanicsSilently)
    }

    /// Whether an event with this verb learns something from an `earlier` event on the same object.
    pub fn depends_on(self, earlier: Self) -> bool {
        let writes = || {
            matches!(earlier, Self::Changes | Self::LosesWrites | Self::TearsWrites)
                || matches!(earlier, Self::Writes | Self::WritesUnseen | Self::WritesValue | Self::Overwrites)
        };
        match self {
            Self::Reads | Self::ReadsValue | Self::ReadsStore => writes(),
            Self::SeesChange => earlier == Self::Changes,
            Self::Acquires | Self::CannotAcquire => earlier == Self::Acquires,
            Self::Locks | Self::LocksForReading => earlier == Self::Unlocks,
            Self::FailsToLock | Self::CannotLock => matches!(earlier, Self::Locks | Self::LocksForReading),
            Self::IsNotified | Self::IsWoken => {
                matches!(earlier, Self::Notifies | Self::NotifiesOne | Self::NotifiesAll)
            }
            Self::IsUnparked => earlier == Self::Unparks,
            _ => false,
        }
    }
}
