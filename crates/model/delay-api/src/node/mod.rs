//! Nodes: groups of tasks that crash and restart together, like one machine. A crash loses whatever the node has not stored.
//!
//! A node is started with a closure that makes its first task. Tasks that are spawned on a node belong to it. When it crashes
//! all of them are dropped at once; when it starts again the closure is called again.
//!
//! Outside a controlled execution a node is a part of the operating system's process: its tasks run on tokio, and a crash, which only the
//! program itself can cause, aborts them all. Nothing that was written to a store is lost by that.
//!
//! Let a node bind its endpoints before it does anything else. A message that is sent after a restart but before the bind arrives in a
//! test, and is lost in production. If a node crashes before its first bind, the reverse happens: production delivers the messages sent so
//! far, while the test loses them, and clients see their connections break at the next bind.

// Read this file first, then `controlled.rs` for nodes in a test and `on_tokio.rs` for nodes outside one.

#[cfg_attr(not(feature = "controlled"), path = "../plain/node.rs")]
mod controlled;
mod on_tokio;

use super::backend::{self, Side};
use controlled::{Changing, Controlled, Downing};
pub use delay_formats::settings::fault::Mail;
use delay_formats::{
    settings::fault::{Faults, Kind},
    site::Site,
};
use on_tokio::OnTokio;
pub(crate) use on_tokio::here;
use std::{
    borrow::Cow,
    fmt,
    future::Future,
    pin::Pin,
    sync::Arc,
    task::{self, Poll},
};

/// A wait on tokio.
type Pending = Pin<Box<dyn Future<Output = ()> + Send + Sync>>;

/// A node. Dropping this handle leaves the node running.
///
/// Outside a controlled execution its tasks run on tokio: those that its tasks spawn by `delay::task` are its own too. A crash aborts them
/// all and completes when they are gone; what is in the middle of a poll on another thread runs on to its next `await`.
///
/// ```
/// use delay::{
///     net::{Delivery, Network},
///     node::Node,
/// };
/// async fn body() {
///     let net = Network::<u32>::new(Delivery::Fifo);
///     let network = net.clone();
///     let server = Node::start("server", move || {
///         let network = network.clone();
///         async move {
///             let mut inbox = network.endpoint("server");
///             loop {
///                 let request = inbox.recv().await;
///                 let _ = inbox.send(request.from, request.message + 1).await;
///             }
///         }
///     });
///     server.crash().await;
///     server.restart().await;
///     assert!(server.is_up());
/// }
/// ```
///
/// # Scripted partitions
///
/// A test can cut or hold the links between nodes, to reproduce a known incident:
///
/// | call | what happens to messages | until |
/// |---|---|---|
/// | [`isolate`](Self::isolate) | Those between this node and any other are lost. | [`rejoin`](Self::rejoin) |
/// | [`partition`](Self::partition) | Those between two nodes are lost. | [`heal`](Self::heal) |
/// | [`partition_one_way`](Self::partition_one_way) | Those from this node to the other are lost. | [`heal`](Self::heal) |
/// | [`hold_messages_to`](Self::hold_messages_to) | Those from this node to the other wait, in order. | [`release_messages_to`](Self::release_messages_to) |
///
/// ```
/// use delay::{
///     node::Node,
///     time::{Duration, sleep},
/// };
/// async fn lose_the_leader_for_a_while(leader: &Node) {
///     leader.isolate().await;
///     sleep(Duration::from_secs(10)).await;
///     leader.rejoin().await;
/// }
/// ```
///
/// Each call is a scheduling point, and applies to the messages that are sent after it on any [`Network`](crate::net::Network).
/// A call uses up none of the test's `faults`. Its effect lasts, also across crashes, until the test makes the call in the last
/// column: the search never heals it. A call that changes nothing is allowed.
///
/// A message counts as sent from the node of the task that sends it, and to the node that has bound its endpoint. So these calls
/// do not affect tasks outside any node, or messages to a name that was never bound. A cut breaks
/// [connections](crate::net::Endpoint::disconnected), and a hold does not.
///
/// Outside a `#[delay_test]`, these calls have no effect, like the scripts of a [`Link`](crate::net::Link).
#[derive(Clone)]
pub struct Node {
    inner: Side<Controlled, Arc<OnTokio>>,
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node").finish_non_exhaustive()
    }
}

impl Node {
    /// Starts a node. `init` is its first task, now and after each restart.
    #[track_caller]
    pub fn start<F, Fut>(name: impl Into<Cow<'static, str>>, init: F) -> Self
    where
        F: Fn() -> Fut + Send + Sync + 'static,
        Fut: Future<Output = ()> + Send + 'static,
    {
        Self::builder(name).start(init)
    }

    /// Configures a node before it is started.
    pub fn builder(name: impl Into<Cow<'static, str>>) -> Builder {
        Builder { name: name.into(), mail: Mail::default(), faults: None }
    }

    /// Whether it is up. An observation.
    #[track_caller]
    pub fn is_up(&self) -> bool {
        match &self.inner {
            Side::Controlled(node) => node.is_up(),
            Side::Tokio(node) => node.is_up(),
        }
    }

    /// Waits until it is down: what a perfect failure detector sees.
    #[track_caller]
    pub fn down(&self) -> Down {
        let inner = match &self.inner {
            Side::Controlled(node) => Side::Controlled(node.down(Site::caller())),
            Side::Tokio(node) => Side::Tokio(Box::pin(Arc::clone(node).down()) as Pending),
        };
        Down { inner }
    }

    /// Crashes the node: a scheduling point. Without effect while it is down. Costs no budget: the test says so itself.
    #[track_caller]
    pub fn crash(&self) -> Change {
        let inner = match &self.inner {
            Side::Controlled(node) => Side::Controlled(node.crash(Site::caller())),
            Side::Tokio(node) => Side::Tokio(Box::pin(Arc::clone(node).crash()) as Pending),
        };
        Change { inner }
    }

    /// Starts the node again: a scheduling point. Without effect while it is up.
    #[track_caller]
    pub fn restart(&self) -> Change {
        let inner = match &self.inner {
            Side::Controlled(node) => Side::Controlled(node.restart(Site::caller())),
            Side::Tokio(node) => Side::Tokio(Box::pin(Arc::clone(node).restart()) as Pending),
        };
        Change { inner }
    }

    /// Cuts the node off from all other nodes, including those that start later. See [scripted partitions](Self#scripted-partitions).
    #[track_caller]
    pub fn isolate(&self) -> Change {
        self.change_links(LinkChange::Isolate)
    }

    /// Undoes [`isolate`](Self::isolate). Links that were cut by [`partition`](Self::partition) stay cut.
    #[track_caller]
    pub fn rejoin(&self) -> Change {
        self.change_links(LinkChange::Rejoin)
    }

    /// Cuts the link between two nodes, in both directions. See [scripted partitions](Self#scripted-partitions).
    ///
    /// # Panics
    /// In a test, if `other` is this node.
    #[track_caller]
    pub fn partition(&self, other: &Self) -> Change {
        self.change_links(LinkChange::Cut(other))
    }

    /// Like [`partition`](Self::partition), but only the messages from this node to `to` are lost.
    #[track_caller]
    pub fn partition_one_way(&self, to: &Self) -> Change {
        self.change_links(LinkChange::CutOneWay(to))
    }

    /// Undoes [`partition`](Self::partition) and [`partition_one_way`](Self::partition_one_way) between two nodes, in both directions.
    #[track_caller]
    pub fn heal(&self, other: &Self) -> Change {
        self.change_links(LinkChange::Heal(other))
    }

    /// Holds back all messages from this node to `to`, until they are [released](Self::release_messages_to). The other direction
    /// is not affected. See [scripted partitions](Self#scripted-partitions).
    ///
    /// A held message outlives a crash of its sender, and a cut that comes after it was sent. A crash of `to` loses it, unless
    /// that node has [`Mail::Kept`]. The test's `faults` can still hit it. But in a program that calls `try_recv`, the fate of a message
    /// is decided when it is sent, and the only fault that can hit a held message is `drop`.
    ///
    /// # Panics
    /// In a test, if `to` is this node.
    #[track_caller]
    pub fn hold_messages_to(&self, to: &Self) -> Change {
        self.change_links(LinkChange::Hold(to))
    }

    /// Undoes [`hold_messages_to`](Self::hold_messages_to). The held messages arrive at once, in the order in which they were sent
    /// and before any that are sent later. The network's [`Delivery`](crate::net::Delivery) then decides in which order they can be received.
    #[track_caller]
    pub fn release_messages_to(&self, to: &Self) -> Change {
        self.change_links(LinkChange::Release(to))
    }

    #[track_caller]
    fn change_links(&self, change: LinkChange<'_>) -> Change {
        let inner = match &self.inner {
            Side::Controlled(node) => Side::Controlled(node.change_links(change, Site::caller())),
            Side::Tokio(_) => Side::Tokio(Box::pin(std::future::ready(())) as Pending),
        };
        Change { inner }
    }
}

/// What a test does to the links of a node, with the node at the other end.
#[derive(Clone, Copy)]
#[cfg_attr(not(feature = "controlled"), expect(dead_code, reason = "links change only in a test"))]
enum LinkChange<'n> {
    Isolate,
    Rejoin,
    Cut(&'n Node),
    CutOneWay(&'n Node),
    Heal(&'n Node),
    Hold(&'n Node),
    Release(&'n Node),
}

/// Configures a node before it is started.
#[derive(Debug, Clone)]
pub struct Builder {
    name: Cow<'static, str>,
    mail: Mail,
    faults: Option<Faults>,
}

impl Builder {
    /// What becomes of messages to it while it is down.
    #[must_use]
    pub fn mail(mut self, mail: Mail) -> Self {
        self.mail = mail;
        self
    }

    /// How often it may crash and restart: a budget of its own, instead of the test's. `Faults::NONE` spares it.
    ///
    /// # Panics
    /// If messages are to fail, or the network: that is for a `net::Link`, or for the test's faults. If it may restart and not
    /// crash.
    #[must_use]
    #[track_caller]
    pub fn faults(mut self, faults: Faults) -> Self {
        let mut others = Kind::ALL.into_iter().filter(|kind| !matches!(kind, Kind::Crash | Kind::Restart));
        if let Some(kind) = others.find(|kind| faults.left(*kind) > 0) {
            panic!("a node can only crash and restart: give {} to the test's faults(..), or to a link", kind.name());
        }
        assert!(
            faults.left(Kind::Restart) == 0 || faults.left(Kind::Crash) > 0,
            "a restart needs a crash: add crash(1)"
        );
        self.faults = Some(faults);
        self
    }

    /// Starts the node. `init` is its first task, now and after each restart.
    ///
    /// # Panics
    /// If there is a node with this name.
    #[track_caller]
    pub fn start<F, Fut>(self, init: F) -> Node
    where
        F: Fn() -> Fut + Send + Sync + 'static,
        Fut: Future<Output = ()> + Send + 'static,
    {
        let Self { name, mail, faults } = self;
        let inner = if backend::is_controlled() {
            Side::Controlled(Controlled::start(name, mail, faults, init, Site::caller()))
        } else {
            Side::Tokio(OnTokio::start(name.into_owned(), mail, Box::new(move || Box::pin(init()))))
        };
        Node { inner }
    }
}

/// Future of [`Node::crash`], [`Node::restart`], and the calls that change the links of a node.
#[must_use = "futures do nothing unless awaited"]
pub struct Change {
    inner: Side<Changing, Pending>,
}

impl fmt::Debug for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Change").finish_non_exhaustive()
    }
}

impl Future for Change {
    type Output = ();

    fn poll(self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<()> {
        match &mut self.get_mut().inner {
            Side::Controlled(change) => change.poll(cx),
            Side::Tokio(change) => change.as_mut().poll(cx),
        }
    }
}

/// Future of [`Node::down`].
#[must_use = "futures do nothing unless awaited"]
pub struct Down {
    inner: Side<Downing, Pending>,
}

impl fmt::Debug for Down {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Down").finish_non_exhaustive()
    }
}

impl Future for Down {
    type Output = ();

    fn poll(self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<()> {
        match &mut self.get_mut().inner {
            Side::Controlled(down) => down.poll(cx),
            Side::Tokio(down) => down.as_mut().poll(cx),
        }
    }
}
