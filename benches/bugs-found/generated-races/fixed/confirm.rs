//! Shows on real threads that an `ArrayQueue` which is always full can report a smaller length. This needs two cores.

use std::{
    thread,
    time::{Duration, Instant},
};

fn main() {
    let (queue, end) = (crossbeam_queue::ArrayQueue::new(2), Instant::now() + Duration::from_secs(1));
    while queue.push(0).is_ok() {}
    let short = thread::scope(|scope| {
        scope.spawn(|| (0..).take_while(|_| Instant::now() < end).for_each(|item| _ = queue.force_push(item)));
        std::iter::repeat_with(|| queue.len()).take_while(|_| Instant::now() < end).filter(|len| *len < 2).count()
    });
    println!("`len` was below the capacity {short} times");
}
