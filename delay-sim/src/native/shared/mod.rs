//! What both engines have at the border with the compiler. The command also compiles this folder into the model's hooks
//! (`cargo-delay/src/model/watch/hooks.rs`), so it uses nothing but `core` and its parent's `on_atomic`.

pub(crate) mod stack;
pub(crate) mod tsan;
