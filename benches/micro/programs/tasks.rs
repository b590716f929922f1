//! The programs of the bench `tasks`: many tasks that each do one thing.

use delay::{
    sync::{Mutex, mpsc, oneshot},
    task::{self, JoinSet},
    time,
};
use std::{sync::Arc, time::Duration};

pub(crate) const PROGRAMS: [&str; 6] = ["yield", "join set", "send", "request", "lock", "sleep"];

pub(crate) async fn run(program: &str, tasks: u64) {
    let ((sender, mut receiver), lock) = (mpsc::channel(8), Arc::new(Mutex::new(0)));
    let (mut handles, mut set) = (Vec::new(), JoinSet::new());
    let (server, mut requests) = mpsc::unbounded_channel();
    for number in 0..tasks {
        let (sender, lock) = (sender.clone(), lock.clone());
        match program {
            "yield" => handles.push(task::spawn(task::yield_now())),
            "join set" => _ = set.spawn(task::yield_now()),
            "send" => handles.push(task::spawn(async move { sender.send(()).await.expect("it is open") })),
            "request" => {
                let (reply, answer) = oneshot::channel();
                server.send(reply).expect("it is open");
                handles.push(task::spawn(async { answer.await.expect("it answers") }));
            }
            "lock" => handles.push(task::spawn(async move { *lock.lock().await += 1 })),
            _ => handles.push(task::spawn(time::sleep(Duration::from_millis(number)))),
        }
    }
    drop((sender, server));
    while receiver.recv().await.is_some() {}
    while let Some(reply) = requests.recv().await {
        reply.send(()).expect("it waits");
    }

    set.join_all().await;
    for handle in handles {
        handle.await.expect("it ends");
    }
}
