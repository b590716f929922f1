//! Finds the calls of a saved scenario by their names, because an earlier request or operation shifts their indices.

use crate::races;
use delay_sim::scenario::{Callable, Form, REQUESTS, Role, Scenario};
use std::collections::BTreeMap;

/// The maximum number of ways to renumber the calls of one race.
const NUMBERINGS_MAX: usize = 16;

/// In a scenario with more different calls than this, a call without a saved name moves with the call before it.
const FREE_CALLS_MAX: usize = 16;

/// The scenarios of these `callables` that `saved` may have meant, the most alike first. `names` are those of its racing calls.
pub(super) fn scenarios_like(saved: &Scenario, names: &[String], callables: &[Callable]) -> Vec<Scenario> {
    let mut races = Vec::from_iter(races::by_race(callables));
    races.retain(|(race, _)| (*race == REQUESTS) == (saved.race == REQUESTS));
    races.sort_by_key(|(race, _)| race.abs_diff(saved.race));
    let mut scenarios = Vec::new();
    for (_, calls) in &races {
        if calls[0].form != Form::Functions {
            scenarios.extend(renumbered(saved, names, calls));
        } else if names.iter().all(|name| calls.iter().any(|call| call.name.0 == *name)) {
            scenarios.push(races::scenario_of_functions(calls));
        }
    }
    // The copies before a race of requests lead up to a boundary, such as the last item in stock, which an edit may have moved.
    if let Some(nearest) = scenarios.first().filter(|it| it.race == REQUESTS && !it.before.is_empty()).cloned() {
        let copies = [-1, 1, -2, 2].into_iter().filter_map(|more| nearest.before.len().checked_add_signed(more));
        scenarios.extend(copies.map(|copies| Scenario { before: vec![nearest.before[0]; copies], ..nearest.clone() }));
    }
    scenarios
}

/// `saved` with indices into `calls`, in the same order. The numberings that assume the fewest added or removed calls come first.
fn renumbered(saved: &Scenario, names: &[String], calls: &[Callable]) -> Vec<Scenario> {
    let mut wanted: BTreeMap<usize, Option<&String>> = saved.slots().map(|(_, call)| (call, None)).collect();
    wanted.extend(saved.callers.iter().flatten().copied().zip(names.iter().map(Some)));
    let is_long = wanted.len() > FREE_CALLS_MAX;
    let mut numberings = vec![(0, BTreeMap::<usize, usize>::new())];
    for (old, name) in wanted {
        let fits = |new: &usize| {
            let call = &calls[*new];
            name.is_none_or(|name| call.name.0 == *name)
                && (saved.race != REQUESTS || matches!(call.role, Role::Call | Role::Read))
        };
        for (edits, numbering) in std::mem::take(&mut numberings) {
            let (first, expected) = numbering.last_key_value().map_or((0, old), |(from, to)| (to + 1, to + old - from));
            // With large ranges, hundreds of calls have no saved name and would fit anywhere.
            let reach = if name.is_none() && is_long { 0 } else { calls.len() };
            for new in (first.max(expected.saturating_sub(reach))..calls.len().min(expected + reach + 1)).filter(fits) {
                let mut longer = numbering.clone();
                longer.insert(old, new);
                numberings.push((edits + new.abs_diff(expected), longer));
            }
        }
        numberings.sort();
        numberings.truncate(NUMBERINGS_MAX);
    }
    let scenario = |(_, numbering): (usize, BTreeMap<usize, usize>)| {
        let list = |old: &Vec<usize>| old.iter().map(|call| numbering[call]).collect();
        let (before, callers, after) =
            (list(&saved.before), saved.callers.iter().map(list).collect(), list(&saved.after));
        Scenario { race: calls[0].race, before, callers, after, serial: saved.serial.clone() }
    };
    numberings.into_iter().map(scenario).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::scenario::Text;

    #[test]
    fn calls_are_found_by_their_names() {
        for (saved, names, race, calls, expected) in [
            ("0//0|1/", "a b", 0, "x a b", "0//1|2/"),
            ("0//1|0/", "b a", 0, "a x b", "0//2|0/"),
            ("0//0|0/", "a a", 0, "a x a", "0//0|0/ 0//2|2/"),
            ("0/0/0|0/", "a a", 0, "x a", "0/1/1|1/ 0//1|1/ 0/1.1/1|1/ 0/1.1.1/1|1/"),
            ("0//0|1/", "a b", 0, "a x", ""),
            ("1/0/1|1/2", "b b", 2, "x a b c", "2/0/2|2/3 2/1/2|2/3"),
        ] {
            let form = if race == REQUESTS { Form::Requests } else { Form::Operations };
            let callable = |name: &str| {
                let [name, source, response] = [name, "", ""].map(|it| Text(it.to_owned()));
                Callable { race, form, role: Role::Call, caller: 0, name, source, response }
            };
            let names: Vec<_> = names.split(' ').map(str::to_owned).collect();
            let found =
                scenarios_like(&saved.parse().unwrap(), &names, &calls.split(' ').map(callable).collect::<Vec<_>>());
            assert_eq!(found.iter().map(ToString::to_string).collect::<Vec<_>>().join(" "), expected, "{saved}");
        }
    }
}
