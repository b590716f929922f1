//! Finds the line of the program that has decided to send a message or to write a record.
//!
//! Programs usually send through a few helper functions, so the innermost line is the same for all messages and says nothing.

use delay_binaries::names::Frame;
use std::{
    collections::{HashMap, HashSet},
    rc::Rc,
};

/// For each line that is in any stack of a send or a write, the lines that have called it.
#[derive(Default)]
pub(super) struct Senders(HashMap<String, HashSet<String>>);

/// The frames that have a line, innermost first. A function and its closure on one line count once.
fn located(stack: &[Rc<Frame>]) -> Vec<(&String, &Rc<Frame>)> {
    let mut frames: Vec<_> = stack.iter().filter_map(|frame| Some((frame.line.as_ref()?, frame))).collect();
    frames.dedup_by_key(|(line, _)| *line);
    frames
}

impl Senders {
    pub(super) fn add(&mut self, stack: &[Rc<Frame>]) {
        for pair in located(stack).windows(2) {
            self.0.entry(pair[0].0.clone()).or_default().insert(pair[1].0.clone());
        }
    }

    /// The frame of `stack` that calls the innermost helpers, or else the innermost frame. A helper has several callers.
    pub(super) fn of(&self, stack: &[Rc<Frame>]) -> Option<Rc<Frame>> {
        let frames = located(stack);
        let is_helper = |(line, _): &&(&String, &Rc<Frame>)| self.0.get(*line).is_some_and(|callers| callers.len() > 1);
        let caller = frames.iter().skip_while(|it| !is_helper(it)).find(|it| !is_helper(it));
        caller.or(frames.first()).map(|(_, frame)| Rc::clone(frame))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::wire::Code;

    #[test]
    fn a_message_belongs_to_the_caller_of_the_shared_helpers() {
        let frame = |line: &str| {
            let (symbol, line) = (String::new(), Some(line.to_owned()));
            Rc::new(Frame { address: 0, code: Code::Own, symbol, line, inlined_line: None, position: (0, 0) })
        };
        let stacks =
            ["write send vote main", "write send rpc append main", "write send rpc snapshot main", "reply main"];
        let stacks = stacks.map(|stack| stack.split(' ').map(frame).collect::<Vec<_>>());
        let mut senders = Senders::default();
        for stack in &stacks {
            senders.add(stack);
        }
        let lines = stacks.map(|stack| senders.of(&stack).unwrap().line.clone().unwrap());
        assert_eq!(lines, ["vote", "append", "snapshot", "reply"]);
    }
}
