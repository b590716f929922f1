//! Reads the bytes of a connection to a server, if the protocol is that of PostgreSQL or Redis.
//!
//! Invariant: no byte that was sent to a server leaves the simulator, except as a row that a test reads after a race. Reports and traces get statements without any values.
//! What is not recognised for certain, such as TLS or a password, shows only as a request.

mod message;
pub(crate) mod new_database;
mod postgres;
mod redis;
pub(crate) mod sql;
mod tokens;

use crate::wire::{Database, ServerExchange};
use message::Malformed;
pub(crate) use message::{Data, Relations, Statement};

/// Stands for a request in a protocol that is not known.
const UNKNOWN: &str = "sends a request";

/// What is known of one connection.
#[derive(Default)]
pub(crate) struct Reader {
    protocol: Option<Protocol>,
    /// The start of a message whose end has not been sent yet.
    unread: Vec<u8>,
    /// The server will answer the latest statements in the end, even if no other client does anything.
    pub(crate) has_time_limit: bool,
}

enum Protocol {
    Postgres(Box<postgres::Session>),
    Redis,
    Unknown,
}

impl Reader {
    /// The statements that the client's next `bytes` complete.
    pub(crate) fn read_request(&mut self, bytes: &[u8]) -> Vec<Statement> {
        let Some(first) = bytes.first() else { return Vec::new() };
        self.unread.extend(bytes);
        let protocol = self.protocol.get_or_insert_with(|| match first {
            // The length of the first message.
            0 => Protocol::Postgres(Box::default()),
            b'*' => Protocol::Redis,
            _ => Protocol::Unknown,
        });
        let (mut statements, mut rest) = (Vec::new(), &self.unread[..]);
        loop {
            let message = match protocol {
                Protocol::Postgres(session) => session.read_request(rest),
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
                    statements.push(Statement::new(UNKNOWN.to_owned(), Data::Any));
                    break;
                }
            }
        }
        self.unread = rest.to_vec();
        if !statements.is_empty() {
            self.has_time_limit = statements.iter().any(|statement| statement.has_time_limit);
        }
        statements
    }

    pub(crate) fn read_answer(&mut self, bytes: &[u8]) {
        if let Some(Protocol::Postgres(session)) = &mut self.protocol {
            session.read_answer(bytes);
        }
    }

    pub(crate) fn postgres(&self) -> Option<&postgres::Session> {
        if let Some(Protocol::Postgres(session)) = &self.protocol { Some(session) } else { None }
    }

    /// Says whether the rows of the next answer are wanted.
    pub(crate) fn keep_rows(&mut self, are_wanted: bool) {
        if let Some(Protocol::Postgres(session)) = &mut self.protocol {
            session.rows = are_wanted.then(Vec::new);
            session.has_selected = false;
        }
    }

    /// Those rows as a list of tuples, if the answer is complete and is that of a query.
    pub(crate) fn take_rows(&mut self) -> Option<String> {
        let Some(Protocol::Postgres(session)) = &mut self.protocol else { return None };
        session
            .rows
            .take()
            .filter(|rows| session.is_ready() && (session.has_selected || !rows.is_empty()))
            .map(|rows| format!("[{}]", rows.join(", ")))
    }

    pub(crate) fn server_name(&self) -> &'static str {
        match self.protocol {
            Some(Protocol::Postgres(_)) => "PostgreSQL",
            Some(Protocol::Redis) => ServerExchange::REDIS,
            Some(Protocol::Unknown) | None => "server",
        }
    }

    pub(crate) fn is_redis(&self) -> bool {
        matches!(self.protocol, Some(Protocol::Redis))
    }

    /// The databases that the server has created or dropped since the last call.
    pub(crate) fn take_databases(&mut self) -> Vec<Database> {
        let Some(Protocol::Postgres(session)) = &mut self.protocol else { return Vec::new() };
        std::mem::take(&mut session.changed_databases)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::mix_bytes;

    fn message(tag: &str, body: &[u8]) -> Vec<u8> {
        [tag.as_bytes(), &(body.len() as u32 + 4).to_be_bytes(), body].concat()
    }

    fn statements(requests: &[&[u8]]) -> Vec<String> {
        let mut reader = Reader::default();
        requests.iter().flat_map(|request| reader.read_request(request)).map(|statement| statement.text).collect()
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
    fn a_query_after_a_copy_has_its_rows_and_a_digest_of_its_values() {
        let execute = |sql: &str, value: &str| {
            let [parse, bind] = [format!("\0{sql}\0"), format!("\0\0{value}")].map(String::into_bytes);
            [message("P", &parse), message("B", &bind), message("E", b"\0"), message("S", b"")].concat()
        };
        for (copy, end) in
            [(execute("COPY t FROM STDIN", ""), message("S", b"")), (message("Q", b"COPY t FROM STDIN\0"), Vec::new())]
        {
            let (mut reader, ready) = (Reader::default(), message("Z", b"I"));
            reader.read_request(
                &[message("", b"\0\x03\0\0\0"), copy, message("d", b"1"), message("c", b""), end].concat(),
            );
            reader.read_answer(&ready);
            assert!(!reader.postgres().unwrap().is_ready());
            reader.read_answer(&ready);
            assert!(reader.postgres().unwrap().is_ready());
            let [a, b, c] = ["a", "a", "b"].map(|value| {
                reader.keep_rows(true);
                let digest = reader.read_request(&execute("WITH u AS (SELECT $1) TABLE u", value))[0].digest;
                reader.read_answer(&[message("C", b"SELECT 0\0"), ready.clone()].concat());
                assert_eq!(reader.take_rows().unwrap(), "[]");
                digest
            });
            assert!(a == b && b != c);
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

    fn started() -> Reader {
        let mut reader = Reader::default();
        reader.read_request(&message("", &80_877_103_u32.to_be_bytes()));
        reader.read_answer(b"N");
        reader.read_request(&message("", b"\0\x03\0\0user\0alice\0database\0shop\0\0"));
        let answer = [message("R", &[0; 4]), message("K", b"\0\0\x01\x02SALT"), message("Z", b"I")].concat();
        answer.chunks(3).for_each(|bytes| reader.read_answer(bytes));
        reader
    }

    #[test]
    fn postgres_tells_its_process_and_when_it_has_answered_everything() {
        let mut reader = started();
        let session = reader.postgres().unwrap();
        assert!(session.is_ready() && session.process() == Some(258) && session.database == mix_bytes(0, "shop"));
        assert_eq!(session.cancel_request().unwrap(), message("", b"\x04\xd2\x16\x2e\0\0\x01\x02SALT"));
        reader.read_request(&[message("Q", b"SELECT 1\0"), message("S", b"")].concat());
        for is_ready in [false, true] {
            reader.read_answer(&[message("D", &[b'Z'; 300]), message("Z", b"I")].concat());
            assert_eq!(reader.postgres().unwrap().is_ready(), is_ready);
        }
    }

    #[test]
    fn only_a_database_that_the_server_has_created_or_dropped_counts() {
        let mut reader = started();
        for (sql, answer) in [
            ("CREATE DATABASE taken", message("E", b"already exists\0")),
            ("create database Mine", message("C", b"CREATE DATABASE\0")),
            ("DROP DATABASE IF EXISTS \"mine\"", message("C", b"DROP DATABASE\0")),
        ] {
            reader.read_request(&message("Q", sql.as_bytes()));
            reader.read_answer(&[answer, message("Z", b"I")].concat());
        }
        let name = mix_bytes(0, "mine");
        assert_eq!(reader.take_databases(), [true, false].map(|exists| Database { name, exists }));
    }

    #[test]
    fn a_commit_uses_the_tables_of_its_transaction() {
        let mut reader = started();
        let mut data = |sql: &str, status: &[u8]| {
            let statements = reader.read_request(&message("Q", sql.as_bytes()));
            reader.read_answer(&message("Z", status));
            statements[0].data.clone()
        };
        data("DELETE FROM earlier", b"I");
        data("BEGIN", b"T");
        data("DELETE FROM t", b"T");
        data("DELETE FROM u", b"T");
        assert_eq!(data("COMMIT", b"I"), Data::named(["t", "u"]));
    }

    #[test]
    fn only_a_blocking_command_with_a_timeout_has_a_time_limit() {
        for (command, has_time_limit) in
            [("BLPOP q1 11", true), ("BLPOP q1 0.0", false), ("XREAD block 500 STREAMS s 0", true), ("SET a 1", false)]
        {
            let words: Vec<_> = command.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
            let mut reader = Reader::default();
            reader.read_request(format!("*{}\r\n{}", words.len(), words.concat()).as_bytes());
            assert_eq!(reader.has_time_limit, has_time_limit, "{command}");
        }
    }
}
