//! The macro `bug!`, which panics on an internal error of `delay`, and a function that extracts the message of any panic.

use std::any::Any;

/// Stops with a message that asks for a report: an invariant of the engine itself does not hold.
#[macro_export]
#[doc(hidden)]
macro_rules! bug {
    ($($arg:tt)*) => {
        panic!("[delay internal bug] {} (please report this with the program that shows it)", format_args!($($arg)*))
    };
}

/// Whether the message of a panic is that of [`bug!`].
pub fn is_bug(message: &str) -> bool {
    message.contains("[delay internal bug]")
}

/// The text of a panic's payload.
pub fn text_of(payload: &(dyn Any + Send)) -> String {
    if let Some(text) = payload.downcast_ref::<&str>() {
        (*text).to_owned()
    } else if let Some(text) = payload.downcast_ref::<String>() {
        text.clone()
    } else {
        "a panic without text".to_owned()
    }
}
