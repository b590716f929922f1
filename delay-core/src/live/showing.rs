//! The engine calls the user's `Debug`, and a symbolic value in it has to know what for.

/// What a text is made for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Purpose {
    /// Only recorded executions make it, so it must decide nothing about inputs.
    Trace,
    /// It stands for the value in a state, so it must not abridge an expression.
    State,
}

#[cfg(feature = "inputs")]
pub fn text_for(purpose: Purpose, text: impl FnOnce() -> String) -> String {
    use crate::live::context;

    struct Restore(Option<Purpose>);

    impl Drop for Restore {
        fn drop(&mut self) {
            context::with(|context| context.inputs.showing = self.0);
        }
    }

    let _before = context::with(|context| context.inputs.showing.replace(purpose)).map(Restore);
    super::memory::unwatched(text)
}

#[cfg(not(feature = "inputs"))]
pub fn text_for(_: Purpose, text: impl FnOnce() -> String) -> String {
    super::memory::unwatched(text)
}
