//! Makes the optimised build of the delay tests while the tests of the provisional build run.
//!
//! The cargo in the background only fills the target directory. An ordinary build follows, which finds everything up to date or
//! shows the errors.

use super::find;
use crate::{
    build::{kind::BuildKind, workspace::Workspace, wrapped::Wrapped},
    cli::{OutputArgs, cargo::CargoArgs},
    exit::error::Error,
    model::{Call, optimise},
    run::{
        family::Family,
        interrupt::{Interrupt, Wish},
        provisional::OptimisedBuild,
    },
    suite::discover::Test,
};
use delay_formats::protocol::Kind;
use std::{
    process::{Child, Stdio},
    thread,
    time::Duration,
};

/// How often a waiting run looks for the end of the build, and for Ctrl-C.
const POLL: Duration = Duration::from_millis(50);

pub(super) struct BackgroundBuild<'a> {
    pub(super) workspace: &'a Workspace,
    pub(super) arguments: &'a CargoArgs,
    pub(super) output: &'a OutputArgs,
    pub(super) interrupt: &'a Interrupt,
    pub(super) cargo: Option<RunningCargo<'a>>,
}

/// Kills cargo and its compilers when it is dropped. The crates that are finished by then stay for the next run.
pub(super) struct RunningCargo<'a> {
    child: Child,
    _lock: Option<Wrapped<'a>>,
}

impl RunningCargo<'_> {
    fn has_ended(&mut self) -> bool {
        !matches!(self.child.try_wait(), Ok(None))
    }
}

impl Drop for RunningCargo<'_> {
    fn drop(&mut self) {
        if !self.has_ended() {
            Family::of(self.child.id()).kill();
            // Cargo may have ended by itself meanwhile.
            let _ = self.child.kill().and_then(|()| self.child.wait());
        }
    }
}

impl OptimisedBuild for BackgroundBuild<'_> {
    fn start(&mut self) -> Result<(), Error> {
        let packages = self.workspace.package_words(self.arguments).unwrap_or_default();
        let Call { mut command, lock, .. } =
            Call::new(self.workspace, &packages, self.arguments, self.output, BuildKind::Optimised)?;
        let child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        let child = child.map_err(|error| Error::Process { program: "cargo test --no-run".to_owned(), error })?;
        self.cargo = Some(RunningCargo { child, _lock: lock });
        Ok(())
    }

    fn has_ended(&mut self) -> bool {
        self.cargo.as_mut().is_none_or(RunningCargo::has_ended)
    }

    fn finish(mut self) -> Result<Vec<Test>, Error> {
        if !self.output.quiet && !self.has_ended() {
            eprintln!(
                "     Waiting for the optimised build, which takes a minute or two; the remaining tests then start again"
            );
        }
        // The background build does not show cargo's own progress, so we print progress lines on a terminal too.
        BuildKind::Optimised.with_lines(!self.output.quiet, || {
            while !self.has_ended() && self.interrupt.wish() == Wish::GoOn {
                thread::sleep(POLL);
            }
        });
        self.cargo = None;
        if self.interrupt.wish() != Wish::GoOn {
            return Err(Error::Interrupted);
        }
        optimise::request(self.workspace)?;
        Ok(find(Kind::Test, self.workspace, self.arguments, self.output)?.tests)
    }
}
