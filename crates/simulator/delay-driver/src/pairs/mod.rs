//! Runs a test beside the other tests of its binary that change something which it uses. Start with
//! `crates/simulator/delay-sim/src/wire/pairs.rs`, which defines footprints and pairs.
//!
//! Each test reports its [`footprint`]. Once all tests of a run have had their own searches, `choice.rs` gives each test its partners,
//! and the test starts again to [`explore`] them. Only its own failure counts, so two tests that change the same thing are two pairs.

pub mod choice;
mod search;

use crate::{
    driver::Driver,
    execution::Execution,
    races::undisturbed_settings,
    risk::Risk,
    survey::{Stop, Survey},
};
use delay_formats::protocol::{Footprint, Partners};
use delay_sim::wire::{Fact, Switch};
pub use search::Partner;
use search::{Searched, search};

/// What the `first` execution of a test shares, unless that is nothing.
pub fn footprint(first: &Execution, has_disposable_paths: bool) -> Option<Footprint> {
    let outside = [Fact::UsesServer.name(), Fact::HasChildren.name(), Fact::LeavesFiles.name()];
    let uses: Vec<String> = first.values(Fact::Footprint).map(|it| it.to_string()).collect();
    (!uses.is_empty()).then(|| Footprint {
        uses,
        work: first.price(),
        reaches_outside: has_disposable_paths || first.has_any_nodes() || outside.iter().any(|it| first.has(*it)),
        scopes_subscriber: first.has(Fact::ScopesSubscriber),
    })
}

/// Runs the test beside each of its `partners`, until it has a finding that is not accepted. That finding is added to the `survey`.
pub fn explore(driver: &mut Driver, survey: &mut Survey, partners: &[Partner]) -> Result<Partners, Stop> {
    // The panics of tasks are left to the test's own searches, because a task may be the partner's.
    let settings = Risk::excluded(&[Risk::TaskPanics, Risk::Commands], &undisturbed_settings(survey));
    let (settings, mut counts) = (settings.without(Switch::AllTaskPanics), Partners::default());
    for partner in partners {
        driver.runner.renew_deadline();
        driver
            .budget
            .adapt_steps(survey.first.totals.steps.saturating_add(partner.work.try_into().unwrap_or(u32::MAX)));
        let Searched { failure, mut has_verdict } = search(driver, &settings, partner)?;
        if let Some((schedule, execution)) = failure {
            match survey.classify(driver, &schedule, &execution, &format!("found with {}", partner.name)) {
                Err(Stop::Unconfirmed(_)) => has_verdict = false,
                result => result?,
            }
        }
        if survey.unaccepted_risks().any(|it| it.risks.contains(&Risk::OtherTests)) {
            break;
        }
        *if has_verdict { &mut counts.tried } else { &mut counts.undecided } += 1;
    }
    Ok(counts)
}
