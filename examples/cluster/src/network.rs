//! Messages between servers, and clients' requests, as lines of JSON over TCP.

use crate::Request;
use omnipaxos::messages::Message;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{
    hash::{BuildHasher, RandomState},
    io,
    time::Duration,
};
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    net::{TcpListener, TcpStream},
    sync::{mpsc, oneshot},
    time::timeout,
};

const TIMEOUT: Duration = Duration::from_millis(500);

pub(crate) enum Input {
    /// Connections are numbered in the order in which they were accepted.
    Peer {
        connection: u64,
        message: Box<Message<Request>>,
    },
    Client {
        request: Request,
        answer: oneshot::Sender<u64>,
    },
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Frame {
    Peer(Box<Message<Request>>),
    Client(Request),
}

/// Writes the register if `write` has a value, and returns the register's value. After an error, the write may still take effect.
pub async fn call(server: &str, write: Option<u64>) -> io::Result<u64> {
    let exchange = async {
        let mut stream = TcpStream::connect(server).await?;
        send(&mut stream, Request { id: RandomState::new().hash_one(()), write }).await?;
        receive(&mut BufReader::new(stream)).await
    };
    timeout(TIMEOUT, exchange).await?
}

pub(crate) fn listen(listener: TcpListener) -> mpsc::UnboundedReceiver<Input> {
    let (inputs, receiver) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        for connection in 0.. {
            if let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(read_from(BufReader::new(stream), connection, inputs.clone()));
            }
        }
    });
    receiver
}

async fn read_from(
    mut stream: BufReader<TcpStream>,
    connection: u64,
    inputs: mpsc::UnboundedSender<Input>,
) -> Option<()> {
    loop {
        match receive(&mut stream).await.ok()? {
            Frame::Peer(message) => inputs.send(Input::Peer { connection, message }).ok()?,
            Frame::Client(request) => {
                let (answer, answered) = oneshot::channel();
                inputs.send(Input::Client { request, answer }).ok()?;
                let value = timeout(TIMEOUT, answered).await.ok()?.ok()?;
                send(stream.get_mut(), value).await.ok()?;
            }
        }
    }
}

/// Returns the queue of messages for a peer. After an error the queued messages are dropped, and the next message connects again.
pub(crate) fn connect(address: String) -> mpsc::UnboundedSender<Message<Request>> {
    let (sender, mut queue) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        while let Some(mut message) = queue.recv().await {
            if let Ok(Ok(mut stream)) = timeout(TIMEOUT, TcpStream::connect(&address)).await {
                while let Ok(Ok(())) = timeout(TIMEOUT, send(&mut stream, message)).await {
                    let Some(next) = queue.recv().await else { return };
                    message = next;
                }
            }
            while queue.try_recv().is_ok() {}
        }
    });
    sender
}

async fn send(stream: &mut TcpStream, value: impl Serialize) -> io::Result<()> {
    stream.write_all((serde_json::to_string(&value)? + "\n").as_bytes()).await
}

async fn receive<T: DeserializeOwned>(stream: &mut BufReader<TcpStream>) -> io::Result<T> {
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    Ok(serde_json::from_str(line.strip_suffix('\n').ok_or(io::ErrorKind::UnexpectedEof)?)?)
}
