//! Writes a failing scenario of a list of operations as a test of its own.

use delay_sim::{
    scenario::{Callable, Form, Role},
    wire::Schedule,
};

fn awaits(code: &str) -> bool {
    code.contains(".await")
}

/// The statements of a call as one expression.
fn expression(Callable { source, .. }: &Callable) -> String {
    if source.0.starts_with("let ") || source.0.ends_with(';') {
        format!("{{ {} }}", source.0)
    } else {
        source.0.clone()
    }
}

/// The call as `race` takes it.
fn closure(call: &Callable) -> String {
    if awaits(&call.source.0) { format!("async {{ {} }}", call.source.0) } else { format!("|| {}", expression(call)) }
}

/// The calls of one caller, which may wait or be cancelled.
fn caller(calls: &[&Callable]) -> String {
    let wrapped = |call: &&Callable| {
        let wrappers = [(call.role.is_cancellable(), "cancellable"), (call.role.is_blocking(), "blocking")];
        wrappers
            .iter()
            .filter(|(applies, _)| *applies)
            .fold(closure(call), |code, (_, name)| format!("delay_testkit::{name}({code})"))
    };
    let calls: Vec<String> = calls.iter().map(wrapped).collect();
    if let [call] = &calls[..] { call.clone() } else { format!("delay_testkit::in_turn(({}))", calls.join(", ")) }
}

/// There is no test unless `schedule` has a scenario of a list.
pub(super) fn test_to_paste(callables: &[Callable], schedule: &Schedule) -> Option<String> {
    let scenario = schedule.settings.scenario.as_ref()?;
    let list: Vec<&Callable> =
        callables.iter().filter(|it| it.race == scenario.race && it.form == Form::Operations).collect();
    let (set_up, calls) = list.split_last()?;
    let of = |indices: &[usize]| indices.iter().map(|index| calls.get(*index).copied()).collect::<Option<Vec<_>>>();
    let statements = set_up.source.0.split_terminator('\0').map(|it| format!("{};", it.trim_end_matches(';')));
    let mut lines: Vec<String> = statements.collect();
    lines.extend(of(&scenario.before)?.iter().map(|call| format!("_ = {};", expression(call))));
    let is_async = set_up.role == Role::AsyncSetUp;
    let needs_block_on = !is_async && lines.iter().any(|line| awaits(line));
    lines.push("delay_testkit::race((".to_owned());
    let mut names = Vec::new();
    for racing in &scenario.callers {
        let racing = of(racing)?;
        names.push(racing.first()?.name.0.split('(').next()?.trim_start_matches("r#"));
        lines.push(format!("    {},", caller(&racing)));
    }
    lines.push("))".to_owned());
    lines.extend(of(&scenario.after)?.iter().map(|call| format!(".then({})", closure(call))));
    lines.push(if is_async || needs_block_on { ".await;" } else { ".check();" }.to_owned());
    // `stringify!` breaks a long expression at any space.
    let indented =
        |lines: Vec<String>| lines.iter().map(|line| format!("    {}", line.replace('\n', " "))).collect::<Vec<_>>();
    if needs_block_on {
        lines = [vec!["delay_testkit::block_on(async {".to_owned()], indented(lines), vec!["});".to_owned()]].concat();
    }
    let head = if is_async { "#[tokio::test]\nasync fn" } else { "#[test]\nfn" };
    Some(format!(
        "this scenario as a test:\n{head} race_{}() {{\n{}\n}}",
        names.join("_and_"),
        indented(lines).join("\n")
    ))
}
