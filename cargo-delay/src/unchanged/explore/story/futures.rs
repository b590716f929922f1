//! Finds the `await`s at which the user's futures are dropped.
//!
//! The code that drops a suspended future has the line and column of its `await`, or of the end of a block for a local variable.
//! The file name of that code is often wrong, so the source line comes from the frame that has last polled that future.

use super::calls::Call;
use delay_binaries::{
    code_map::{dropped_by, short_name},
    names::{Frame, Names},
};
use std::{collections::HashMap, rc::Rc};

/// The frames in which one task has been, by function, the latest last.
#[derive(Default)]
pub(super) struct Futures(HashMap<(String, usize), Vec<Rc<Frame>>>);

/// A function is known by its name and the depth of its closure or `async` block, as both its code and its type spell them.
fn function(symbol: &str) -> (String, usize) {
    (short_name(symbol), symbol.matches("::{").count())
}

pub(super) struct Dropped {
    /// Where each of the nested futures was suspended, innermost first.
    pub(super) frames: Vec<Rc<Frame>>,
    /// The innermost frame is known to be at the `await`. Otherwise the future may have got further without any operation.
    pub(super) is_at_await: bool,
}

impl Futures {
    pub(super) fn learn(&mut self, call: &Call) {
        for (depth, frame) in call.own.iter().enumerate().rev() {
            if depth > 0 || !call.is_drop {
                let frames = self.0.entry(function(&frame.symbol)).or_default();
                frames.retain(|known| known.address != frame.address);
                frames.push(Rc::clone(frame));
            }
        }
    }

    /// The futures that `call` is dropping, if the task has polled them. The drop of a closure has only the first line of its code.
    pub(super) fn dropped_in(&self, names: &Names, call: &Call) -> Option<Dropped> {
        let suspended = |glue: &Rc<Frame>| {
            let dropped = dropped_by(&glue.symbol)?.strip_prefix('<')?.strip_suffix('>')?;
            // A future that was never polled is dropped at its beginning, before all of its frames.
            let frames = self.0.get(&function(dropped)).filter(|_| !names.is_at_start(glue))?;
            let earlier = || frames.iter().rev().filter(|frame| frame.position <= glue.position);
            let at_await = earlier().find(|frame| frame.position.0 == glue.position.0);
            Some((Rc::clone(at_await.or_else(|| earlier().next())?), at_await.is_some()))
        };
        let (frames, at_await): (Vec<_>, Vec<_>) = call.drops.iter().filter_map(suspended).unzip();
        Some(Dropped { is_at_await: *at_await.first()?, frames })
    }
}
