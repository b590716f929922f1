//! Lets a test list the operations of a type, from which `cargo delay test` generates races.

use crate::{
    race::MAY_FAIL,
    scenario::{self, Catalog, Pending, block_on},
    simulator::{
        delay_sim_add_call, delay_sim_begin_race, delay_sim_has_scenario, delay_sim_set_open_call, delay_sim_skip_calls,
    },
};
use std::{
    fmt::{self, Debug},
    pin::Pin,
};

/// An argument with more values than this has a large range.
const SMALL_RANGE_MAX: usize = 16;

/// Lists operations on a shared value. `cargo delay test` races them in many combinations, and fails the test if some outcome
/// matches no serial order of the same calls.
///
/// ```
/// use std::{collections::HashMap, sync::Mutex};
///
/// delay_testkit::operations! {
///     set_up {
///         let map = Mutex::new(HashMap::new());
///     }
///     insert(key in 0..2, value in ['a', 'b']) => map.lock().unwrap().insert(key, value),
///     get(key in 0..2) => map.lock().unwrap().get(&key).copied(),
///     remove(key in 0..2) => map.lock().unwrap().remove(&key),
///     #[ignore_result]
///     capacity() => map.lock().unwrap().capacity(),
/// }
/// .check();
/// ```
///
/// Each argument comes from a collection whose items implement [`Clone`] and [`Debug`]. Results are compared as [`Debug`]
/// prints them. The set-up and the operations may use `.await`. In an async test, end the list with `.await` instead of
/// [`Operations::check`]. The notes on threads at [`race`](crate::race) apply here too.
///
/// One argument of an operation may have a large range, of more than 16 values, as in `insert(key in 0..500)`. Those calls then fill
/// the value in their order, and race at the sizes at which one of them takes a new path, such as a resize.
///
/// | attribute | meaning |
/// |---|---|
/// | `#[blocking]` | The operation may wait for another caller, as `recv` does. It is left out after a race, and under plain `cargo test`. |
/// | `#[cancellable]` | Its future may be dropped wherever it waits. The call then has to have happened wholly or not at all. |
/// | `#[may_fail]` | It may return `None`, `false` or an `Err` while another call runs, as `try_lock` does. It then has to have had no effect. |
/// | `#[ignore_result]` | Its result is approximate, and is not compared. |
/// | `#[observation]` | Its result is exact only while nothing else runs, so it is only called after a race. |
///
/// Under plain `cargo test`, each call that is not blocking runs once, in the order of the list.
#[macro_export]
macro_rules! operations {
    (
        set_up { $($set_up:tt)* }
        $($(#[$attribute:ident $(= $text:literal)?])* $name:ident($($argument:ident in $values:expr),* $(,)?) => $call:expr),+ $(,)?
    ) => {
        $crate::__private::operations(async |is_awaited: bool| {
            $($set_up)*
            let list = [$({
                let mut arguments = ::std::vec::Vec::new();
                $crate::__add_combinations!(arguments [$($argument in $values),*] []);
                $crate::__private::Operation::new(
                    stringify!($name),
                    stringify!($call),
                    arguments,
                    |($($argument,)*)| [$($crate::__private::Argument::new(stringify!($argument), stringify!($values), $argument)),*],
                    async |($($argument,)*)| $call,
                )
                $(.$attribute())*
            }),+];
            let place = concat!(file!(), ":", line!());
            $crate::__private::run_list(place, $crate::__statements!($($set_up)*), &list, is_awaited).await;
        })
    };
}

/// The text of each statement, or of all together unless each ends in a semicolon.
#[doc(hidden)]
#[macro_export]
macro_rules! __statements {
    ($($statement:stmt;)*) => { &[$(stringify!($statement)),*] };
    ($($token:tt)*) => { &[stringify!($($token)*)] };
}

/// Adds each combination of the arguments' values to `$list`, with the positions of those values.
#[doc(hidden)]
#[macro_export]
macro_rules! __add_combinations {
    ($list:ident [] [$($argument:ident $nth:ident)*]) => {
        $list.push((($(::std::clone::Clone::clone(&$argument),)*), [$($nth),*]))
    };
    ($list:ident [$argument:ident in $values:expr $(, $others:ident in $more:expr)*] [$($bound:tt)*]) => {
        for (nth, $argument) in ::std::iter::IntoIterator::into_iter($values).enumerate() {
            $crate::__add_combinations!($list [$($others in $more),*] [$($bound)* $argument nth]);
        }
    };
}

/// The result of [`operations!`].
#[must_use = "a list runs only with `.check()` or `.await`"]
pub struct Operations<'a>(Box<dyn FnOnce(bool) -> Running<'a> + 'a>);

type Running<'a> = Pin<Box<dyn Future<Output = ()> + 'a>>;

/// `run` is told whether the test awaits the list.
pub fn operations<'a>(run: impl AsyncFnOnce(bool) + 'a) -> Operations<'a> {
    Operations(Box::new(|is_awaited| Box::pin(run(is_awaited))))
}

impl Debug for Operations<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of operations")
    }
}

impl Operations<'_> {
    /// Runs the list in a test that is not async.
    pub fn check(self) {
        block_on(self.0(false));
    }
}

impl<'a> IntoFuture for Operations<'a> {
    type Output = ();
    type IntoFuture = Running<'a>;

    fn into_future(self) -> Running<'a> {
        self.0(true)
    }
}

/// The value of one argument in one call.
#[derive(Debug)]
pub struct Argument {
    name: &'static str,
    /// The expression that has all values.
    values: &'static str,
    type_name: &'static str,
    shown: String,
}

impl Argument {
    pub fn new<T: Debug>(name: &'static str, values: &'static str, value: &T) -> Self {
        Self { name, values, type_name: std::any::type_name::<T>(), shown: format!("{value:?}") }
    }

    /// The `let` statement that gives the argument its value, which is the `nth` of so many in `all`.
    fn statement(&self, nth: usize, all: usize) -> String {
        let Self { name, values, type_name, shown } = self;
        // Only the text of a primitive is a Rust expression for certain.
        let is_primitive = *type_name == "&str" || type_name.chars().all(|it| it.is_ascii_alphanumeric());
        let is_literal = is_primitive && !["NaN", "inf", "-inf"].contains(&shown.as_str());
        // The statements of a large range become a loop, so the number in them has to count up.
        let counts_up = values.contains("..") && !values.contains(['(', '-', '\'']);
        if is_literal && (all <= SMALL_RANGE_MAX || counts_up) {
            return format!("let {name}: {type_name} = {shown};");
        }
        let is_variable = values.chars().all(|it| it.is_alphanumeric() || it == '_');
        let values = if is_variable { format!("{values}.clone()") } else { format!("({values})") };
        let annotation = if is_primitive { format!(": {type_name}") } else { String::new() };
        format!("let {name}{annotation} = {values}.into_iter().nth({nth}).unwrap();")
    }
}

/// The calls of one operation, whatever the types of its arguments are.
trait Calls: Catalog {
    fn arguments(&self, call: usize) -> Vec<Argument>;

    /// For each argument, the position of its value.
    fn positions(&self, call: usize) -> &[usize];
}

struct Function<A, F, const N: usize> {
    calls: Vec<(A, [usize; N])>,
    describe: fn(&A) -> [Argument; N],
    run: F,
}

impl<A: Clone + Sync, R: Debug, F: AsyncFn(A) -> R + Sync, const N: usize> Catalog for Function<A, F, N> {
    fn begin(&self, call: usize) -> Pending<'_> {
        Box::pin(async move { format!("{:?}", (self.run)(self.calls[call].0.clone()).await).into_bytes() })
    }
}

impl<A: Clone + Sync, R: Debug, F: AsyncFn(A) -> R + Sync, const N: usize> Calls for Function<A, F, N> {
    fn arguments(&self, call: usize) -> Vec<Argument> {
        (self.describe)(&self.calls[call].0).into()
    }

    fn positions(&self, call: usize) -> &[usize] {
        &self.calls[call].1
    }
}

/// One line of a list.
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
#[expect(missing_debug_implementations, reason = "only the macro has such values")]
#[must_use]
pub struct Operation<'a> {
    name: &'static str,
    code: &'static str,
    count: usize,
    calls: Box<dyn Calls + 'a>,
    returns_nothing: bool,
    ignores_result: bool,
    is_observation: bool,
    is_blocking: bool,
    is_cancellable: bool,
    may_fail: bool,
}

impl<'a> Operation<'a> {
    pub fn new<A: Clone + Sync + 'a, R: Debug, const N: usize>(
        name: &'static str,
        code: &'static str,
        calls: Vec<(A, [usize; N])>,
        describe: fn(&A) -> [Argument; N],
        run: impl AsyncFn(A) -> R + Sync + 'a,
    ) -> Self {
        assert!(!calls.is_empty(), "an argument of the operation `{name}` has no values");
        Self {
            name,
            code,
            count: calls.len(),
            calls: Box::new(Function { calls, describe, run }),
            returns_nothing: size_of::<R>() == 0,
            ignores_result: false,
            is_observation: false,
            is_blocking: false,
            is_cancellable: false,
            may_fail: false,
        }
    }

    /// A doc comment is an attribute too.
    pub fn doc(self) -> Self {
        self
    }

    pub fn blocking(self) -> Self {
        Self { is_blocking: true, ..self }
    }

    pub fn cancellable(self) -> Self {
        Self { is_cancellable: true, ..self }
    }

    pub fn may_fail(self) -> Self {
        Self { may_fail: true, ..self }
    }

    pub fn ignore_result(self) -> Self {
        Self { ignores_result: true, ..self }
    }

    pub fn observation(self) -> Self {
        Self { is_observation: true, ..self }
    }

    fn name_of(&self, call: usize) -> String {
        let mut name = format!("{}(", self.name);
        for argument in self.calls.arguments(call) {
            name += if name.len() > self.name.len() + 1 { ", " } else { "" };
            name += &argument.shown;
        }
        name + ")"
    }

    /// Tells the simulator each call, with the statements that make the call in a test of its own.
    fn add_calls(&self) {
        let role = match (self.is_blocking, self.is_cancellable) {
            _ if self.is_observation => "observation",
            (true, true) => "blocking-cancellable",
            (true, false) => "blocking",
            (false, true) => "cancellable",
            (false, false) if self.returns_nothing || self.ignores_result => "silent",
            (false, false) => "call",
        };
        let values_of = |argument| (0..self.count).map(|call| self.calls.positions(call)[argument] + 1).max();
        let counts: Vec<usize> = (0..self.calls.positions(0).len()).filter_map(values_of).collect();
        for call in 0..self.count {
            let positions = || self.calls.positions(call).iter().zip(&counts);
            let arguments = self.calls.arguments(call).into_iter().zip(positions());
            let mut code: Vec<String> = arguments.map(|(it, (nth, all))| it.statement(*nth, *all)).collect();
            code.push(if self.ignores_result { format!("_ = {};", self.code) } else { self.code.to_owned() });
            let code = [if self.may_fail { MAY_FAIL } else { "" }, &code.join(" ")].concat();
            let position = positions().filter(|(_, all)| **all > SMALL_RANGE_MAX).map(|(nth, _)| nth + 1).max();
            delay_sim_add_call(role.into(), position.unwrap_or(0), (&self.name_of(call)).into(), (&code).into());
        }
    }
}

/// Each operation with each index of its arguments.
struct List<'a>(Vec<(&'a Operation<'a>, usize)>);

impl List<'_> {
    /// Names only the calls of the execution's scenario. With large ranges, naming all would take longer than the scenario does.
    fn add_calls_of_scenario(&self) {
        let mut next = 0;
        while let call = delay_sim_skip_calls(next, self.0.len())
            && let Some((operation, arguments)) = self.0.get(call)
        {
            delay_sim_add_call("call".into(), 0, (&operation.name_of(*arguments)).into(), "".into());
            next = call + 1;
        }
    }

    async fn run_serially(&self) {
        for (operation, arguments) in self.0.iter().filter(|(operation, _)| !operation.is_blocking) {
            delay_sim_set_open_call(operation.name.into());
            operation.calls.begin(*arguments).await;
        }
        delay_sim_set_open_call("".into());
    }
}

impl Catalog for List<'_> {
    fn begin(&self, call: usize) -> Pending<'_> {
        let Some(&(operation, arguments)) = self.0.get(call) else { panic!("the list no longer has this call") };
        Box::pin(async move {
            let result = operation.calls.begin(arguments).await;
            if operation.ignores_result {
                b"_".to_vec()
            } else if operation.may_fail {
                [MAY_FAIL.as_bytes(), &result].concat()
            } else {
                result
            }
        })
    }

    fn is_cancellable(&self, call: usize) -> bool {
        self.0[call].0.is_cancellable
    }
}

/// `place` is the `file:line` of the list.
pub async fn run_list(place: &str, set_up: &[&str], operations: &[Operation<'_>], is_awaited: bool) {
    let list = List(operations.iter().flat_map(|it| (0..it.count).map(move |nth| (it, nth))).collect());
    if delay_sim_has_scenario() {
        list.add_calls_of_scenario();
    } else {
        operations.iter().for_each(Operation::add_calls);
    }
    let role = if is_awaited { "async-set-up" } else { "set-up" };
    delay_sim_add_call(role.into(), 0, place.into(), (&set_up.join("\0")).into());
    match delay_sim_begin_race("operations".into()) {
        0 => list.run_serially().await,
        callers if is_awaited => scenario::run_async(&list, callers).await,
        callers => scenario::run(&list, callers),
    }
}
