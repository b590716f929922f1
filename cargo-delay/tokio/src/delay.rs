//! Controls for a test that `cargo delay test` explores. All but `Node` come from the package `delay-testkit`.

#[cfg(feature = "rt-multi-thread")]
use delay_testkit::__private::call;
#[cfg(feature = "linearizability")]
pub use delay_testkit::linearizability;
pub use delay_testkit::{
    Fault, Progress, crash_test, explore_from_here, faults, is_explored, limit_outages, sometimes,
};

/// A host with a runtime and an IP address of its own. Its name resolves to that address.
///
/// The methods script an incident. They take effect at once, and spend no budget of [`faults`]. A change to a link affects what is
/// sent afterwards, and the search never undoes it. The methods that take a second node panic if that is the same node.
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

    /// Waits until all tasks wait, crashes the node, and starts it again. A node that is down only starts.
    pub fn restart(&self) {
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

    /// Cuts the link between two nodes. Datagrams are lost, while the bytes of connections wait until the link heals.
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
        assert!(call("script", &text), "this method needs a cargo-delay that is as new as delay-tokio");
    }
}
