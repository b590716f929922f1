//! Polls several futures until the first is ready, for `select!`, `timeout` and `join_next`.
//!
//! `delay-core/src/world/state/lazy.rs` defines lazy and eager futures. While each branch only waits, lazy futures are exact: any
//! ready branch wins, unless a branch that is polled before it was ready too (`delay-core/src/world/door/apply.rs`). If a branch
//! does more than wait, the futures become eager, and the search chooses the branch with which a `select!` begins.

use crate::owned::Owned;
use delay_core::{
    live::{
        context::{self, Context, Left, Polling},
        point,
    },
    world::op::{Hint, Op, Outcomes, Slots},
};
use delay_formats::{
    coverage::Corner,
    event::Verb,
    settings::splits::{Class, Key, Origin},
    site::Site,
};
use std::{
    any::type_name,
    future::{Future, IntoFuture},
    pin::Pin,
    task::{self, Poll},
};

/// In which order tokio polls the branches.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Order {
    /// As written.
    Biased,
    /// The same, and all but the first only wait.
    Timeout,
    /// The order does not matter: the result is the same whichever branch wins.
    Alike,
    /// In one that this split explores.
    Open(Key),
}

/// One poll of all branches.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Round {
    order: Order,
    /// What was pending before it, and since.
    outside: Left,
    left: Left,
    asked: Slots,
    /// Some branch has performed an op without being granted one.
    has_acted: bool,
    /// Some branch has got on, and waits again.
    has_advanced: bool,
    /// No earlier round has left anything pending.
    is_first: bool,
    /// Some branch that was polled, and the one that is, may have run plain code of the user's.
    had_code: bool,
    has_code: bool,
}

/// The state of the task's poll before a branch is polled.
#[derive(Clone, Copy)]
struct Before {
    asked: Slots,
    ops: u32,
    grants: u32,
    is_biased: bool,
    is_shuffled: bool,
}

/// What the search has to hear about the poll of a branch.
#[derive(Clone, Copy, Default)]
struct Findings {
    /// The futures have to be eager, and an unbiased `select!` needs its split.
    has_acted: bool,
    /// tokio may not have this order of the branches.
    is_doubtful: bool,
    /// In tokio, the code of some branch might not have run.
    may_be_skipped: bool,
    /// The first of these ops were polled before the second.
    in_order: Option<(Slots, Slots)>,
}

impl Findings {
    #[inline]
    fn report(self, order: Order, context: &mut Context) {
        if self.has_acted | self.is_doubtful | self.may_be_skipped | self.in_order.is_some() {
            self.report_each(order, context);
        }
    }

    #[inline(never)]
    fn report_each(self, order: Order, context: &mut Context) {
        if self.has_acted {
            context.hint(Hint::NeedEager);
            if let Order::Open(key) = order {
                context.hint(Hint::Need(key));
            }
        } else if self.is_doubtful {
            context.hint(Hint::DoubtLazy);
        }
        if self.may_be_skipped {
            context.meets(Corner::Together);
        }
        if let Some((first, then)) = self.in_order {
            context.apply(Op::InOrder(first, then));
        }
    }
}

impl Round {
    pub(crate) fn new(order: Order) -> Self {
        Self::after(context::with(|context| context.polling.left).unwrap_or_default(), order)
    }

    /// A round in a poll that has left this pending so far.
    #[inline]
    fn after(outside: Left, order: Order) -> Self {
        Self {
            order,
            outside,
            left: outside,
            asked: 0,
            has_acted: false,
            has_advanced: false,
            is_first: true,
            had_code: false,
            has_code: false,
        }
    }

    /// Polls the next branch.
    pub(crate) fn poll<T>(&mut self, poll: impl FnOnce() -> Poll<T>) -> Poll<T> {
        let before = context::with(|context| self.prepare(&mut context.polling));
        let output = poll();
        if let Some(before) = before {
            context::with(|context| {
                self.polled(&mut context.polling, before, output.is_ready()).report(self.order, context);
            });
        }
        output
    }

    #[inline]
    fn prepare(&self, polling: &mut Polling) -> Before {
        let Polling { asked, ops, grants, is_biased, is_shuffled, .. } = *polling;
        (polling.asked, polling.left) = (0, self.outside);
        polling.is_biased |= matches!(self.order, Order::Biased) && self.is_first;
        polling.is_shuffled |= matches!(self.order, Order::Open(_));
        Before { asked, ops, grants, is_biased, is_shuffled }
    }

    #[inline]
    fn polled(&mut self, polling: &mut Polling, before: Before, is_ready: bool) -> Findings {
        let Polling { asked, left, ops, grants, has_points, .. } = *polling;
        let (was_granted, is_biased) = (grants != before.grants, matches!(self.order, Order::Biased));
        self.has_acted |= !was_granted && (is_ready || ops != before.ops);
        self.has_advanced |= was_granted && !is_ready;
        let mut findings = Findings::default();
        // A branch of an unbiased `select!` usually only waits, or is granted.
        let is_plain = !(is_biased || self.has_acted || self.has_advanced) && self.left.max(left) != Left::Untried;
        if is_plain {
            self.had_code |= self.has_code && has_points && matches!(self.order, Order::Open(_));
        } else if matches!(self.order, Order::Biased | Order::Open(_)) && has_points {
            findings.has_acted = self.has_acted;
            findings.is_doubtful = self.has_advanced || is_biased && self.asked != 0;
            // Had an untried branch been ready, those after it would not have begun. Unless it is biased, any can come after it.
            findings.may_be_skipped = (is_biased || self.has_code) && self.left == Left::Untried
                || !is_biased && self.had_code && left == Left::Untried;
            self.had_code |= self.has_code;
        }
        if !is_ready {
            let is_ordered = matches!(self.order, Order::Biased | Order::Timeout);
            findings.in_order = (is_ordered && self.asked != 0 && asked != 0).then_some((self.asked, asked));
            self.asked |= asked;
            self.left = self.left.max(left);
            polling.left = self.left;
        }
        polling.asked |= before.asked;
        (polling.is_biased, polling.is_shuffled) = (before.is_biased, before.is_shuffled);
        findings
    }
}

/// What the branches of a `select!` share.
#[doc(hidden)]
#[derive(Debug)]
pub struct Select {
    site: Site,
    branches: u32,
    /// None outside an execution. A lock would take a third of the time of a watched cluster, as each use comes by the hooks.
    round: Option<Owned<Round>>,
}

impl Select {
    /// Of so many branches.
    #[track_caller]
    #[inline]
    pub fn new(is_biased: bool, branches: u32) -> Self {
        let site = Site::caller();
        let order =
            if is_biased || branches < 2 { Order::Biased } else { Order::Open(Class::Select.at(Origin::of(site))) };
        let round = context::with(|context| Owned::new(context, Round::after(context.polling.left, order)));
        Self { site, branches, round }
    }

    /// Runs `f` if the `select!` is polled in its own execution.
    #[inline]
    fn within<R>(&self, f: impl FnOnce(&Owned<Round>, &mut Context) -> R) -> Option<R> {
        let round = self.round.as_ref()?;
        context::with(|context| round.is_owned_by(context).then(|| f(round, context)))?
    }

    /// A poll begins: with which branch.
    pub fn start(&self) -> u32 {
        let split = self.within(|round, context| {
            let round = round.open(&mut context.owner);
            *round = Round { is_first: round.asked == 0, ..Round::after(context.polling.left, round.order) };
            let Order::Open(key) = round.order else { return None };
            Some((key, context.hint(Hint::Splits(key))))
        });
        match split.flatten() {
            Some((_, true)) => return self.choose_start(),
            Some((key, false)) => point::spin(key),
            None => {}
        }
        0
    }

    #[inline(never)]
    fn choose_start(&self) -> u32 {
        // tokio draws it, so no branch is put off for ever.
        let branch = point::choose(Outcomes::new(self.branches, true), self.site).unwrap_or(0);
        context::with(|context| {
            context.record(self.site, |_| Verb::PollsBranchFirst.with((branch + 1).to_string()));
        });
        branch
    }

    /// A branch with a future of this type is about to be polled. None outside the execution.
    fn before_branch(&self, future: &'static str) -> Option<Before> {
        self.within(|round, context| {
            let round = round.open(&mut context.owner);
            round.has_code = round.is_first && !context.tasks.only_waiting.get(future, only_waits);
            round.prepare(&mut context.polling)
        })
    }

    fn after_branch(&self, before: Before, is_ready: bool) {
        self.within(|round, context| {
            let round = round.open(&mut context.owner);
            round.polled(&mut context.polling, before, is_ready).report(round.order, context);
        });
    }
}

/// A branch as it is written. A struct expression, so that temporaries live as long as they do in tokio's macro.
#[doc(hidden)]
#[derive(Debug)]
pub struct Branch<'a, F> {
    pub select: &'a Select,
    pub future: F,
}

impl<'a, F: IntoFuture> IntoFuture for Branch<'a, F> {
    type Output = F::Output;
    type IntoFuture = Racing<'a, F::IntoFuture>;

    fn into_future(self) -> Self::IntoFuture {
        Racing { select: self.select, future: self.future.into_future() }
    }
}

pin_project_lite::pin_project! {
    /// The future of a branch.
    #[derive(Debug)]
    pub struct Racing<'a, F> {
        select: &'a Select,
        #[pin]
        future: F,
    }
}

impl<F: Future> Future for Racing<'_, F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<F::Output> {
        let this = self.project();
        let before = this.select.before_branch(type_name::<F>());
        let output = this.future.poll(cx);
        if let Some(before) = before {
            this.select.after_branch(before, output.is_ready());
        }
        output
    }
}

/// Whether a future of this type runs no code of the user's when it is polled. One that is not recognised costs a further search.
fn only_waits(name: &str) -> bool {
    let pointee =
        ["&mut ", "core::pin::Pin<", "alloc::boxed::Box<"].iter().find_map(|pointer| name.strip_prefix(pointer));
    match (pointee, name.strip_prefix("delay_api::")) {
        (Some(pointee), _) => only_waits(pointee),
        (None, Some(ours)) => {
            ["sync::", "net::", "time::sleep::", "time::interval::", "task::handle::", "task::join_set::"]
                .iter()
                .any(|room| ours.starts_with(room))
                || ours.starts_with("tokio_util::cancellation::WaitFor")
        }
        (None, None) => false,
    }
}
