//! Who uses the log.

use super::{Index, Message, Request};
use delay::net::{Address, Endpoint};

/// Has one request to make. Answers do not name their request, so each request takes an endpoint of its own.
#[derive(Debug)]
pub struct Client {
    endpoint: Endpoint<Message>,
    servers: Vec<Address>,
}

impl Client {
    /// A client that asks these servers, in this order.
    pub fn new(endpoint: Endpoint<Message>, servers: Vec<Address>) -> Self {
        Self { endpoint, servers }
    }

    /// The index at which the request is committed; none if all servers refuse it.
    ///
    /// A leader that is deposed does not answer, and its entry may be committed or not. To ask another could record the
    /// request twice, so this goes on waiting; the caller decides for how long.
    pub async fn submit(mut self, request: Request) -> Option<Index> {
        for server in self.servers {
            if self.endpoint.send(server, Message::Submit(request)).await.is_ok()
                && let Message::Committed(index) = self.endpoint.recv().await.message
            {
                return Some(index);
            }
        }
        None
    }
}
