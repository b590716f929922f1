//! Gives the fuzz target `wire` access to the private decoders.

use super::wire::{Answer, Ended, Header, Hello, Reader, header, introduced, message};
use serde::de::DeserializeOwned;
use tokio::io::AsyncRead;

/// Decodes an introduction and then messages. Returns the messages, and why the connection would have ended.
pub async fn decode<M: DeserializeOwned>(stream: impl AsyncRead + Unpin) -> (Vec<M>, String) {
    let mut messages = Vec::new();
    let mut reader = Reader::new(stream);
    let Err(ended): Result<std::convert::Infallible, Ended> = async {
        let frame = reader.next().await?;
        if introduced::<Answer>(&frame).is_err() {
            introduced::<Hello>(&frame)?;
        }
        reader.admit(1 << 16);
        loop {
            if let (Header::Message { .. }, rest) = header(&reader.next().await?)? {
                messages.push(message(rest)?);
            }
        }
    }
    .await;
    (messages, ended.to_string())
}
