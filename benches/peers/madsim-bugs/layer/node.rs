//! Nodes and tasks, and their crashes, restarts and pauses, which madsim carries out, and their partitions.
//!
//! A task that the test body spawns gets a node of its own, so that it can pause alone. As in `delay`, such a task
//! never crashes, and reaches both sides of a partition.

use crate::{
    faults::{Fault, Faults},
    run::Run,
};
use madsim::{
    plugin,
    rand::{Rng, seq::IteratorRandom},
    runtime::{Handle, NodeHandle},
    task::{self, NodeId},
    time::{Duration, sleep},
};
use std::future::pending;

struct Member {
    id: NodeId,
    can_crash: bool,
    is_up: bool,
}

pub(crate) struct Nodes {
    handle: Handle,
    /// Runs the tasks that end faults.
    nemesis: NodeHandle,
    /// The first runs the test body.
    members: Vec<Member>,
    /// The members that the program has started as a [`Node`].
    servers: Vec<NodeId>,
    /// During a partition, a bit for each of `servers`, which says on which side it is.
    sides: Option<u32>,
}

impl Nodes {
    pub(crate) fn start<F: Future + 'static>(body: impl Fn() -> F + Send + Sync + 'static) -> Self {
        let handle = Handle::current();
        let id = handle.create_node().init(move || stay_up(body())).build().id();
        let members = vec![Member { id, can_crash: false, is_up: true }];
        Self { nemesis: handle.create_node().build(), handle, members, servers: Vec::new(), sides: None }
    }

    pub(crate) fn kill_all(&self) {
        for id in self.members.iter().map(|member| member.id).chain([self.nemesis.id()]) {
            self.handle.kill(id);
        }
    }

    /// Whether a partition lies between the current node and the other one.
    pub(crate) fn is_cut_off(&self, other: NodeId) -> bool {
        let Some(sides) = self.sides else { return false };
        let side = |id| self.servers.iter().position(|server| *server == id).map(|index| sides >> index & 1);
        side(plugin::node()).zip(side(other)).is_some_and(|(here, there)| here != there)
    }

    fn after(&self, duration: Duration, work: impl FnOnce(&mut Self) + Send + 'static) {
        self.nemesis.spawn(async move {
            sleep(duration).await;
            Run::with(|run| work(&mut run.nodes));
        });
    }
}

pub struct Node;

impl Node {
    pub fn start<F: Future + 'static>(name: &str, first_task: impl Fn() -> F + Send + Sync + 'static) -> Self {
        Self::builder(name).start(first_task)
    }

    pub fn builder(_name: &str) -> Builder {
        Builder { can_crash: true }
    }
}

pub struct Builder {
    can_crash: bool,
}

impl Builder {
    pub fn faults(self, faults: Faults) -> Self {
        assert_eq!(faults, Faults::NONE, "the layer can spare a node, but has no limits for a single node");
        Self { can_crash: false }
    }

    pub fn start<F: Future + 'static>(self, first_task: impl Fn() -> F + Send + Sync + 'static) -> Node {
        let id = Handle::current().create_node().init(move || stay_up(boot(first_task()))).build().id();
        Run::with(|Run { nodes, .. }| {
            nodes.members.push(Member { id, can_crash: self.can_crash, is_up: true });
            nodes.servers.push(id);
        });
        Node
    }
}

pub fn spawn(future: impl Future<Output = ()> + Send + 'static) {
    Run::with(|run| {
        run.count_operation();
        if plugin::node() == run.nodes.members[0].id {
            let node = run.nodes.handle.create_node().build();
            node.spawn(boot(future));
            run.nodes.members.push(Member { id: node.id(), can_crash: false, is_up: true });
        } else {
            task::spawn(future);
        }
    });
}

pub fn spawn_named(_name: &str, future: impl Future<Output = ()> + Send + 'static) {
    spawn(future);
}

/// madsim would stop a node when its first task ends.
async fn stay_up(first_task: impl Future) {
    first_task.await;
    pending().await
}

async fn boot(first_task: impl Future) {
    if let Some(wait) = Run::with(|run| run.plan.happens(|rates| rates.late).then(|| run.plan.duration())) {
        sleep(wait).await;
    }
    first_task.await;
}

/// Counts an operation, and may begin a partition, or crash or pause a node, before it.
pub(crate) async fn fault_point() {
    if Run::with(Run::inject) {
        task::yield_now().await;
    }
}

impl Run {
    /// Returns whether a node has crashed or paused.
    fn inject(&mut self) -> bool {
        self.count_operation();
        if self.nodes.sides.is_none() && self.nodes.servers.len() > 1 && self.plan.injects(Fault::Partition) {
            self.partition();
        }
        if self.nodes.members.iter().any(|member| member.can_crash && member.is_up) && self.plan.injects(Fault::Crash) {
            self.victim(|member| member.can_crash).map(|index| self.crash(index)).is_some()
        } else if self.plan.happens(|rates| rates.pause) {
            self.victim(|_| true).map(|index| self.pause(index)).is_some()
        } else {
            false
        }
    }

    /// Half of the faults hit the node that makes the operation, if they can. The others hit any node.
    fn victim(&mut self, is_eligible: impl Fn(&Member) -> bool) -> Option<usize> {
        let members = &self.nodes.members;
        let eligible = (0..members.len()).filter(|index| members[*index].is_up && is_eligible(&members[*index]));
        let current = plugin::node();
        let own = eligible.clone().find(|index| members[*index].id == current);
        own.filter(|_| self.plan.random.gen_bool(0.5)).or_else(|| eligible.choose(&mut self.plan.random))
    }

    fn crash(&mut self, index: usize) {
        let id = self.nodes.members[index].id;
        self.nodes.members[index].is_up = false;
        self.nodes.handle.kill(id);
        self.disks.lose_power(id, &mut self.plan.random);
        if self.plan.restarts > 0 {
            self.plan.restarts -= 1;
            self.nodes.after(self.plan.duration(), move |nodes| {
                nodes.members[index].is_up = true;
                nodes.handle.restart(id);
            });
        }
    }

    /// Every division into two sides is equally likely, and neither side is empty.
    fn partition(&mut self) {
        self.nodes.sides = Some(self.plan.random.gen_range(1..1 << (self.nodes.servers.len() - 1)));
        self.nodes.after(self.plan.duration(), |nodes| nodes.sides = None);
    }

    fn pause(&mut self, index: usize) {
        let id = self.nodes.members[index].id;
        self.nodes.handle.pause(id);
        self.nodes.after(self.plan.duration(), move |nodes| nodes.handle.resume(id));
    }
}
