//! Turns the first bytes of a message, a write or a print into one line of text.

use delay_sim::wire::Activity;

/// Within binary data, a run of this many printable bytes is taken for text.
const TEXT_BYTES_MIN: usize = 4;

/// A byte that comes this often in a row is shown once, with its count.
const REPEATS_MIN: usize = 3;

/// Within text, a run of this many equal letters is shortened.
const FILLER_MIN: usize = 12;

/// The first bytes of a message, a write or a print.
pub(super) struct Payload {
    /// The bytes as text, or else in hexadecimal.
    pub(super) text: String,
    pub(super) is_binary: bool,
    /// What a person can read in binary data: a small number, or a text with a few bytes around it.
    pub(super) gist: Option<String>,
    /// The number of all bytes, and whether `text` stands for all of them.
    pub(super) length: usize,
    pub(super) is_whole: bool,
}

impl Payload {
    /// `bytes` are the first of so many, `length`.
    pub(super) fn new(bytes: &[u8], length: usize) -> Self {
        let (text, is_whole) = (as_text(bytes, length), bytes.len() == length);
        let (is_binary, text) = (text.is_none(), text.map_or_else(|| as_binary(bytes), |text| without_filler(&text)));
        Self { text, is_binary, gist: is_binary.then(|| gist(bytes, length)).flatten(), length, is_whole }
    }

    /// The bytes of some consecutive writes.
    pub(super) fn of(parts: &[&Activity]) -> Self {
        let (mut bytes, mut length) = (Vec::new(), 0);
        for part in parts {
            if bytes.len() == length {
                bytes.extend(part.bytes.to_bytes());
            }
            length += part.length;
        }
        if !parts[0].is_statement() {
            return Self::new(&bytes, length);
        }
        let text = without_decoration(&String::from_utf8_lossy(&bytes));
        Self { text, is_binary: false, gist: None, length, is_whole: bytes.len() == length }
    }

    /// Whether these are bytes that mean nothing to a reader.
    pub(super) fn is_opaque(&self) -> bool {
        self.is_binary && self.gist.is_none() && self.length > 0
    }
}

/// See [`Payload::gist`]. The `bytes` are the first of so many, `length`.
fn gist(bytes: &[u8], length: usize) -> Option<String> {
    if matches!(length, 1 | 2 | 4 | 8) {
        let number =
            |bytes: &mut dyn Iterator<Item = &u8>| bytes.fold(0, |number, byte| number << 8 | u64::from(*byte));
        // Of both byte orders, the one that gives a small number is meant.
        let number = number(&mut bytes.iter()).min(number(&mut bytes.iter().rev()));
        return (number >> if length < 8 { 8 } else { 16 } == 0).then(|| format!("the number {number}"));
    }
    let runs = bytes.split(|byte| !byte.is_ascii_graphic() && *byte != b' ').filter(|run| run.len() >= TEXT_BYTES_MIN);
    let text = runs.map(String::from_utf8_lossy).collect::<Vec<_>>().join("..");
    (3 * text.len() >= 2 * bytes.len() && !text.is_empty()).then(|| format!("`..{}`", without_filler(&text)))
}

/// Shortens each long run of one letter.
fn without_filler(text: &str) -> String {
    let characters: Vec<char> = text.chars().collect();
    let shorten = |run: &[char]| match run {
        [letter, ..] if run.len() >= FILLER_MIN && letter.is_alphabetic() => format!("{letter}{letter}{letter}.."),
        _ => String::from_iter(run),
    };
    characters.chunk_by(char::eq).map(shorten).collect()
}

/// A printed `text` on one line, without colours, and without the date with which a line of `tracing` or `env_logger` begins.
fn without_decoration(text: &str) -> String {
    let text = console::strip_ansi_codes(text);
    let is_date = |word: &&str| {
        let date = word.trim_start_matches('[').strip_suffix('Z');
        date.is_some_and(|date| date.contains('T') && date.chars().all(|it| it.is_ascii_digit() || "-T:.".contains(it)))
    };
    let text = text.trim().replace('\n', r"\n");
    let words = text.split(|it: char| it.is_whitespace() || it.is_control()).filter(|word| !word.is_empty());
    words.skip_while(is_date).collect::<Vec<_>>().join(" ")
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
    use super::{super::differences::Fields, *};

    fn preview(bytes: &[u8], length: usize, columns: usize) -> String {
        Fields::default().preview(&Payload::new(bytes, length), columns)
    }

    #[test]
    fn a_line_of_tracing_loses_its_colours_and_its_date() {
        let line = "\x1b[2m2027-01-04T05:00:00.001000Z\x1b[0m \x1b[32m INFO\x1b[0m raft: elected term=2\n";
        assert_eq!(without_decoration(line), "INFO raft: elected term=2");
    }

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
