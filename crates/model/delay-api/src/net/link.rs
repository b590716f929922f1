//! Configuring a network: what may happen to which messages.

use super::{Address, Controlled, Delivery, Faults, Inner, Network, Side, outlet::Deployed, script::Script};
use crate::{backend, payload::Payload};
use delay_formats::{settings::fault::Kind, site::Site};
use std::{fmt, sync::Arc};

type Predicate<M> = dyn Fn(Address, Address, &M) -> bool + Send + Sync;

/// Some of the messages of a network, and what may happen to them: with a budget of their own, instead of the test's.
///
/// The first link that matches a message applies, and its predicate must depend only on its arguments. A last
/// `Link::any()` without faults lets all other messages arrive.
///
/// ```
/// use delay::net::{Delivery, Faults, Link, Network};
///
/// let votes = Link::to("coordinator")
///     .when(|_, _, message: &&str| *message == "yes")
///     .faults(Faults::NONE.drop(1));
/// let net = Network::builder(Delivery::Fifo).link(votes).build();
/// # let _ = net;
/// ```
///
/// # Scripts
///
/// The search decides whether and where the faults of a budget happen. A *script*, [`drop_once`](Self::drop_once) or
/// [`hold_until`](Self::hold_until), instead hits the first matching message of every execution, and costs no delay. Use it
/// to reproduce a known incident.
///
/// A message goes to the first matching script that has not had its message yet, so two equal links hit two messages. A
/// script changes nothing for other messages: unless the link also has [`faults`](Self::faults), their budget is that of the
/// other links or of the test. If no message reaches a script in any execution, the test does not pass.
///
/// To cut or hold all messages between nodes for a while, see [scripted partitions](crate::node::Node#scripted-partitions).
///
/// Outside a `#[delay_test]`, links and their scripts have no effect.
pub struct Link<M> {
    from: Option<String>,
    to: Option<String>,
    when: Option<Box<Predicate<M>>>,
    pub(super) faults: Faults,
    pub(super) script: Option<Script<M>>,
}

impl<M> fmt::Debug for Link<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to, when: _, faults, script: _ } = self;
        f.debug_struct("Link").field("from", from).field("to", to).field("faults", faults).finish_non_exhaustive()
    }
}

impl<M> fmt::Display for Link<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to, when, faults: _, script: _ } = self;
        f.write_str("link")?;
        if let Some(from) = from {
            write!(f, " from {from}")?;
        }
        if let Some(to) = to {
            write!(f, " to {to}")?;
        }
        if when.is_some() { f.write_str(" with a predicate") } else { Ok(()) }
    }
}

impl<M> Link<M> {
    /// All messages.
    #[must_use]
    pub fn any() -> Self {
        Self { from: None, to: None, when: None, faults: Faults::NONE, script: None }
    }

    /// What one endpoint sends to another.
    #[must_use]
    pub fn between(from: impl Into<String>, to: impl Into<String>) -> Self {
        Self { from: Some(from.into()), ..Self::to(to) }
    }

    /// What an endpoint sends.
    #[must_use]
    pub fn from(name: impl Into<String>) -> Self {
        Self { from: Some(name.into()), ..Self::any() }
    }

    /// What is sent to an endpoint.
    #[must_use]
    pub fn to(name: impl Into<String>) -> Self {
        Self { to: Some(name.into()), ..Self::any() }
    }

    /// Of these, the messages a predicate holds for. It must be a function of its arguments.
    #[must_use]
    pub fn when(mut self, predicate: impl Fn(Address, Address, &M) -> bool + Send + Sync + 'static) -> Self {
        self.when = Some(Box::new(predicate));
        self
    }

    /// What may happen to them. Without this nothing may.
    ///
    /// # Panics
    /// If nodes are to fail: a link has no nodes.
    #[must_use]
    #[track_caller]
    pub fn faults(mut self, faults: Faults) -> Self {
        assert!(
            faults.left(Kind::PartialPartition) == 0,
            "the search chooses which two nodes a partial partition separates: give partial_partition to the test's faults(..)"
        );
        let of_nodes = Kind::ALL.into_iter().find(|kind| !kind.is_of_messages() && faults.left(*kind) > 0);
        if let Some(kind) = of_nodes {
            panic!("a link cannot {}: give {0} to the test's faults(..), or a node's builder", kind.name());
        }
        self.faults = faults;
        self
    }

    /// Loses the first matching message of every execution. See [scripts](Self#scripts).
    ///
    /// ```
    /// use delay::net::{Delivery, Link, Network};
    ///
    /// let commit = Link::to("replica").when(|_, _, message: &&str| *message == "commit");
    /// let net = Network::builder(Delivery::PerSender).link(commit.drop_once()).build();
    /// # let _ = net;
    /// ```
    ///
    /// # Panics
    /// If the link has a script already.
    #[must_use]
    #[track_caller]
    pub fn drop_once(self) -> Self {
        self.scripted(Script::drop_once(Site::caller()))
    }

    /// Holds the first matching message of every execution back until `condition` completes. See [scripts](Self#scripts).
    ///
    /// ```
    /// use delay::{
    ///     net::{Delivery, Link, Network},
    ///     sync::watch,
    /// };
    ///
    /// let (term, mut current) = watch::channel(1);
    /// let stale_vote = Link::<&str>::between("follower", "leader").hold_until(async move {
    ///     current.wait_for(|term| *term > 1).await.expect("the sender is kept");
    /// });
    /// let net = Network::builder(Delivery::PerSender).link(stale_vote).build();
    /// # let _ = (net, term);
    /// ```
    ///
    /// The condition is first polled once the message is held, so `async { sleep(time).await }` holds the message for that time.
    /// The condition runs in a task named `script`, which [`Builder::build`] spawns and which is scheduled like any other. Wait for
    /// something that stays true, and build the network outside any node.
    ///
    /// Later messages overtake the held one, and no crash or partition loses it meanwhile. At its release it is sent anew
    /// in the name of its endpoint, so it is lost if its receiver is down then.
    ///
    /// If no execution releases the message, the test is `OPEN`. If only some end without the release, the result says so.
    ///
    /// # Panics
    /// If the link has a script already.
    #[must_use]
    #[track_caller]
    pub fn hold_until(self, condition: impl Future<Output = ()> + Send + 'static) -> Self
    where
        M: 'static,
    {
        self.scripted(Script::hold_until(condition, Site::caller()))
    }

    #[track_caller]
    fn scripted(self, script: Script<M>) -> Self {
        assert!(self.script.is_none(), "the {self} has a script already: add another link for another message");
        Self { script: Some(script), ..self }
    }

    /// Whether it speaks of a message.
    #[cfg_attr(not(feature = "controlled"), expect(dead_code, reason = "nothing goes wrong that is not real"))]
    pub(super) fn matches(&self, from: Address, to: Address, message: &M) -> bool {
        let is = |name: &Option<String>, address: Address| name.as_ref().is_none_or(|name| *name == address.name());
        is(&self.from, from) && is(&self.to, to) && self.when.as_ref().is_none_or(|when| when(from, to, message))
    }
}

/// Configures a network before it is made.
pub struct Builder<M> {
    pub(super) delivery: Delivery,
    pub(super) payload: Payload<M>,
    pub(super) links: Vec<Link<M>>,
}

impl<M> fmt::Debug for Builder<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Builder").field("delivery", &self.delivery).field("links", &self.links).finish_non_exhaustive()
    }
}

impl<M> Builder<M> {
    /// What the engine may know of the messages.
    #[must_use]
    pub fn payload(mut self, payload: Payload<M>) -> Self {
        self.payload = payload;
        self
    }

    /// What may happen to some of the messages. The first link that matches a message decides.
    #[must_use]
    pub fn link(mut self, link: Link<M>) -> Self {
        self.links.push(link);
        self
    }

    /// Makes the network.
    ///
    /// # Panics
    /// If a link duplicates messages that cannot be copied, or lets messages overtake each other that have no order.
    #[track_caller]
    pub fn build(self) -> Network<M> {
        let Self { delivery, payload, links } = self;
        for link in &links {
            assert!(
                link.faults.left(Kind::Duplicate) == 0 || payload.copies(),
                "a link duplicates messages that cannot be copied: give the network a payload with `.cloned()`"
            );
            assert!(
                link.faults.left(Kind::Reorder) == 0 || delivery != Delivery::Unordered,
                "a link reorders messages of an unordered network: they arrive in any order already"
            );
        }
        let side = if backend::is_controlled() {
            Side::Controlled(Controlled::new(delivery, payload, links))
        } else {
            Side::Tokio(Deployed::default())
        };
        Network { inner: Arc::new(Inner { delivery, side }) }
    }
}
