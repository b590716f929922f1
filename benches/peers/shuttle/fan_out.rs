//! The body of a test for tokio and for shuttle: one message for each of three tasks.

pub async fn fan_out() {
    let (mut senders, mut tasks) = (std::collections::HashMap::new(), Vec::new());
    for key in 0..3 {
        let (sender, mut receiver) = tokio::sync::mpsc::channel(1);
        senders.insert(key, sender);
        tasks.push(tokio::task::spawn(async move { receiver.recv().await }));
    }
    for (key, sender) in &senders {
        sender.send(*key).await.unwrap();
    }
    for (key, task) in tasks.into_iter().enumerate() {
        assert_eq!(task.await.unwrap(), Some(key));
    }
}
