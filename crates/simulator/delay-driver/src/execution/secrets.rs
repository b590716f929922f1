//! Hides secrets in an [`Execution`] as soon as it is read, so that no report, trace, diagram or export can show them.
//!
//! A secret is the value of an environment variable that the test has read, or a credential in an HTTP header. Each of its bytes
//! becomes an asterisk. That keeps all lengths, so positions in the output and the `Content-Length` of a message stay right.

use super::Execution;
use delay_sim::{scenario::Text, wire::Fact};
use std::{ops::Range, sync::OnceLock};

const MASK: u8 = b'*';

/// A shorter value is more likely a setting than a secret, and would also match unrelated text.
const SECRET_BYTES_MIN: usize = 8;

/// A message can be cut or split in the middle of a secret. A part of at least this many bytes at either end of it is hidden too.
const PART_BYTES_MIN: usize = 4;

/// A variable whose name contains one of these words is always hidden. A test can get its value without asking for it by name, through
/// `env::vars` or a child process.
const SECRET_WORDS: [&str; 6] = ["TOKEN", "SECRET", "PASSWORD", "PASSWD", "CREDENTIAL", "KEY"];

/// Variables with these prefixes belong to cargo, the toolchain or delay. They stay readable unless their names have a secret word.
const TOOL_PREFIXES: [&str; 7] = ["CARGO", "RUST_", "RUSTC", "RUSTFLAGS", "RUSTUP_", "INSTA_", "DELAY_"];

/// An HTTP header is taken to hold credentials if its name ends with one of these, as `Set-Cookie` and `X-Api-Key` do.
const CREDENTIAL_HEADERS: [&str; 4] = ["authorization", "cookie", "-key", "-token"];

/// An environment variable whose value may be a secret.
#[derive(Debug)]
struct Variable {
    name: String,
    /// The name or the value looks like that of a secret, so it is hidden even if the test has not asked for it by name.
    is_suspect: bool,
    value: String,
    /// The result of [`Self::texts`]. Most tests read few variables, so it is computed on demand.
    texts: OnceLock<Vec<String>>,
}

impl Variable {
    fn new(name: String, value: String) -> Option<Self> {
        let capitals = name.to_ascii_uppercase();
        let has_secret_name = SECRET_WORDS.iter().any(|word| capitals.contains(word));
        let is_of_tool = TOOL_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
        (value.len() >= SECRET_BYTES_MIN && (has_secret_name || !is_of_tool)).then(|| Self {
            name,
            is_suspect: has_secret_name || looks_like_token(&value),
            value,
            texts: OnceLock::new(),
        })
    }

    /// The printed forms of the value, and of those of its parts that a program may show without the rest.
    fn texts(&self) -> &[String] {
        self.texts.get_or_init(|| {
            let parts = [self.value.as_str()].into_iter().chain(self.value.lines()).chain(password_of_url(&self.value));
            let mut texts: Vec<String> =
                parts.filter(|part| part.len() >= SECRET_BYTES_MIN).flat_map(printed_forms).collect();
            texts.sort();
            texts.dedup();
            texts
        })
    }
}

/// Whether a `value` is one word of letters and digits, as generated tokens are.
fn looks_like_token(value: &str) -> bool {
    let has = |is_wanted: fn(&u8) -> bool| value.as_bytes().iter().any(is_wanted);
    has(u8::is_ascii_digit) && has(u8::is_ascii_alphabetic) && !value.contains([' ', ':'])
}

/// A `secret` as it is, and as `assert_eq!` shows it within a string and within a list of bytes.
fn printed_forms(secret: &str) -> [String; 3] {
    let inner = |debug: String| debug[1..debug.len() - 1].to_owned();
    [secret.to_owned(), inner(format!("{secret:?}")), inner(format!("{:?}", secret.as_bytes()))]
}

fn password_of_url(url: &str) -> Option<&str> {
    Some(url.split_once("://")?.1.rsplit_once('@')?.0.split_once(':')?.1)
}

/// The variables of a test's environment that may hold secrets.
#[derive(Debug)]
pub struct Secrets(Vec<Variable>);

impl Secrets {
    /// `variables` are the names and values in the test's environment. Paths must stay readable in reports, so the caller has to remove
    /// those variables first. This crate cannot tell which they are, because it does not look at the file system.
    pub fn new(variables: impl IntoIterator<Item = (String, String)>) -> Self {
        Self(variables.into_iter().filter_map(|(name, value)| Variable::new(name, value)).collect())
    }

    /// Hides the secrets in the texts that come from the test. The text of the execution's end is the simulator's own, and stays whole
    /// because it may name the address or the path that the test needs.
    pub fn hide_in(&self, execution: &mut Execution) {
        let secrets = self.known_to(execution);
        let Execution { taken, callables, calls, commands, runs, files, events, timeline, output, .. } = execution;
        hide_in_stream(output, &secrets);
        for activity in timeline.iter_mut().filter(|it| !it.bytes.0.is_empty()) {
            let mut bytes = activity.bytes.to_bytes();
            hide_in_stream(&mut bytes, &secrets);
            activity.bytes = Text::of_bytes(&bytes);
        }
        // These texts are cut at a fixed length, perhaps within a secret.
        let contents = files.iter_mut().flat_map(|it| [&mut it.before, &mut it.halfway, &mut it.after]);
        for Text(text) in contents.map(|it| &mut it.text).chain(runs.iter_mut().map(|it| &mut it.error)) {
            let mut bytes = std::mem::take(text).into_bytes();
            hide_in_stream(&mut bytes, &secrets);
            *text = String::from_utf8_lossy(&bytes).into_owned();
        }
        for Text(text) in commands.iter_mut().map(|it| &mut it.words).chain(files.iter_mut().map(|it| &mut it.name)) {
            hide_in_text(text, &secrets);
        }
        let narrated = events.iter_mut().map(|it| &mut it.text).chain(timeline.iter_mut().map(|it| &mut it.text.0));
        for text in narrated.chain(taken.iter_mut().map(|it| &mut it.text)) {
            hide_in_text(text, &secrets);
        }
        // `--race-requests` works out which requests depend on each other by looking for a response's token in later requests.
        // So only the values of variables are hidden in those messages, and their other headers stay as they are.
        let offered = callables.iter_mut().flat_map(|it| [&mut it.name, &mut it.source, &mut it.response]);
        let made = calls.iter_mut().flat_map(|it| [&mut it.name, &mut it.request, &mut it.result]);
        offered.chain(made).for_each(|Text(text)| hide_values(text, &secrets));
    }

    /// Hides the secrets in the `output` of a run outside the simulator. Such a run may have read any variable.
    pub fn hide_all_in(&self, output: &mut [u8]) {
        hide_in_stream(output, &self.texts(|_| true));
    }

    /// Returns `text` with the secrets of this `execution` hidden. An older release may have saved a secret in the title of a trace,
    /// and that title has to be masked before it is shown or compared with a new one.
    pub fn hidden_like(&self, execution: &Execution, text: &str) -> String {
        let mut text = text.to_owned();
        hide_in_text(&mut text, &self.known_to(execution));
        text
    }

    /// The secrets that an `execution` may have read.
    fn known_to(&self, execution: &Execution) -> Vec<&str> {
        let read: Vec<String> = execution.values(Fact::FindsVariables).collect();
        self.texts(|variable| variable.is_suspect || read.contains(&variable.name))
    }

    /// The longest come first, because one secret may contain another.
    fn texts(&self, is_wanted: impl Fn(&Variable) -> bool) -> Vec<&str> {
        let mut texts: Vec<&str> =
            self.0.iter().filter(|it| is_wanted(it)).flat_map(Variable::texts).map(String::as_str).collect();
        texts.sort_by_key(|text| usize::MAX - text.len());
        texts
    }
}

fn asterisks(count: usize) -> String {
    char::from(MASK).to_string().repeat(count)
}

fn hide_values(text: &mut String, secrets: &[&str]) {
    for secret in secrets {
        if text.contains(secret) {
            *text = text.replace(secret, &asterisks(secret.len()));
        }
    }
}

/// Hides the `secrets` and credentials in a complete `text`, which therefore cannot begin or end within a secret.
fn hide_in_text(text: &mut String, secrets: &[&str]) {
    hide_values(text, secrets);
    for range in credentials(text.as_bytes()) {
        text.replace_range(range.clone(), &asterisks(range.len()));
    }
}

/// Hides the `secrets` and credentials in some `bytes` of a stream, which may begin or end within a secret.
fn hide_in_stream(bytes: &mut [u8], secrets: &[&str]) {
    let mut ranges = credentials(bytes);
    for secret in secrets.iter().map(|secret| secret.as_bytes()) {
        // A short read leaves the beginning of a token in the middle of a message. The beginning of a URL is no secret.
        let least = if secret.contains(&b':') { secret.len() } else { SECRET_BYTES_MIN.max(secret.len() / 2) };
        let starts = bytes.windows(least).enumerate().filter(|(_, window)| secret.starts_with(window));
        let matching = |start: usize| bytes[start..].iter().zip(secret).take_while(|(a, b)| a == b).count();
        ranges.extend(starts.map(|(start, _)| start..start + matching(start)));
        for length in PART_BYTES_MIN..secret.len().min(bytes.len() + 1) {
            ranges.extend(bytes.starts_with(&secret[secret.len() - length..]).then_some(0..length));
            ranges.extend(bytes.ends_with(&secret[..length]).then(|| bytes.len() - length..bytes.len()));
        }
    }
    for range in ranges {
        bytes[range].fill(MASK);
    }
}

/// Where `bytes` have the value of a header with credentials.
///
/// A header in a message has a line of its own that ends in CRLF. In a log line or an argument, only a token after `Bearer` or `Basic`
/// counts, so that a sentence such as "authorization: denied" stays readable.
fn credentials(bytes: &[u8]) -> Vec<Range<usize>> {
    let is_in_name = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'-';
    let is_in_token = |byte: &&u8| byte.is_ascii_alphanumeric() || b"-._~+/=".contains(byte);
    let value_after = |colon: usize| {
        let (before, after) = (&bytes[..colon], &bytes[colon + 1..]);
        let name = before.strip_suffix(b"\"").unwrap_or(before).rsplit(|byte| !is_in_name(byte)).next()?;
        let ends_with =
            |word: &str| name[name.len().saturating_sub(word.len())..].eq_ignore_ascii_case(word.as_bytes());
        if !CREDENTIAL_HEADERS.into_iter().any(ends_with) {
            return None;
        }
        let start = colon + 1 + after.iter().take_while(|byte| b" \"".contains(byte)).count();
        let (value, ahead) = (&bytes[start..], &before[..colon - name.len()]);
        let line = value.split(|byte| b"\r\n".contains(byte)).next()?;
        if ahead.ends_with(b"\r\n") || ahead.is_empty() && value[line.len()..].starts_with(b"\r\n") {
            return Some(start..start + line.len());
        }
        let token = value.strip_prefix(b"Bearer ").or_else(|| value.strip_prefix(b"Basic "))?;
        let start = bytes.len() - token.len();
        Some(start..start + token.iter().take_while(is_in_token).count())
    };
    (0..bytes.len()).filter(|at| bytes[*at] == b':').filter_map(value_after).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::{
        scenario::{Call, Source},
        wire::Activity,
    };

    fn secrets() -> Secrets {
        let variables = [
            ("LOGIN", "opensesame"),
            ("UNREAD", "a setting"),
            ("UNREAD_ID", "x7Kq29mZp4"),
            ("SHORT", "1234567"),
            ("CARGO_PKG_NAME", "bookshop"),
            ("CARGO_REGISTRY_TOKEN", "cio12345678"),
            ("DATABASE_URL", "postgres://app:hunter2hunter2@db/shop"),
            ("QUOTED_KEY", r#"ab"cd\ef"#),
            ("PEM", "first line\nsecond line"),
        ];
        Secrets::new(variables.map(|(name, value)| (name.to_owned(), value.to_owned())))
    }

    /// An execution that has read all variables but the `UNREAD` ones and cargo's token.
    fn execution() -> Execution {
        let mut execution = Execution::default();
        for name in ["LOGIN", "SHORT", "CARGO_PKG_NAME", "DATABASE_URL", "PEM"] {
            execution.facts.push(Fact::FindsVariables, &name.to_owned());
        }
        execution
    }

    fn shown(text: &str) -> String {
        let mut execution = Execution { output: text.into(), ..execution() };
        secrets().hide_in(&mut execution);
        String::from_utf8(execution.output).unwrap()
    }

    #[test]
    fn a_saved_title_that_only_ends_like_the_start_of_a_secret_stays_whole() {
        let title = |text| secrets().hidden_like(&execution(), text);
        assert_eq!([title("no postgres"), title("opensesame fails")], ["no postgres", "********** fails"]);
    }

    #[test]
    fn values_are_hidden_if_they_were_read_or_have_a_secret_name() {
        assert_eq!(shown("AUTH opensesame, cio12345678."), "AUTH **********, ***********.");
        assert_eq!(shown("a setting of bookshop: 1234567"), "a setting of bookshop: 1234567");
        let mut output = *b"it has a setting.";
        secrets().hide_all_in(&mut output);
        assert_eq!(&output, b"it has *********.");
    }

    #[test]
    fn parts_of_a_value_are_hidden() {
        assert_eq!(shown("AUTH hunter2hunter2 to postgres."), "AUTH ************** to postgres.");
        assert_eq!(shown("a: first line, b: second line."), "a: **********, b: ***********.");
        assert_eq!([shown("AUTH opens"), shown("esame\n"), shown("opens up")], ["AUTH *****", "*****\n", "opens up"]);
    }

    #[test]
    fn a_token_is_hidden_although_it_was_not_read_by_name_or_is_cut_short() {
        assert_eq!(shown("id x7Kq29mZp4, then x7Kq29mZp and x7Kq2."), "id **********, then ********* and x7Kq2.");
    }

    #[test]
    fn the_debug_forms_of_a_value_are_hidden() {
        assert_eq!(shown(&format!("{:?}", r#"ab"cd\ef"#)), r#""**********""#);
        assert_eq!(shown(&format!("{:?}", b" opensesame")).replace('*', ""), "[32, ]");
    }

    #[test]
    fn credentials_in_headers_are_hidden() {
        let cases = [
            (
                "GET / HTTP/1.1\r\nHost: a\r\nCookie: id=7; b\r\n\r\n",
                "GET / HTTP/1.1\r\nHost: a\r\nCookie: *******\r\n\r\n",
            ),
            ("x-api-key: abc\r\nX-Auth-Token: cut", "x-api-key: ***\r\nX-Auth-Token: ***"),
            (r#"{"authorization": "Bearer a.b", "n": 1}"#, r#"{"authorization": "Bearer ***", "n": 1}"#),
            ("curl -H 'Authorization: Basic YQ==' /", "curl -H 'Authorization: Basic ****' /"),
            ("authorization: denied for Jar { cookie: 3 }", "authorization: denied for Jar { cookie: 3 }"),
        ];
        for (text, expected) in cases {
            assert_eq!(shown(text), expected);
        }
    }

    #[test]
    fn no_text_of_an_execution_keeps_a_secret() {
        let text = || Text("é opensesame".to_owned());
        let mut execution = Execution {
            output: text().0.into_bytes(),
            timeline: vec![Activity { bytes: Text::of_bytes(b"\xff opensesame"), text: text(), ..Activity::default() }],
            calls: vec![Call::returned(Source::Request, &text().0, text().0)],
            ..execution()
        };
        secrets().hide_in(&mut execution);
        assert!(!format!("{execution:?}").contains("opensesame"));
        assert_eq!(execution.output, "é **********".as_bytes());
        assert_eq!(execution.timeline[0].bytes.to_bytes(), b"\xff **********");
    }
}
