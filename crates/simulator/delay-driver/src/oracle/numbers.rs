//! Learns from the serial runs of a race of requests which numbers a correct service may hand out differently in the race.
//!
//! | kind | in the serial runs | in the race |
//! |---|---|---|
//! | a sequence | a raced route returns numbers that rise by one, or each new item of a list has the next number | the numbers may be swapped or have a gap |
//! | a counter of requests | it takes the same step with each request, in a header or also where nothing was written | any numbers |
//! | a ticket | the first racing request gets the lower one in every order, whatever its route and the number's format | the tickets may be swapped |
//!
//! For all kinds it still counts which numbers are equal. A gap only raises a number, so no lost update passes for one.

use crate::execution::outcome::{
    observed::Observed,
    values::{KEYS, Lists, last_key},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

/// The name of a call, and a path in its result.
type Field = (String, String);

/// A word that ends in a number, such as `7` or `"INV-0007"`.
struct Number {
    /// The index of its call.
    call: usize,
    word: String,
    value: u64,
}

#[derive(Default, Debug)]
pub(super) struct Numbers {
    sequences: BTreeSet<Field>,
    counters: BTreeSet<Field>,
    /// By their keys, since a result and an error may have a ticket at different paths.
    tickets: BTreeSet<String>,
}

/// How the numbers of a race may differ from those of one serial run.
#[derive(Default)]
pub(super) struct Leeway {
    /// The fields of which only the equalities count.
    ids: BTreeSet<Field>,
    /// The call that has returned a number of a sequence, the key of that number, and its values in the race and in the serial run.
    pub(super) renamed: Vec<(usize, String, [u64; 2])>,
    /// The key of a ticket, and its words in the race and in the serial run.
    pub(super) swapped: Vec<(String, [String; 2])>,
}

/// The text before the number at the end of `word`, and that number.
fn split(word: &str) -> Option<(&str, u64)> {
    let word = word.trim_matches('"');
    let prefix = word.trim_end_matches(|it: char| it.is_ascii_digit());
    Some((prefix, word[prefix.len()..].parse().ok()?))
}

fn numbers<'a>(calls: impl IntoIterator<Item = &'a Observed>) -> BTreeMap<Field, Vec<Number>> {
    let mut found = BTreeMap::<_, Vec<_>>::new();
    for (call, observed) in calls.into_iter().enumerate() {
        observed.value.rewrite(Lists::Ordered, &mut |place, word| {
            let number = Number { call, value: split(word)?.1, word: word.to_owned() };
            found.entry((observed.name.clone(), place.path.to_owned())).or_default().push(number);
            None
        });
    }
    found
}

fn sorted(numbers: &[Number]) -> Vec<u64> {
    let mut values: Vec<u64> = numbers.iter().map(|it| it.value).collect();
    values.sort_unstable();
    values
}

fn is_listed(path: &str) -> bool {
    path.contains("[]") || path.ends_with(KEYS)
}

/// Whether a key says that its number refers to a record. With a single record, no serial run can tell an id from a count.
fn is_reference(key: &str) -> bool {
    matches!(key, "id" | "location") || key.ends_with("_id") || key.ends_with("Id")
}

/// Whether the numbers that a route returns in these `runs` never fall, and rise by one if they change at all.
fn is_returned_sequence(runs: &[&[Number]]) -> bool {
    let steps = runs.iter().flat_map(|run| run.windows(2)).map(|pair| pair[1].value.checked_sub(pair[0].value));
    steps.filter(|step| *step != Some(0)).min().is_none_or(|least| least == Some(1))
}

/// Whether the requests of these `runs` add items to a list, each with a number of its own that follows another.
fn is_listed_sequence(runs: &[&[Number]]) -> bool {
    let lists = || runs.iter().flat_map(|run| run.chunk_by(|a, b| a.call == b.call)).map(sorted);
    let least_step = lists().filter_map(|list| list.windows(2).map(|pair| pair[1] - pair[0]).min()).min();
    let first_length = |run: &[Number]| run.iter().take_while(|it| it.call == run[0].call).count();
    least_step == Some(1) && runs.iter().any(|run| first_length(run) != first_length(runs[0]))
}

/// Whether a `field` holds a running total, because a later read or assertion has its highest number on both `sides`.
fn is_total(field: &Field, sides: [&BTreeMap<Field, Vec<Number>>; 2]) -> bool {
    let highest = |field| sides.map(|side| side.get(field).and_then(|numbers| sorted(numbers).pop()));
    let mut others = sides[0].keys().filter(|(name, path)| *name != field.0 && !is_listed(path));
    !is_listed(&field.1) && others.any(|other| highest(other) == highest(field))
}

/// The fields that count the `calls` of one run, from the first racing call on.
fn counters(calls: &[&Observed]) -> Vec<Field> {
    let mut paths = BTreeMap::<String, BTreeMap<usize, (i128, bool)>>::new();
    for ((_, path), numbers) in numbers(calls.iter().copied()).into_iter().filter(|((_, path), _)| !is_listed(path)) {
        let signed = |it: &Number| it.word.parse().unwrap_or(it.value.into());
        paths
            .entry(path)
            .or_default()
            .extend(numbers.iter().map(|it| (it.call, (signed(it), it.word.parse::<i128>().is_err()))));
    }
    let mut found = Vec::new();
    for (path, values) in paths {
        let Some((&(first, is_text), &(second, _))) = values.get(&0).zip(values.get(&1)) else { continue };
        let step = second - first;
        // Any two numbers have a difference, so a step other than a plain 1 has to repeat.
        let repeats = step != 0 && values.get(&2).is_some_and(|(third, _)| third - second == step);
        if !repeats && (step.abs() != 1 || is_text) {
            continue;
        }
        // Only the last of a series of polls is known, so a header may have moved further.
        let is_header = !path.starts_with(".body");
        let goes_on = |moved: i128| moved == step || is_header && moved.signum() == step;
        let steps = values.values().zip(values.values().skip(1)).take_while(|(a, b)| goes_on(b.0 - a.0)).count();
        let counted = || values.keys().take(steps + 1).map(|call| calls[*call]);
        if is_header || counted().skip(1).any(|call| call.is_refusal || call.only_reads) {
            found.extend(counted().map(|call| (call.name.clone(), path.clone())));
        }
    }
    found
}

/// By key, the numbers of which each of these `calls` has one. A number is hexadecimal, or ends a word.
fn shared_numbers<'a>(calls: impl ExactSizeIterator<Item = &'a Observed>) -> BTreeMap<String, Vec<String>> {
    let (count, mut found) = (calls.len(), BTreeMap::<String, (Vec<usize>, Vec<String>)>::new());
    for (call, observed) in calls.enumerate() {
        observed.value.rewrite(Lists::Ordered, &mut |place, word| {
            let is_number = split(word).is_some() || u128::from_str_radix(word.trim_matches('"'), 16).is_ok();
            if is_number && !is_listed(place.path) {
                found.entry(last_key(place.path).to_owned()).or_default().extend([(call, word.to_owned())]);
            }
            None
        });
    }
    let shared = found.into_iter().filter(|(_, (calls, _))| calls.iter().copied().eq(0..count));
    shared.map(|(key, (_, words))| (key, words)).collect()
}

/// The keys of the tickets. Each of the `orders` has its racing calls, as they happened.
fn tickets<'a>(orders: impl Iterator<Item = &'a [&'a Observed]>) -> BTreeSet<String> {
    let all: Vec<_> = orders.map(|calls| shared_numbers(calls.iter().copied())).collect();
    let is_ticket = |(key, words): &(&String, &Vec<String>)| {
        words.is_sorted_by(|a, b| (a.len(), a) < (b.len(), b)) && all.iter().all(|it| it.get(*key) == Some(words))
    };
    all.iter().take(1).flatten().filter(is_ticket).map(|(key, _)| key.clone()).collect()
}

impl Numbers {
    /// Each of the `runs` has the parts of its outcome in the order in which they happened, and the range of its racing calls.
    pub(super) fn learn(runs: &[(Vec<&Observed>, Range<usize>)]) -> Self {
        let all: Vec<_> = runs.iter().map(|(parts, _)| numbers(parts.iter().copied())).collect();
        let is_sequence = |field @ (name, path): &&Field| {
            let reached = runs.iter().zip(&all).filter(|((parts, _), _)| parts.iter().any(|it| it.name == *name));
            let values: Vec<&[Number]> = reached.map(|(_, it)| it.get(*field).map_or(&[][..], Vec::as_slice)).collect();
            let mut racing = runs.iter().flat_map(|(parts, racing)| &parts[racing.clone()]);
            if is_listed(path) {
                is_listed_sequence(&values)
            } else {
                racing.any(|it| it.name == *name && !it.only_reads) && is_returned_sequence(&values)
            }
        };
        let fields: BTreeSet<&Field> = all.iter().flat_map(BTreeMap::keys).collect();
        let whole = runs.iter().filter(|(_, racing)| racing.len() > 1);
        Self {
            sequences: fields.into_iter().filter(is_sequence).cloned().collect(),
            tickets: tickets(whole.clone().map(|(parts, racing)| &parts[racing.clone()])),
            counters: whole.flat_map(|(parts, racing)| counters(&parts[racing.start..])).collect(),
        }
    }

    /// The tickets that the racing calls have in the race and in a serial run, where both `sides` have the same ones.
    pub(super) fn swapped(&self, sides: [&[Observed]; 2]) -> Vec<(String, [String; 2])> {
        let [mut raced, mut serial] = sides.map(|calls| shared_numbers(calls.iter()));
        let both = self.tickets.iter().filter_map(|key| Some((key, raced.remove(key)?, serial.remove(key)?)));
        both.filter(|(_, raced, serial)| BTreeSet::from_iter(raced) == BTreeSet::from_iter(serial))
            .flat_map(|(key, raced, serial)| raced.into_iter().zip(serial).map(|words| (key.clone(), words.into())))
            .collect()
    }

    /// `has_loser` says that a racing request may have drawn a number without using it.
    pub(super) fn leeway(&self, raced: &[&Observed], serial: &[&Observed], has_loser: bool) -> Leeway {
        let mut leeway = Leeway { ids: self.counters.clone(), ..Leeway::default() };
        if self.sequences.is_empty() {
            return leeway;
        }
        let [raced, serial] = [raced, serial].map(|calls| numbers(calls.iter().copied()));
        for field @ (_, path) in self.sequences.difference(&self.counters) {
            let Some((ours, theirs)) = raced.get(field).zip(serial.get(field)) else { continue };
            let is_drawn = theirs.iter().any(|it| it.value != theirs[0].value) && !is_total(field, [&raced, &serial]);
            // A transaction that is retried draws new numbers, and no response shows that retry.
            let gap_max = if is_drawn || is_reference(last_key(path)) { u64::MAX } else { has_loser.into() };
            let is_gap = |(a, b): (u64, u64)| a.checked_sub(b).is_some_and(|gap| gap <= gap_max);
            let pairs = || ours.iter().zip(theirs);
            if !sorted(ours).into_iter().zip(sorted(theirs)).all(is_gap) {
                continue;
            }
            if is_listed(path) {
                leeway.ids.insert(field.clone());
            } else if pairs().all(|(a, b)| pairs().all(|(c, d)| (a.value == c.value) == (b.value == d.value))) {
                let changed = pairs().filter(|(a, b)| a.value != b.value);
                leeway.renamed.extend(changed.map(|(a, b)| (a.call, last_key(path).to_owned(), [a.value, b.value])));
            }
        }
        leeway
    }
}

impl Leeway {
    /// Whether it only counts which other words in this field are equal to `word`. A field `id` and a `Location` need no evidence,
    /// which a test with a single record could not give.
    pub(super) fn is_id(&self, name: &str, path: &str, word: &str) -> bool {
        let is_number = || split(word).is_some_and(|(prefix, _)| prefix.is_empty() || prefix.ends_with('/'));
        (last_key(path) == "id" || path == ".location") && is_number()
            || self.ids.iter().any(|it| it.0 == name && it.1 == path)
    }

    /// Whether the `raced` word stands for the `serial` one in a field with this `key`.
    pub(super) fn is_renamed(&self, key: &str, raced: &str, serial: &str) -> bool {
        if self.swapped.iter().any(|(known, words)| known == key && *words == [raced, serial]) {
            return true;
        }
        let Some((ours, theirs)) = split(raced).zip(split(serial)).filter(|(a, b)| a.0 == b.0) else { return false };
        self.renamed
            .iter()
            .any(|(_, known, values)| (key == known || is_reference(key)) && *values == [ours.1, theirs.1])
    }
}
