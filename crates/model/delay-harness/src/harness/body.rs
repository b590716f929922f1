//! A test body: what it may return, and the wrappers in which the engine runs it.

use delay_core::live::{
    Body, Effort, Make,
    context::{self, TaskFuture},
    sometimes,
};
use delay_formats::coverage::Conditions;
use std::{
    any::type_name,
    fmt::Debug,
    sync::{Mutex, PoisonError},
};

/// What a test body may return: nothing, or a `Result` whose error is the violation.
#[diagnostic::on_unimplemented(
    message = "a delay test must return `()` or a `Result<(), E>` with `E: Debug`",
    label = "this cannot tell success from failure"
)]
pub trait Outcome {
    /// Success, or the error in words.
    ///
    /// # Errors
    /// The body's own.
    fn outcome(self) -> Result<(), String>;
}

impl Outcome for () {
    fn outcome(self) -> Result<(), String> {
        Ok(())
    }
}

impl<E: Debug> Outcome for Result<(), E> {
    fn outcome(self) -> Result<(), String> {
        self.map_err(|error| format!("{error:?}"))
    }
}

/// A user's body as the engine holds it: whatever it returns is success or an error in words.
#[derive(Debug)]
pub struct Erased<'b, F>(pub &'b F);

impl<'b, F, Fut> Make<'b> for Erased<'b, F>
where
    F: Fn() -> Fut + Send + Sync,
    Fut: Future + 'b,
    Fut::Output: Outcome,
{
    fn make(&self) -> TaskFuture<'b> {
        // Called inside the first poll, where it may panic, block or ask about inputs.
        let body = self.0;
        Box::pin(async move { context::returned(body().await.outcome()) })
    }

    fn conditions(&self) -> Conditions {
        // All closures of a function have the same name, so the lines of one cannot be told from those of another.
        let function = type_name::<F>();
        if function.contains('{') { Conditions::default() } else { sometimes::written_in(function) }
    }
}

/// A body that sums the work spent on it, and merges the `sometimes!` conditions of all its executions.
pub(super) struct Counted<'b> {
    body: &'b Body<'b>,
    effort: Mutex<Effort>,
    conditions: Mutex<Conditions>,
}

impl<'b> Counted<'b> {
    pub(super) fn new(body: &'b Body<'b>) -> Self {
        Self { body, effort: Mutex::default(), conditions: Mutex::new(body.conditions()) }
    }

    pub(super) fn effort(&self) -> Effort {
        *self.effort.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<'a, 'b: 'a> Make<'a> for Counted<'b> {
    fn make(&self) -> TaskFuture<'a> {
        self.body.make()
    }

    fn count(&self, Effort { executions, steps, states }: Effort) {
        self.body.count(Effort { executions, steps, states });
        let mut sum = self.effort.lock().unwrap_or_else(PoisonError::into_inner);
        sum.executions += executions;
        sum.steps += steps;
        sum.states += states;
    }

    fn note_conditions(&self, conditions: &Conditions) {
        self.conditions.lock().unwrap_or_else(PoisonError::into_inner).add(conditions);
    }

    fn conditions(&self) -> Conditions {
        self.conditions.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
