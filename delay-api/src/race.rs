//! Futures of which the first that is ready ends the wait: `select!`, `timeout`, `join_next`.
//!
//! While each branch only waits, lazy futures are exact: any that is ready wins, unless one that is polled before it was ready too
//! (`world/door/apply.rs`). A branch that does more has the futures made eager, and the search choose where a `select!` begins.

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
    /// It makes no difference which wins.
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

impl Round {
    pub(crate) fn new(order: Order) -> Self {
        let outside = context::with(|context| context.polling.left).unwrap_or_default();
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
        let before = context::with(|context| {
            let before = context.polling;
            (context.polling.asked, context.polling.left) = (0, self.outside);
            context.polling.is_biased |= self.order == Order::Biased && self.is_first;
            context.polling.is_shuffled |= matches!(self.order, Order::Open(_));
            before
        });
        let output = poll();
        if let Some(before) = before {
            context::with(|context| self.polled(context, before, output.is_ready()));
        }
        output
    }

    fn polled(&mut self, context: &mut Context, before: Polling, is_ready: bool) {
        let polling = context.polling;
        let was_granted = polling.grants != before.grants;
        self.has_acted |= !was_granted && (is_ready || polling.ops != before.ops);
        self.has_advanced |= was_granted && !is_ready;
        if matches!(self.order, Order::Biased | Order::Open(_)) && polling.has_points {
            if self.has_acted {
                context.hint(Hint::NeedEager);
                if let Order::Open(key) = self.order {
                    context.hint(Hint::Need(key));
                }
            } else if self.has_advanced || self.order == Order::Biased && self.asked != 0 {
                context.hint(Hint::DoubtLazy);
            }
            // Had an untried branch been ready, those after it would not have begun. Unless it is biased, any can come after it.
            let may_be_skipped = match self.order {
                Order::Biased => self.left == Left::Untried,
                _ => self.has_code && self.left == Left::Untried || self.had_code && polling.left == Left::Untried,
            };
            if may_be_skipped {
                context.meets(Corner::Together);
            }
            self.had_code |= self.has_code;
        }
        if !is_ready {
            if matches!(self.order, Order::Biased | Order::Timeout) && self.asked != 0 && polling.asked != 0 {
                context.apply(Op::InOrder(self.asked, polling.asked));
            }
            self.asked |= polling.asked;
            self.left = self.left.max(polling.left);
            context.polling.left = self.left;
        }
        context.polling.asked |= before.asked;
        (context.polling.is_biased, context.polling.is_shuffled) = (before.is_biased, before.is_shuffled);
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
    pub fn new(is_biased: bool, branches: u32) -> Self {
        let site = Site::caller();
        let order =
            if is_biased || branches < 2 { Order::Biased } else { Order::Open(Class::Select.at(Origin::of(site))) };
        let round = Round::new(order);
        Self { site, branches, round: context::with(|context| Owned::new(context, round)) }
    }

    fn with_round<R>(&self, f: impl FnOnce(&mut Round) -> R) -> Option<R> {
        let round = self.round.as_ref()?;
        context::with(|context| round.is_owned_by(context).then(|| f(round.of(context))))?
    }

    /// A poll begins: with which branch.
    pub fn start(&self) -> u32 {
        let fresh = Round::new(Order::Biased);
        let order = self.with_round(|round| {
            *round = Round { is_first: round.asked == 0, order: round.order, ..fresh };
            round.order
        });
        let Some(Order::Open(key)) = order else { return 0 };
        if context::with(|context| context.hint(Hint::Splits(key))) != Some(true) {
            point::spin(key);
            return 0;
        }
        // tokio draws it, so no branch is put off for ever.
        let branch = point::choose(Outcomes::new(self.branches, true), self.site).unwrap_or(0);
        context::with(|context| {
            context.record(self.site, |_| format!("polls branch {} of its select! first", branch + 1));
        });
        branch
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
        let Some(mut round) = this.select.with_round(|round| *round) else { return this.future.poll(cx) };
        round.has_code = round.is_first && !only_waits(type_name::<F>());
        let output = round.poll(|| this.future.poll(cx));
        this.select.with_round(|shared| *shared = round);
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
