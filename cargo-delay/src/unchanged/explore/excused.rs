//! Names the failures that the driver has set aside, and saves a trace of each.

use super::session::Session;
use delay_driver::excuse::ExcusedFailure;
use delay_formats::{
    numbers::count,
    protocol::{Event, SetAside},
};
use delay_sim::scenario::REQUESTS;
use std::io;

impl Session {
    /// Tells the runner of each distinct failure, and returns the lines for the details. Each failure costs an execution, so
    /// this happens only if the user gets to see the details.
    pub(super) fn name_excused_failures(&mut self) -> io::Result<Vec<String>> {
        let failures = self.driver.set_aside.failures().filter(|_| self.job.shows_details);
        let mut lines = Vec::new();
        for (index, failure) in failures.cloned().collect::<Vec<_>>().iter().enumerate() {
            let ExcusedFailure { excuse, schedules, example } = failure;
            let execution = self.driver.narrate_excused(failure)?;
            let mut story = self.story(&execution)?;
            // An assertion may quote a response, and even a passing test puts these titles into its JUnit report.
            if example.settings.scenario.as_ref().is_some_and(|scenario| scenario.race == REQUESTS) {
                story.hide_messages();
            }
            let title = if execution.failure().is_some() {
                story.title_with_place()
            } else {
                "it did not fail again".to_owned()
            };
            let path = self.save(example, &story, None, &format!(".set-aside-{}", index + 1))?;
            let replay = self.command("replay", &path, &execution);
            lines.push(format!("  {} ({}): {title}", count(*schedules, "schedule"), excuse.name()));
            lines.push(format!("    replay it with: {replay}"));
            let (reason, trace_path) = (excuse.name().to_owned(), path.display().to_string());
            self.emitter.send(Event::SetAside(SetAside { reason, schedules: *schedules, title, trace_path, replay }));
        }
        Ok(lines)
    }
}
