//! The table of dependence.

use super::*;

#[test]
fn every_kind_has_a_bit() {
    assert!(Kind::ALL.iter().enumerate().all(|(number, kind)| kind.bit() == 1 << number));
}

#[test]
fn dependence_has_no_direction() {
    for one in Kind::ALL {
        for other in Kind::ALL {
            assert_eq!(one.is_dependent_on(other), other.is_dependent_on(one), "{one:?} {other:?}");
        }
    }
}

#[test]
fn what_is_not_modelled_depends_on_all_about_its_place() {
    let waits = [Kind::Await, Kind::Join, Kind::Spawn, Kind::Inside];
    for other in Kind::ALL.into_iter().filter(|kind| !waits.contains(kind)) {
        assert!(Kind::Write.is_dependent_on(other), "{other:?}");
    }
}
