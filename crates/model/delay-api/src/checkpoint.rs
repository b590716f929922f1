//! `checkpoint`: a task declares all the state that its further behaviour depends on, so that the search can merge equal states.

use super::backend;
use std::hash::{Hash, Hasher};

/// From here on, what this task does depends only on `state` (and on what it sees from now on).
///
/// Without it, a task is told apart by everything it has seen since it was spawned. With it, all the histories that
/// lead to the same state at the same place count as one, and far fewer states have to be visited. Call it where a
/// server's loop begins, with everything the loop carries from one turn to the next: the searches check this promise
/// by sampling, and a forgotten loop counter is the likeliest mistake.
///
/// Outside a controlled execution it does nothing.
///
/// # Panics
/// If another op of the task is pending: an unfinished branch of a `join!`, a timer or receiver that was polled and
/// kept. What it waits for is part of its state too, and nothing here names it.
///
/// ```
/// use delay::{checkpoint, sync::mpsc};
/// async fn counter(mut requests: mpsc::Receiver<u64>) {
///     let mut total = 0;
///     loop {
///         checkpoint(&total);
///         match requests.recv().await {
///             Some(n) => total += n,
///             None => return,
///         }
///     }
/// }
/// ```
#[track_caller]
pub fn checkpoint<S: Hash + ?Sized>(state: &S) {
    checkpoint_with(|mut hasher| state.hash(&mut hasher));
}

/// As [`checkpoint`], for state that is not `Hash`: the closure writes down what matters.
///
/// ```
/// use delay::checkpoint_with;
/// fn turn(temperature: f64) {
///     checkpoint_with(|hasher| hasher.write_u64(temperature.to_bits()));
/// }
/// ```
#[track_caller]
pub fn checkpoint_with(state: impl FnOnce(&mut dyn Hasher)) {
    assert!(
        backend::checkpoint(state),
        "checkpoint while another operation of this task is pending (another branch of a join!, a timer or receiver that was polled and kept): its state is not in the checkpoint; call checkpoint where nothing else is in flight"
    );
}
