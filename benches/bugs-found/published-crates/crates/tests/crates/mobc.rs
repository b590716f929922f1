//! mobc stays within `max_open`, and reports that it does.
use crate::{race, settle};
use mobc::Pool;
use std::io;

/// Connections take time to open, and fail their health check after one use.
struct Manager;

#[mobc::async_trait]
impl mobc::Manager for Manager {
    type Connection = ();
    type Error = io::Error;

    async fn connect(&self) -> io::Result<()> {
        settle().await;
        Ok(())
    }

    async fn check(&self, (): ()) -> io::Result<()> {
        Err(io::ErrorKind::ConnectionReset.into())
    }
}

fn pool() -> Pool<Manager> {
    Pool::builder().max_open(1).get_timeout(None).build(Manager)
}

async fn borrow(pool: Pool<Manager>) {
    let _connection = pool.get().await.unwrap();
    assert_eq!(pool.state().await.connections, 1);
}

#[tokio::test]
async fn two_callers_take_turns() {
    let pool = pool();
    race(borrow(pool.clone()), borrow(pool)).await;
}

mod bugs {
    use super::*;

    /// `state` subtracts an old count of idle connections from a new count of open ones, which overflows.
    #[tokio::test]
    async fn state_can_be_read_while_a_connection_is_replaced() {
        let pool = pool();
        borrow(pool.clone()).await;
        settle().await;
        let monitor = pool.clone();
        let (state, ()) = race(async move { monitor.state().await }, borrow(pool)).await;
        assert!(state.in_use <= 1);
    }
}
