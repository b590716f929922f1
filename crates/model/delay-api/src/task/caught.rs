//! The panic of a task as a `JoinError`, where the test asks for that.

use delay_core::{
    live::{Unwound, context},
    world::op::Hint,
};
use delay_formats::{
    event::Verb,
    panics::{is_bug, text_of},
    settings::Panics,
    site::Site,
    verdict::Violation,
};
use std::{
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    pin::Pin,
    task::{Context, Poll},
    thread,
};

pin_project_lite::pin_project! {
    /// The future of a spawned task.
    pub(super) struct Caught<F> {
        #[pin]
        pub(super) future: F,
        pub(super) panics: Panics,
    }
}

impl<F: Future> Future for Caught<F> {
    type Output = thread::Result<F::Output>;

    #[inline]
    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let this = self.project();
        if *this.panics == Panics::Fail {
            return this.future.poll(cx).map(Ok);
        }
        match catch_unwind(AssertUnwindSafe(|| this.future.poll(cx))) {
            Ok(polled) => polled.map(Ok),
            Err(payload) if payload.is::<Unwound>() || is_bug(&text_of(payload.as_ref())) => resume_unwind(payload),
            Err(payload) => {
                keep(text_of(payload.as_ref()));
                Poll::Ready(Err(payload))
            }
        }
    }
}

/// Keeps the task's panic, which is a failure unless somebody joins the task.
fn keep(message: String) {
    let place = context::take_panic().map(|(_, place)| place);
    context::with(|context| {
        let task = context.world.actor();
        context.hint(Hint::Panicked);
        context.record(Site::caller(), |_| Verb::Panics.with(&*message));
        let process = context.labels.process(&context.world, task);
        context.tasks.unjoined.push((task, Violation::Panic { process, message, place }));
    });
}
