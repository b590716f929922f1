//! Turns the bytes of requests into statements without any values, for reports and traces.
//!
//! Invariant: after [`decode`], an execution holds no byte that was sent to a server. What is not recognised for certain, such as
//! TLS or a password, shows only as a request.

mod message;
mod postgres;
mod redis;
mod sql;

use delay_sim::wire::{Event, Kind};
use message::{Malformed, Statement};
use std::{collections::HashMap, mem};

/// Stands for a request in a protocol that is not known.
const UNKNOWN: &str = "sends a request";

/// What is known of one connection.
#[derive(Default)]
struct Connection {
    protocol: Option<Protocol>,
    /// The start of a message whose end has not been sent yet.
    unread: Vec<u8>,
}

enum Protocol {
    Postgres(postgres::Session),
    Redis,
    Unknown,
}

impl Connection {
    /// The statements that the next `bytes` complete.
    fn read(&mut self, bytes: &[u8]) -> Vec<Statement> {
        self.unread.extend(bytes);
        let protocol = self.protocol.get_or_insert_with(|| match bytes.first() {
            // The length of the first message.
            Some(0) => Protocol::Postgres(postgres::Session::default()),
            Some(b'*') => Protocol::Redis,
            _ => Protocol::Unknown,
        });
        let (mut statements, mut rest) = (Vec::new(), &self.unread[..]);
        loop {
            let message = match protocol {
                Protocol::Postgres(session) => session.read(rest),
                Protocol::Redis => redis::read(rest),
                Protocol::Unknown => Err(Malformed),
            };
            match message {
                Ok(Some((length, statement))) => {
                    statements.extend(statement);
                    rest = &rest[length..];
                }
                Ok(None) => break,
                Err(Malformed) => {
                    (*protocol, rest) = (Protocol::Unknown, &[]);
                    statements.push(Statement::new(UNKNOWN.to_owned(), None));
                    break;
                }
            }
        }
        self.unread = rest.to_vec();
        statements
    }
}

fn from_hexadecimal(text: &str) -> Vec<u8> {
    (0..text.len()).step_by(2).filter_map(|at| u8::from_str_radix(text.get(at..at + 2)?, 16).ok()).collect()
}

/// Replaces the events of each request by one event for each of its statements, whose address is its subject.
pub(super) fn decode(events: &mut Vec<Event>) {
    let (mut connections, mut senders) = (HashMap::<usize, Connection>::new(), Vec::new());
    for mut event in mem::take(events) {
        if !matches!(event.kind, Kind::Request | Kind::Unanswered) {
            events.push(event);
            continue;
        }
        let (kind, text, connection) = (event.kind, mem::take(&mut event.text), event.address);
        senders.push(event);
        if text.is_empty() {
            continue;
        }
        let (statements, senders) =
            (connections.entry(connection).or_default().read(&from_hexadecimal(&text)), mem::take(&mut senders));
        // Several tasks may have put one statement each into a shared connection. Otherwise all are of the last sender.
        let first = senders.len().checked_sub(statements.len());
        for (index, Statement { text, subject }) in statements.into_iter().enumerate() {
            let sender = &senders[first.map_or(senders.len() - 1, |first| first + index)];
            events.push(Event { kind, text, address: subject, ..sender.clone() });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(tag: &str, body: &[u8]) -> Vec<u8> {
        [tag.as_bytes(), &(body.len() as u32 + 4).to_be_bytes(), body].concat()
    }

    fn statements(requests: &[&[u8]]) -> Vec<String> {
        let mut connection = Connection::default();
        requests.iter().flat_map(|request| connection.read(request)).map(|statement| statement.text).collect()
    }

    #[test]
    fn postgres_shows_its_sql_without_passwords_and_parameters_however_the_bytes_are_split() {
        let bytes = [
            message("", &80_877_103_u32.to_be_bytes()),
            message("", b"\0\x03\0\0user\0alice\0\0"),
            message("p", b"secret\0"),
            message("Q", b"BEGIN\0"),
            message("P", b"s1\0UPDATE t SET n = $1 WHERE name = 'secret'\0\0\0"),
            message("S", b""),
            message("B", b"\0s1\0\0\0\0\x01\0\0\0\x06secret\0\0"),
            message("E", b"\0\0\0\0\0"),
            message("d", b"secret"),
        ]
        .concat();
        for size in [1, 7, bytes.len()] {
            let requests: Vec<&[u8]> = bytes.chunks(size).collect();
            assert_eq!(statements(&requests), ["BEGIN", "UPDATE t SET n = $1 WHERE name = ?"]);
        }
    }

    #[test]
    fn redis_shows_only_the_names_of_commands() {
        let bytes = b"*2\r\n$4\r\nauth\r\n$8\r\n*1\r\n$1\r\n\r\n*2\r\n$3\r\nGET\r\n$6\r\nsecret\r\n";
        for size in [1, 5, bytes.len()] {
            assert_eq!(statements(&bytes.chunks(size).collect::<Vec<_>>()), ["AUTH", "GET"]);
        }
    }

    #[test]
    fn tls_and_other_protocols_show_only_that_there_is_a_request() {
        let (asks_for_tls, hello) = (message("", &80_877_103_u32.to_be_bytes()), b"\x16\x03\x01\x02\0\x01secret");
        assert_eq!(statements(&[&asks_for_tls, hello, &message("Q", b"secret\0")]), [UNKNOWN; 2]);
        assert_eq!(statements(&[b"GET /secret HTTP/1.1\r\n\r\n"]), [UNKNOWN]);
        assert_eq!(statements(&[b"*secret\r\n"]), [UNKNOWN]);
        assert_eq!(statements(&[&message("", b"secret and more")]), [UNKNOWN]);
    }
}
