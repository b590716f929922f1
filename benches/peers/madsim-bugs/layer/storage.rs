//! Stores that outlast a crash, which may lose their latest unsynced writes. madsim's files lose none, and take no time.

use crate::{node::fault_point, run::Run};
use madsim::{
    plugin,
    rand::{GlobalRng, Rng},
    task::NodeId,
    time::sleep,
};
use std::{any::Any, marker::PhantomData};

struct File {
    node: NodeId,
    name: String,
    writes: Vec<Box<dyn Any>>,
    synced: usize,
}

#[derive(Default)]
pub(crate) struct Disks(Vec<File>);

impl Disks {
    pub(crate) fn lose_power(&mut self, node: NodeId, random: &mut GlobalRng) {
        for file in self.0.iter_mut().filter(|file| file.node == node) {
            file.synced = random.gen_range(file.synced..=file.writes.len());
            file.writes.truncate(file.synced);
        }
    }
}

/// A value: the last of its writes.
pub struct Cell<T> {
    index: usize,
    value: PhantomData<T>,
}

impl<T: Clone + 'static> Cell<T> {
    pub fn open(name: &str) -> Self {
        let node = plugin::node();
        let index = Run::with(|Run { disks: Disks(files), .. }| {
            files.iter().position(|file| file.node == node && file.name == name).unwrap_or_else(|| {
                files.push(File { node, name: name.to_owned(), writes: Vec::new(), synced: 0 });
                files.len() - 1
            })
        });
        Self { index, value: PhantomData }
    }

    pub async fn read(&self) -> Option<T> {
        self.with(|file| file.writes.last().map(|value| value.downcast_ref::<T>().expect("it has one type").clone()))
    }

    pub async fn write(&self, value: T) {
        fault_point().await;
        self.with(|file| file.writes.push(Box::new(value)));
    }

    pub async fn sync(&self) {
        fault_point().await;
        sleep(Run::with(|run| run.plan.latency())).await;
        self.with(|file| file.synced = file.writes.len());
    }

    fn with<R>(&self, work: impl FnOnce(&mut File) -> R) -> R {
        Run::with(|run| work(&mut run.disks.0[self.index]))
    }
}

/// A list of records, which no program reads back.
pub struct Log<T>(Cell<T>);

impl<T: Clone + 'static> Log<T> {
    pub fn open(name: &str) -> Self {
        Self(Cell::open(name))
    }

    pub async fn append(&self, record: T) {
        self.0.write(record).await;
    }

    pub async fn sync(&self) {
        self.0.sync().await;
    }
}
