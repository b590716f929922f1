//! Tests of names.

use super::*;

#[test]
fn the_same_name_is_the_same_id_in_any_order() {
    // Pitfall B.12: ids must not depend on the global order of creation.
    let mut names = Names::default();
    let a = names.child(Process::BODY, 0);
    let b = names.child(Process::BODY, 1);
    let (a0, b0) = (names.child(a, 0), names.child(b, 0));
    assert_eq!(names.child(b, 0), b0);
    assert_eq!(names.child(a, 0), a0);
    assert_ne!(names.process_print(a0), names.process_print(b0));
    assert_eq!(names.cmp_processes(a0, b0), Ordering::Less);
    assert_eq!(names.cmp_processes(b, a0), Ordering::Greater);
    assert_eq!(names.cmp_processes(a, a0), Ordering::Less);
    assert_eq!(names.cmp_processes(Process::BODY, b0), Ordering::Less);
    let (x, y) = (names.object(b, 0), names.object(a, 0));
    assert_eq!(names.cmp_objects(y, x), Ordering::Less);

    let mut other = Names::default();
    other.follow(&names.order(|_| false));
    assert_eq!(other.order(|_| false), names.order(|_| false));
    assert_eq!((other.child(a, 0), other.object(b, 0)), (a0, x));
}
