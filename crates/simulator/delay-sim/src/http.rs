//! Parses HTTP/1 messages, as far as `--race-requests` needs that.

use crate::{
    scenario::{NO_RESPONSE, Text, former_route, route},
    wire::mix_bytes,
};
use std::fmt::Write as _;

const READING_METHODS: [&str; 3] = ["GET", "HEAD", "OPTIONS"];
const WRITING_METHODS: [&str; 4] = ["POST", "PUT", "PATCH", "DELETE"];

/// The tower layer of `delay-testkit` passes each trailer as a header with this prefix.
pub const TRAILER: &str = "delay-trailer-";

/// An outcome holds only the checksum of a longer body, in the header [`OVERSIZED`].
pub const BODY_BYTES_MAX: usize = 1 << 20;
pub const OVERSIZED: &str = "delay-checksum";

/// A request or a response, or the beginning of one.
#[derive(Debug)]
pub struct Message {
    pub(crate) first_line: String,
    /// With their names in lower case.
    pub headers: Vec<(String, Vec<u8>)>,
    pub body: Vec<u8>,
    pub is_complete: bool,
}

fn begins_with(methods: &[&str], bytes: &[u8]) -> bool {
    methods.iter().any(|method| bytes.strip_prefix(method.as_bytes()).is_some_and(|rest| rest.starts_with(b" ")))
}

pub fn begins_write(bytes: &[u8]) -> bool {
    begins_with(&WRITING_METHODS, bytes)
}

pub fn begins_request(bytes: &[u8]) -> bool {
    begins_write(bytes) || begins_with(&READING_METHODS, bytes)
}

/// Takes the next line from `bytes`, if it is complete.
fn take_line<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (line, rest) = bytes.split_at(bytes.iter().position(|byte| *byte == b'\n')? + 1);
    *bytes = rest;
    Some(line.trim_ascii_end())
}

/// Adds the chunks in `bytes` to `body`. Returns `None` if more are to come.
fn read_chunks(mut bytes: &[u8], body: &mut Vec<u8>) -> Option<()> {
    loop {
        let size = str::from_utf8(take_line(&mut bytes)?).ok()?.split(';').next()?;
        let size = usize::from_str_radix(size.trim(), 16).ok()?;
        if size == 0 {
            while !take_line(&mut bytes)?.is_empty() {}
            return Some(());
        }
        body.extend(bytes.split_off(..size)?);
        take_line(&mut bytes)?;
    }
}

impl Message {
    /// Reads the first line and the headers, if they are complete.
    fn head(bytes: &mut &[u8]) -> Option<Self> {
        let (first_line, mut headers) = (String::from_utf8_lossy(take_line(bytes)?).into_owned(), Vec::new());
        while let line @ [_, ..] = take_line(bytes)? {
            let (name, value) = line.split_at(line.iter().position(|byte| *byte == b':')?);
            headers.push((String::from_utf8_lossy(name).to_lowercase(), value[1..].trim_ascii().to_vec()));
        }
        Some(Self { first_line, headers, body: Vec::new(), is_complete: false })
    }

    /// The value of a header, in lower case.
    pub fn header(&self, name: &str) -> Option<String> {
        let (_, value) = self.headers.iter().find(|(it, _)| it == name)?;
        Some(String::from_utf8_lossy(value).to_lowercase())
    }

    /// `length` is that of a body whose headers give none.
    fn with_body(mut self, bytes: &[u8], length: usize) -> Self {
        if self.header("transfer-encoding").is_some_and(|it| it.contains("chunked")) {
            self.is_complete = read_chunks(bytes, &mut self.body).is_some();
            return self;
        }
        let length = self.header("content-length").and_then(|it| it.parse().ok()).unwrap_or(length);
        Self { body: bytes[..length.min(bytes.len())].to_vec(), is_complete: bytes.len() >= length, ..self }
    }

    fn word(&self, nth: usize) -> &str {
        self.first_line.split(' ').nth(nth).unwrap_or_default()
    }

    pub fn request(mut bytes: &[u8]) -> Option<Self> {
        Some(Self::head(&mut bytes)?.with_body(bytes, 0))
    }

    /// The final response to the bytes of a `request`. One that lasts until its connection ends is never complete.
    pub fn response(mut bytes: &[u8], request: &[u8]) -> Option<Self> {
        loop {
            let head = Self::head(&mut bytes).filter(|head| head.first_line.starts_with("HTTP/"))?;
            match head.word(1) {
                "100" | "102" | "103" => {}
                status if matches!(status, "101" | "204" | "304") || request.starts_with(b"HEAD ") => {
                    return Some(Self { is_complete: true, ..head });
                }
                _ => return Some(head.with_body(bytes, usize::MAX)),
            }
        }
    }

    /// The method and the route of a request.
    pub fn name(&self) -> String {
        format!("{} {}", self.word(0), route(self.word(1)))
    }

    /// The name of a request in release 0.4, which traces and settings files may hold.
    pub fn former_name(&self) -> String {
        format!("{} {}", self.word(0), former_route(self.target()))
    }

    /// The path and the query of a request.
    pub fn target(&self) -> &str {
        self.word(1)
    }

    pub fn status(&self) -> &str {
        self.word(1)
    }

    pub fn grpc_status(&self) -> Option<String> {
        self.header("grpc-status").or_else(|| self.header(&format!("{TRAILER}grpc-status")))
    }

    /// In how many parts this response equals the `usual` one, if both say the same about success or refusal.
    pub fn likeness(&self, usual: &Self) -> Option<usize> {
        let kind = |it: &Self| {
            let text = String::from_utf8_lossy(&it.body);
            let errors = ["\"error\"", "\"errors\""].map(|key| text.contains(key));
            (
                it.status().to_owned(),
                it.grpc_status(),
                it.header("location").map(|target| former_route(&target)),
                errors,
            )
        };
        let headers =
            self.headers.iter().filter(|it| !matches!(&*it.0, "date" | "content-length") && usual.headers.contains(it));
        (kind(self) == kind(usual)).then(|| headers.count() + usize::from(self.body == usual.body))
    }

    #[must_use]
    pub fn followed_by(mut self, more_of_body: &[u8]) -> Self {
        self.body.extend(more_of_body);
        self
    }

    /// The message as an outcome holds it.
    pub fn to_text(&self) -> Text {
        if self.body.len() <= BODY_BYTES_MAX {
            return Text::of_bytes(&self.to_bytes());
        }
        let checksum = (OVERSIZED.to_owned(), format!("{:016x}", mix_bytes(0, &self.body)).into_bytes());
        let headers = self.headers.iter().cloned().chain([checksum]).collect();
        Self { first_line: self.first_line.clone(), headers, body: Vec::new(), is_complete: true }.to_text()
    }

    pub fn is_writing(&self) -> bool {
        WRITING_METHODS.contains(&self.word(0))
    }

    /// Whether the client waits for the server before it has sent the whole request.
    pub fn is_interactive(&self) -> bool {
        self.header("expect").or(self.header("upgrade")).is_some()
    }

    /// Whether the connection ends after this exchange.
    pub fn closes(&self) -> bool {
        let connection = self.header("connection").unwrap_or_default();
        connection.contains("close") || self.first_line.contains("HTTP/1.0") && !connection.contains("keep-alive")
    }

    /// The message with the length of its body in a header.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = format!("{}\r\ncontent-length: {}\r\n", self.first_line, self.body.len()).into_bytes();
        for (name, value) in self.headers.iter().filter(|(it, _)| it != "content-length" && it != "transfer-encoding") {
            bytes.extend([name.as_bytes(), b": ", value, b"\r\n"].concat());
        }
        [&bytes[..], b"\r\n", &self.body].concat()
    }
}

/// Text as it is, and other bytes as one word.
pub fn readable(bytes: &[u8]) -> String {
    if let Some(text) =
        str::from_utf8(bytes).ok().filter(|text| text.chars().all(|it| !it.is_control() || it.is_whitespace()))
    {
        return text.to_owned();
    }
    bytes.iter().fold("0x".to_owned(), |mut word, byte| {
        _ = write!(word, "{byte:02x}");
        word
    })
}

/// The result of a request, as a [`crate::scenario::Call`] has it.
pub fn result(response: Option<&Message>) -> String {
    response.map_or_else(|| NO_RESPONSE.to_owned(), |it| it.to_text().0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_is_complete_with_its_last_byte_and_no_sooner() {
        for (bytes, request, expected) in [
            ("HTTP/1.1 200 OK\r\nContent-Length: 3\r\nDate: now\r\n\r\na\nb", "GET /", "200 a\nb"),
            (
                "HTTP/1.1 201 Created\r\ntransfer-encoding: chunked\r\n\r\n1;x\r\na\r\nA\r\n0123456789\r\n0\r\n\r\n",
                "PUT /",
                "201 a0123456789",
            ),
            (
                "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 \r\nSet-Cookie: id=7; Secure\r\nETag: x\r\n\r\n",
                "PUT /",
                "204 ",
            ),
            ("HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n", "HEAD /", "200 "),
            ("HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n\0\x1f", "GET /", "200 0x001f"),
        ] {
            let read =
                |length| Message::response(&bytes.as_bytes()[..length], request.as_bytes()).filter(|it| it.is_complete);
            assert!((0..bytes.len()).all(|length| read(length).is_none()), "{bytes}");
            let response = read(bytes.len()).unwrap();
            assert_eq!(format!("{} {}", response.status(), readable(&response.body)), expected);
            assert_eq!(result(Message::response(&response.to_bytes(), b"").as_ref()), result(Some(&response)));
        }
    }

    #[test]
    fn only_a_response_without_a_length_lasts_until_its_connection_ends() {
        assert!(Message::request(b"POST /a/7?b HTTP/1.0\r\n\r\n").is_some_and(|it| it.is_complete && it.closes()));
        let response = Message::response(b"HTTP/1.0 200 OK\r\n\r\nsome", b"").unwrap();
        assert_eq!((response.is_complete, response.body), (false, b"some".to_vec()));
    }
}
