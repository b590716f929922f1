//! Monitors and invariants, which panic at a violation.

use crate::run::Run;
use std::{any::Any, collections::BTreeMap};

type Listener = Box<dyn FnMut(&dyn Any) -> Result<(), String>>;
type Invariant = Box<dyn Fn(&Observed) -> Result<(), String>>;

#[derive(Default)]
pub(crate) struct Specifications {
    monitors: Vec<Listener>,
    invariants: Vec<Invariant>,
    observed: Observed,
}

pub trait Monitor: 'static {
    type Event: 'static;

    fn on(&mut self, event: &Self::Event) -> Result<(), String>;
}

pub fn register(mut monitor: impl Monitor) {
    let listener = move |event: &dyn Any| event.downcast_ref().map_or(Ok(()), |event| monitor.on(event));
    Run::with(|run| run.specifications.monitors.push(Box::new(listener)));
}

pub fn announce(event: impl Any) {
    enforce(|Specifications { monitors, .. }| monitors.iter_mut().try_for_each(|monitor| monitor(&event)));
}

/// The latest value of each key.
#[derive(Default)]
pub struct Observed(BTreeMap<String, Box<dyn Any>>);

impl Observed {
    pub fn under<T: 'static>(&self, prefix: &str) -> impl Iterator<Item = (&str, &T)> {
        self.0.iter().filter_map(move |(key, value)| Some((key.strip_prefix(prefix)?, value.downcast_ref()?)))
    }
}

pub fn invariant(name: &'static str, check: impl Fn(&Observed) -> Result<(), String> + 'static) {
    let named = move |observed: &Observed| check(observed).map_err(|problem| format!("{name}: {problem}"));
    Run::with(|run| run.specifications.invariants.push(Box::new(named)));
}

pub fn observe(key: String, value: impl Any) {
    enforce(|Specifications { invariants, observed, .. }| {
        observed.0.insert(key, Box::new(value));
        invariants.iter().try_for_each(|invariant| invariant(observed))
    });
}

fn enforce(check: impl FnOnce(&mut Specifications) -> Result<(), String>) {
    if let Err(violation) = Run::with(|run| check(&mut run.specifications)) {
        panic!("{violation}");
    }
}
