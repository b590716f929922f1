//! Tries what watching assumes of std, before it is relied on: std promises neither its backtraces nor the insides of its locks.

use super::{
    caller::{self, Role},
    frames,
};
use std::{cell::Cell, sync::LazyLock};

/// The role of an atomic operation, and the value that it has left.
type Seen = (Role, u64);

thread_local! {
    /// True while the trial runs. The flag needs no destructor, so that hooks can read it while the thread ends.
    static IS_UNDER_WAY: Cell<bool> = const { Cell::new(false) };
    static SEEN: Cell<Vec<Seen>> = const { Cell::new(Vec::new()) };
}

/// The state of a `Once` that has run, if std is as assumed. Only a hook may ask first.
pub(super) fn passed() -> Option<u64> {
    static PASSED: LazyLock<Option<u64>> = LazyLock::new(|| {
        IS_UNDER_WAY.set(true);
        delay_formats::watched::try_std();
        IS_UNDER_WAY.set(false);
        judge(SEEN.take())
    });
    *PASSED
}

/// An atomic operation was performed that is no task's.
pub(super) fn note(value: &dyn Fn() -> u64) {
    if IS_UNDER_WAY.replace(false) {
        let (mut seen, text) = (SEEN.take(), frames::capture());
        seen.push((caller::open_role(caller::near(&frames::parse(&text, &[]))), value()));
        SEEN.set(seen);
        drop(text);
        IS_UNDER_WAY.set(true);
    }
}

/// Each lock has to be seen taken and given back, and its word has to be zero just while it is free.
fn judge(mut seen: Vec<Seen>) -> Option<u64> {
    use Role::{Clone, Drop, Lock, Once, Plain, Poison, Share, Unlock, Unshare};
    let has_poison = seen.iter().any(|(role, _)| *role == Poison);
    seen.retain(|(role, _)| !matches!(role, Plain | Poison));
    let (locks, rest) = seen.split_at_checked(7)?;
    let has_locks =
        matches!(locks, [(Lock, 1), (Unlock, 0), (Lock, 1..), (Unlock, 0), (Share, 0), (Share, 1..), (Unshare, 0)]);
    let [(Clone, 2), (Drop, 1), (Drop, 0), (Drop, 0), (Once, fresh), (Once, done)] = *rest else { return None };
    (has_locks && has_poison && fresh != done).then_some(done)
}

#[cfg(test)]
mod tests {
    use super::{Role::*, *};

    #[test]
    fn any_operation_that_is_not_recognised_fails_the_trial() {
        let roles = [Poison, Lock, Unlock, Lock, Unlock, Share, Share, Unshare, Clone, Drop, Drop, Drop, Once, Once];
        let seen: Vec<Seen> = roles.into_iter().zip([0, 1, 0, 99, 0, 0, 1, 0, 2, 1, 0, 0, 3, 7]).collect();
        assert_eq!(judge(seen.clone()), Some(7));
        for at in 0..seen.len() {
            let mut other = seen.clone();
            other[at].0 = Plain;
            assert_eq!(judge(other), None, "{at}");
        }
    }
}
