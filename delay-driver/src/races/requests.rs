//! Races each writing HTTP request of a test against a copy of itself, and against the test's next writing request.
//!
//! Two copies may only race at a boundary, such as the last item in stock. So a request is first repeated serially. If its answer
//! changes, the copies also race from the last state in which the answer was the usual one.

use super::searches::{BOUNDED_SCHEDULES_MAX, confirmed, default_schedule, settings_for};
use crate::{
    allowance::Allowance,
    budget::Budget,
    driver::{Driver, Runner},
    execution::Outcome,
    minimise::Finding,
    names::OPERATION_SEPARATOR,
    oracle::{observed::Observed, values::is_id},
    risk::Risk,
    search::{Pass, Searched, find_bounded_failure, find_failure},
    survey::{Stop, Survey},
};
use delay_formats::numbers::count;
use delay_sim::{
    http::Message,
    scenario::{Call, Callable, NO_RESPONSE, REQUESTS, Role, Scenario, Status},
    wire::{Fact, Settings, Switch},
};
use std::{collections::BTreeSet, io, time::Duration};

/// Stands between the two routes in the name of a pair.
pub const PAIR_SEPARATOR: &str = " & ";

/// How often a request is repeated in search of a boundary.
const REPETITIONS: usize = 12;

/// Its copy, its copy at a boundary, and its neighbour in both orders.
const SCENARIOS_PER_REQUEST: usize = 4;

/// With the default budget, each scenario may take this long on top of the test's time.
const SCENARIO_TIME: Duration = Duration::from_mins(4);

/// The routes of the racing requests of a finding, such as `POST /orders & POST /orders`.
pub fn pair_name(finding: &Finding) -> Option<String> {
    let scenario = finding.schedule.settings.scenario.as_ref().filter(|scenario| scenario.race == REQUESTS)?;
    Some(name_of(finding.execution.calls.get(scenario.racing_slots())?.iter().map(|call| call.name.0.as_str())))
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

/// Whether the request `later` holds an id or token that the test has only learnt from the responses since the request `earlier`.
fn depends_on(requests: &[Callable], earlier: usize, later: usize) -> bool {
    let words = requests[later].source.0.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '-');
    let is_known = |word: &str| requests[..=earlier].iter().any(|it| it.source.0.contains(word));
    words.filter(|word| is_id(word)).any(|word| requests[earlier].response.0.contains(word) && !is_known(word))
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

fn have_responses(calls: &[Call]) -> bool {
    !calls.is_empty() && calls.iter().all(|call| call.status == Status::Returned && call.result.0 != NO_RESPONSE)
}

struct Racer<'a, R> {
    driver: &'a mut Driver<R>,
    survey: &'a mut Survey,
    requests: &'a [Callable],
    /// The names of the pairs that have a finding.
    found: BTreeSet<String>,
    raced: u64,
    accepted: u64,
    /// The pairs that were left out, with the reasons.
    left_out: BTreeSet<String>,
}

impl<R: Runner> Racer<'_, R> {
    /// A server has several threads in production, so the race uses those unless the test needs its flavor.
    fn settings(&self, before: Vec<usize>, callers: Vec<Vec<usize>>) -> Settings {
        let settings = settings_for(self.survey, Scenario { race: REQUESTS, before, callers, ..Scenario::default() });
        if self.survey.works_on_several_threads() { settings.without(Switch::AsWritten) } else { settings }
    }

    /// How many copies of a request have to come before the last one that gets the usual answer, if the answer changes after that.
    fn boundary(&mut self, request: usize) -> io::Result<Option<usize>> {
        let settings = self.settings(vec![request; REPETITIONS], vec![Vec::new()]);
        let serial = self.driver.serial_run(&default_schedule(self.driver, &settings), &[])?;
        let calls = &serial.observations.calls[..serial.observations.calls.len().min(REPETITIONS)];
        let results: Vec<_> =
            calls.iter().map(Observed::kind).zip(self.driver.oracle.masked_responses(calls)).collect();
        Ok(calls_before_boundary(&results))
    }

    /// Runs a `pair` in its own order. Returns whether both requests get responses, and notes the reason if not.
    fn can_race(&mut self, name: &str, settings: &Settings, pair: [usize; 2]) -> io::Result<bool> {
        let slots = settings.scenario.as_ref().map_or(0..0, Scenario::racing_slots);
        let serial =
            self.driver.serial_run(&default_schedule(self.driver, settings), &slots.clone().collect::<Vec<_>>())?;
        let is_expected = |(call, request): (&Call, usize)| call.name == self.requests[request].name;
        let is_reached = serial.has(Fact::Raced) && serial.calls[slots.clone()].iter().zip(pair).all(is_expected);
        let doubt = match &serial.outcome {
            Outcome::Unknown(why) => why.as_str(),
            _ if is_reached && have_responses(&serial.calls[..slots.end]) => return Ok(true),
            _ if is_reached => "on a new connection, one of these requests gets no response",
            _ if pair[0] == pair[1] => "the test does not send that request in every run",
            _ => {
                self.left_out
                    .insert(format!("{name}, because the test needs the effect of the first request to go on"));
                return Ok(false);
            }
        };
        self.survey.races.doubt(format!("{name} was not raced: {doubt}"));
        Ok(false)
    }

    /// Searches the scenario in `settings` until it has a finding, and returns the last search. `is_quick` says whether the test
    /// can afford all schedules with one delay. A search that the user has given a length gets one of so many `parts` of the time.
    fn search_scenario(
        &mut self,
        name: &str,
        settings: &Settings,
        is_quick: bool,
        parts: usize,
    ) -> io::Result<Searched> {
        let budget = self.driver.budget;
        if is_quick {
            let bounded = Budget { max_delays: Some(budget.max_delays.map_or(1, |delays| delays.min(1))), ..budget };
            let searched = find_bounded_failure(self.driver, settings.clone(), &bounded, BOUNDED_SCHEDULES_MAX)?;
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
        let settings = self.settings(before, vec![vec![first], vec![second]]);
        if !self.can_race(name, &settings, pair)? {
            return Ok(false);
        }
        self.raced += 1;
        let (budget, parts) = (self.driver.budget, SCENARIOS_PER_REQUEST * (self.requests.len() - first));
        let is_quick = Allowance::new(&self.survey.first, &settings, budget.is_default()).is_quick;
        let mut searched = self.search_scenario(name, &settings, is_quick, parts)?;
        // Without a server, the first caller may be done before the second begins. One delay then interrupts only the first.
        let may_be_serial = is_quick || !self.survey.first.has(Fact::UsesServer);
        if may_be_serial && first != second && searched.found.is_none() && searched.sampler.coverage().has_baseline() {
            let swapped = self.settings(Vec::new(), vec![vec![second], vec![first]]);
            searched = self.search_scenario(name, &swapped, is_quick, parts)?;
        }
        let finding = match confirmed(self.driver, &searched, &format!("found in the race of {name}")) {
            Err(Stop::NotRepeatable(_)) => {
                self.survey.races.doubt(format!("a schedule of {name} failed once, but passed when it was repeated"));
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
        finding.risks.insert(Risk::Requests);
        if self.survey.is_denied(Risk::Requests) {
            return Err(Stop::Failed(Box::new(finding)));
        }
        self.found.insert(name.to_owned());
        self.survey.risks.push(finding);
        Ok(false)
    }

    /// Gives `work` time of its own, unless the user has set a limit.
    fn with_own_time<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
        let (before, began) = (self.driver.budget.extra, self.driver.runner.elapsed());
        if !self.driver.budget.is_open_ended() {
            return work(self);
        }
        self.driver.runner.renew_deadline();
        self.driver.budget.extra += SCENARIO_TIME;
        let result = work(self);
        self.driver.budget.extra = before + self.driver.runner.elapsed().saturating_sub(began);
        self.driver.runner.renew_deadline();
        result
    }

    /// An entry of release 0.4 may have a segment that a `name` now hides.
    fn is_accepted(&self, name: &str, pair: [usize; 2]) -> bool {
        let former = pair.map(|at| Message::request(&self.requests[at].source.to_bytes()).map(|it| it.former_name()));
        let former = name_of(former.iter().flatten().map(String::as_str));
        self.survey.accepted_races.iter().any(|pattern| is_match(pattern, name) || is_match(pattern, &former))
    }

    fn race(&mut self, pair @ [first, second]: [usize; 2]) -> Result<(), Stop> {
        let name = name_of(pair.iter().map(|request| self.requests[*request].name.0.as_str()));
        if self.found.contains(&name) {
            return Ok(());
        }
        if self.is_accepted(&name, pair) {
            self.accepted += 1;
            self.left_out.insert(format!("{name}, because the settings file accepts it"));
        } else if first != second && depends_on(self.requests, first, second) {
            self.left_out.insert(format!("{name}, because the second request needs the response to the first"));
        } else if self.driver.runner.is_interrupted()
            || !self.driver.budget.is_open_ended() && self.driver.baseline_time_left().is_zero()
        {
            self.survey
                .races
                .doubt(format!("some requests were not raced (see {})", self.driver.budget.limiting_option()));
        } else if self.with_own_time(|it| it.search(&name, Vec::new(), pair))?
            && first == second
            && let Some(before) = self.with_own_time(|it| it.boundary(first))?
        {
            self.with_own_time(|it| it.search(&name, vec![first; before], pair))?;
        }
        Ok(())
    }
}

pub(super) fn explore<R: Runner>(
    driver: &mut Driver<R>,
    survey: &mut Survey,
    requests: &[Callable],
) -> Result<(), Stop> {
    let writing: Vec<usize> = (0..requests.len()).filter(|request| requests[*request].role == Role::Call).collect();
    let found = survey.risks.iter().filter_map(pair_name).collect();
    let mut racer = Racer { driver, survey, requests, found, raced: 0, accepted: 0, left_out: BTreeSet::new() };
    for (at, request) in writing.iter().enumerate() {
        racer.race([*request; 2])?;
        if let Some(next) = writing.get(at + 1) {
            racer.race([*request, *next])?;
        }
    }
    let has_tasks = racer.survey.first.has(Fact::HasTasks);
    let has_one_thread = !racer.survey.works_on_several_threads() && racer.survey.first.has(Fact::MayConvert);
    let Racer { survey, raced, accepted, mut left_out, .. } = racer;
    let unraced = requests.iter().filter(|request| request.role == Role::Unraced);
    left_out.extend(unraced.map(|it| {
        format!("{}, because it has `Expect` or `Upgrade`, or no handler of the workspace has answered it", it.name.0)
    }));
    survey.races.claims.push(format!("{} of requests raced", count(raced, "pair")));
    survey.races.claims.extend((accepted > 0).then(|| format!("{} accepted", count(accepted, "pair"))));
    survey
        .races
        .claims
        .extend((has_one_thread && has_tasks && raced > 0).then(|| "tasks on one thread only".to_owned()));
    survey.races.lines.extend(left_out.iter().map(|pair| format!("not raced: {pair}")));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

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
