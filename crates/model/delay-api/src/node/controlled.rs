//! Nodes under test: the World has them, and a search may crash them.

use super::{LinkChange, Node};
use crate::backend::{self, Side};
use delay_core::{
    ids::Process,
    live::{
        context::{self, Context, Init, TaskFuture},
        leaf::Leaf,
        point,
    },
    world::op::{LinkOp, NodeOp, Op, OwnOp},
};
use delay_formats::{
    event::Verb,
    settings::{
        fault::{BudgetId, Faults, Mail},
        splits::Class,
    },
    site::Site,
};
use std::{
    borrow::Cow,
    future::Future,
    sync::Arc,
    task::{self, Poll},
};

/// While there is one, the program can make the node crash.
pub(super) struct Controlled {
    root: Process,
    execution: u64,
}

impl Clone for Controlled {
    fn clone(&self) -> Self {
        Self::new(self.root, self.execution)
    }
}

impl Drop for Controlled {
    fn drop(&mut self) {
        backend::within_if(self.execution, |context| context.apply(Op::Node(self.root, NodeOp::DropHandle)));
    }
}

impl Controlled {
    fn new(root: Process, execution: u64) -> Self {
        backend::within_if(execution, |context| context.apply(Op::Node(root, NodeOp::AddHandle)));
        Self { root, execution }
    }

    #[track_caller]
    pub(super) fn start<F, Fut>(
        name: Cow<'static, str>,
        mail: Mail,
        faults: Option<Faults>,
        init: F,
        site: Site,
    ) -> Self
    where
        F: Fn() -> Fut + Send + Sync + 'static,
        Fut: Future<Output = ()> + Send + 'static,
    {
        let known = context::with(|context| {
            context.cluster.nodes.iter().any(|(root, _)| context.labels.process(&context.world, *root) == name)
        });
        assert!(
            known != Some(true),
            "there is a node named {name} already: a crash does not end a node, it can restart"
        );
        let init = Arc::new(init);
        // Called in the task's first poll: what it does is done on the node.
        let init: Init = Arc::new(move || -> TaskFuture<'static> {
            let init = Arc::clone(&init);
            Box::pin(async move { init().await })
        });
        let task = init();
        let started = context::with(|context| {
            let root = context.world.apply(Op::Own(OwnOp::Spawn), site).process();
            let budget =
                faults.map_or(BudgetId::TEST, |faults| BudgetId(context.apply(Op::NewBudget(faults)).number() as u16));
            context.apply(Op::Node(root, NodeOp::Start(mail, budget)));
            context.labels.name_process(root, Some(name), site);
            context.cluster.nodes.push((root, init));
            context.tasks.spawned.push((root, task));
            context.record(site, |context| Verb::StartsNode.on(context.labels.process(&context.world, root)));
            (root, context.execution)
        });
        let Some((root, execution)) = started else { crate::bug!("started without an execution") };
        Self::new(root, execution)
    }

    #[track_caller]
    pub(super) fn is_up(&self) -> bool {
        let _op = point::op(Class::Look);
        backend::within(self.execution, |context| context.apply(Op::Node(self.root, NodeOp::IsUp)).is_true())
    }

    pub(super) fn down(&self, site: Site) -> Downing {
        Downing { leaf: Leaf::new(self.execution, site), root: self.root }
    }

    pub(super) fn crash(&self, site: Site) -> Changing {
        self.change(NodeOp::Crash, site)
    }

    pub(super) fn restart(&self, site: Site) -> Changing {
        self.change(NodeOp::Restart, site)
    }

    #[track_caller]
    pub(super) fn change_links(&self, change: LinkChange<'_>, site: Site) -> Changing {
        let op = match change {
            LinkChange::Isolate => LinkOp::Isolate,
            LinkChange::Rejoin => LinkOp::Rejoin,
            LinkChange::Cut(peer) => LinkOp::Cut(self.root_of(peer)),
            LinkChange::CutOneWay(peer) => LinkOp::CutOneWay(self.root_of(peer)),
            LinkChange::Heal(peer) => LinkOp::Heal(self.root_of(peer)),
            LinkChange::Hold(peer) => LinkOp::Hold(self.root_of(peer)),
            LinkChange::Release(peer) => LinkOp::Release(self.root_of(peer)),
        };
        self.change(NodeOp::Link(op), site)
    }

    /// The root of the node at the other end of a link.
    #[track_caller]
    fn root_of(&self, peer: &Node) -> Process {
        let Side::Controlled(peer) = &peer.inner else { backend::misplaced() };
        let root = backend::within(peer.execution, |_| peer.root);
        assert!(root != self.root, "a link joins two different nodes, but both ends are the same node");
        root
    }

    fn change(&self, op: NodeOp, site: Site) -> Changing {
        Changing { leaf: Leaf::new(self.execution, site), op, node: self.clone() }
    }
}

pub(super) struct Changing {
    leaf: Leaf,
    op: NodeOp,
    /// Keeps the node able to crash, and its links able to change, as long as this future may be awaited.
    node: Controlled,
}

impl Changing {
    pub(super) fn poll(&mut self, cx: &task::Context<'_>) -> Poll<()> {
        let (root, op, site) = (self.node.root, self.op, self.leaf.site());
        let record = |context: &mut Context, _| {
            // A change of a link is recorded as a fault, like the script of a `Link`, so that no report folds it away.
            if let (NodeOp::Link(op), Some(_)) = (op, &context.recorder) {
                let action = context.labels.link_change(&context.world, root, op);
                context.record_as(Process::FAULTS, site, action);
            }
        };
        self.leaf.poll_with(cx, || Op::Node(root, op), record)
    }
}

pub(super) struct Downing {
    leaf: Leaf,
    root: Process,
}

impl Downing {
    pub(super) fn poll(&mut self, cx: &task::Context<'_>) -> Poll<()> {
        let (root, site) = (self.root, self.leaf.site());
        self.leaf.poll_with(
            cx,
            || Op::Node(root, NodeOp::Down),
            |context, _| {
                context.record(site, |context| Verb::SeesNodeDown.on(context.labels.process(&context.world, root)));
            },
        )
    }
}
