//! Races each HTTP request of a test against a copy of itself, against the test's next write, and a write against the next read.
//!
//! Two copies may only race at a boundary, such as the last item in stock. So a request is first repeated serially. If its answer
//! changes, the copies also race from the last state in which the answer was the usual one. Copies of a read race only if its answer changes.

use super::{
    dependence, obstacles,
    searches::{BOUNDED_SCHEDULES_MAX, confirmed, default_schedule, settings_for},
};
use crate::{
    driver::{Driver, accepted::PAIR_SEPARATOR, budget::Budget},
    execution::{Execution, Outcome, outcome::observed::Observed, request_names::OPERATION_SEPARATOR},
    need::Halt,
    risk::Risk,
    search::{Pass, Searched, allowance::Allowance, find_bounded_failure, find_failure, minimise::Finding},
    survey::{Stop, Survey},
};
use delay_formats::{numbers::count, protocol::Pairs};
use delay_sim::{
    http::Message,
    scenario::{Call, Callable, NO_RESPONSE, REQUESTS, Role, Scenario, Status, Tempo, Text},
    wire::{Fact, Settings, Switch},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    slice,
    time::Duration,
};

const USES_RESPONSE: &str = "the second request needs the response to the first";

/// How often a request is repeated in search of a boundary.
const REPETITIONS: usize = 12;

/// A pair races in both orders, or as two copies with and without a boundary.
const SCENARIOS_PER_PAIR: usize = 2;

/// With the default budget, no further repetition of a pair begins once the repetitions have taken this long.
const REPETITIONS_TIME: Duration = Duration::from_secs(20);

/// With the default budget, each scenario may take this long on top of the test's time.
const SCENARIO_TIME: Duration = Duration::from_mins(4);

/// The routes of the racing requests of a finding, such as `POST /orders & POST /orders`.
pub fn pair_name(finding: &Finding) -> Option<String> {
    let scenario = finding.schedule.settings.scenario.as_ref().filter(|scenario| scenario.race == REQUESTS)?;
    Some(name_of(finding.execution.calls.get(scenario.racing_slots())?.iter().map(|call| call.name.0.as_str())))
}

/// What the findings of one race have in common. Two copies and two different requests of one route can show different bugs.
pub fn pair_key(finding: &Finding) -> Option<String> {
    let calls = finding.execution.calls.get(finding.schedule.settings.scenario.as_ref()?.racing_slots())?;
    Some(key_of(&pair_name(finding)?, [&calls.first()?.request, &calls.last()?.request]))
}

fn key_of(name: &str, [first, second]: [&Text; 2]) -> String {
    if first == second { format!("copies: {name}") } else { name.to_owned() }
}

fn name_of<'a>(routes: impl Iterator<Item = &'a str>) -> String {
    let mut routes: Vec<&str> = routes.collect();
    routes.sort_unstable();
    routes.join(PAIR_SEPARATOR)
}

/// Whether the user's `pattern` names this `pair`. The routes may be in either order, and a segment in braces stands for any segment.
/// A route without an operation stands for all its operations.
pub(crate) fn is_match(pattern: &str, pair: &str) -> bool {
    let fits = |pattern: &str, route: &str| {
        let [(pattern, wanted), (route, operation)] =
            [pattern, route].map(|it| it.split_once(OPERATION_SEPARATOR).unwrap_or((it, "")));
        let is_alike = |(pattern, segment): (&str, &str)| pattern == segment || pattern.starts_with('{');
        (wanted.is_empty() || wanted == operation)
            && pattern.split('/').count() == route.split('/').count()
            && pattern.split('/').zip(route.split('/')).all(is_alike)
    };
    let pairs = pattern.split_once(PAIR_SEPARATOR).zip(pair.split_once(PAIR_SEPARATOR));
    pairs.is_some_and(|((a, b), (c, d))| fits(a, c) && fits(b, d) || fits(a, d) && fits(b, c))
}

/// The pairs that may race: each request with itself and with the next write, and each write with the read that follows it.
/// A read that the test repeats counts once.
fn pairs(requests: &[Callable]) -> Vec<[usize; 2]> {
    let (mut pairs, mut reads) = (Vec::new(), BTreeSet::new());
    for (at, request) in requests.iter().enumerate() {
        match request.role {
            Role::Call => reads.clear(),
            Role::Read if reads.insert(&request.source.0) => {}
            _ => continue,
        }
        let next = |roles: &[Role]| (at + 1..requests.len()).find(|next| roles.contains(&requests[*next].role));
        let read = next(&[Role::Call, Role::Read])
            .filter(|next| (request.role, requests[*next].role) == (Role::Call, Role::Read));
        pairs.extend([Some(at), next(&[Role::Call]), read].into_iter().flatten().map(|second| [at, second]));
    }
    pairs
}

/// Returns the first pair of each kind, and then all other pairs in the order in which they are raced.
///
/// Two pairs are of one kind if they have the same routes, and got the same HTTP statuses in the default schedule. Among the other
/// pairs the kinds take turns. Later pairs come first there, because a limit such as a quota is reached late in a test.
fn by_novelty(requests: &[Callable], pairs: Vec<[usize; 2]>) -> [Vec<[usize; 2]>; 2] {
    let kind = |[first, second]: [usize; 2]| {
        let status =
            |at: usize| Message::response(&requests[at].response.to_bytes(), b"").map(|it| it.status().to_owned());
        (
            requests[first].source == requests[second].source,
            [first, second].map(|at| (&requests[at].name.0, status(at))),
        )
    };
    let (mut seen, mut counts) = (BTreeSet::new(), BTreeMap::<_, usize>::new());
    let (new, mut repeated): (Vec<_>, Vec<_>) = pairs.into_iter().partition(|pair| seen.insert(kind(*pair)));
    repeated.reverse();
    repeated.sort_by_cached_key(|pair| *counts.entry(kind(*pair)).and_modify(|count| *count += 1).or_default());
    [new, repeated]
}

/// How many of the repetitions with these kinds and `results` come before the last one that gets the usual answer. The answer changes where its
/// kind does, or else where the results stop changing, as when a body says from then on that nothing is left.
fn calls_before_boundary(results: &[(impl PartialEq, impl PartialEq)]) -> Option<usize> {
    let of_kind = results.iter().position(|result| result.0 != results[0].0);
    let of_body = || {
        results.iter().rposition(|it| Some(it) != results.last()).map(|at| at + 1).filter(|at| at + 1 < results.len())
    };
    of_kind.or_else(of_body).map(|change| change - 1).filter(|before| *before > 0)
}

/// A copy may end without a response, as when its handler panics in a mock that expects one call.
fn have_responses(calls: &[Call]) -> bool {
    let is_answered = |call: &Call| calls.iter().any(|it| it.request == call.request && it.result.0 != NO_RESPONSE);
    !calls.is_empty() && calls.iter().all(|call| call.status == Status::Returned && is_answered(call))
}

/// Whether two threads have met in a `RefCell` of an actix `App`. In production, each worker has a cell of its own.
fn shares_cell(narrated: &Execution) -> bool {
    let output = String::from_utf8_lossy(&narrated.output);
    narrated.has(Fact::SharesApp)
        && ["already borrowed", "already mutably borrowed"].iter().any(|it| output.contains(it))
}

struct Racer<'a> {
    driver: &'a mut Driver,
    survey: &'a mut Survey,
    requests: &'a [Callable],
    /// The keys of the pairs that have a finding.
    found: BTreeSet<String>,
    pairs: Pairs,
    /// How many pairs have not been raced yet, including the present one.
    pending: usize,
    /// The pairs that were left out, with the reasons.
    left_out: BTreeSet<String>,
    /// The part of the result that says how many repetitions a limit has left out, if any.
    limit: Option<String>,
    /// The handlers run on several threads, as in production.
    is_parallel: bool,
}

impl Racer<'_> {
    fn settings(&self, before: Vec<usize>, callers: Vec<Vec<usize>>) -> Settings {
        let settings = settings_for(self.survey, Scenario { race: REQUESTS, before, callers, ..Scenario::default() });
        if self.is_parallel { settings.without(Switch::AsWritten) } else { settings }
    }

    fn leave_out(&mut self, name: &str, reason: &str) {
        self.pairs.left_out += 1;
        self.left_out.insert(format!("{name}, because {reason}"));
    }

    fn accept(&mut self, name: &str) {
        self.pairs.accepted += 1;
        self.left_out.insert(format!("{name}, because the settings file accepts it"));
    }

    /// Leaves a pair out that the baseline needs.
    fn doubt(&mut self, text: String) {
        self.pairs.left_out += 1;
        self.survey.races.doubt(text);
    }

    /// Repeats a request. Returns whether its answer changes, and how many copies come before a boundary if there is one.
    fn repeat(&mut self, request: usize) -> Result<(bool, Option<usize>), Halt> {
        let schedule = default_schedule(self.driver, &self.settings(vec![request; REPETITIONS], vec![Vec::new()]));
        let serial = self.driver.serial_run(&schedule, &[])?;
        let calls = &serial.observations.calls[..serial.observations.calls.len().min(REPETITIONS)];
        if self.requests[request].role == Role::Read && calls.iter().any(|it| it.value != calls[0].value) {
            // A time or a request's id is no change.
            self.driver.run_serially(&schedule, &[], Tempo::Slow)?;
        }
        let alone = |call| (Observed::kind(call), self.driver.oracle.masked_responses(slice::from_ref(call)));
        let changes = calls.iter().any(|call| alone(call) != alone(&calls[0]));
        let results: Vec<_> =
            calls.iter().map(Observed::kind).zip(self.driver.oracle.masked_responses(calls)).collect();
        // The answer to a read also changes when a background job ends, which is no boundary.
        let may_be_used_up = self.requests[request].role == Role::Call || calls.iter().any(|it| it.is_refusal);
        Ok((changes, calls_before_boundary(&results).filter(|_| may_be_used_up)))
    }

    /// Runs a `pair` in its own order. Returns the settings with which it can race, or else notes why there are none.
    fn prepare(
        &mut self,
        name: &str,
        settings: Settings,
        pair @ [first, second]: [usize; 2],
    ) -> Result<Option<Settings>, Halt> {
        let slots = settings.scenario.as_ref().map_or(0..0, Scenario::racing_slots);
        // The same scenario may have had serial runs with other settings.
        self.driver.oracle.turn_to(&Scenario::default());
        let serial =
            self.driver.serial_run(&default_schedule(self.driver, &settings), &slots.clone().collect::<Vec<_>>())?;
        let is_expected = |(call, request): (&Call, usize)| call.name == self.requests[request].name;
        let is_early = settings.has(Switch::EarlyRequest);
        let is_reached = serial.has(Fact::Raced)
            && serial.calls[slots.clone()].iter().zip(pair).all(is_expected)
            && (!is_early || dependence::has_usual_answer(&serial, &self.requests[second]));
        let doubt = match &serial.outcome {
            Outcome::Unknown(why) => why.as_str(),
            _ if is_reached && !have_responses(&serial.calls[..slots.end]) => {
                "on a new connection, one of these requests gets no response"
            }
            _ if is_reached
                && first != second
                && dependence::uses_short_value(self.driver, &settings, self.requests, pair)? =>
            {
                self.leave_out(name, USES_RESPONSE);
                return Ok(None);
            }
            _ if is_reached => return Ok(Some(settings)),
            _ if first == second => "the test does not send that request in every run",
            _ if !is_early && dependence::is_predictable(self.requests, pair) => {
                return self.prepare(name, settings.with(Switch::EarlyRequest), pair);
            }
            _ => {
                self.leave_out(name, "the test needs the effect of the first request to make the second");
                return Ok(None);
            }
        };
        // A read may be a stream, or wait for something that the test does later.
        if pair.iter().any(|at| self.requests[*at].role == Role::Read) {
            self.leave_out(name, doubt);
        } else {
            self.doubt(format!("{name} was not raced: {doubt}"));
        }
        Ok(None)
    }

    /// Searches the scenario in `settings` until it has a finding, and returns the last search. `is_quick` says whether the test
    /// can afford all schedules with one delay. A search that the user has given a length gets one of so many `parts` of the time.
    fn search_scenario(
        &mut self,
        name: &str,
        settings: &Settings,
        is_quick: bool,
        parts: usize,
    ) -> Result<Searched, Halt> {
        let budget = self.driver.budget;
        if is_quick {
            let bounded = Budget { max_delays: Some(budget.max_delays.map_or(1, |delays| delays.min(1))), ..budget };
            let searched =
                find_bounded_failure(self.driver, settings.clone(), &bounded, BOUNDED_SCHEDULES_MAX, |_| true)?;
            self.survey.races.add(&searched, name);
            if searched.found.is_some() || budget.is_default() || self.driver.time_left().is_zero() {
                return Ok(searched);
            }
        }
        let (pass, parts) = if budget.is_default() { (Pass::First, 1) } else { (Pass::Second, parts as u32) };
        let time = self.driver.time_left() / parts;
        let searched = find_failure(self.driver, Searched::for_failure(settings.clone(), &budget), pass, time)?;
        self.survey.races.add(&searched, name);
        Ok(searched)
    }

    /// Returns whether the pair was raced without a finding.
    fn search(&mut self, name: &str, before: Vec<usize>, pair @ [first, second]: [usize; 2]) -> Result<bool, Stop> {
        let settings = self.settings(before.clone(), vec![vec![first], vec![second]]);
        let Some(settings) = self.prepare(name, settings, pair)? else { return Ok(false) };
        self.pairs.raced += 1;
        let (budget, parts) = (self.driver.budget, SCENARIOS_PER_PAIR * self.pending);
        let is_quick = Allowance::new(&self.survey.first, &settings, budget.is_default()).is_quick;
        let mut searched = self.search_scenario(name, &settings, is_quick, parts)?;
        // Without a server, the first caller may be done before the second begins. One delay then interrupts only the first.
        let may_be_serial = is_quick || !self.survey.first.has(Fact::UsesServer);
        if may_be_serial && first != second && searched.found.is_none() && searched.sampler.coverage().has_baseline() {
            let scenario = self.settings(Vec::new(), vec![vec![second], vec![first]]).scenario;
            let swapped = Settings { scenario, ..settings };
            searched = self.search_scenario(name, &swapped, is_quick, parts)?;
        }
        let finding = match confirmed(self.driver, &searched, &format!("found in the race of {name}")) {
            Err(Stop::Unconfirmed(why)) => {
                self.survey.races.doubt(format!("a schedule of {name} {}", why.explanation()));
                return Ok(false);
            }
            finding => finding?,
        };
        let Some(mut finding) = finding else {
            if !searched.sampler.coverage().has_baseline() {
                self.survey
                    .races
                    .doubt(format!("the baseline of {name} is incomplete (see {})", budget.limiting_option()));
            }
            return Ok(true);
        };
        if self.is_parallel && shares_cell(&finding.execution) {
            (self.is_parallel, self.pairs.raced) = (false, self.pairs.raced - 1);
            return self.search(name, before, pair);
        }
        finding.risks.insert(Risk::Requests);
        self.survey.keep(self.driver, finding)?;
        if self.survey.risks.last().is_some_and(|finding| finding.is_accepted) {
            self.pairs.raced -= 1;
            return self.search(name, before, pair);
        }
        self.found.extend(self.survey.risks.last().and_then(pair_key));
        Ok(false)
    }

    /// Gives `work` time of its own, unless the user has set a limit.
    fn with_own_time<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
        if !self.driver.budget.is_open_ended() {
            return work(self);
        }
        self.driver.runner.renew_deadline();
        let used = self.driver.begin_own_time(SCENARIO_TIME);
        let result = work(self);
        self.driver.end_own_time(used);
        result
    }

    /// An entry of release 0.4 may have a segment that a `name` now hides.
    fn is_accepted(&self, name: &str, pair: [usize; 2]) -> bool {
        let former = pair.map(|at| Message::request(&self.requests[at].source.to_bytes()).map(|it| it.former_name()));
        let former = name_of(former.iter().flatten().map(String::as_str));
        self.survey.accepted_races.iter().any(|pattern| is_match(pattern, name) || is_match(pattern, &former))
    }

    fn race(&mut self, pair @ [first, second]: [usize; 2]) -> Result<(), Stop> {
        let name = self.name(pair);
        if self.found.contains(&key_of(&name, pair.map(|at| &self.requests[at].source))) {
            return Ok(());
        }
        if self.is_accepted(&name, pair) {
            self.accept(&name);
        } else if first != second && dependence::uses_new_id(self.requests, pair) {
            self.leave_out(&name, USES_RESPONSE);
        } else if self.is_out_of_time() {
            self.doubt(format!("some requests were not raced (see {})", self.driver.budget.limiting_option()));
        } else if first == second {
            self.race_copies(&name, first)?;
        } else {
            self.with_own_time(|it| it.search(&name, Vec::new(), pair))?;
        }
        Ok(())
    }

    /// Races two copies of a request, and again at a boundary if there is one. A read races only if repeating it changes its answer.
    fn race_copies(&mut self, name: &str, request: usize) -> Result<(), Stop> {
        if (self.requests[request].role == Role::Call || self.with_own_time(|it| it.repeat(request))?.0)
            && self.with_own_time(|it| it.search(name, Vec::new(), [request; 2]))?
            && let (_, Some(before)) = self.with_own_time(|it| it.repeat(request))?
        {
            self.with_own_time(|it| it.search(name, vec![request; before], [request; 2]))?;
        }
        Ok(())
    }

    fn is_out_of_time(&self) -> bool {
        self.driver.runner.is_interrupted()
            || !self.driver.budget.is_open_ended() && self.driver.baseline_time_left().is_zero()
    }

    /// Races each kind of pair, and then the repetitions as far as the time allows.
    fn race_all(&mut self) -> Result<(), Stop> {
        let [new, repeated] = by_novelty(self.requests, pairs(self.requests));
        let all = new.len() + repeated.len();
        for (at, pair) in new.into_iter().enumerate() {
            self.pending = all - at;
            self.race(pair)?;
        }
        let (began, is_default) = (self.driver.runner.elapsed(), self.driver.budget.is_default());
        for (at, pair) in repeated.iter().enumerate() {
            self.pending = repeated.len() - at;
            let is_at_limit = is_default && self.driver.runner.elapsed().saturating_sub(began) >= REPETITIONS_TIME;
            if is_at_limit || self.is_out_of_time() {
                self.leave_repetitions(&repeated[at..], is_at_limit);
                break;
            }
            self.race(*pair)?;
        }
        Ok(())
    }

    /// Says which repetitions were not raced, and which limit has ended the races.
    fn leave_repetitions(&mut self, left: &[[usize; 2]], is_at_limit: bool) {
        for pair in left {
            self.leave_out(&self.name(*pair), "the time for repeating a pair of routes was over");
        }
        let limit = if is_at_limit { format!(" after {REPETITIONS_TIME:?}") } else { String::new() };
        let (pairs, option) = (count(left.len() as u64, "repeated pair"), self.driver.budget.limiting_option());
        self.limit = Some(format!(" ({pairs} left{limit}; see {option})"));
    }

    fn name(&self, pair: [usize; 2]) -> String {
        name_of(pair.iter().map(|request| self.requests[*request].name.0.as_str()))
    }

    /// Accounts for the writing requests that belong to no pair.
    fn note_unraced(&mut self) {
        for (at, request) in self.requests.iter().enumerate().filter(|(_, it)| it.role == Role::Unhandled) {
            let name = name_of([&*request.name.0; 2].into_iter());
            if self.is_accepted(&name, [at; 2]) {
                self.accept(&name);
            } else {
                self.leave_out(&name, "no handler of the workspace has used shared state for it");
            }
        }
        for (name, why) in obstacles::unraced(&self.survey.first, self.requests) {
            let Some(name) = name else {
                self.survey.races.doubt(format!("its requests were not raced: {why}"));
                continue;
            };
            let pair = name_of([&*name; 2].into_iter());
            (self.pairs.has_writes, self.pairs.has_requests) = (true, true);
            if self.survey.accepted_races.iter().any(|pattern| is_match(pattern, &pair)) {
                self.accept(&pair);
            } else {
                self.doubt(format!("{name} was not raced: {why}, or add \"{pair}\" to `accept-races`"));
            }
        }
    }
}

pub(super) fn explore(driver: &mut Driver, survey: &mut Survey, requests: &[Callable]) -> Result<(), Stop> {
    let found: BTreeSet<_> = survey.unaccepted_risks().filter_map(pair_key).collect();
    let has_writes = requests.iter().any(|it| matches!(it.role, Role::Call | Role::Unhandled));
    let counts =
        Pairs { raced: found.len() as u64, has_writes, has_requests: !requests.is_empty(), ..Pairs::default() };
    let has = |fact| survey.first.has(fact);
    let (has_tasks, has_app) = (has(Fact::MayConvert) && has(Fact::HasTasks), has(Fact::SharesApp));
    let needs_flavor = has_tasks || has(Fact::PausesTime) || survey.requested.has(Switch::AsWritten);
    let is_parallel = survey.works_on_several_threads() || has_app && !needs_flavor;
    let mut racer = Racer {
        driver,
        survey,
        requests,
        found,
        pairs: counts,
        pending: 1,
        left_out: BTreeSet::new(),
        limit: None,
        is_parallel,
    };
    racer.note_unraced();
    let result = racer.race_all();
    let Racer { survey, pairs, left_out, limit, is_parallel, .. } = racer;
    survey.pairs = Some(pairs);
    result?;
    let claims = &mut survey.races.claims;
    claims.push(format!("{} of requests raced{}", count(pairs.raced, "pair"), limit.unwrap_or_default()));
    claims.extend((pairs.accepted > 0).then(|| format!("{} accepted", count(pairs.accepted, "pair"))));
    claims.extend((pairs.left_out > 0).then(|| format!("{} left out", count(pairs.left_out, "pair"))));
    let has_one_thread = !is_parallel && (has_tasks || has_app) && pairs.raced > 0;
    claims.extend(has_one_thread.then(|| "tasks on one thread only".to_owned()));
    survey.races.lines.extend(left_out.iter().map(|pair| format!("not raced: {pair}")));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_distinct_read_and_each_write_is_paired_with_itself_and_its_neighbours() {
        let request = |role| Callable { role, ..dependence::tests::exchange("/  ") };
        let requests = [Role::Call, Role::Read, Role::Read, Role::Unhandled, Role::Call, Role::Read].map(request);
        assert_eq!(pairs(&requests), [[0, 0], [0, 4], [0, 1], [1, 1], [1, 4], [4, 4], [4, 5], [5, 5]]);
    }

    #[test]
    fn each_kind_of_pair_comes_before_any_repetition() {
        let requests = ["/a 1 ", "/a 2 ", "/a 3 ", "/b 4 "].map(dependence::tests::exchange);
        let [new, repeated] = by_novelty(&requests, pairs(&requests));
        assert_eq!(new, [[0, 0], [0, 1], [2, 3], [3, 3]]);
        assert_eq!(repeated, [[2, 2], [1, 2], [1, 1]]);
    }

    #[test]
    fn a_boundary_is_a_change_of_the_status_or_the_last_change_of_the_body() {
        for (results, before) in [
            ("201 201 201 409 409", Some(2)),
            ("201 409 409", None),
            ("200|a 200|b 200|c 200|none 200|none", Some(2)),
            ("200|ok 200|ok 200|none 200|none", Some(1)),
            ("200|1 200|2 200|3 200|4", None),
            ("204 204 204", None),
        ] {
            let results: Vec<_> = results.split(' ').map(|result| result.split_at(3)).collect();
            assert_eq!(calls_before_boundary(&results), before, "{results:?}");
        }
    }

    #[test]
    fn an_accepted_pair_matches_in_either_order_and_with_placeholders() {
        let pair = "DELETE /carts/{id} & PUT /items/lamp";
        assert!(is_match(pair, pair) && is_match("PUT /items/{name} & DELETE /carts/{cart}", pair));
        let refunds = "POST /rpc#refund & POST /rpc#refund";
        assert!(is_match(refunds, refunds) && is_match("POST /rpc & POST /rpc", refunds));
        assert!(!is_match("POST /{id}#view & POST /rpc", refunds));
        for other in ["PUT /items/desk & DELETE /carts/{id}", "PUT /items & DELETE /carts/{id}", "PUT /items/lamp"] {
            assert!(!is_match(other, pair), "{other}");
        }
    }
}
