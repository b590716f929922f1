//! A value on its way into a mailbox.

use delay_core::ids::Process;
use delay_formats::{hash::Fingerprint, settings::fault::BudgetId};

/// A value on its way into a mailbox.
pub(crate) struct Parcel<T> {
    /// Invariant: none once it was sent.
    pub(crate) value: Option<T>,
    /// The value's fingerprint, from the first poll on, unless the value is opaque.
    pub(super) content: Option<Fingerprint>,
    /// Which budget its faults are taken from.
    pub(super) budget: BudgetId,
    /// In whose place it is sent, if not in the task's.
    pub(super) by: Option<Process>,
}

impl<T> Parcel<T> {
    pub(crate) fn new(value: T) -> Self {
        Self::under(BudgetId::TEST, None, value)
    }

    pub(crate) fn under(budget: BudgetId, by: Option<Process>, value: T) -> Self {
        Self { value: Some(value), content: None, budget, by }
    }

    /// Moves the value into a parcel with the same budget and sender.
    pub(crate) fn take(&mut self) -> Self {
        Self { value: self.value.take(), ..*self }
    }
}
