//! The values of `--faults`. The two engines share most kinds of fault, and each has a few of its own.

use delay_formats::settings::fault::Kind;
use delay_sim::wire::Fault;

/// How many faults of one kind a schedule may have.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct FaultBudget {
    /// The kind, if delay tests have it.
    pub(crate) model: Option<Kind>,
    /// The kind, if unchanged tests have it.
    pub(crate) unchanged: Option<Fault>,
    pub(crate) most: u32,
}

/// The name of a kind of the model on the command line.
fn flag_name(kind: Kind) -> String {
    kind.name().replace('_', "-")
}

/// Parses one `KIND=N` item of `--faults`, such as `drop=1`, which allows one dropped message in each schedule.
pub(super) fn parse(text: &str) -> Result<FaultBudget, String> {
    let (name, most) = text.split_once('=').ok_or("expected a fault and a number, such as drop=1")?;
    let name = name.trim().replace('_', "-");
    let (model, unchanged) = (Kind::ALL.into_iter().find(|kind| flag_name(*kind) == name), name.parse().ok());
    if model.is_none() && unchanged.is_none() {
        let mut names = Vec::from(Kind::ALL.map(flag_name));
        let others: Vec<_> = Fault::ALL.iter().map(Fault::to_string).filter(|other| !names.contains(other)).collect();
        names.extend(others);
        return Err(format!("`{name}` is not one of {}", names.join(", ")));
    }
    let most = most.trim().parse().map_err(|_| format!("`{most}` is not a number"))?;
    Ok(FaultBudget { model, unchanged, most })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kind_belongs_to_each_engine_that_has_it() {
        let kinds = |text| parse(text).map(|budget| (budget.model, budget.unchanged));
        let both = Ok((Some(Kind::PartialPartition), Some(Fault::PartialPartition)));
        assert_eq!([kinds("partial-partition=1"), kinds("partial_partition = 1")], [both.clone(), both]);
        assert_eq!(kinds("restart=1"), Ok((Some(Kind::Restart), None)));
        assert_eq!(kinds("kill=1"), Ok((None, Some(Fault::Kill))));
        assert!(kinds("flood=1").is_err_and(|error| error.contains("reorder") && error.contains("io-error")));
        assert!(kinds("drop").is_err() && kinds("drop=-1").is_err());
    }
}
