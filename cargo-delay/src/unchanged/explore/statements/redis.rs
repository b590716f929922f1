//! The commands that a client sends to Redis: arrays of strings, each after its length.

use super::message::{Malformed, Message, Statement};

/// The number in a line such as `$3`, and the bytes after that line.
fn header(bytes: &[u8], mark: char) -> Result<Option<(usize, &[u8])>, Malformed> {
    let Some(end) = bytes.windows(2).position(|pair| pair == b"\r\n") else { return Ok(None) };
    let number = str::from_utf8(&bytes[..end]).ok().and_then(|line| line.strip_prefix(mark)?.parse::<u32>().ok());
    Ok(Some((number.ok_or(Malformed)? as usize, &bytes[end + 2..])))
}

/// The first command in `bytes`, or `None` if it is incomplete.
pub(super) fn read(bytes: &[u8]) -> Result<Option<Message>, Malformed> {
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
    Ok(Some((bytes.len() - rest.len(), Some(Statement::new(name, words.get(1).copied())))))
}
