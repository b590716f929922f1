//! The book's guide and reference.
//!
//! 1. Start with [the tests you have](tokio_tests), or with the [tutorial] on protocols.
//! 2. [Read a failure](failures) and [keep it](traces_and_pins).
//! 3. [Write a workload that can fail](workloads), and add [faults] and [specifications].
//! 4. [Run in CI](running_in_ci), [tune the search](explorers_and_searches) and [deploy].
//!
//! Look things up in [results], the [glossary] and the [options](mod@reference).
//!
//! # Other pages
//!
//! Diagrams, file formats, measurements and design notes are only in the book. It is the directory `docs` of this
//! package's source, and `mdbook serve docs` shows it.

/// A page as a module. The first definition of a link's label wins, so rustdoc's stand before the book's.
macro_rules! page {
    ($name:ident, $path:literal) => {
        #[cfg_attr(not(doctest), doc = concat!(include_str!("guide-links.md"), "\n"))]
        #[doc = include_str!($path)]
        pub mod $name {}
    };
}

page!(tokio_tests, "../docs/guide/unchanged-tests.md");
page!(tutorial, "../docs/guide/tutorial.md");
page!(what_a_pass_means, "../docs/guide/what-a-pass-means.md");
page!(workloads, "../docs/guide/workloads.md");
page!(failures, "../docs/guide/failures.md");
page!(traces_and_pins, "../docs/guide/traces-and-pins.md");
page!(running_in_ci, "../docs/guide/running-in-ci.md");
page!(flaky_tests, "../docs/guide/flaky-tests.md");
page!(http_services, "../docs/guide/http-services.md");
page!(races, "../docs/guide/races.md");
page!(command_line_tools, "../docs/guide/command-line-tools.md");
page!(databases, "../docs/guide/databases.md");
page!(crashes, "../docs/guide/crashes.md");
page!(storage, "../docs/guide/storage.md");
page!(unsafe_code, "../docs/guide/unsafe-code.md");
page!(from_tokio, "../docs/guide/from-tokio.md");
page!(faults, "../docs/guide/faults.md");
page!(specifications, "../docs/guide/specifications.md");
page!(consensus_libraries, "../docs/guide/consensus-libraries.md");
page!(threads, "../docs/guide/threads.md");
#[cfg(any(feature = "inputs", not(doctest)))]
page!(symbolic_inputs, "../docs/guide/symbolic-inputs.md");
page!(explorers_and_searches, "../docs/guide/explorers-and-searches.md");
page!(writing_an_explorer, "../docs/guide/writing-an-explorer.md");
page!(state_caching, "../docs/guide/state-caching.md");
page!(long_searches, "../docs/guide/long-searches.md");
#[cfg(any(feature = "tcp", not(doctest)))]
page!(deploy, "../docs/guide/deploy.md");
page!(observe, "../docs/guide/observe.md");
page!(results, "../docs/results.md");
page!(reference, "../docs/reference.md");
page!(research, "../docs/research.md");
page!(pins, "../docs/reference/pins.md");
page!(ci, "../docs/reference/ci.md");
page!(builds, "../docs/reference/builds.md");
page!(simulator, "../docs/reference/simulator.md");
page!(generated_races, "../docs/reference/generated-races.md");
page!(clusters, "../docs/reference/clusters.md");
page!(what_is_controlled, "../docs/reference/what-is-controlled.md");
page!(tokio_api, "../docs/reference/tokio.md");
page!(fault_rules, "../docs/reference/faults.md");
page!(specification_rules, "../docs/reference/specifications.md");
page!(searches, "../docs/reference/searches.md");
page!(production, "../docs/reference/production.md");
page!(limits, "../docs/limits.md");
page!(glossary, "../docs/glossary.md");

/// Coming from P.
///
/// Monitors, `announce`, hot states, `defer` and `ignore` have the same meaning as in the modelling language
/// [P](https://github.com/p-org/P). A P machine corresponds to a task, and each of its states to a `receive!`. P's
/// choice operators `$` and `$$` correspond to `flip()` and `fair_flip()`, and its timers behave like `time = "any"`.
/// Use faults instead of modelling failures with `$`. `examples/protocols/src` has ports of the protocols in the papers on P.
pub mod from_p {}
