//! Compiles the model's engine and solver, which have no hooks. Their flags are chosen to keep a user's first run short.

use crate::build::wrapper::{self, compiler, has, is_optimised};
use delay_formats::profile::ENGINE;
use std::{
    ffi::OsString,
    io,
    process::{Command, ExitCode},
};

/// The flags at opt-level 0. The first keeps the engine's generic code apart from the code with hooks. The others inline small functions
/// and drop std's checks of unsafe preconditions, which makes a search more than twice as fast and costs almost no compile time.
pub(super) const UNOPTIMISED: [&str; 5] = [
    "-Zshare-generics=no",
    "-Zinline-mir=yes",
    "-Zmir-opt-level=2",
    "-Zub-checks=no",
    "-Cpasses=always-inline cgscc(inline,function(sroa,simplifycfg))",
];

/// The flags of the optimised engine. It compiles in little more than half the time with this short list of LLVM passes, and searches
/// as fast as with the usual passes and std's checks of unsafe preconditions.
pub(super) const OPTIMISED: [&str; 5] = [
    "-Copt-level=2",
    "-Zub-checks=no",
    "-Cno-prepopulate-passes",
    // Otherwise the usual passes would run across the crate's codegen units.
    "-Clto=off",
    "-Cpasses=always-inline function(lower-expect,simplifycfg,sroa) globalopt \
        cgscc(inline,function-attrs,function(sroa,early-cse<memssa>,instcombine<no-verify-fixpoint>,simplifycfg,\
            jump-threading,correlated-propagation,sroa,memcpyopt,dse,instcombine<no-verify-fixpoint>,simplifycfg)) \
        function(loop-mssa(loop-rotate,licm),instcombine<no-verify-fixpoint>,simplifycfg) globaldce",
];

/// Selects LLVM's usual optimisation. The level is 2 because, below that, rustc would let the engine share compiled generic functions
/// with crates that have hooks.
const USUAL: &str = "-Copt-level=2";

/// The variable that lets a stable compiler accept the `-Z` flags.
const UNSTABLE: [(&str, &str); 1] = [("RUSTC_BOOTSTRAP", "1")];

/// Runs the compiler call `words` for `package`. A profile with opt-level 3 keeps LLVM's usual passes, and so does the optimised solver.
pub(super) fn compile(mut words: Vec<OsString>, package: &str) -> io::Result<ExitCode> {
    let flags: &[&str] = if !is_optimised(&words) {
        &UNOPTIMISED
    } else if has(&words, "opt-level=3") {
        &[]
    } else if ENGINE.contains(&package) {
        &OPTIMISED
    } else {
        &[USUAL]
    };
    let probe = Command::new(compiler(&words)?).args(flags).arg("--print=sysroot").envs(UNSTABLE).output()?;
    if probe.status.success() {
        words.extend(flags.iter().map(Into::into));
    } else {
        eprintln!(
            "warning: this compiler refuses an unstable flag, so {package} is fully optimised, which takes longer"
        );
        words.push(USUAL.into());
    }
    wrapper::run_compiler(&words, &UNSTABLE)
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;
    use std::fs;

    /// Returns the arguments that `compiler` gets for `package` at this opt-level, after those of cargo.
    fn added_flags(compiler: &str, package: &str, level: u8) -> String {
        let directory = tempfile::tempdir().unwrap();
        let [wrapper, log] = ["wrapper", "log"].map(|name| directory.path().join(name));
        fs::write(&wrapper, format!("shift 2; printf %s \"$*\" > '{}'", log.display())).unwrap();
        let words = vec!["sh".into(), wrapper.into(), compiler.into(), format!("-Copt-level={level}").into()];
        _ = compile(words, package).unwrap();
        fs::read_to_string(&log).unwrap()
    }

    #[test]
    fn the_flags_depend_on_the_level_and_the_package() {
        // The program `true` stands for a compiler that accepts all flags.
        assert_eq!(added_flags("true", "delay-core", 0), UNOPTIMISED.join(" "));
        assert_eq!(added_flags("true", "delay-core", 1), OPTIMISED.join(" "));
        assert_eq!(added_flags("true", "delay-core", 3), "");
        assert_eq!(added_flags("true", "batsat", 1), "-Copt-level=2");
    }

    #[test]
    fn the_engine_gets_the_usual_optimisation_if_the_compiler_refuses_the_unstable_flags() {
        assert_eq!([0, 2].map(|level| added_flags("false", "delay-core", level)), ["-Copt-level=2"; 2]);
    }
}
