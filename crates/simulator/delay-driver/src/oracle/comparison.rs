//! Compares the outcome of a race with that of one serial run.

use super::{
    differences::{Difference, differences, unshared},
    masks::Masks,
    numbers::{Leeway, Numbers},
};
use crate::execution::{
    mismatch::Row,
    outcome::{
        observed::{Observations, Observed, PASSES},
        values::Value,
    },
};
use delay_formats::numbers::count;
use delay_sim::scenario::{REQUESTS, Scenario};

/// A row shows this many of the fields that differ.
const FIELDS_MAX: usize = 3;

/// Two outcomes of one scenario.
pub(super) struct Pair<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) masks: &'a Masks,
    /// Those of the race and of the serial run.
    pub(super) sides: [&'a Observations; 2],
    /// The slots that are not compared, because their calls were cancelled or the serial run leaves them out.
    pub(super) skipped: Vec<usize>,
    /// The serial run has taken more virtual time, in which its background tasks may have sent more requests.
    pub(super) is_serial_longer: bool,
}

/// Whether the racing calls may return other numbers of a sequence than in the serial run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RacingNumbers {
    Same,
    Renamed,
}

pub(super) struct Comparison {
    /// For the calls that both outcomes have, and then for the routes to which the service has written.
    pub(super) rows: Vec<Row>,
    /// How the test ends, if that differs.
    pub(super) ending: Option<Row>,
    /// The racing calls have the same results, down to the numbers of their sequences.
    pub(super) has_same_responses: bool,
}

fn listed(differences: &[Difference], show: impl Fn(&[String; 2]) -> String) -> String {
    let field = |difference: &Difference| match difference.field() {
        None => show(&difference.sides),
        Some(path) => format!("{path}: {}", show(&difference.sides)),
    };
    let mut fields: Vec<String> = differences.iter().take(FIELDS_MAX).map(field).collect();
    fields.dedup();
    fields.extend((differences.len() > FIELDS_MAX).then(|| "..".to_owned()));
    fields.join(", ")
}

fn row(parts: [&Observed; 2], differs: bool, details: impl Fn(usize) -> String) -> Row {
    let [raced, serial] = [0, 1].map(|side| format!("{} {}", parts[side].head, details(side)).trim().to_owned());
    Row { name: parts[0].name.clone(), status: parts[0].status(), fields: Vec::new(), raced, serial, differs }
}

/// Shows the heads of two `parts`, and if those are equal, the fields of their masked `values` that differ.
fn row_of_fields(parts: [&Observed; 2], values: [&Value; 2], leeway: &Leeway) -> Row {
    if parts[0].head != parts[1].head {
        return row(parts, true, |_| String::new());
    }
    let found = differences("", values[0], values[1], &|key, raced, serial| leeway.is_renamed(key, raced, serial));
    let fields = found.iter().filter_map(Difference::field).map(str::to_owned).collect();
    Row { fields, ..row(parts, !found.is_empty(), |side| listed(&found, |sides| sides[side].clone())) }
}

/// How the two sides of a failed `assert_eq!` differ, if they are compared like responses.
fn asserted(ending: &Observed) -> Option<Vec<Difference>> {
    let sides = ending.value.field("left").zip(ending.value.field("right")).filter(|(left, right)| left != right)?;
    let [left, right] = <[_; 2]>::from(sides).map(|value| {
        let side = Observed { value: value.clone(), ..Observed::default() };
        Masks::default().apply_loosely([&side], &Leeway::default()).remove(0)
    });
    Some(differences("", &left, &right, &|_, _, _| false))
}

fn row_of_endings(endings: [&Observed; 2], values: [&Value; 2], leeway: &Leeway) -> Row {
    if endings[0].head == endings[1].head {
        return row_of_fields(endings, values, leeway);
    }
    // An assertion that fails only for the order of a list or for an id says nothing about the race.
    let found = endings.map(asserted);
    let is_void = |side: usize| found[side].as_ref().is_some_and(Vec::is_empty);
    let is_alike = is_void(0) || is_void(1) && endings[0].head == PASSES;
    row(endings, !is_alike, |side| {
        let found = found[side].as_ref().filter(|found| !found.is_empty());
        found.map_or_else(String::new, |found| format!("({})", listed(found, |sides| sides.join(" != "))))
    })
}

impl Pair<'_> {
    /// How many calls both outcomes have. A test that fails or branches does not make the others.
    fn shared_calls(&self) -> usize {
        self.sides[0].calls.iter().zip(&self.sides[1].calls).take_while(|(a, b)| a.name == b.name).count()
    }

    fn counted(&self, side: usize) -> impl Iterator<Item = &Observed> {
        (0..self.shared_calls())
            .filter(|slot| !self.skipped.contains(slot))
            .map(move |slot| &self.sides[side].calls[slot])
    }

    fn sent(&self) -> [Vec<Observed>; 2] {
        [0, 1].map(|side| self.sides[side].sent_beside(self.sides[1 - side], self.shared_calls()))
    }

    /// Whether the test has seen the same in both runs, apart from random values. Otherwise it may rightly end in another way.
    pub(super) fn has_same_inputs(&self) -> bool {
        let (sent, heads) = (self.sent(), |side: usize| self.sides[side].inputs.iter().map(|it| &it.head));
        let seen =
            |side: usize| self.masks.apply(self.counted(side).chain(&sent[side]).chain(&self.sides[side].inputs));
        heads(0).eq(heads(1)) && seen(0) == seen(1)
    }

    fn row_of_sent(&self, routes: [&Observed; 2], values: [&Value; 2], leeway: &Leeway) -> Row {
        let lists @ [raced, serial] = values.map(Value::items);
        if raced.len() == serial.len() {
            return row_of_fields(routes, values, leeway);
        }
        let is_behind = self.is_serial_longer && unshared(raced, serial)[0].is_empty();
        row(routes, !is_behind, |side| count(lists[side].len() as u64, "request"))
    }

    fn compare_requests(&self, numbers: &Numbers, racing_numbers: RacingNumbers) -> Comparison {
        let (sent, racing) = (self.sent(), &self.sides[0].calls[self.scenario.racing_slots()]);
        let parts: [Vec<&Observed>; 2] =
            [0, 1].map(|side| self.counted(side).chain(&sent[side]).chain(&self.sides[side].ending).collect());
        // The loser of a race is refused, or gets the winner's record.
        let bodies = self.masks.apply(racing);
        let has_loser = racing.iter().any(|call| call.is_refusal)
            || bodies.windows(2).any(|pair| pair[0].field("body") == pair[1].field("body"));
        let mut leeway = numbers.leeway(&parts[0], &parts[1], has_loser);
        let slots = self.scenario.slots().count() - self.skipped.len();
        let has_same_numbers = leeway.renamed.iter().all(|(call, ..)| *call >= slots);
        if racing_numbers == RacingNumbers::Renamed {
            leeway.swapped = numbers.swapped(self.sides.map(|side| &side.calls[self.scenario.racing_slots()]));
        } else if !has_same_numbers {
            leeway.renamed.clear();
        }
        let values = parts.each_ref().map(|parts| self.masks.apply_loosely(parts.iter().copied(), &leeway));
        let (calls, mut rows, mut ending) = (self.counted(0).count(), Vec::new(), None);
        for at in 0..parts[0].len().min(parts[1].len()) {
            let (parts, values) = ([parts[0][at], parts[1][at]], [&values[0][at], &values[1][at]]);
            match at.checked_sub(calls) {
                None => rows.push(row_of_fields(parts, values, &leeway)),
                Some(route) if route < sent[0].len() => rows.push(self.row_of_sent(parts, values, &leeway)),
                Some(_) => ending = Some(row_of_endings(parts, values, &leeway)).filter(|row| row.differs),
            }
        }
        let has_same_responses = has_same_numbers && rows[..slots].iter().all(|row| !row.differs);
        Comparison { rows, ending, has_same_responses }
    }

    /// The test has chosen what its functions return, so those results are shown whole.
    fn compare_functions(&self) -> Comparison {
        let values = [0, 1].map(|side| self.masks.apply(self.counted(side)));
        let rows = self.counted(0).zip(self.counted(1)).enumerate().map(|(at, (raced, serial))| {
            let differs = raced.head != serial.head || values[0][at] != values[1][at];
            row([raced, serial], differs, |side| values[side][at].to_string())
        });
        Comparison { rows: rows.collect(), ending: None, has_same_responses: true }
    }

    /// Both outcomes must have all slots of the scenario.
    pub(super) fn compare(&self, numbers: &Numbers, racing_numbers: RacingNumbers) -> Comparison {
        let is_http = self.scenario.race == REQUESTS;
        let mut comparison =
            if is_http { self.compare_requests(numbers, racing_numbers) } else { self.compare_functions() };
        for &slot in &self.skipped {
            let calls = self.sides.map(|side| &side.calls[slot]);
            let result = |side: usize| if is_http { String::new() } else { calls[side].value.to_string() };
            comparison.rows.insert(slot, row(calls, false, result));
        }
        comparison
    }
}

impl Comparison {
    pub(super) fn has_same_results(&self) -> bool {
        self.rows.iter().all(|row| !row.differs)
    }

    pub(super) fn is_equal(&self) -> bool {
        self.has_same_results() && self.ending.is_none()
    }
}
