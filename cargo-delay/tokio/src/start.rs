//! Runs the closure of a `Node`, on a simulated host or in a plain test.

use delay_testkit::__private::call;
use std::{
    future::{pending, poll_fn},
    mem,
    panic::{self, AssertUnwindSafe},
    pin::pin,
    sync::{Arc, mpsc},
    thread,
};
use tokio::runtime::{Handle, Runtime};

fn new_runtime() -> Runtime {
    Runtime::new().expect("a runtime starts")
}

/// The closure of a node, which a new thread calls after each crash. A mutex would stay locked if the node crashed during the call.
struct Main<M>(M);

// SAFETY: one thread calls the closure at each start of the node, and the simulator never runs a crashed thread again.
#[expect(unsafe_code, reason = "see above")]
unsafe impl<M: Send> Sync for Main<M> {}

/// Runs `main` on the simulated host `name`, and again after each crash.
pub(crate) fn on_host<F>(name: String, main: impl Fn() -> F + Send + 'static)
where
    F: Future<Output = ()> + Send + 'static,
{
    let main = Arc::new(Main(main));
    thread::spawn(move || {
        loop {
            let (node, main) = (name.clone(), Arc::clone(&main));
            thread::spawn(move || {
                call("enter node", &node);
                let runtime = new_runtime();
                let context = runtime.enter();
                let future = panic::catch_unwind(AssertUnwindSafe(|| (main.0)()));
                drop(context);
                match future {
                    Ok(future) => drop(runtime.spawn(future)),
                    // Nobody joins this thread, so its panic would go unnoticed.
                    Err(_) => std::process::exit(101),
                }
                // The runtime runs until the node crashes or the test ends.
                mem::forget(runtime);
            });
            call("await crash", &name);
        }
    });
}

/// A runtime that a task can drop.
struct Background(Option<Runtime>);

impl Drop for Background {
    fn drop(&mut self) {
        self.0.take().into_iter().for_each(Runtime::shutdown_background);
    }
}

/// Runs `main` once on a real runtime, which ends with the test's runtime. Returns after the first poll of its future, by which
/// time most servers have bound their ports.
pub(crate) fn plainly<F>(main: impl Fn() -> F + Send + 'static)
where
    F: Future<Output = ()> + Send + 'static,
{
    let (runtime, (polled, first_poll)) = (new_runtime(), mpsc::channel::<()>());
    let (handle, runtime) = (runtime.handle().clone(), Background(Some(runtime)));
    let starter = thread::spawn(move || {
        let _context = handle.enter();
        let (future, mut polled) = (main(), Some(polled));
        handle.spawn(async move {
            // The closure may own things that the server needs.
            let (mut future, _main) = (pin!(future), main);
            let poll_and_tell = |context: &mut std::task::Context<'_>| (future.as_mut().poll(context), polled.take()).0;
            poll_fn(poll_and_tell).await;
            pending::<()>().await;
        });
    });
    if let Err(panic) = starter.join() {
        panic::resume_unwind(panic);
    }
    // This returns when the sender is dropped.
    _ = first_poll.recv();
    match Handle::try_current() {
        Ok(test) => drop(test.spawn(async move {
            let _runtime = runtime;
            pending::<()>().await;
        })),
        Err(_) => mem::forget(runtime),
    }
}
