//! Runs a test that asks for the number of processors on a smaller and on a larger machine.
//!
//! These searches have no baseline. The first pass runs one schedule on each machine, and the second adds a few samples.

use crate::{
    driver::{Driver, shares::Work},
    risk::{Risk, Search},
    search::{Pass, Searched, sample_for_failure},
    survey::{Stop, Survey},
};
use delay_sim::wire::{Fact, Switch};
use std::mem;

const MACHINES: [Switch; 2] = [Switch::OneProcessor, Switch::ManyProcessors];

pub(super) fn explore(driver: &mut Driver, survey: &mut Survey, pass: Pass) -> Result<(), Stop> {
    let mut earlier = mem::take(&mut survey.processors);
    if !survey.first.has(Fact::Processors) {
        return Ok(());
    }
    let punctual = Risk::excluded(Risk::of(Search::Side), &survey.requested);
    for machine in MACHINES {
        while let settings = survey.without_known_risks(&punctual)
            && Risk::Flavor.is_allowed_by(&settings)
        {
            let settings = settings.with(Switch::AsWritten).with(machine);
            let same = earlier.extract_if(.., |searched| *searched.sampler.settings() == settings).next();
            let searched = same.unwrap_or_else(|| Searched::for_samples(settings, &driver.budget));
            let time = driver.time_for(Work::SideSearch) / MACHINES.len() as u32;
            let searched = sample_for_failure(driver, searched, pass, time)?;
            let Some((schedule, execution)) = &searched.found else {
                survey.processors.push(searched);
                break;
            };
            driver.check_default(&survey.default)?;
            survey.classify(driver, schedule, execution, &searched.found_after())?;
        }
    }
    Ok(())
}
