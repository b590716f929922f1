//! moka's async cache coordinates concurrent calls on one key.
use crate::race;
use moka::future::Cache;

async fn load(cache: Cache<u8, u8>, value: u8) -> u8 {
    let init = async {
        tokio::task::yield_now().await;
        value
    };
    cache.get_with(0, init).await
}

async fn increment(cache: Cache<u8, u8>) {
    cache.entry(0).and_upsert_with(async |old| old.map_or(1, |old| old.into_value() + 1)).await;
}

#[tokio::test]
async fn concurrent_loads_agree() {
    let cache = Cache::new(8);
    let (first, second) = race(load(cache.clone(), 1), load(cache, 2)).await;
    assert_eq!(first, second);
}

#[tokio::test]
async fn an_aborted_load_does_not_block_the_next() {
    let cache = Cache::new(8);
    let first = tokio::spawn(load(cache.clone(), 1));
    race(load(cache, 2), async move { first.abort() }).await;
}

#[tokio::test]
async fn upserts_are_serialized() {
    let cache = Cache::new(8);
    race(increment(cache.clone()), increment(cache.clone())).await;
    assert_eq!(cache.get(&0).await, Some(2));
}

#[tokio::test]
async fn the_count_is_exact_after_pending_tasks_have_run() {
    let cache = Cache::new(8);
    cache.insert(0, 1).await;
    let (writer, remover) = (cache.clone(), cache.clone());
    race(async move { writer.insert(0, 2).await }, async move { remover.invalidate(&0).await }).await;
    cache.run_pending_tasks().await;
    assert_eq!(cache.entry_count(), u64::from(cache.contains_key(&0)));
}
