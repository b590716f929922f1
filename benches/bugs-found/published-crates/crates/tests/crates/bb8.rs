//! bb8 serves each caller as soon as it has a connection to spare.
use crate::race;
use bb8::{ManageConnection, Pool, PooledConnection};
use std::convert::Infallible;

struct Manager;

struct Connection {
    broken: bool,
}

impl ManageConnection for Manager {
    type Connection = Connection;
    type Error = Infallible;

    async fn connect(&self) -> Result<Connection, Infallible> {
        Ok(Connection { broken: false })
    }

    async fn is_valid(&self, _: &mut Connection) -> Result<(), Infallible> {
        Ok(())
    }

    fn has_broken(&self, connection: &mut Connection) -> bool {
        connection.broken
    }
}

async fn get(pool: Pool<Manager>) -> PooledConnection<'static, Manager> {
    pool.get_owned().await.unwrap()
}

#[tokio::test]
async fn a_broken_connection_is_replaced() {
    let pool = Pool::builder().max_size(1).build(Manager).await.unwrap();
    let mut held = get(pool.clone()).await;
    held.broken = true;
    let (next, ()) = race(get(pool.clone()), async { drop(held) }).await;
    assert!(!next.broken);
    assert_eq!(pool.state().connections, 1);
}

/// The task that connects waits in the LIFO slot of its caller's worker, so its wake-up cannot come too early.
#[tokio::test]
async fn a_pool_of_two_serves_two_tasks_at_once() {
    let pool = Pool::builder().max_size(2).build(Manager).await.unwrap();
    race(get(pool.clone()), get(pool)).await;
}

mod bugs {
    use super::*;
    use tokio::{runtime::Handle, task};

    /// Callers start to wait only after they have unlocked the pool, and `Notify` stores one wake-up at most.
    #[tokio::test]
    async fn a_pool_of_two_serves_two_threads_at_once() {
        let pool = Pool::builder().max_size(2).build(Manager).await.unwrap();
        let caller = |pool| task::spawn_blocking(|| Handle::current().block_on(get(pool)));
        tokio::try_join!(caller(pool.clone()), caller(pool)).unwrap();
    }
}
