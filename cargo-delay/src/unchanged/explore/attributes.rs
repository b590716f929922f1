//! Suggests the attribute under which a failure of a race would be the documented behaviour of an operation.

use delay_driver::execution::{
    Execution, Failure,
    mismatch::{Severity, is_failure, operation_of},
};
use delay_sim::{
    scenario::{MAY_FAIL, Status},
    wire::Fact,
};

/// The calls of `race` have names such as "call 1", and take wrappers instead of attributes.
fn is_listed(name: &str) -> bool {
    !name.contains(' ')
}

fn help(name: &str, condition: &str, attribute: &str) -> String {
    if is_listed(name) {
        format!("help: if `{name}` {condition}, mark it `#[{attribute}]`")
    } else {
        format!("help: if {name} {condition}, wrap it in `{attribute}(..)`")
    }
}

pub(super) fn suggest_attribute(execution: &Execution) -> Option<String> {
    if matches!(execution.failure(), Some(Failure::Deadlock | Failure::Endless)) {
        let name = execution.value(Fact::OpenCall)?;
        let help = help(&name, "may wait for another caller", "blocking");
        return Some(format!("note: nothing has raced yet; the calls first run one after another\n{help}"));
    }
    let mismatch = execution.mismatch.as_ref().filter(|it| it.severity() != Severity::HangOrPanic)?;
    if let Some(call) = execution.calls.iter().find(|call| call.status == Status::Cancelled) {
        let name = operation_of(&call.name.0);
        return is_listed(name)
            .then(|| format!("help: if `{name}` is not meant to be cancel safe, remove its `#[cancellable]`"));
    }
    let row = mismatch.wrong_racing_rows().min_by_key(|row| !is_failure(&row.raced))?;
    let name = operation_of(&row.name);
    if is_failure(&row.raced) {
        let is_marked = execution.calls.iter().any(|it| it.name.0 == row.name && it.result.0.starts_with(MAY_FAIL));
        return (!is_marked).then(|| help(name, "is documented to fail under contention", "may_fail"));
    }
    let help = help(name, "is documented to be exact only while nothing else runs", "observation");
    is_listed(name).then(|| help + ", or `#[ignore_result]` if it should still race")
}
