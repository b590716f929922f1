//! Names each step by its operation and its function, and counts the steps of a process that have one name.

use super::table::{self, Table};
use crate::wire::{Kind, Label, Site};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

const SLOT_BITS: u32 = 15;

/// A label is kept in one of so many neighbouring slots.
const WAYS: usize = 4;

/// The functions of the test binary and of its programs. All executions of a process share this, so each label is computed about once.
pub(crate) struct Functions {
    /// For each binary in the order of sites: its first site, and the text of its file of [functions](crate::wire::FUNCTIONS_EXTENSION).
    lists: Vec<(u32, &'static [u8])>,
    /// Two words of key and one of label in each. The slots never move, because a snapshot would not bring back new memory.
    slots: Vec<[AtomicU64; 3]>,
}

impl Functions {
    pub(crate) fn new(lists: Vec<(u32, &'static [u8])>) -> Self {
        Self { lists, slots: (0..(1 << SLOT_BITS) + WAYS).map(|_| Default::default()).collect() }
    }

    fn label(&self, kind: Kind, site: Site) -> Label {
        let join = |high: u32, low: u32| u64::from(high) << 32 | u64::from(low);
        let key = [join(site.callee, site.caller), join(site.own, kind as u32 + 1)];
        let hash = (key[0] ^ key[1].rotate_left(16)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let slots = &self.slots[(hash >> (u64::BITS - SLOT_BITS)) as usize..][..WAYS];
        if let Some([.., label]) =
            slots.iter().find(|[first, second, _]| [first.load(Relaxed), second.load(Relaxed)] == key)
        {
            let label = label.load(Relaxed);
            return Label { operation: (label >> 32) as u32, function: label as u32 };
        }
        let label = Label::of(&self.text(kind, site));
        let slot =
            slots.iter().find(|[_, second, _]| second.load(Relaxed) == 0).unwrap_or(&slots[hash as usize % WAYS]);
        slot.iter()
            .zip([key[0], key[1], join(label.operation, label.function)])
            .for_each(|(word, value)| word.store(value, Relaxed));
        label
    }

    /// Saved traces hold these words.
    pub(crate) fn text(&self, kind: Kind, site: Site) -> String {
        let name = |site: u32| {
            let (first, list) = self.lists.iter().rfind(|(first, _)| *first <= site && site != 0)?;
            name_at(list, site - first)
        };
        let when = match kind {
            Kind::Resume => "resuming after",
            Kind::End => "ending after",
            Kind::Choice => "within",
            _ => "at",
        };
        let operation = name(site.callee).unwrap_or("an operation");
        match (name(site.caller).unwrap_or("the runtime"), name(site.own)) {
            (function, Some(own)) if own != function => format!("{when} {operation} in {function} from {own}"),
            (function, _) => format!("{when} {operation} in {function}"),
        }
    }
}

/// The name in the last line of a sorted `list` whose function or static starts at or before `address`.
pub(crate) fn name_at(mut list: &[u8], address: u32) -> Option<&str> {
    let mut found = None;
    while !list.is_empty() {
        let start = list[..list.len() / 2].iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        let end = start + list[start..].iter().position(|byte| *byte == b'\n')?;
        let (first, name) = str::from_utf8(&list[start..end]).ok()?.split_once(' ')?;
        if first.parse::<u32>().ok()? <= address {
            (found, list) = (Some(name), &list[end + 1..]);
        } else {
            list = &list[..start];
        }
    }
    found
}

pub(crate) struct Labels {
    pub(crate) functions: &'static Functions,
    visits: Table<(u32, Label), u32>,
}

impl Labels {
    pub(super) fn new(functions: &'static Functions) -> Self {
        Self { functions, visits: table::with_room() }
    }

    /// Counts a step. Returns its label, and how many steps of the process have had that now.
    pub(crate) fn visit(&mut self, process: u32, kind: Kind, site: Site) -> (Label, u32) {
        let label = self.functions.label(kind, site);
        let visits = self.visits.entry((process, label)).or_default();
        *visits += 1;
        (label, *visits)
    }
}

#[test]
fn a_function_is_found_as_by_a_linear_search() {
    let functions: Vec<(u32, String)> = (1..40).map(|nth| (nth * 3, "f".repeat(nth as usize * 7 % 23 + 1))).collect();
    let list = functions.iter().map(|(start, name)| format!("{start} {name}\n")).collect::<Vec<_>>().concat();
    for address in 0..130 {
        let expected = functions.iter().rfind(|(start, _)| *start <= address).map(|(_, name)| name.as_str());
        assert_eq!(name_at(list.as_bytes(), address), expected);
    }
}
