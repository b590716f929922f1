//! The plain [cell](super). Each method is one verb of `verb.rs`.

use super::{Cx, Look, verb::Verb};
use crate::world::{assume::aspect::CONTENTS, record::access::Kind};
use std::hash::{Hash, Hasher};

/// A value of an object. Uses of different aspects do not race.
///
/// `write` and `read` are always right. The other verbs promise more, and so spare the search steps; the access test checks the promise.
#[derive(Debug, Default)]
pub struct Var<T, const ASPECT: u8 = CONTENTS>(T);

macro_rules! verbs {
    ($($(#[$doc:meta])* $vis:vis fn $name:ident(&$($mut:ident)?) = $verb:ident;)*) => {$(
        $(#[$doc])*
        #[inline(always)]
        $vis fn $name(&$($mut)? self, cx: &mut Cx<'_>) -> &$($mut)? T {
            cx.report(self, ASPECT, Verb::$verb);
            &$($mut)? self.0
        }
    )*};
}

impl<T, const ASPECT: u8> Var<T, ASPECT> {
    pub const fn new(value: T) -> Self {
        Self(value)
    }

    verbs! {
        pub fn read(&) = Read;
        pub fn write(&mut) = Write;
        /// A change that at most lets an op go on that waits. Two gives must commute.
        pub fn give(&mut) = Give;
        /// A change by an op that has waited until it was possible.
        pub fn take(&mut) = Take;
        /// A change of what the actor holds alone.
        pub fn exclusive(&mut) = Exclusive;
        /// A change that only the actor's own handle sees, or that the op has reported by another verb.
        pub fn own(&mut) = Own;
        /// A change that completes or takes back an op which was reported before.
        pub fn amend(&mut) = Amend;
        /// The actor sees a number that the World does not keep.
        pub fn consult(&) = Consult;
        /// A read that could have been a write.
        pub fn attempt(&) = Try;
        pub(in crate::world) fn notice(&) = Notice;
        pub(in crate::world) fn conflict(&) = Conflict;
        pub(in crate::world) fn commit(&) = Commit;
        pub(in crate::world) fn register(&mut) = Register;
        pub(in crate::world) fn census(&) = Census;
    }

    /// Writes if the value allows it.
    #[inline]
    pub fn write_if(&mut self, cx: &mut Cx<'_>, allows: impl FnOnce(&T) -> bool) -> Result<&mut T, &T> {
        if allows(&self.0) { Ok(self.write(cx)) } else { Err(self.attempt(cx)) }
    }

    /// For readiness and prints.
    #[inline(always)]
    pub fn look(&self, look: &mut Look) -> &T {
        look.at(ASPECT, Kind::Write);
        &self.0
    }

    /// For the engine's bookkeeping, which decides no answer.
    #[inline(always)]
    pub(in crate::world) fn peek(&self) -> &T {
        &self.0
    }

    /// For the other cells, which report by verbs of their own.
    #[inline(always)]
    pub(super) fn open(&mut self) -> &mut T {
        &mut self.0
    }
}

impl<T: Clone, const ASPECT: u8> Clone for Var<T, ASPECT> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }

    #[inline]
    fn clone_from(&mut self, other: &Self) {
        self.0.clone_from(&other.0);
    }
}

impl<T: Hash, const ASPECT: u8> Hash for Var<T, ASPECT> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        #[cfg(test)]
        if super::verb::spy::lists(self, &self.0) {
            return;
        }
        self.0.hash(hasher);
    }
}

/// What no step can tell: who holds a lock, for reports, or the number that ties a message to its value.
#[derive(Clone, Copy, Debug, Default)]
pub struct Unhashed<T>(pub T);

impl<T> Hash for Unhashed<T> {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
