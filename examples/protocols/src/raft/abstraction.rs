//! All that a client may rely on, of a cluster.

use super::Message;
use delay::{checkpoint, choose, net::Endpoint};

/// A single log. It appends a request and says where, or refuses it, or keeps silent about whether it has appended it.
///
/// Clients see nothing of a log but indices, so its length is all there is to keep.
pub async fn log(mut endpoint: Endpoint<Message>) {
    let mut length = 0;
    loop {
        checkpoint(&length);
        let request = endpoint.recv().await;
        let Message::Submit(_) = request.message else { continue };
        let (appended, answer) = match choose(4).await {
            0 => (1, Some(Message::Committed(length + 1))),
            1 => (0, Some(Message::Refused)),
            2 => (1, None),
            _ => (0, None),
        };
        length += appended;
        if let Some(answer) = answer {
            // A client that is gone does not need the answer.
            let _ = endpoint.send(request.from, answer).await;
        }
    }
}
