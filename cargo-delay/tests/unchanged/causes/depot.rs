//! The dependency that the tests call. It has the bugs.

use std::{
    fs::File,
    io::{self, Read, Write},
    path::Path,
};
use tokio::sync::{Notify, mpsc::UnboundedReceiver};

#[derive(Default)]
pub struct Depot {
    stock: cells::Cell,
    delivery: Notify,
}

impl Depot {
    pub fn add(&self) -> u32 {
        let stock = self.stock.get() + 1; // read
        self.stock.set(stock); // write
        self.delivery.notify_waiters();
        stock
    }

    pub async fn await_stock(&self) {
        if self.stock.get() == 0 {
            self.delivery.notified().await; // notified
        }
    }
}

/// Loses an order if the stop is ready too.
pub async fn next_order(mut orders: UnboundedReceiver<u32>, mut stop: UnboundedReceiver<()>) -> Option<u32> {
    tokio::select! { order = orders.recv() => order, _ = stop.recv() => None } // select
}

pub fn save(path: &Path) -> io::Result<()> {
    let mut file = File::create(path)?;
    file.write_all(b"head")?;
    file.write_all(b"body")
}

pub fn load(path: &Path) -> io::Result<()> {
    let Ok(mut file) = File::open(path) else { return Ok(()) };
    file.read_exact(&mut [0; 4])?; // head
    file.read_exact(&mut [0; 4]) // body
}
