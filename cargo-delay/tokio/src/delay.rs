//! Controls for a test that `cargo delay test` explores. All but `Node` come from the package `delay-testkit`.

#[cfg(feature = "rt-multi-thread")]
use delay_testkit::__private::call;
#[cfg(feature = "linearizability")]
pub use delay_testkit::linearizability;
pub use delay_testkit::{Fault, Progress, crash_test, explore_from_here, faults, is_explored, sometimes};

/// A host with a runtime and an IP address of its own. Its name resolves to that address.
#[cfg(feature = "rt-multi-thread")]
#[derive(Debug)]
pub struct Node(String);

#[cfg(feature = "rt-multi-thread")]
impl Node {
    /// Runs `main` on a new host, and again after each crash. Returns once all tasks wait.
    ///
    /// # Panics
    /// If the name is taken, or the test is not [explored](is_explored).
    #[track_caller]
    pub fn start<F>(name: &str, main: impl Fn() -> F + Send + 'static) -> Self
    where
        F: Future<Output = ()> + Send + 'static,
    {
        assert!(is_explored(), "nodes exist only under `cargo delay test`");
        assert!(call("add node", name), "there is already a node called {name}");
        let node = name.to_owned();
        std::thread::spawn(move || {
            loop {
                let (name, main) = (node.clone(), main());
                std::thread::spawn(move || {
                    call("enter node", &name);
                    let runtime = tokio::runtime::Runtime::new().expect("a runtime starts");
                    runtime.spawn(main);
                    // It runs until the node crashes or the test ends.
                    std::mem::forget(runtime);
                });
                call("await crash", &node);
            }
        });
        call("settle", "");
        Self(name.to_owned())
    }

    /// Waits until all tasks wait, crashes the node, and starts it again.
    pub fn restart(&self) {
        call("settle", "");
        call("crash", &self.0);
        call("settle", "");
    }
}
