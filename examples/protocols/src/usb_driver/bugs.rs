//! The seeded bugs of the device's driver.

/// Which bug the driver has.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Bug {
    /// None: the protocol as it should be.
    None,
    /// O2: while it stops the timer, the driver does not defer a further change of the switches.
    NoChangeWhileStopping,
    /// O3: told that it is too late to stop the timer, the driver leaves the expiry for a later state to meet.
    LeavesExpiry,
    /// O4: while it stops the timer, the driver does not expect it to expire.
    NoExpiryWhileStopping,
    /// The driver completes a cancelled request at once, and again if its transfer was done before the abort arrived.
    CompletesOnCancel,
    /// The driver agrees to power down before the transfer under way has ended.
    PowersDownEarly,
    /// On removal the driver empties its queue before it aborts the transfer under way, whose request goes back there.
    PurgesEarly,
}
