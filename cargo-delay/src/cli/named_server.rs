//! A real server that unchanged tests may reach, as `--server` and the settings file name it.

use clap::{
    Arg, Command,
    builder::{StringValueParser, TypedValueParser},
    error::ErrorKind,
};
use serde::{Deserialize, Serialize};
use std::{
    ffi::OsStr,
    fmt,
    net::{IpAddr, SocketAddr},
    path::Path,
    str::FromStr,
};

/// An entry of `[[servers]]`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct NamedServer {
    /// The address, as `--server` takes it. This key is required.
    pub(crate) address: ServerAddress,
    /// A shell command that runs before each schedule. It must exit with an error if it fails.
    pub(crate) reset: Option<String>,
    /// With `true`, all tests may use the server at once. By default, only tests that are seen to share no data may.
    #[serde(default)]
    pub(crate) parallel: bool,
}

/// Where a server listens.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) enum ServerAddress {
    /// A host name or an IP address. Without a port, all ports are allowed.
    Tcp(String, Option<u16>),
    /// A path, or an abstract name after `@`.
    Unix(String),
}

impl ServerAddress {
    /// The same address, with a relative path taken from `directory`.
    pub(crate) fn relative_to(self, directory: &Path) -> Self {
        match self {
            Self::Unix(path) if !path.starts_with('@') => Self::Unix(directory.join(path).display().to_string()),
            other => other,
        }
    }
}

impl FromStr for ServerAddress {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let expected = || "expected HOST:PORT, HOST, or the path of a Unix socket".to_owned();
        // The rest of a URL, such as `db:6379/0` or `user@db/shop`, is no relative path.
        let is_part_of_url =
            !text.starts_with('@') && text.split_once('/').is_some_and(|(host, _)| host.contains([':', '@']));
        if is_part_of_url || text.contains("://") || text.contains(char::is_control) {
            return Err(expected());
        }
        if text.contains('/') || text.starts_with('@') {
            return Ok(Self::Unix(text.to_owned()));
        }
        let (host, port) = match (text.parse::<SocketAddr>(), text.parse::<IpAddr>(), text.split_once(':')) {
            (Ok(address), ..) => (address.ip().to_string(), Some(address.port())),
            (_, Ok(ip), _) => (ip.to_string(), None),
            (.., Some((host, port))) => (host.to_ascii_lowercase(), Some(port.parse().map_err(|_| expected())?)),
            (.., None) => (text.to_ascii_lowercase(), None),
        };
        // The resolver would take a number alone for an IP address.
        let is_name =
            host.contains(char::is_alphabetic) && host.chars().all(|it| it.is_alphanumeric() || "-._".contains(it));
        let is_valid = port != Some(0) && (is_name || host.parse::<IpAddr>().is_ok());
        is_valid.then_some(Self::Tcp(host, port)).ok_or_else(expected)
    }
}

/// `text`, with `***` for the password in each URL or connection string.
pub(crate) fn without_passwords(text: &str) -> String {
    let hide_in_word = |word: &str| {
        // A password may contain `@` and `/`, so it reaches to the last `@`.
        let host = word.rfind('@').unwrap_or(0);
        let user = word[..host].find("://").map_or(0, |scheme| scheme + "://".len());
        let word = match word[user..host].find(':') {
            Some(colon) => format!("{}***{}", &word[..=user + colon], &word[host..]),
            None => word.to_owned(),
        };
        match word.to_ascii_lowercase().find("password=") {
            Some(key) => format!("{}***{}", &word[..key + "password=".len()], &word[word.trim_end().len()..]),
            None => word,
        }
    };
    text.split_inclusive(char::is_whitespace).map(hide_in_word).collect()
}

/// Parses the value of `--server`. clap's own message would repeat a password.
#[derive(Clone)]
pub(crate) struct AddressParser;

impl TypedValueParser for AddressParser {
    type Value = ServerAddress;

    fn parse_ref(&self, command: &Command, flag: Option<&Arg>, value: &OsStr) -> Result<ServerAddress, clap::Error> {
        let text = StringValueParser::new().parse_ref(command, flag, value)?;
        text.parse().map_err(|why| {
            let (shown, flag) = (without_passwords(&text), flag.map_or_default(ToString::to_string));
            command.clone().error(ErrorKind::ValueValidation, format!("invalid value '{shown}' for '{flag}': {why}"))
        })
    }
}

impl fmt::Display for ServerAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(host, Some(port)) if host.contains(':') => write!(f, "[{host}]:{port}"),
            Self::Tcp(host, Some(port)) => write!(f, "{host}:{port}"),
            Self::Tcp(name, None) | Self::Unix(name) => f.write_str(name),
        }
    }
}

impl TryFrom<String> for ServerAddress {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<ServerAddress> for String {
    fn from(address: ServerAddress) -> Self {
        address.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_address_keeps_its_text() {
        for text in
            ["127.0.0.1:5432", "[::1]:6379", "::1", "db", "db.example.com:5432", "/run/redis.sock", "@bus", "run/a:b"]
        {
            assert_eq!(text.parse::<ServerAddress>().unwrap().to_string(), text);
        }
    }

    #[test]
    fn no_form_of_a_password_is_repeated() {
        for (text, expected) in [
            ("address = \"postgres://app:se@cr/et@db:5432/shop\"\n", "address = \"postgres://app:***@db:5432/shop\"\n"),
            ("redis://:secret@db app:secret@db:5432", "redis://:***@db app:***@db:5432"),
            (
                "postgres://db/shop?password=secret PGPASSWORD=secret psql",
                "postgres://db/shop?password=*** PGPASSWORD=*** psql",
            ),
            ("postgres://app@db:5432 at 12:30", "postgres://app@db:5432 at 12:30"),
        ] {
            assert_eq!(without_passwords(text), expected);
        }
    }

    #[test]
    fn urls_and_ports_alone_are_refused() {
        for text in [
            "",
            "5432",
            ":5432",
            "db:",
            "db:0",
            "db:70000",
            "postgres://db:5432/shop",
            "user@db:5432",
            "a b",
            "db:6379/0",
            "user@db/shop",
        ] {
            assert!(text.parse::<ServerAddress>().is_err(), "{text}");
        }
    }
}
