//! Shows the first bytes of a message or of a write on one line.

/// Within binary data, a run of this many printable bytes is taken for text.
const TEXT_BYTES_MIN: usize = 4;

/// A byte that comes this often in a row is shown once, with its count.
const REPEATS_MIN: usize = 3;

/// Shows `bytes`, which are the first of `length`, in about so many `columns`.
pub(super) fn preview(bytes: &[u8], length: usize, columns: usize) -> String {
    let (text, [open, close]) =
        as_text(bytes, length).map_or_else(|| (as_binary(bytes), ['<', '>']), |text| (text, ['`'; 2]));
    if bytes.len() == length && text.chars().count() <= columns {
        return format!("{open}{text}{close}");
    }
    format!("{open}{}..{close} ({length} bytes)", text.chars().take(columns).collect::<String>())
}

/// The headers of HTTP are left out, because they are long and may hold credentials.
fn as_text(bytes: &[u8], length: usize) -> Option<String> {
    let chunk = bytes.utf8_chunks().next()?;
    let text = chunk.valid();
    if let Some((line, _)) = text.split_once("\r\n").filter(|(line, _)| line.contains("HTTP/1.")) {
        let body = bytes.windows(4).position(|it| it == b"\r\n\r\n").map_or(&[][..], |end| &bytes[end + 4..]);
        let body = as_text(body, length).unwrap_or_else(|| as_binary(body));
        return Some(format!("{} {body}", line.escape_debug()).trim_end().to_owned());
    }
    // The last character may be cut off.
    let is_valid = text.len() + if bytes.len() < length { chunk.invalid().len() } else { 0 } == bytes.len();
    let is_plain = !text.trim().is_empty() && text.chars().all(|it| !it.is_control() || "\r\n\t".contains(it));
    let escape = |it: char| if "\"'\\".contains(it) { it.to_string() } else { it.escape_debug().to_string() };
    (is_valid && is_plain).then(|| text.trim_end_matches(['\r', '\n']).chars().map(escape).collect())
}

fn as_binary(bytes: &[u8]) -> String {
    let (mut words, is_printable) = (Vec::new(), |byte: &u8| byte.is_ascii_graphic() || *byte == b' ');
    for run in bytes.chunk_by(|a, b| is_printable(a) == is_printable(b)) {
        if is_printable(&run[0]) && run.len() >= TEXT_BYTES_MIN {
            words.push(format!("`{}`", String::from_utf8_lossy(run)));
            continue;
        }
        for equal in run.chunk_by(u8::eq) {
            match equal.len() {
                count @ REPEATS_MIN.. => words.push(format!("{:02x}*{count}", equal[0])),
                _ => words.extend(equal.iter().map(|byte| format!("{byte:02x}"))),
            }
        }
    }
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_stays_text_and_other_bytes_are_hexadecimal() {
        let cases: [(&[u8], &str); 6] = [
            (b"{\"term\":2}\n", "`{\"term\":2}`"),
            (b"a\nb\n", r"`a\nb`"),
            (b"\n", "<0a>"),
            (b"\0\0\0\0\0\0\0\x07vote\xff\xff", "<00*7 07 `vote` ff ff>"),
            (b"\x1b[2J", "<1b 5b 32 4a>"),
            (b"PUT /a HTTP/1.1\r\ncookie: secret\r\n\r\n\x01", "`PUT /a HTTP/1.1 01`"),
        ];
        for (bytes, shown) in cases {
            assert_eq!(preview(bytes, bytes.len(), 30), shown);
        }
    }

    #[test]
    fn a_long_message_is_cut_and_has_its_length() {
        assert_eq!(preview(b"abcdef", 6, 3), "`abc..` (6 bytes)");
        assert_eq!(preview(b"ab\xc3", 900, 30), "`ab..` (900 bytes)");
    }
}
