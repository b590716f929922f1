//! Loads a saved trace, and migrates it in memory if an earlier release has saved it.
//!
//! The simulator has one behaviour. To a pin, a change of the simulator looks like an edit of the program, and the search around the
//! pin follows such edits. So a new step or a corrected device needs nothing here. A migration is needed only where the same
//! settings or names would now mean something else. A saved pair of tests is also adapted to how the project runs them now.

use super::{saved_incident::incident_of, session::Session};
use delay_driver::{need::Halt, pins::Incident};
use delay_formats::trace::Trace;
use delay_sim::{
    http::Message,
    scenario::{Callable, REQUESTS},
    wire::{REVISION, Settings, Start},
};
use std::mem;

/// The first revision in which the name of a request has its operation, and hides tokens that consist of letters.
const REQUEST_NAMES: u32 = 5;

/// The first revision that simulates the workspace's executables.
const PROGRAMS: u32 = 7;

/// A loaded trace, with the delays, faults and settings that repeat it in the present simulator.
pub(super) struct Saved {
    pub(super) trace: Trace,
    pub(super) incident: Incident,
    /// An earlier release has saved the trace. So if its failure is gone, the simulator may have changed instead of the program.
    pub(super) is_old: bool,
}

impl Session {
    pub(super) fn migrated(&mut self, mut trace: Trace) -> Result<Saved, Halt> {
        let mut incident = incident_of(&trace)?;
        let settings = &mut incident.schedule.settings;
        let revision = mem::replace(&mut settings.revision, REVISION);
        // The trace may record a failure of two overlapping tests. If the project now runs this test alone, they can no longer
        // overlap, so the pin runs one test after the other and accepts that fix.
        if let Some(pair) = settings.pair.as_mut().filter(|_| self.job.policy.isolation.runs_alone) {
            pair.start = Start::InTurn;
        }
        if revision < PROGRAMS {
            settings.real_binaries = vec![Settings::ALL_BINARIES.to_owned()];
        }
        let scenario = incident.schedule.settings.scenario.as_ref();
        if let Some(scenario) = scenario.filter(|it| it.race == REQUESTS && revision < REQUEST_NAMES) {
            let requests = self.driver.default_requests(&incident.schedule)?;
            let indices = scenario.callers.iter().flatten();
            let names = incident.calls.iter().zip(indices).map(|(name, index)| present_name(name, *index, requests));
            let names: Vec<String> = names.collect();
            if let Some(title) = trace.violation.first_mut() {
                *title = renamed(title, &incident.calls, &names);
            }
            incident.calls = names;
        }
        Ok(Saved { trace, incident, is_old: revision < REVISION })
    }
}

/// The name of the request nearest to `index` that had the name `former`. Without such a request, the name stays.
fn present_name(former: &str, index: usize, requests: &[Callable]) -> String {
    let had_name = |it: &Callable| Message::request(&it.source.to_bytes()).is_some_and(|it| it.former_name() == former);
    let fitting = requests.iter().enumerate().filter(|(_, it)| had_name(it));
    fitting.min_by_key(|(at, _)| at.abs_diff(index)).map_or(former, |(_, it)| &it.name.0).to_owned()
}

/// Replaces each of the `former` names, which a `title` has in this order, by its `present` one.
fn renamed(mut title: &str, former: &[String], present: &[String]) -> String {
    let mut done = String::new();
    for (former, present) in former.iter().zip(present) {
        if let Some((before, after)) = title.split_once(former) {
            done.extend([before, present]);
            title = after;
        }
    }
    done + title
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::scenario::{Form, Role, Text};

    #[test]
    fn a_request_gets_the_present_name_of_the_nearest_one_that_had_its_name() {
        let request = |name: &str, path: &str| {
            let [name, source, response] =
                [name.to_owned(), format!("POST {path} HTTP/1.1\r\n\r\n"), String::new()].map(Text);
            Callable { race: REQUESTS, form: Form::Requests, role: Role::Call, caller: 0, name, source, response }
        };
        let requests =
            [request("POST /rpc#open", "/rpc"), request("POST /{id}", "/bakoti"), request("POST /rpc#pay", "/rpc")];
        let name = |former, index| present_name(former, index, &requests);
        assert_eq!([name("POST /rpc", 0), name("POST /rpc", 3)], ["POST /rpc#open", "POST /rpc#pay"]);
        assert_eq!([name("POST /bakoti", 0), name("POST /gone", 0)], ["POST /{id}", "POST /gone"]);

        let [former, present] = [["/rpc", "/rpc"], ["/rpc#open", "/rpc#pay"]].map(|it| it.map(str::to_owned));
        assert_eq!(renamed("of /rpc and /rpc gives", &former, &present), "of /rpc#open and /rpc#pay gives");
    }
}
