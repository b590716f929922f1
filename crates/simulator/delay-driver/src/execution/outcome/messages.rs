//! Reads the headers and the body of an HTTP message as a typed value.

use super::values::Value;
use delay_sim::http::{BODY_BYTES_MAX, Message, OVERSIZED, TRAILER, readable};
use flate2::read::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};
use ruzstd::decoding::StreamingDecoder;
use serde_json::Value as Json;
use std::{
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
    io::Read,
};

/// These headers describe the transport, and no outcome holds them.
const TRANSPORT_HEADERS: [&str; 7] =
    ["connection", "content-encoding", "content-length", "date", "keep-alive", "transfer-encoding", OVERSIZED];

const BROTLI_BUFFER_BYTES: usize = 4_096;

/// A body after decompression.
pub(crate) enum Body {
    Json(Json),
    /// Text as it is, and other bytes as one word.
    Text(String),
    /// The checksum of a body of more than [`BODY_BYTES_MAX`].
    Oversized(String),
}

/// Stops just beyond the limit. A stream that has not ended gives what it has so far.
fn decompressed(bytes: &[u8], coding: &str) -> Option<Vec<u8>> {
    let read = |decoder: &mut dyn Read| {
        let mut plain = Vec::new();
        let result = decoder.take(BODY_BYTES_MAX as u64 + 1).read_to_end(&mut plain);
        (result.is_ok() || !plain.is_empty()).then_some(plain)
    };
    match coding {
        "gzip" | "x-gzip" => read(&mut MultiGzDecoder::new(bytes)),
        "deflate" => read(&mut ZlibDecoder::new(bytes)).or_else(|| read(&mut DeflateDecoder::new(bytes))),
        "br" => read(&mut brotli_decompressor::Decompressor::new(bytes, BROTLI_BUFFER_BYTES)),
        "zstd" => read(&mut StreamingDecoder::new(bytes).ok()?),
        _ => None,
    }
}

impl Body {
    pub(crate) fn of(message: &Message) -> Self {
        if let Some(checksum) = message.header(OVERSIZED) {
            return Self::Oversized(checksum);
        }
        let mut bytes = message.body.clone();
        for coding in message.header("content-encoding").unwrap_or_default().rsplit(',') {
            bytes = decompressed(&bytes, coding.trim()).unwrap_or(bytes);
            if bytes.len() > BODY_BYTES_MAX {
                return Self::Oversized(format!(
                    "{:016x}",
                    BuildHasherDefault::<DefaultHasher>::default().hash_one(&message.body)
                ));
            }
        }
        serde_json::from_slice(&bytes).map_or_else(|_| Self::Text(readable(&bytes)), Self::Json)
    }

    /// The name and the value of the field that stands for this body.
    pub(super) fn field(&self) -> (String, Value) {
        match self {
            Self::Json(json) => ("body".to_owned(), Value::of_json(json)),
            Self::Text(text) => ("body".to_owned(), Value::of_text(text)),
            Self::Oversized(checksum) => ("checksum of the body".to_owned(), Value::Word(checksum.clone())),
        }
    }
}

/// The headers and trailers, in the order of their names.
pub(super) fn headers(message: &Message) -> Vec<(String, Value)> {
    let field = |(name, value): &(String, Vec<u8>)| {
        let (name, value) = (name.strip_prefix(TRAILER).unwrap_or(name), readable(value));
        match value.split_once('=').filter(|_| name == "set-cookie") {
            // One cookie may be random while another one tells the result.
            Some((cookie, value)) => (format!("{name}.{cookie}"), Value::of_text(value)),
            None => (name.to_owned(), Value::of_text(&value)),
        }
    };
    let headers = message.headers.iter().filter(|(name, _)| !TRANSPORT_HEADERS.contains(&name.as_str()));
    let mut fields: Vec<_> = headers.map(field).collect();
    fields.sort();
    fields
}

#[cfg(test)]
mod tests {
    use super::*;
    use flate2::{Compression, read};

    fn body(coding: &str, mut packed: impl Read) -> Body {
        let mut bytes = format!("HTTP/1.1 200\r\ncontent-encoding: {coding}\r\n\r\n").into_bytes();
        packed.read_to_end(&mut bytes).unwrap();
        Body::of(&Message::response(&bytes, b"").unwrap())
    }

    #[test]
    fn json_is_read_after_decompression_up_to_the_limit() {
        let (json, level) = (&b"[7]"[..], Compression::fast());
        for body in [
            body("identity", json),
            body("gzip", json),
            body("gzip", read::GzEncoder::new(json, level)),
            body("deflate", read::DeflateEncoder::new(json, level)),
            body("deflate, gzip", read::GzEncoder::new(read::ZlibEncoder::new(json, level), level)),
            body("br", &b"\x0b\x01\x80[7]\x03"[..]),
            body("zstd", &b"\x28\xb5\x2f\xfd\x00\x00\x19\x00\x00[7]"[..]),
        ] {
            assert!(matches!(&body, Body::Json(json) if json[0] == 7), "{}", body.field().1);
        }
        let large = std::io::repeat(b'a').take(BODY_BYTES_MAX as u64 + 1);
        assert!(matches!(body("gzip", read::GzEncoder::new(large, level)), Body::Oversized(_)));
    }
}
