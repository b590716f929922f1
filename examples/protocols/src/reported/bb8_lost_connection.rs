//! A pool hands a connection to a request that is cancelled, and never sees it again.
//!
//! In bb8 a request that found no idle connection queued a channel for the next one to come back. Servers drop requests
//! whose clients hang up, and each connection that was meant for such a request left the pool one short for good. Here
//! that can happen on either side of the send: the channel is already closed, or is dropped with the connection in it.
//!
//! Source: djc/bb8 #67.

use super::Version;
use delay::{
    stdlib::sync::{Mutex, MutexGuard},
    sync::oneshot,
    task::JoinSet,
    time::{self, Duration},
};
use std::{collections::VecDeque, sync::Arc};

struct Connection;

struct Pool {
    stock: Mutex<Stock>,
    version: Version,
}

/// Invariant: nobody waits while a connection is idle.
struct Stock {
    idle: Vec<Connection>,
    waiters: VecDeque<oneshot::Sender<Connection>>,
}

/// A connection in use, which goes back when this is dropped.
struct Lease<'a> {
    pool: &'a Pool,
    /// Invariant: there until the drop.
    connection: Option<Connection>,
}

/// A place in the queue.
struct Ticket<'a> {
    pool: &'a Pool,
    delivery: oneshot::Receiver<Connection>,
}

impl Pool {
    fn of_one(version: Version) -> Self {
        Self { stock: Mutex::new(Stock { idle: vec![Connection], waiters: VecDeque::new() }), version }
    }

    async fn lease(&self) -> Lease<'_> {
        let connection = match self.take_or_queue() {
            Ok(connection) => connection,
            Err(mut ticket) => (&mut ticket.delivery).await.expect("the pool keeps its waiters"),
        };
        Lease { pool: self, connection: Some(connection) }
    }

    fn take_or_queue(&self) -> Result<Connection, Ticket<'_>> {
        let mut stock = self.stock();
        stock.idle.pop().ok_or_else(|| {
            let (waiter, delivery) = oneshot::channel();
            stock.waiters.push_back(waiter);
            Ticket { pool: self, delivery }
        })
    }

    fn give_back(&self, mut connection: Connection) {
        let mut stock = self.stock();
        while let Some(waiter) = stock.waiters.pop_front() {
            match (waiter.send(connection), self.version) {
                (Err(refused), Version::Fixed) => connection = refused,
                (Err(_), Version::Reported) | (Ok(()), _) => return,
            }
        }
        stock.idle.push(connection);
    }

    fn stock(&self) -> MutexGuard<'_, Stock> {
        self.stock.lock().expect("nothing panics under the lock")
    }
}

impl Drop for Lease<'_> {
    fn drop(&mut self) {
        if let Some(connection) = self.connection.take() {
            self.pool.give_back(connection);
        }
    }
}

impl Drop for Ticket<'_> {
    fn drop(&mut self) {
        if self.pool.version == Version::Fixed {
            // Closed first, so that no connection can arrive after the last look.
            self.delivery.close();
            if let Ok(connection) = self.delivery.try_recv() {
                self.pool.give_back(connection);
            }
        }
    }
}

/// Two impatient requests share one connection, which must be there for a third when they are over.
pub async fn scenario(version: Version) {
    let pool = Arc::new(Pool::of_one(version));
    let mut requests = JoinSet::new();
    for _ in 0..2 {
        requests.spawn(request(Arc::clone(&pool)));
    }
    while requests.join_next().await.is_some() {}
    pool.lease().await;
}

async fn request(pool: Arc<Pool>) {
    let query = async {
        let _lease = pool.lease().await;
        time::sleep(Duration::from_millis(10)).await;
    };
    // What matters is what a cancelled query leaves behind.
    let _ = time::timeout(Duration::from_millis(50), query).await;
}
