//! The commands that a client sends to Redis: arrays of strings, each after its length.

use super::message::{Data, Malformed, Message, Statement};

/// The commands that concern only their connection.
const CONNECTION_COMMANDS: [&str; 6] = ["AUTH", "HELLO", "MULTI", "PING", "QUIT", "SELECT"];

/// The beginnings of the names of commands whose arguments do not name all the data that they use.
const UNREADABLE_COMMANDS: [&str; 14] = [
    "CLIENT",
    "CONFIG",
    "DEBUG",
    "EVAL",
    "FCALL",
    "FLUSH",
    "FUNCTION",
    "INFO",
    "KEYS",
    "PSUBSCRIBE",
    "PUBSUB",
    "SCAN",
    "SCRIPT",
    "SWAPDB",
];

/// The common commands that change nothing.
const READING_COMMANDS: &str =
    "EXISTS GET HEXISTS HGET HGETALL HLEN HMGET LLEN LRANGE MGET PTTL SCARD SISMEMBER SMEMBERS TTL ZCARD ZRANGE ZSCORE";

/// Any argument may be a key.
fn data(name: &str, arguments: &[&[u8]]) -> Data {
    let names_itself =
        name == "CLIENT" && arguments.first().is_some_and(|it| it.to_ascii_uppercase().starts_with(b"SET"));
    if names_itself || CONNECTION_COMMANDS.contains(&name) {
        return Data::default();
    }
    let is_unreadable = arguments.is_empty() || UNREADABLE_COMMANDS.iter().any(|start| name.starts_with(start));
    if is_unreadable { Data::Any } else { Data::named(arguments) }
}

/// The argument that says how long a blocking command may wait. Zero means for ever.
fn time_limit<'a>(name: &str, arguments: &[&'a [u8]]) -> Option<&'a [u8]> {
    match name {
        "BLPOP" | "BRPOP" | "BLMOVE" | "BRPOPLPUSH" | "BZPOPMIN" | "BZPOPMAX" | "WAIT" | "WAITAOF" => arguments.last(),
        "BLMPOP" | "BZMPOP" => arguments.first(),
        "XREAD" | "XREADGROUP" => arguments.iter().skip_while(|word| !word.eq_ignore_ascii_case(b"BLOCK")).nth(1),
        _ => None,
    }
    .copied()
}

/// The number in a line such as `$3`, and the bytes after that line.
fn header(bytes: &[u8], mark: char) -> Result<Option<(usize, &[u8])>, Malformed> {
    let Some(end) = bytes.windows(2).position(|pair| pair == b"\r\n") else { return Ok(None) };
    let number = str::from_utf8(&bytes[..end]).ok().and_then(|line| line.strip_prefix(mark)?.parse::<u32>().ok());
    Ok(Some((number.ok_or(Malformed)? as usize, &bytes[end + 2..])))
}

/// The first command in `bytes`, or `None` if it is incomplete.
pub(crate) fn read(bytes: &[u8]) -> Result<Option<Message>, Malformed> {
    let Some((count, mut rest)) = header(bytes, '*')? else { return Ok(None) };
    let mut words = Vec::new();
    for _ in 0..count {
        let Some((length, string)) = header(rest, '$')? else { return Ok(None) };
        let Some(after) = string.get(length + 2..) else { return Ok(None) };
        words.push(&string[..length]);
        rest = after;
    }
    let name = words.first().filter(|name| name.iter().all(|byte| byte.is_ascii_alphabetic() || b"._".contains(byte)));
    let name = String::from_utf8_lossy(name.ok_or(Malformed)?).to_uppercase();
    let (arguments, data) = (&words[1..], data(&name, &words[1..]));
    let has_time_limit =
        time_limit(&name, arguments).is_some_and(|it| it.iter().any(|digit| matches!(digit, b'1'..=b'9')));
    let key = arguments.first().filter(|_| !data.topics().is_empty());
    let only_reads = READING_COMMANDS.split(' ').any(|command| command == name);
    let statement = Statement {
        text: name,
        topics: Data::named(key).topics(),
        only_reads,
        data,
        has_time_limit,
        ..Statement::default()
    };
    Ok(Some((bytes.len() - rest.len(), Some(statement))))
}
