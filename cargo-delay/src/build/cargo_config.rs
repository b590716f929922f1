//! What cargo's configuration says about compiling and starting a test.

use crate::{build::cargo_env::Tables, exit::error::Error};
use cargo_config2::{Config, PathAndArgs};
use cargo_metadata::camino::Utf8PathBuf;
use std::{
    env,
    ffi::OsString,
    path::{Path, PathBuf},
    process::Command,
};

/// The settings of `.cargo/config.toml` and of `CARGO_*` variables that apply to tests.
#[derive(Debug, Clone, Default)]
pub(crate) struct CargoConfig {
    variables: Vec<(String, OsString)>,
    runner: Option<PathAndArgs>,
    /// The compiler.
    pub(crate) rustc: PathBuf,
    /// `build.rustc-wrapper`, or its variable.
    pub(crate) rustc_wrapper: Option<PathBuf>,
    /// `build.rustc-workspace-wrapper`, or its variable.
    pub(crate) workspace_wrapper: Option<PathBuf>,
    /// The linker for the target, if the user has chosen one.
    pub(crate) linker: Option<PathBuf>,
    /// The user's flags for the code under test, without those of `--config` and included files.
    pub(crate) rustflags: Vec<String>,
    /// A text that changes whenever the user's flags or linker do, wherever they are set.
    pub(crate) compiler_settings: String,
    /// The flags with which `cargo test` compiles build scripts and macros: `rustflags`, unless the user names a target.
    pub(crate) host_rustflags: Vec<String>,
    /// `resolver.lockfile-path`.
    pub(crate) lockfile: Option<PathBuf>,
    /// The triple that tests are built for.
    pub(crate) target: String,
    /// True if the user has named that triple, so that cargo puts its outputs into a directory of that name.
    pub(crate) names_target: bool,
}

impl CargoConfig {
    /// Reads the configuration of the current directory. `target` and `overrides` are the values of `--target` and `--config`.
    pub(crate) fn load(target: Option<&str>, overrides: &[String]) -> Result<Self, Error> {
        let config = Config::load().map_err(Error::Config)?;
        let is_cross = !config.build_target_for_cli(target).map_err(Error::Config)?.is_empty();
        let (runner, target) = match config.build_target_for_config(target).map_err(Error::Config)?.as_slice() {
            [target] => (config.runner(target).map_err(Error::Config)?, target.triple().to_owned()),
            _ => return Err(Error::Usage("`build.target` names several targets: choose one with --target".to_owned())),
        };
        let rustflags = config.rustflags(target.as_str()).map_err(Error::Config)?.unwrap_or_default().flags;
        let linker = config.linker(target.as_str()).map_err(Error::Config)?;
        let tables = Tables::load(config.current_dir(), overrides)?;
        Ok(Self {
            compiler_settings: format!("{:?}", (&rustflags, &linker, &tables.compilation)),
            lockfile: tables.lockfile.clone(),
            variables: tables.variables(),
            host_rustflags: if is_cross { Vec::new() } else { rustflags.clone() },
            rustflags,
            linker,
            runner,
            rustc: config.build.rustc.unwrap_or_else(|| "rustc".into()),
            rustc_wrapper: config.build.rustc_wrapper,
            workspace_wrapper: config.build.rustc_workspace_wrapper,
            target,
            names_target: is_cross,
        })
    }

    /// The value that a test finds in the variable `name`.
    pub(crate) fn variable(&self, name: &str) -> Option<OsString> {
        let configured = self.variables.iter().find(|(key, _)| key == name);
        configured.map(|(_, value)| value.clone()).or_else(|| env::var_os(name))
    }

    /// Asks rustc for the directory that holds std as a dynamic library.
    /// Pass `is_for_host` for the tests of a procedural macro, which are built for the compiler's platform and not for the target.
    pub(crate) fn std_directory(&self, is_for_host: bool) -> Option<Utf8PathBuf> {
        let target = (!is_for_host).then(|| format!("--target={}", self.target));
        let printed = Command::new(&self.rustc).arg("--print=target-libdir").args(target).output().ok()?.stdout;
        Some(str::from_utf8(&printed).ok()?.lines().next()?.into())
    }

    /// The runner and its arguments; empty without one.
    pub(crate) fn runner(&self) -> Vec<String> {
        let words = self
            .runner
            .iter()
            .flat_map(|runner| [runner.path.as_os_str()].into_iter().chain(runner.args.iter().map(AsRef::as_ref)));
        words.map(|word| word.to_string_lossy().into_owned()).collect()
    }

    /// A command that starts `executable`.
    pub(crate) fn command(&self, executable: &Path) -> Command {
        let mut command = Command::new(self.runner.as_ref().map_or(executable, |runner| &runner.path));
        if let Some(runner) = &self.runner {
            command.args(&runner.args).arg(executable);
        }
        command.envs(self.variables.iter().cloned());
        command
    }
}
