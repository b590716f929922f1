//! A list of a type's operations, from which `cargo delay test` generates races.

use crate::{
    scenario::{self, Catalog, Pending, block_on},
    simulator::{delay_sim_add_call, delay_sim_begin_race},
};
use std::{
    fmt::{self, Debug},
    pin::Pin,
};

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
/// Each argument comes from a small collection whose items implement [`Clone`] and [`Debug`]. Results are compared as [`Debug`]
/// prints them. The set-up and the operations may use `.await`. In an async test, end the list with `.await` instead of
/// [`Operations::check`]. The notes on threads at [`race`](crate::race) apply here too.
///
/// | attribute | meaning |
/// |---|---|
/// | `#[blocking]` | The operation may wait for another caller, as `recv` does. It is left out after a race, and under plain `cargo test`. |
/// | `#[cancellable]` | Its future may be dropped wherever it waits. The call then has to have happened wholly or not at all. |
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
                $crate::__private::Operation::new(stringify!($name), stringify!($call), arguments, async |($($argument,)*)| $call)
                    $(.$attribute())*
            }),+];
            $crate::__private::run_list($crate::__statements!($($set_up)*), &list, is_awaited).await;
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

/// Adds each combination of the arguments' values to `$list`, with its bindings.
#[doc(hidden)]
#[macro_export]
macro_rules! __add_combinations {
    ($list:ident [] [$($argument:ident $binding:ident)*]) => {
        $list.push((($(::std::clone::Clone::clone(&$argument),)*), ::std::vec![$($binding.clone()),*]))
    };
    ($list:ident [$argument:ident in $values:expr $(, $others:ident in $more:expr)*] [$($bound:tt)*]) => {
        for (nth, $argument) in ::std::iter::IntoIterator::into_iter($values).enumerate() {
            let binding = $crate::__private::Binding::new(stringify!($argument), stringify!($values), nth, &$argument);
            $crate::__add_combinations!($list [$($others in $more),*] [$($bound)* $argument binding]);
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
#[derive(Clone, Debug)]
pub struct Binding {
    shown: String,
    /// The `let` statement that gives the argument this value.
    statement: String,
}

impl Binding {
    /// `value` is the `nth` item of the expression `values`.
    pub fn new<T: Debug>(name: &str, values: &str, nth: usize, value: &T) -> Self {
        let (shown, type_name) = (format!("{value:?}"), std::any::type_name::<T>());
        // Only the text of a primitive is a Rust expression for certain.
        let is_literal = type_name == "&str" || type_name.chars().all(|it| it.is_ascii_alphanumeric());
        let expression = if is_literal { shown.clone() } else { format!("({values}).into_iter().nth({nth}).unwrap()") };
        Self { shown, statement: format!("let {name} = {expression};") }
    }
}

type Bindings = Vec<Binding>;

/// A function, and the arguments of its calls.
struct Function<A, F>(Vec<A>, F);

impl<A: Clone + Sync, R: Debug, F: AsyncFn(A) -> R + Sync> Catalog for Function<A, F> {
    fn begin(&self, call: usize) -> Pending<'_> {
        Box::pin(async move { format!("{:?}", self.1(self.0[call].clone()).await).into_bytes() })
    }
}

/// One line of a list.
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
#[expect(missing_debug_implementations, reason = "only the macro has such values")]
#[must_use]
pub struct Operation<'a> {
    name: &'static str,
    code: &'static str,
    /// One for each call.
    bindings: Vec<Bindings>,
    function: Box<dyn Catalog + 'a>,
    returns_nothing: bool,
    ignores_result: bool,
    is_observation: bool,
    is_blocking: bool,
    is_cancellable: bool,
}

impl<'a> Operation<'a> {
    pub fn new<A: Clone + Sync + 'a, R: Debug>(
        name: &'static str,
        code: &'static str,
        arguments: Vec<(A, Bindings)>,
        function: impl AsyncFn(A) -> R + Sync + 'a,
    ) -> Self {
        assert!(!arguments.is_empty(), "an argument of the operation `{name}` has no values");
        let (arguments, bindings) = arguments.into_iter().unzip();
        let (function, returns_nothing) = (Box::new(Function(arguments, function)), size_of::<R>() == 0);
        let (ignores_result, is_observation, is_blocking, is_cancellable) = Default::default();
        Self {
            name,
            code,
            bindings,
            function,
            returns_nothing,
            ignores_result,
            is_observation,
            is_blocking,
            is_cancellable,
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

    pub fn ignore_result(self) -> Self {
        Self { ignores_result: true, ..self }
    }

    pub fn observation(self) -> Self {
        Self { is_observation: true, ..self }
    }

    /// Tells the simulator one call, with the statements that make the call in a test of its own.
    fn add_call(&self, bindings: &Bindings) {
        let values: Vec<&str> = bindings.iter().map(|binding| binding.shown.as_str()).collect();
        let mut code: Vec<String> = bindings.iter().map(|binding| binding.statement.clone()).collect();
        code.push(if self.ignores_result { format!("_ = {};", self.code) } else { self.code.to_owned() });
        let role = match (self.is_blocking, self.is_cancellable) {
            _ if self.is_observation => "observation",
            (true, true) => "blocking-cancellable",
            (true, false) => "blocking",
            (false, true) => "cancellable",
            (false, false) if self.returns_nothing || self.ignores_result => "silent",
            (false, false) => "call",
        };
        let name = format!("{}({})", self.name, values.join(", "));
        delay_sim_add_call(role.into(), 0, (&name).into(), (&code.join(" ")).into());
    }
}

/// Each operation with each index of its arguments.
struct List<'a>(Vec<(&'a Operation<'a>, usize)>);

impl Catalog for List<'_> {
    fn begin(&self, call: usize) -> Pending<'_> {
        let Some(&(operation, arguments)) = self.0.get(call) else { panic!("the list no longer has this call") };
        Box::pin(async move {
            let result = operation.function.begin(arguments).await;
            if operation.ignores_result { b"_".to_vec() } else { result }
        })
    }

    fn is_cancellable(&self, call: usize) -> bool {
        self.0[call].0.is_cancellable
    }
}

pub async fn run_list(set_up: &[&str], operations: &[Operation<'_>], is_awaited: bool) {
    let list = List(operations.iter().flat_map(|it| (0..it.bindings.len()).map(move |nth| (it, nth))).collect());
    for (operation, arguments) in &list.0 {
        operation.add_call(&operation.bindings[*arguments]);
    }
    let role = if is_awaited { "async-set-up" } else { "set-up" };
    delay_sim_add_call(role.into(), 0, "".into(), (&set_up.join("\0")).into());
    match delay_sim_begin_race("operations".into()) {
        0 => {
            for call in (0..list.0.len()).filter(|call| !list.0[*call].0.is_blocking) {
                list.begin(call).await;
            }
        }
        callers if is_awaited => scenario::run_async(&list, callers).await,
        callers => scenario::run(&list, callers),
    }
}
