//! The debounce timer.

use super::Message;
use delay::{
    checkpoint,
    inbox::Inbox,
    net::{Endpoint, Envelope},
    receive,
    time::{Duration, timeout},
};

/// Expires so long after each start, unless it is stopped before.
pub async fn serve(endpoint: Endpoint<Message>, after: Duration) {
    let mut inbox = Inbox::new(endpoint);
    loop {
        checkpoint(&inbox);
        let (owner, answer) = receive!(inbox, "at rest", {
            Envelope { from, message: Message::StartTimer } => (from, run(&mut inbox, after).await),
            Envelope { from, message: Message::StopTimer } => (from, Message::TooLate),
        });
        // An owner that is gone does not need to know.
        let _ = inbox.source().send(owner, answer).await;
    }
}

async fn run(inbox: &mut Inbox<Endpoint<Message>>, after: Duration) -> Message {
    let stopped =
        async { receive!(*inbox, "running", { Envelope { message: Message::StopTimer, .. } => Message::Stopped }) };
    timeout(after, stopped).await.unwrap_or(Message::Expired)
}
