//! Invariants over the states of several nodes or tasks. The functions have the same names as those for a `#[delay_test]`.

use crate::{is_explored, simulator::call};
use std::{
    any::{Any, type_name},
    borrow::Cow,
    collections::BTreeMap,
    fmt, mem, process,
    sync::{Mutex, MutexGuard, PoisonError},
};

/// The exit code of a test binary whose test has failed.
const FAILED: i32 = 101;

type Name = Cow<'static, str>;
type Check = Box<dyn Fn(&Observed) -> Result<(), String> + Send>;

trait Value: Any + fmt::Debug + Send {}

impl<T: Any + fmt::Debug + Send> Value for T {}

/// The last value that was passed to [`observe`] under each name.
#[derive(Debug)]
pub struct Observed(BTreeMap<Name, Box<dyn Value>>);

impl Observed {
    /// The value under `name`, if there is one yet.
    ///
    /// # Panics
    /// If the value has another type.
    #[track_caller]
    pub fn get<T: 'static>(&self, name: &str) -> Option<&T> {
        let value = &**self.0.get(name)?;
        let typed = (value as &dyn Any).downcast_ref();
        assert!(typed.is_some(), "{name:?} was observed as {value:?}, which is not a {}", type_name::<T>());
        typed
    }

    /// All values of type `T`, in the order of their names.
    pub fn all<T: 'static>(&self) -> impl Iterator<Item = (&str, &T)> {
        self.0.iter().filter_map(|(name, value)| Some((&**name, (&**value as &dyn Any).downcast_ref()?)))
    }

    /// The values whose names begin with `prefix`, in the order of their names.
    ///
    /// # Panics
    /// If one of those values has another type.
    pub fn under<'a, T: 'static>(&'a self, prefix: &str) -> impl Iterator<Item = (&'a str, &'a T)> {
        let names = self.0.keys().filter(move |name| name.starts_with(prefix));
        names.filter_map(|name| Some((&**name, self.get(name)?)))
    }
}

struct Specification {
    observed: Observed,
    invariants: Vec<(Name, Check)>,
}

/// The simulator runs one test in each process, and resets statics between its executions.
static SPECIFICATION: Mutex<Specification> =
    Mutex::new(Specification { observed: Observed(BTreeMap::new()), invariants: Vec::new() });

fn specification() -> MutexGuard<'static, Specification> {
    SPECIFICATION.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Ends the test when a panic unwinds past it. A server may catch a panic or lose it with its thread, so unwinding is not enough.
struct ExitOnPanic;

impl Drop for ExitOnPanic {
    fn drop(&mut self) {
        process::exit(FAILED);
    }
}

/// Registers an invariant over the values that any node or task passes to [`observe`]. Does nothing under plain `cargo test`.
///
/// `holds` runs after each later call of `observe`. If it returns an error or panics, the test fails at once, even if the
/// caller of `observe` would catch a panic. `holds` should depend only on the observed values, and must not call `observe`.
///
/// ```
/// use delay_testkit::{invariant, observe};
///
/// invariant("one leader in each term", |seen| {
///     let mut terms = std::collections::BTreeSet::new();
///     match seen.under::<u64>("leads/").find(|(_, term)| !terms.insert(**term)) {
///         Some((_, term)) => Err(format!("term {term} has two leaders")),
///         None => Ok(()),
///     }
/// });
/// observe("leads/n1", 3_u64);
/// ```
pub fn invariant(name: impl Into<Name>, holds: impl Fn(&Observed) -> Result<(), String> + Send + 'static) {
    if is_explored() {
        specification().invariants.push((name.into(), Box::new(holds)));
    }
}

/// Publishes a `value` under a `name`, and checks each [`invariant`]. Does nothing under plain `cargo test`.
///
/// All nodes share one set of names, so put the node's name into them. A value stays until the next one under its name, even if
/// its node crashes. Publish values that have to change together as one tuple.
#[track_caller]
pub fn observe<T: fmt::Debug + Send + 'static>(name: impl Into<Name>, value: T) {
    if !is_explored() {
        return;
    }
    let name = name.into();
    if call("wants values", "") {
        call("observe", &format!("{name} = {value:?}"));
    }
    let Specification { observed, invariants } = &mut *specification();
    observed.0.insert(name.clone(), Box::new(value));
    let guard = ExitOnPanic;
    for (invariant, holds) in invariants {
        if let Err(error) = holds(observed) {
            panic!("invariant {invariant} does not hold after {name} = {:?}: {error}", observed.0[&name]);
        }
    }
    mem::forget(guard);
}
