//! Controls for a test that `cargo delay test` explores. All but `Node` come from the package `delay-testkit`.

#[cfg(feature = "rt-multi-thread")]
use delay_testkit::__private::call;
#[cfg(feature = "linearizability")]
pub use delay_testkit::linearizability;
pub use delay_testkit::{
    Fault, Observed, Progress, crash_test, drift, end_faults, explore_from_here, faults, invariant, is_explored,
    limit_outages, observe, skew, sometimes,
};

#[cfg(feature = "rt-multi-thread")]
thread_local! {
    /// The test on this thread has called [`Node::share_loopback`] outside the simulator.
    static RUNS_PLAINLY: std::cell::Cell<bool> = const { std::cell::Cell::new(false) };
}

/// A host with a runtime and an IP address of its own. Its name resolves to that address, in upper or lower case.
///
/// The methods script an incident. They take effect at once, and spend no budget of [`faults`]. A change to a link affects what is
/// sent afterwards, and only the test undoes it. The methods that take a second node panic if that is the same node.
#[cfg(feature = "rt-multi-thread")]
#[derive(Debug)]
pub struct Node(String);

#[cfg(feature = "rt-multi-thread")]
impl Node {
    /// Lets all hosts share one loopback interface, so that nodes can keep addresses such as `127.0.0.1:7001`.
    ///
    /// Whatever is sent to a port goes to the node that has bound that port, over a link that can fail. As in one process, two
    /// nodes cannot bind the same address. The test may also bind a listener itself, and pass a copy of it to a node. Such a
    /// listener stays open while its node is down.
    ///
    /// After this call, [`Node::start`] also works under plain `cargo test`. There it runs `main` once, on a runtime of its own,
    /// and returns after the first poll of the future.
    ///
    /// # Panics
    /// If a node has been started before.
    #[track_caller]
    pub fn share_loopback() {
        if is_explored() {
            assert!(call("share loopback", ""), "call `Node::share_loopback` before the first `Node::start`");
        } else {
            RUNS_PLAINLY.set(true);
        }
    }

    /// Calls `main` on a new host and spawns its future there, and again after each crash. Returns once all tasks wait.
    ///
    /// The files, sockets, threads and tasks that `main` creates belong to the node, whether it does so before or in its future.
    ///
    /// # Panics
    /// If the name is taken. Also if the test is not [explored](is_explored), unless it has called [`Node::share_loopback`].
    #[track_caller]
    pub fn start<F>(name: &str, main: impl Fn() -> F + Send + 'static) -> Self
    where
        F: Future<Output = ()> + Send + 'static,
    {
        if is_explored() {
            assert!(call("add node", name), "there is already a node called {name}");
            crate::start::on_host(name.to_owned(), main);
            call("settle", "");
        } else {
            assert!(RUNS_PLAINLY.get(), "nodes exist only under `cargo delay test`, or after `Node::share_loopback`");
            crate::start::plainly(main);
        }
        Self(name.to_owned())
    }

    /// Waits until all tasks wait, crashes the node, and starts it again. A node that is down only starts.
    #[track_caller]
    pub fn restart(&self) {
        assert!(is_explored(), "a node can only be disturbed under `cargo delay test`");
        call("settle", "");
        call("crash", &self.0);
        call("settle", "");
    }

    /// Waits until all tasks wait, and crashes the node. Its connections close, and it stays down until [`restart`](Self::restart).
    #[track_caller]
    pub fn crash(&self) {
        call("settle", "");
        self.script("crash", &[]);
    }

    /// Cuts the node off from all other nodes, including those that start later. The test's own tasks still reach it.
    #[track_caller]
    pub fn isolate(&self) {
        self.script("isolate", &[]);
    }

    /// Undoes [`isolate`](Self::isolate).
    #[track_caller]
    pub fn rejoin(&self) {
        self.script("rejoin", &[]);
    }

    /// Cuts the link between two nodes. Datagrams are lost. TCP retransmits with backoff, until the link heals or TCP gives up.
    #[track_caller]
    pub fn partition(&self, other: &Self) {
        self.script("partition", &[self.peer(other)]);
    }

    /// Cuts only the direction from this node to `to`. See [`Fault::PartialPartition`] for what that does to TCP.
    #[track_caller]
    pub fn partition_one_way(&self, to: &Self) {
        self.script("partition one way", &[self.peer(to)]);
    }

    /// Undoes [`partition`](Self::partition) and [`partition_one_way`](Self::partition_one_way), in both directions.
    #[track_caller]
    pub fn heal(&self, other: &Self) {
        self.script("heal", &[self.peer(other)]);
    }

    /// Holds back the bytes and datagrams that this node sends to `to`. Nothing is lost, and new connections succeed.
    #[track_caller]
    pub fn hold_messages_to(&self, to: &Self) {
        self.script("hold", &[self.peer(to)]);
    }

    /// Undoes [`hold_messages_to`](Self::hold_messages_to), and sends the held messages.
    #[track_caller]
    pub fn release_messages_to(&self, to: &Self) {
        self.script("release", &[self.peer(to)]);
    }

    /// Stops all tasks and threads of the node. Its clock goes on, and its kernel accepts connections and bytes.
    #[track_caller]
    pub fn pause(&self) {
        self.script("pause", &[]);
    }

    /// Undoes [`pause`](Self::pause).
    #[track_caller]
    pub fn resume(&self) {
        self.script("resume", &[]);
    }

    /// Sets the time that each packet takes between two nodes, in both directions. A new connection takes twice that time.
    #[track_caller]
    pub fn set_latency(&self, other: &Self, latency: std::time::Duration) {
        self.script("set latency", &[self.peer(other), &latency.as_nanos().to_string()]);
    }

    #[track_caller]
    fn peer<'a>(&self, other: &'a Self) -> &'a str {
        assert!(self.0 != other.0, "{} has no link to itself", self.0);
        &other.0
    }

    #[track_caller]
    fn script(&self, action: &str, arguments: &[&str]) {
        let text = [&[action, &self.0], arguments].concat().join("\0");
        assert!(is_explored(), "a node can only be disturbed under `cargo delay test`");
        assert!(call("script", &text), "this method needs a cargo-delay that is as new as delay-tokio");
    }
}
