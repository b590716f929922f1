//! Names the schedules that neither pass nor count as failures, and saves traces of those.

use super::session::Session;
use delay_driver::{
    driver::{Runner as _, excuse::ExcusedFailure},
    need::Halt,
};
use delay_formats::{
    numbers::count,
    protocol::{Event, SetAside},
};
use delay_sim::{scenario::REQUESTS, wire::Schedule};

impl Session {
    /// Reports a `schedule` that has hit `--max-steps`: saves its trace, and names the task that has taken the most steps.
    pub(super) fn explain_cut(&mut self, schedule: &Schedule) -> Result<(), Halt> {
        self.driver.runner.renew_deadline();
        let execution = self.driver.narrate(schedule)?;
        let story = self.story(&execution)?;
        let busy = story.busiest_task().map_or_default(|task| format!(", most of them in {task}"));
        let replay = self.command("replay", &self.save(schedule, &story, None, ".too-long")?, &execution);
        self.emitter
            .send(Event::Note { text: format!("an incident has used up its steps{busy}; replay it with: {replay}") });
        Ok(())
    }

    /// Tells the runner of each distinct failure, and returns the lines for the details. Each failure costs an execution, so
    /// this happens only if the user gets to see the details.
    pub(super) fn name_excused_failures(&mut self) -> Result<Vec<String>, Halt> {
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
