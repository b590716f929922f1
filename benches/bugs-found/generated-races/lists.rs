//! Lists of operations for published crates. `buggy/` builds them with versions that have a known bug, and `fixed/` with later ones.

use delay_testkit::operations;
use std::sync::{Arc, Mutex};

/// <https://github.com/tokio-rs/tokio/pull/8062>
#[test]
fn tokio_receiver() {
    operations! {
        set_up {
            let (sender, receiver) = tokio::sync::mpsc::channel(2);
            let (sender, receiver) = (Mutex::new(Some(sender)), Mutex::new(receiver));
        }
        try_send(item in [1]) => sender.lock().unwrap().as_ref().map(|it| it.try_send(item).is_ok()),
        drop_sender() => drop(sender.lock().unwrap().take()),
        try_recv() => receiver.lock().unwrap().try_recv().ok(),
        len() => receiver.lock().unwrap().len(),
        is_closed() => receiver.lock().unwrap().is_closed(),
    }
    .check();
}

/// <https://github.com/tokio-rs/tokio/pull/8075>
#[test]
fn tokio_permits() {
    operations! {
        set_up {
            let (sender, receiver) = tokio::sync::mpsc::channel(2);
            let (permit, receiver) = (Mutex::new(None), tokio::sync::Mutex::new(receiver));
        }
        reserve() => {
            let mut permit = permit.lock().unwrap();
            *permit = permit.take().or_else(|| sender.clone().try_reserve_owned().ok());
            permit.is_some()
        },
        send(item in [1]) => permit.lock().unwrap().take().map(|it| drop(it.send(item))),
        release() => permit.lock().unwrap().take().map(|it| drop(it.release())),
        #[blocking]
        recv() => receiver.lock().await.recv().await,
        #[blocking]
        close() => receiver.lock().await.close(),
    }
    .check();
}

/// <https://github.com/moka-rs/moka/pull/574>
#[test]
fn moka_entries() {
    use moka::{Entry, future::Cache, ops::compute::Op};
    let next = |old: Option<Entry<u8, u32>>| old.map_or(1, |entry| entry.into_value() + 1);
    operations! {
        set_up {
            let cache = Cache::new(10);
        }
        compute() => cache.entry(0).and_compute_with(async |old| Op::Put(next(old))).await.into_entry().map(Entry::into_value),
        upsert() => cache.entry(0).and_upsert_with(async |old| next(old)).await.into_value(),
        get() => cache.get(&0).await,
        contains_key() => cache.contains_key(&0),
    }
    .check();
}

/// <https://github.com/arthurprs/quick-cache/pull/40>
#[test]
fn quick_cache_loaders() {
    operations! {
        set_up {
            let cache = quick_cache::sync::Cache::<u8, u8>::new(10);
        }
        load() => cache.get_or_insert_async(&0, async { Ok::<_, ()>(1) }).await,
        insert() => cache.insert(0, 1),
        // A second `load` can return the value before the cache has it, so these would have a finding in both versions.
        #[observation]
        get() => cache.get(&0),
        #[observation]
        peek() => cache.peek(&0),
    }
    .check();
}

/// <https://github.com/fereidani/kanal/issues/8>
#[test]
fn kanal_channel() {
    operations! {
        set_up {
            let (sender, receiver) = kanal::bounded(2);
            let sender = Mutex::new(Some(sender));
        }
        try_send(item in [1_u32]) => sender.lock().unwrap().as_ref().map(|it| it.try_send(item).ok()),
        drop_sender() => drop(sender.lock().unwrap().take()),
        try_recv() => receiver.try_recv().ok(),
        len() => receiver.len(),
        #[blocking]
        recv() => receiver.recv().ok(),
    }
    .check();
}

/// <https://github.com/tikv/rust-prometheus/pull/314>
#[test]
fn prometheus_histogram() {
    use prometheus::{Histogram, HistogramOpts, core::Metric};
    operations! {
        set_up {
            let histogram = Histogram::with_opts(HistogramOpts::new("latency", "seconds").buckets(vec![1.0])).unwrap();
        }
        observe(seconds in [0.5, 2.0]) => histogram.observe(seconds),
        metric() => histogram.metric().get_histogram().clone(),
        count() => histogram.get_sample_count(),
        #[ignore_result]
        sum() => histogram.get_sample_sum(),
    }
    .check();
}

/// <https://github.com/rust-lang/futures-rs/pull/2304>
#[test]
fn futures_unbounded() {
    operations! {
        set_up {
            let (sender, receiver) = futures_channel::mpsc::unbounded();
            let (message, receiver) = (Arc::new(()), Mutex::new(Some(receiver)));
        }
        send() => sender.unbounded_send(Arc::clone(&message)).is_ok(),
        try_next() => receiver.lock().unwrap().as_mut().map(|it| it.try_next().is_ok()),
        drop_receiver() => drop(receiver.lock().unwrap().take()),
        is_closed() => sender.is_closed(),
        #[observation]
        live_messages() => Arc::strong_count(&message) - 1,
    }
    .check();
}
