//! Says where a call is: in the user's code, and in the crate that the user's code calls. Only `-v` shows the crates below that one.

use super::calls::Call;
use delay_binaries::{
    code_map::short_name,
    names::{Frame, Names},
};
use delay_sim::wire::{Event, Kind, SOCKETS};
use std::rc::Rc;

/// A place in the crate that the user's code calls.
#[derive(Clone)]
pub(super) struct Within {
    pub(super) call: Rc<Call>,
    /// An index of [`Call::library`].
    depth: usize,
}

impl Within {
    /// The place of an `event` in its `call`. A wrapper around an atomic does not tell which memory is used, so its caller is taken.
    pub(super) fn of(event: &Event, call: &Rc<Call>) -> Option<Self> {
        let is_on_memory = (event.kind.is_operation() || event.kind == Kind::Deviation) && event.address > SOCKETS;
        Some(Self { depth: usize::from(is_on_memory && call.is_in_wrapper), ..Self::deepest(call)? })
    }

    pub(super) fn deepest(call: &Rc<Call>) -> Option<Self> {
        (!call.library.is_empty()).then(|| Self { call: Rc::clone(call), depth: 0 })
    }

    fn frame(&self) -> &Frame {
        &self.call.library[self.depth]
    }

    pub(super) fn line(&self) -> &str {
        self.frame().line.as_deref().unwrap_or_default()
    }

    /// The frame of this place, and the library's frames that have led there.
    pub(super) fn frames(&self) -> &[Rc<Frame>] {
        &self.call.library[self.depth..]
    }

    /// The line of the operation itself, if that is another.
    fn innermost(&self) -> Option<&str> {
        let frame = self.call.deeper.first().unwrap_or(&self.call.library[0]);
        frame.inlined_line.as_deref().or(frame.line.as_deref()).filter(|line| *line != self.line())
    }
}

/// The innermost line of `frames`.
pub(super) fn first_line(frames: &[Rc<Frame>]) -> Option<String> {
    frames.iter().find_map(|frame| frame.line.clone())
}

/// The user's `own` line, followed by the lines `within` a dependency. A file or a package is not repeated.
pub(super) fn place(names: &Names, own: Option<String>, within: &[Within]) -> Option<String> {
    let Some(last) = within.last() else { return own };
    let later = within.windows(2).map(|pair| {
        let without = |separator: &str| {
            let (start, _) = pair[0].line().rsplit_once(separator)?;
            pair[1].line().strip_prefix(start)?.strip_prefix(separator)
        };
        without(":").or_else(|| without("/src/")).unwrap_or(pair[1].line())
    });
    let mut lines = [within[0].line()].into_iter().chain(later).collect::<Vec<_>>().join(", ");
    if let Some(innermost) = last.innermost().filter(|_| names.is_verbose) {
        lines = format!("{lines}; innermost {innermost}");
    }
    Some(own.map_or_else(|| lines.clone(), |own| format!("{own} (in {lines})")))
}

/// The function and the line of each frame. A function is named once for itself and its closures.
pub(super) fn functions(frames: &[Rc<Frame>]) -> Vec<String> {
    let mut calls: Vec<_> = frames.iter().filter_map(|it| Some((short_name(&it.symbol), it.line.as_ref()?))).collect();
    calls.dedup_by(|outer, inner| outer.0 == inner.0 || outer.1 == inner.1);
    calls.into_iter().map(|(function, line)| format!("{function} at {line}")).collect()
}
