//! The engine calls the user's `Debug`, and a symbolic value in it has to know what for.

use super::context;

/// What a text is made for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Purpose {
    /// Only recorded executions make it, so it must decide nothing about inputs.
    Trace,
    /// The text stands for the value in a state, so it must not abridge an expression.
    State,
}

#[cfg(feature = "inputs")]
pub fn text_for(purpose: Purpose, text: impl FnOnce() -> String) -> String {
    struct Restore(Option<Purpose>);

    impl Drop for Restore {
        fn drop(&mut self) {
            context::with(|context| context.inputs.showing = self.0);
        }
    }

    let _before = context::with(|context| context.inputs.showing.replace(purpose)).map(Restore);
    unwatched(text)
}

#[cfg(not(feature = "inputs"))]
pub fn text_for(_: Purpose, text: impl FnOnce() -> String) -> String {
    unwatched(text)
}

/// Runs code that only some executions run. What the code does to memory is no op.
pub(super) fn unwatched<R>(f: impl FnOnce() -> R) -> R {
    let before = set_showing(true);
    let result = f();
    set_showing(before);
    result
}

fn set_showing(is_showing: bool) -> bool {
    context::with(|context| std::mem::replace(&mut context.polling.is_showing, is_showing)) == Some(true)
}
