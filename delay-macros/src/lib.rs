//! The procedural macros of `delay`, such as `#[delay_test]`. They work as a pipeline, which is also the order to read them in:
//! `args` and `item` parse what the user wrote, `check` and `value` validate it, and `expand` generates the test. After an error,
//! `fallback` generates a stand-in instead.
//!
//! Invariants: every mistake is reported in one go, at the user's own tokens; `expand` sees checked input only, so it
//! cannot fail; user tokens (the body, an explorer expression) are passed on with their spans, never rebuilt.
//!
//! Use these macros through the crate `delay`, which documents them and holds what their expansion calls.
#![warn(missing_docs)]

#[cfg(feature = "controlled")]
mod args;
#[cfg(feature = "controlled")]
mod check;
#[cfg(feature = "controlled")]
mod expand;
#[cfg(feature = "controlled")]
mod fallback;
#[cfg(feature = "controlled")]
mod input;
#[cfg(feature = "controlled")]
mod item;
#[cfg(feature = "controlled")]
mod observer;
#[cfg(all(test, feature = "controlled"))]
mod tests;
#[cfg(feature = "controlled")]
mod value;

use proc_macro::TokenStream;

/// Makes an `async fn` a test that is run under many schedules.
///
/// The function has no parameters, and returns `()` or `Result<(), E>` with `E: Debug`.
///
/// ```text
/// #[delay_test(explorer = "rtc", mode = "ses", max_delays = 3)]
/// async fn both_arrive() {
///     // spawn, send, receive, assert
/// }
/// ```
///
/// All keys are optional. Unknown keys and impossible combinations are compile errors.
///
/// # What may happen
///
/// | key | default | meaning |
/// |---|---|---|
/// | `faults(kind = n, ..)` | none | How often each kind of fault may happen in one execution. The kinds are `drop`, `duplicate`, `reorder`, `delay`, `partition`, `partial_partition`, `crash` and `restart`. |
/// | `time` | `"real"` | With `"real"`, timers fire in order, but any task may be slow. With `"ordered"`, time passes only when all tasks wait. With `"any"`, timers fire in any order. |
/// | `horizon` | none | The virtual time, such as `"2s"`, after which no timer fires. |
/// | `skew` | 0 | How far the clocks of two nodes may differ, such as `"5ms"`. |
/// | `drift` | 0 | By how many parts per million a node's clock may run fast, up to 1,000,000. |
/// | `flavor` | `"multi_thread"` | With `"current_thread"`, tasks switch only where a poll returns pending. |
///
/// # What counts as a failure
///
/// | key | default | meaning |
/// |---|---|---|
/// | `end` | `"quiescent"` | By default an execution ends when no task can run. With `"body"`, it ends when the test function returns. |
/// | `endless` | `false` | Whether the test function is meant never to return. |
/// | `panics` | `"fail"` | With `"joined"`, a task's panic becomes a `JoinError`, and fails the test only if no task receives that error. |
/// | `waiting` | `"allow"` | With `"deny"`, the test fails if a task still waits at the end. |
/// | `expect` | `"pass"` | With `"fail"`, the test passes if the search finds a bug, and fails otherwise. |
/// | `inconclusive` | `"warn"` | With `"allow"`, an `OPEN` test passes without a warning. With `"deny"`, it fails. |
///
/// # How to search
///
/// | key | default | meaning |
/// |---|---|---|
/// | `budget` | `"10s"`, plus the baseline | How long to search, such as `"500ms"`, `"5m"` or `"1h"`. |
/// | `explorer` | `"rtc"` | The default order of tasks: `"rtc"`, `"rr"`, `"prr"`, `"ordered"`, or an expression whose type implements `Explorer`. |
/// | `mode` | several algorithms in turn | The search algorithm, from the table of modes. |
/// | `max_delays` | none | The most delays in an execution that the result covers, or that fails the test. It applies to the default search, `ses`, `ss` and `ses+ss`; `random` ignores it with a warning. |
/// | `beyond_bound` | `"auto"` | Samples may exceed `max_delays`. With `"auto"`, their failure fails the test if it has at most `max_delays` deviations, and is a `RISK` otherwise. With `"warn"` it is always a `RISK`, and with `"deny"` it always fails the test. With `"off"`, no sample exceeds the bound, whatever a flag or variable says. |
/// | `max_steps` | 100,000 | The number of steps after which an execution is cut off. The result claims nothing about later steps. |
/// | `max_memory` | `"4GiB"` | The memory that the test may add to its process. |
/// | `seed` | 0 | The seed of sampling, `"prr"` and `delay::rng()`. |
/// | `samples` | 100 + 3^d for d delays | How many samples `ss` and `ses+ss` take for each number of delays; by default, one delay is tried at every place. For other samplers it is the total, which by default only the budget limits. |
/// | `config` | none | The path of a `const` `delay::Checker` with shared settings, which the other keys override. |
/// | `crate` | `::delay` | The path of the library, if you renamed or re-exported it. |
///
/// # The exhaustive search
///
/// These keys apply to the default search and to the modes that store visited states: `ses`, `ses+ss`, `pb` and `portfolio`.
///
/// | key | default | meaning |
/// |---|---|---|
/// | `max_states` | none | The most states to visit. It also applies to `concolic`. |
/// | `max_cache` | half of the test's memory | The memory for visited states, such as `"512MiB"`. |
/// | `cache` | `"state"` | When a state counts as visited: `"state"`, `"state+explorer"` or `"off"`. |
/// | `execution` | `"learned"` | With `"live"`, the search always runs your code, instead of looking up what it did before. |
/// | `reduction` | skips independent steps | With `"none"`, the search tries all orders. With `"dpor"`, it uses partial-order reduction. Of the named modes, only `ses` and `concolic` take this key. |
///
/// # Modes
///
/// | mode | what it does, and what a pass means |
/// |---|---|
/// | `ses` | Stratified exhaustive search tries all executions with no delay, then all with one, and so on. If it finishes, it has visited every reachable state. It samples random incidents only if the program never ends, or if `max_delays` is too large to be searched to its end. The other "samples" in its result are schedules with a single fault. |
/// | `ss` | Stratified sampling runs random executions for each number of delays. `-v` prints the probability that it has missed a bug, by the formula at `Mode::Ss`. |
/// | `portfolio` | The default search takes turns with more explorers and samplers. A pass means as much as one of the default search, but takes several times as long. |
///
/// # Modes for research
///
/// | mode | algorithm |
/// |---|---|
/// | `ses+ss` | Runs `ses` until half of the time, or all states or memory, are used, and then runs `ss` from the remaining states. |
/// | `concolic` | Searches schedules and symbolic inputs depth first, and reorders only steps that race, like the efficient algorithm of Sen and Agha's jCUTE. With `reduction = "none"`, or for programs that `"dpor"` refuses, it tries every schedule, like their simple algorithm. If it finishes, it has covered every execution. It stores no states, so it never finishes an endless loop and finds no liveness loops. |
/// | `pb` | Runs all executions with no preemption, then all with one, and so on. It finds no liveness loops. |
/// | `random` | Makes a uniform choice at each step. |
/// | `irs` | Like `random`, but cuts executions after 100 steps, then after 200, and so on. |
/// | `sparse` | Follows the explorer, and makes a uniform choice at a few steps. |
/// | `pct` | Gives tasks random priorities, which change at 4 of k steps. It estimates k. |
/// | `pct-5000` | Like `pct`, with k = 5,000. |
/// | `pctcp` | Like `pct`, with a priority for each causal chain of steps. |
/// | `pos` | Gives each step a random priority, which is drawn again after a conflicting step. |
/// | `urw` | Takes a random walk that weights each task by the steps it has left. |
/// | `surw` | Like `urw`, for the steps on one channel or lock. |
///
/// # Keys for research
///
/// | key | default | meaning |
/// |---|---|---|
/// | `delta` | 1; beyond 8 delays, a quarter of the bound | How far `ses` and `ses+ss` raise the bound on delays in each round. A larger value finishes sooner, but may report needless delays. |
/// | `deterministic` | `false` | Whether `ses` and `ses+ss` repeat a failing search on one thread, so that they always report the same bug. |
/// | `fingerprints` | 64 | How many bits the search keeps of the hash of a visited state: 64 or 128. |
/// | `granularity` | `"send"` | Which awaits end a step: `"send"`, `"op"` or `"macro"`, as `Granularity` describes. Every value finds the same failures, but longer steps make the search smaller. |
/// | `inputs` | `"delays"` | With `"free"`, a comparison of symbolic inputs costs no delay. `ses` and `ses+ss` then try all inputs within each bound, and `ss` draws outcomes at random. |
/// | `temperature` | none | `random` fails the test if a monitor stays hot for more choices in a row than this. A slow but correct program fails too. |
// The book's reference copies the sections above: see `cargo-delay/src/cli/reference.rs`.
#[proc_macro_attribute]
pub fn delay_test(arguments: TokenStream, item: TokenStream) -> TokenStream {
    expanded(arguments, item)
}

/// The same as [`macro@delay_test`], under the one name that rstest accepts: `#[rstest] #[delay::test] async fn ..`.
#[proc_macro_attribute]
pub fn test(arguments: TokenStream, item: TokenStream) -> TokenStream {
    expanded(arguments, item)
}

#[cfg(feature = "controlled")]
fn expanded(arguments: TokenStream, item: TokenStream) -> TokenStream {
    attribute(&arguments.into(), &item.into()).into()
}

/// There is nothing to run a test with.
#[cfg(not(feature = "controlled"))]
fn expanded(_arguments: TokenStream, _item: TokenStream) -> TokenStream {
    missing("this test cannot be explored")
}

/// Lets `cargo delay check RECORDING` find a function without parameters that returns a `delay::record::Observer`.
///
/// The function stays as it is, for tests of one's own to call. Beside it comes an ignored test named after it, `NAME::observer`, through which
/// it is found. The only key is `crate`, as of [`macro@delay_test`].
///
/// ```text
/// #[delay::observer]
/// fn atomic() -> Observer {
///     Observer::new(vocabulary(), || {
///         monitor::register(Atomicity::default());
///     })
/// }
/// ```
#[proc_macro_attribute]
pub fn observer(arguments: TokenStream, item: TokenStream) -> TokenStream {
    observed(arguments, item)
}

#[cfg(feature = "controlled")]
fn observed(arguments: TokenStream, item: TokenStream) -> TokenStream {
    observer::attribute(&arguments.into(), &item.into()).into()
}

/// The function is that of a program too; only a build of tests lacks what would find it.
#[cfg(not(feature = "controlled"))]
fn observed(_arguments: TokenStream, mut item: TokenStream) -> TokenStream {
    let only_in_tests: TokenStream = "#[cfg(test)]".parse().expect("it is Rust");
    item.extend([only_in_tests, missing("`cargo delay check` cannot find this observer")]);
    item
}

/// Makes a struct or an enum an input: any variant, with any values in its fields.
///
/// `#[input(crate = path)]` says where the crate `delay` is, if not at `::delay`. Without the feature `controlled` nothing is derived.
#[proc_macro_derive(Input, attributes(input))]
pub fn input(item: TokenStream) -> TokenStream {
    derived(item)
}

#[cfg(feature = "controlled")]
fn derived(item: TokenStream) -> TokenStream {
    input::derive(item.into()).unwrap_or_else(syn::Error::into_compile_error).into()
}

#[cfg(not(feature = "controlled"))]
fn derived(_item: TokenStream) -> TokenStream {
    TokenStream::new()
}

/// The error that says what `controlled` is for.
#[cfg(not(feature = "controlled"))]
fn missing(what: &str) -> TokenStream {
    let error = format!(
        r#"::core::compile_error!("{what}: `delay` is built without its feature `controlled`, as for deployment; add `delay = {{ package = \"delay-test\", .. }}` with its default features to [dev-dependencies], and build tests with `cargo test`");"#
    );
    error.parse().expect("it is Rust")
}

/// The whole pipeline, on `proc_macro2` tokens so that unit tests can run it.
#[cfg(feature = "controlled")]
fn attribute(arguments: &proc_macro2::TokenStream, item: &proc_macro2::TokenStream) -> proc_macro2::TokenStream {
    let mut errors = Vec::new();
    let given = args::parse(arguments.clone(), &mut errors);
    let settings = check::settings(&given, &mut errors);
    let mut function = match item::parse(item.clone()) {
        Ok(function) => function,
        Err(error) => {
            errors.push(error);
            return fallback::item(item, &errors);
        }
    };
    if function.is_for_rstest() {
        // rstest hands the attribute on to every case; mistakes are reported there.
        return expand::below_rstest(&settings, arguments, &function);
    }
    check::attributes(&mut function, &mut errors);

    let mut signature_errors = Vec::new();
    check::signature(&function.signature, &mut signature_errors);
    if !signature_errors.is_empty() {
        errors.append(&mut signature_errors);
        fallback::plain_function(&function, &errors)
    } else if !errors.is_empty() {
        fallback::default_test(settings, &function, &errors)
    } else {
        expand::test(&settings, &function)
    }
}
