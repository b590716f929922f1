//! deadpool respects its size, and can be closed or resized while in use.
use crate::race;
use deadpool::{
    managed::{self, Metrics, Pool, RecycleResult},
    unmanaged,
};
use futures_util::FutureExt;
use std::convert::Infallible;

struct Manager;

impl managed::Manager for Manager {
    type Error = Infallible;
    type Type = ();

    async fn create(&self) -> Result<(), Infallible> {
        Ok(())
    }

    async fn recycle(&self, (): &mut (), _: &Metrics) -> RecycleResult<Infallible> {
        Ok(())
    }
}

fn pool(max_size: usize) -> Pool<Manager> {
    Pool::builder(Manager).max_size(max_size).build().unwrap()
}

#[tokio::test]
async fn two_callers_share_one_object() {
    let pool = pool(1);
    let borrow = async |pool: Pool<Manager>| {
        let _object = pool.get().await.unwrap();
        assert_eq!(pool.status().size, 1);
    };
    race(borrow(pool.clone()), borrow(pool)).await;
}

mod bugs {
    use super::*;

    /// `close` empties the queue after `get` has taken a permit, and `get` panics.
    #[tokio::test]
    async fn unmanaged_get_returns_an_object_or_closed() {
        let pool = unmanaged::Pool::from([1]);
        let closer = pool.clone();
        let (result, ()) = race(async move { pool.get().await }, async move { closer.close() }).await;
        assert!(matches!(result, Ok(_) | Err(unmanaged::PoolError::Closed)));
    }

    /// A returned object is queued before its permit is added, and `close` only drops objects that have one.
    #[tokio::test]
    async fn a_closed_pool_keeps_no_object() {
        let pool = pool(1);
        let (object, closer) = (pool.get().await.unwrap(), pool.clone());
        race(async { drop(object) }, async move { closer.close() }).await;
        assert_eq!(pool.status().size, 0);
    }

    /// `resize` misses a returned object in the same way.
    #[tokio::test]
    async fn a_shrunk_pool_lends_no_more_than_its_size() {
        let pool = pool(2);
        let _held = pool.get().await.unwrap();
        let (object, resizer) = (pool.get().await.unwrap(), pool.clone());
        race(async { drop(object) }, async move { resizer.resize(1) }).await;
        assert!(pool.get().now_or_never().is_none(), "a pool of one lent a second object");
    }

    /// `resize` checks for a closed pool before it takes the lock.
    #[tokio::test]
    async fn a_closed_pool_reports_a_max_size_of_zero() {
        let pool = pool(1);
        let (resizer, closer) = (pool.clone(), pool.clone());
        race(async move { resizer.resize(2) }, async move { closer.close() }).await;
        assert_eq!(pool.status().max_size, 0);
    }
}
