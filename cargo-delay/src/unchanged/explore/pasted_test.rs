//! Writes a failing scenario of a list of operations as a test of its own.

use delay_driver::execution::mismatch::operation_of;
use delay_sim::{
    scenario::{Callable, Form, MAY_FAIL, Role, Scenario},
    wire::Schedule,
};
use std::{fs, path::Path};

/// This many statements or more become a loop, if they differ only in a number that counts up.
const LOOP_ROUNDS_MIN: usize = 4;

fn awaits(code: &str) -> bool {
    [".await", "join!", "select!", "select_biased!", "poll!"].iter().any(|word| code.contains(word))
}

/// The statements of a call as one expression.
fn expression(Callable { source, .. }: &Callable) -> String {
    let code = source.0.trim_start_matches(MAY_FAIL);
    if code.starts_with("let ") || code.ends_with(';') { format!("{{ {code} }}") } else { code.to_owned() }
}

/// The call as `race` takes it. The future of a closure need not be `Send`.
fn closure(call: &Callable) -> String {
    format!("{}|| {}", if awaits(&call.source.0) { "async " } else { "" }, expression(call))
}

/// The call as a statement, which must not return from the test.
fn statement(call: &Callable) -> String {
    let code = &call.source.0;
    if code.contains('?') || code.contains("return") {
        format!("_ = ({})(){};", closure(call), if awaits(code) { ".await" } else { "" })
    } else {
        format!("_ = {};", expression(call))
    }
}

/// The numbers in `code`, and the text between them.
fn split_at_numbers(mut code: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let is_number = code.chars().next()?.is_ascii_digit();
        let part;
        (part, code) = code.split_at(code.find(|it: char| it.is_ascii_digit() != is_number).unwrap_or(code.len()));
        Some(part)
    })
}

/// A loop in place of the first `statements`, and how many it stands for.
fn leading_loop(statements: &[String]) -> Option<(String, usize)> {
    let [first, second, ..] = statements else { return None };
    let parts = || split_at_numbers(first).zip(split_at_numbers(second));
    let start: usize = parts().find(|(a, b)| a != b).map_or(Some(0), |(a, _)| a.parse().ok())?;
    let body = |number: &str| parts().map(|(a, b)| if a == b { a } else { number }).collect::<String>();
    let rounds =
        statements.iter().zip(start..usize::MAX).take_while(|(it, nth)| **it == body(&nth.to_string())).count();
    let counter = if first == second { "_" } else { "nth" };
    (rounds >= LOOP_ROUNDS_MIN)
        .then(|| (format!("for {counter} in {start}..={} {{ {} }}", start + rounds - 1, body(counter)), rounds))
}

fn with_loops(mut statements: &[String]) -> Vec<String> {
    let mut lines = Vec::new();
    while let Some(first) = statements.first() {
        let (line, rounds) = leading_loop(statements).unwrap_or_else(|| (first.clone(), 1));
        lines.push(line);
        statements = &statements[rounds..];
    }
    lines
}

/// The calls of one caller, which may fail, wait or be cancelled.
fn caller(calls: &[&Callable]) -> String {
    let wrapped = |call: &&Callable| {
        let wrappers = [
            (call.source.0.starts_with(MAY_FAIL), "may_fail"),
            (call.role.is_cancellable(), "cancellable"),
            (call.role.is_blocking(), "blocking"),
        ];
        wrappers
            .iter()
            .filter(|(applies, _)| *applies)
            .fold(closure(call), |code, (_, name)| format!("delay_testkit::{name}({code})"))
    };
    let calls: Vec<String> = calls.iter().map(wrapped).collect();
    if let [call] = &calls[..] { call.clone() } else { format!("delay_testkit::in_turn(({}))", calls.join(", ")) }
}

/// In the list, any operation may have told the compiler a type of the `set_up`, as `insert` does after `HashMap::new()`.
fn type_hints(set_up: &[String], calls: &[&Callable]) -> Option<String> {
    let states_types = |it: &String| it.contains("::<") && !["<_", " _>", " _,"].iter().any(|gap| it.contains(gap));
    let operations = calls.chunk_by(|a, b| operation_of(&a.name.0) == operation_of(&b.name.0));
    let closures: Vec<String> = operations.map(|calls| closure(calls[0])).collect();
    (!set_up.iter().all(states_types)).then(|| format!("let _only_for_type_inference = ({},);", closures.join(", ")))
}

fn indented(lines: &[String]) -> Vec<String> {
    lines.iter().map(|line| format!("    {line}")).collect()
}

/// The lines that take the place of the list.
fn body(set_up: &Callable, calls: &[&Callable], scenario: &Scenario) -> Option<Vec<String>> {
    let of = |indices: &[usize]| indices.iter().map(|index| calls.get(*index).copied()).collect::<Option<Vec<_>>>();
    let statements = set_up.source.0.split_terminator('\0').map(|it| format!("{};", it.trim_end_matches(';')));
    let mut lines: Vec<String> = statements.collect();
    let before = with_loops(&of(&scenario.before)?.into_iter().map(statement).collect::<Vec<_>>());
    let is_async = set_up.role == Role::AsyncSetUp;
    let needs_block_on = !is_async && lines.iter().chain(&before).any(|line| awaits(line));
    lines.extend(type_hints(&lines, calls).into_iter().chain(before));
    lines.push("delay_testkit::race((".to_owned());
    for racing in &scenario.callers {
        lines.push(format!("    {},", caller(&of(racing)?)));
    }
    lines.push("))".to_owned());
    lines.extend(of(&scenario.after)?.iter().map(|call| format!(".then({})", closure(call))));
    lines.push(if is_async || needs_block_on { ".await;" } else { ".check();" }.to_owned());
    if needs_block_on {
        lines = [vec!["delay_testkit::block_on(async {".to_owned()], indented(&lines), vec!["});".to_owned()]].concat();
    }
    // `stringify!` breaks a long expression at any space.
    Some(lines.iter().map(|line| line.replace('\n', " ")).collect())
}

/// The test in `source` up to the list at this `line`, renamed after the `name` of a race. That includes its imports and variables. There is none
/// unless the list is a statement of a test without parameters or a result.
fn beginning(source: &str, line: usize, name: &str) -> Option<Vec<String>> {
    let lines: Vec<&str> = source.lines().take(line).collect();
    let (list, above) = lines.split_last().filter(|(list, _)| list.contains("operations!"))?;
    let indent = |line: &str| line.len() - line.trim_start().len();
    let head = above.iter().rposition(|it| !it.trim().is_empty() && indent(it) < indent(list))?;
    let (keywords, test) = above[head].trim().strip_suffix("() {")?.split_once("fn ")?;
    let mut attributes = above[..head].iter().rev().map(|it| it.trim()).take_while(|it| it.starts_with("#["));
    let attribute = attributes.find(|it| it.ends_with("test]") || it.contains("test("))?;
    let statements = above[head + 1..].iter().filter(|it| !it.trim().is_empty());
    let statements = statements.map(|it| format!("    {}", it.get(indent(list)..).unwrap_or(it)));
    Some(
        [attribute.to_owned(), format!("{keywords}fn race_{name}_in_{test}() {{")]
            .into_iter()
            .chain(statements)
            .collect(),
    )
}

/// There is no test unless `schedule` has a scenario of a list. The list's file is below `root`, and `suffix` numbers the finding.
pub(super) fn test_to_paste(callables: &[Callable], schedule: &Schedule, root: &str, suffix: &str) -> Option<String> {
    let scenario = schedule.settings.scenario.as_ref()?;
    let list: Vec<&Callable> =
        callables.iter().filter(|it| it.race == scenario.race && it.form == Form::Operations).collect();
    let (set_up, calls) = list.split_last()?;
    let body = body(set_up, calls, scenario)?;
    let names: Vec<_> =
        scenario.callers.iter().flatten().map(|it| operation_of(&calls[*it].name.0).trim_start_matches("r#")).collect();
    let name = names.join("_and_") + &suffix.replace(|it: char| !it.is_alphanumeric(), "_");
    let read = |(file, line): (&str, &str)| {
        beginning(&fs::read_to_string(Path::new(root).join(file)).ok()?, line.parse().ok()?, &name)
    };
    Some(match set_up.name.0.rsplit_once(':').and_then(read) {
        Some(beginning) => {
            format!("this scenario as a test:\n{}\n}}", [beginning, indented(&body)].concat().join("\n"))
        }
        None => format!("this scenario, to paste in place of the list:\n{}", body.join("\n")),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statements_that_count_up_or_repeat_become_loops() {
        let counted = (8..=255).map(|key| format!("put({key}, 8, 'é');"));
        let statements: Vec<_> =
            counted.chain(["a(1);", "a(3);", "b();", "b();", "b();", "b();"].map(String::from)).collect();
        assert_eq!(
            with_loops(&statements),
            ["for nth in 8..=255 { put(nth, 8, 'é'); }", "a(1);", "a(3);", "for _ in 0..=3 { b(); }"]
        );
    }

    #[test]
    fn only_a_test_of_its_own_has_a_beginning() {
        let source = "  #[tokio::test(start_paused = true)]\n  #[ignore]\n  async fn map() {\n    use a::B;\n\n    operations! {";
        let expected = "#[tokio::test(start_paused = true)]\nasync fn race_get_in_map() {\n    use a::B;";
        assert_eq!(beginning(source, 6, "get").unwrap().join("\n"), expected);
        for head in ["fn map(size: u8)", "fn map() -> Result<()>", "for size in sizes()"] {
            assert_eq!(beginning(&source.replace("async fn map()", head), 6, "get"), None);
        }
    }
}
