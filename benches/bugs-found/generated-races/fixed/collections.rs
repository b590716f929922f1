//! Lists of operations for collections without a known bug.

use delay_testkit::operations;
use std::{collections::HashMap, sync::Mutex};

#[test]
fn mutex_hash_map() {
    operations! {
        set_up {
            let map = Mutex::new(HashMap::new());
        }
        insert(key in 0..2, value in 0..2) => map.lock().unwrap().insert(key, value),
        get(key in 0..2) => map.lock().unwrap().get(&key).copied(),
        remove(key in 0..2) => map.lock().unwrap().remove(&key),
        len() => map.lock().unwrap().len(),
    }
    .check();
}

#[test]
fn dash_map() {
    operations! {
        set_up {
            let map = dashmap::DashMap::new();
        }
        insert(key in 0..2, value in 0..2) => map.insert(key, value),
        get(key in 0..2) => map.get(&key).map(|entry| *entry),
        remove(key in 0..2) => map.remove(&key),
        or_insert(key in 0..2) => *map.entry(key).or_insert(2),
        // `len` counts one shard after another.
        #[observation]
        len() => map.len(),
    }
    .check();
}

#[test]
fn array_queue() {
    operations! {
        set_up {
            let queue = crossbeam_queue::ArrayQueue::new(2);
        }
        push(item in 0..2) => queue.push(item),
        pop() => queue.pop(),
        len() => queue.len(),
        is_empty() => queue.is_empty(),
        is_full() => queue.is_full(),
    }
    .check();
}

/// `force_push` takes the oldest item before it adds the new one, so `len` can be too small. `confirm.rs` shows that without `delay`.
#[test]
fn array_queue_with_force_push() {
    operations! {
        set_up {
            let queue = crossbeam_queue::ArrayQueue::new(2);
        }
        push(item in 0..2) => queue.push(item),
        force_push(item in [2]) => queue.force_push(item),
        pop() => queue.pop(),
        len() => queue.len(),
    }
    .check();
}
