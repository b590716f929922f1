//! Reads HTTP/1 messages, as far as a race of requests needs that.

use crate::scenario::{NO_RESPONSE, route};
use std::fmt::Write as _;

const READING_METHODS: [&str; 3] = ["GET", "HEAD", "OPTIONS"];
const WRITING_METHODS: [&str; 4] = ["POST", "PUT", "PATCH", "DELETE"];

/// These headers describe the transport, and no result holds them.
const TRANSPORT_HEADERS: [&str; 5] = ["connection", "content-length", "date", "keep-alive", "transfer-encoding"];

/// The tower layer of `delay-testkit` passes each trailer as a header with this prefix.
const TRAILER: &str = "delay-trailer-";

/// A result holds only the beginning of a longer body.
const BODY_BYTES_MAX: usize = 64 << 10;

/// A request or a response, or the beginning of one.
pub(crate) struct Message {
    first_line: String,
    /// With their names in lower case.
    headers: Vec<(String, Vec<u8>)>,
    body: Vec<u8>,
    pub(crate) is_complete: bool,
}

pub(crate) fn begins_request(bytes: &[u8]) -> bool {
    let begins_with = |method: &&str| bytes.strip_prefix(method.as_bytes()).is_some_and(|rest| rest.starts_with(b" "));
    READING_METHODS.iter().chain(&WRITING_METHODS).any(begins_with)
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

    fn header(&self, name: &str) -> Option<String> {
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

    pub(crate) fn request(mut bytes: &[u8]) -> Option<Self> {
        Some(Self::head(&mut bytes)?.with_body(bytes, 0))
    }

    /// The final response to the bytes of a `request`. One that lasts until its connection ends is never complete.
    pub(crate) fn response(mut bytes: &[u8], request: &[u8]) -> Option<Self> {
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
    pub(crate) fn name(&self) -> String {
        format!("{} {}", self.word(0), route(self.word(1)))
    }

    pub(crate) fn is_writing(&self) -> bool {
        WRITING_METHODS.contains(&self.word(0))
    }

    /// Whether the client waits for the server before it has sent the whole request.
    pub(crate) fn is_interactive(&self) -> bool {
        self.header("expect").or(self.header("upgrade")).is_some()
    }

    /// Whether the connection ends after this exchange.
    pub(crate) fn closes(&self) -> bool {
        let connection = self.header("connection").unwrap_or_default();
        connection.contains("close") || self.first_line.contains("HTTP/1.0") && !connection.contains("keep-alive")
    }

    /// The message with the length of its body in a header.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = format!("{}\r\ncontent-length: {}\r\n", self.first_line, self.body.len()).into_bytes();
        for (name, value) in self.headers.iter().filter(|(it, _)| it != "content-length" && it != "transfer-encoding") {
            bytes.extend([name.as_bytes(), b": ", value, b"\r\n"].concat());
        }
        [&bytes[..], b"\r\n", &self.body].concat()
    }
}

/// Text as it is but on one line, and other bytes as one word.
pub(crate) fn readable(bytes: &[u8]) -> String {
    let bytes = &bytes[..bytes.len().min(BODY_BYTES_MAX)];
    let text = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    let is_cut_within_character = bytes.len() == BODY_BYTES_MAX && bytes.len() - text.len() < 4;
    if (text.len() == bytes.len() || is_cut_within_character)
        && text.chars().all(|it| !it.is_control() || it.is_whitespace())
    {
        return text.split_whitespace().collect::<Vec<_>>().join(" ");
    }
    bytes.iter().fold("0x".to_owned(), |mut word, byte| {
        _ = write!(word, "{byte:02x}");
        word
    })
}

/// The result of a request, as a [`crate::scenario::Call`] has it.
pub(crate) fn result(response: Option<&Message>) -> String {
    let Some(response) = response else { return NO_RESPONSE.to_owned() };
    let line = |(name, value): &(String, Vec<u8>)| {
        let (name, value) = (name.strip_prefix(TRAILER).unwrap_or(name), readable(value));
        match value.split_once('=').filter(|_| name == "set-cookie") {
            // One cookie may be random while another one tells the result.
            Some((cookie, value)) => format!("{name}.{cookie}: {value}"),
            None => format!("{name}: {value}"),
        }
    };
    let headers = response.headers.iter().filter(|(name, _)| !TRANSPORT_HEADERS.contains(&name.as_str()));
    let mut lines: Vec<String> = headers.map(line).collect();
    lines.sort();
    lines.insert(0, response.word(1).to_owned());
    lines.extend((!response.body.is_empty()).then(|| format!("body: {}", readable(&response.body))));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_is_complete_with_its_last_byte_and_no_sooner() {
        for (bytes, request, expected) in [
            ("HTTP/1.1 200 OK\r\nContent-Length: 3\r\nDate: now\r\n\r\na\nb", "GET /", "200\nbody: a b"),
            (
                "HTTP/1.1 201 Created\r\ntransfer-encoding: chunked\r\n\r\n1;x\r\na\r\nA\r\n0123456789\r\n0\r\n\r\n",
                "PUT /",
                "201\nbody: a0123456789",
            ),
            (
                "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 \r\nSet-Cookie: id=7; Secure\r\nETag: x\r\n\r\n",
                "PUT /",
                "204\netag: x\nset-cookie.id: 7; Secure",
            ),
            ("HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n", "HEAD /", "200"),
            ("HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n\0\x1f", "GET /", "200\nbody: 0x001f"),
        ] {
            let read =
                |length| Message::response(&bytes.as_bytes()[..length], request.as_bytes()).filter(|it| it.is_complete);
            assert!((0..bytes.len()).all(|length| read(length).is_none()), "{bytes}");
            let response = read(bytes.len()).unwrap();
            assert_eq!(result(Some(&response)), expected);
            assert_eq!(result(Message::response(&response.to_bytes(), b"").as_ref()), expected);
        }
    }

    #[test]
    fn only_a_response_without_a_length_lasts_until_its_connection_ends() {
        assert!(Message::request(b"POST /a/7?b HTTP/1.0\r\n\r\n").is_some_and(|it| it.is_complete && it.closes()));
        let response = Message::response(b"HTTP/1.0 200 OK\r\n\r\nsome", b"").unwrap();
        assert_eq!((response.is_complete, result(Some(&response))), (false, "200\nbody: some".to_owned()));
    }
}
