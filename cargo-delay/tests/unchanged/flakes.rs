//! Tests that have a child process or a hash map, and no race between threads.

use std::{
    collections::HashSet,
    io::Write,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

#[test]
fn a_child_exits_before_the_write() {
    let mut child = Command::new("sh").args(["-c", "i=0; while [ $i -lt 20000 ]; do i=$((i+1)); done"]).stdin(Stdio::piped()).spawn().unwrap();
    let written = child.stdin.take().unwrap().write_all(b"x");
    child.wait().unwrap();
    assert!(written.is_ok(), "the child is gone");
}

#[test]
fn children_take_time() {
    let start = Instant::now();
    for _ in 0..3 {
        Command::new("true").status().unwrap();
    }
    assert!(start.elapsed() >= Duration::from_millis(3));
}

#[test]
fn the_order_of_a_set_matters() {
    assert!(HashSet::from([1, 2]).into_iter().eq([1, 2]), "the set has another order");
}

#[test]
fn the_order_of_a_set_does_not_matter() {
    assert_eq!(HashSet::from([1, 2]).into_iter().sum::<u32>(), 3);
}
