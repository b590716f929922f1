//! Nodes and tasks, and their crashes, restarts and pauses, which madsim carries out.
//!
//! A task that the test body spawns gets a node of its own, so that it can pause alone. It never crashes.

use crate::run::Run;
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
}

impl Nodes {
    pub(crate) fn start<F: Future + 'static>(body: impl Fn() -> F + Send + Sync + 'static) -> Self {
        let handle = Handle::current();
        let id = handle.create_node().init(move || stay_up(body())).build().id();
        let members = vec![Member { id, can_crash: false, is_up: true }];
        Self { nemesis: handle.create_node().build(), handle, members }
    }

    pub(crate) fn kill_all(&self) {
        for id in self.members.iter().map(|member| member.id).chain([self.nemesis.id()]) {
            self.handle.kill(id);
        }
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
    pub fn start<F: Future + 'static>(_name: &str, first_task: impl Fn() -> F + Send + Sync + 'static) -> Self {
        let node = Handle::current().create_node().init(move || stay_up(boot(first_task()))).build();
        Run::with(|run| run.nodes.members.push(Member { id: node.id(), can_crash: true, is_up: true }));
        Self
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

/// Counts an operation, and may crash or pause a node before it.
pub(crate) async fn fault_point() {
    if Run::with(Run::inject) {
        task::yield_now().await;
    }
}

impl Run {
    /// Returns whether there was a fault.
    fn inject(&mut self) -> bool {
        self.count_operation();
        if self.plan.crashes > 0 && self.plan.happens(|rates| rates.crash) {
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
        self.plan.crashes -= 1;
        self.nodes.members[index].is_up = false;
        self.nodes.handle.kill(id);
        self.disks.lose_power(id, &mut self.plan.random);
        if self.plan.restarts {
            self.nodes.after(self.plan.duration(), move |nodes| {
                nodes.members[index].is_up = true;
                nodes.handle.restart(id);
            });
        }
    }

    fn pause(&mut self, index: usize) {
        let id = self.nodes.members[index].id;
        self.nodes.handle.pause(id);
        self.nodes.after(self.plan.duration(), move |nodes| nodes.handle.resume(id));
    }
}
