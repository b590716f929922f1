//! The types that cargo-delay and the simulator exchange for generated races, in which calls of a test are made to run concurrently.
//!
//! An execution without a [`Scenario`] runs the test as it is, and reports each [`Callable`]. With a scenario, some of those calls run
//! at the same time or in a serial order, and the execution reports each [`Call`] with its result.

use crate::text::{named, record};
use std::{fmt, str::FromStr};

/// The number of the race that consists of a test's HTTP requests. The races in its code count from 1.
pub const REQUESTS: u32 = 0;

/// Begins the name of a caller's thread. Its number follows.
pub const CALLER: &str = "caller ";

/// The result of an HTTP request whose connection has ended without a response.
pub const NO_RESPONSE: &str = "no response";

/// Stands in a route for a segment that may differ between runs or be a secret.
pub const ANY_SEGMENT: &str = "{id}";

/// A longer row of letters, or of consonants, is no word.
const LETTERS_MAX: usize = 18;
const CONSONANTS_MAX: usize = 5;

/// Begins the result of a call that has panicked.
pub const PANICS: &str = "panics: ";

/// The same for an observation whose panic fails the test, whatever the serial orders do.
pub const FAILS: &str = "fails: ";

/// Begins the result of a call that may fail while another call runs.
pub const MAY_FAIL: &str = "may fail: ";

/// Any text, in a form without tabs or line breaks.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
pub struct Text(pub String);

impl Text {
    /// Holds one character for each byte.
    pub fn of_bytes(bytes: &[u8]) -> Self {
        Self(bytes.iter().copied().map(char::from).collect())
    }

    /// Undoes [`Self::of_bytes`].
    pub fn to_bytes(&self) -> Vec<u8> {
        self.0.chars().map(|it| it as u8).collect()
    }
}

impl fmt::Display for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.replace('\\', r"\b").replace('\t', r"\t").replace('\n', r"\n"))
    }
}

impl FromStr for Text {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        Ok(Self(text.replace(r"\n", "\n").replace(r"\t", "\t").replace(r"\b", "\\")))
    }
}

named! {
    /// Where the calls of a race come from.
    Form {
        /// The test names them, each with its caller.
        Functions = "functions",
        /// The test lists them, and the driver combines them.
        Operations = "operations",
        /// The test sends them over HTTP.
        Requests = "requests",
    }
}

named! {
    /// How a [`Callable`] can be used.
    Role {
        Call = "call",
        /// The result of the call says nothing.
        Silent = "silent",
        /// The call is only made after a race.
        Observation = "observation",
        /// The call may wait for another caller.
        Blocking = "blocking",
        Cancellable = "cancellable",
        BlockingCancellable = "blocking-cancellable",
        /// A request that does not write.
        Read = "read",
        /// Such a request whose response has not ended, or for which none of the workspace's code has run.
        UnracedRead = "unraced-read",
        /// A writing request for which none of the workspace's code has run, such as one to a mock from a dependency.
        Unhandled = "unhandled",
        /// A writing request that has had no response, or that is interactive.
        Unraced = "unraced",
        /// This is no call, but holds the statements before a list, with a zero byte between them. Its name is the list's `file:line`.
        SetUp = "set-up",
        /// The same in an async test.
        AsyncSetUp = "async-set-up",
    }
}

named! {
    /// Why the requests of a test cannot be raced.
    Obstacle {
        Child = "child",
        NamedServer = "named-server",
        /// HTTP/2 or TLS on a socket.
        Encoding = "encoding",
        /// A tower service that has no hook.
        Oneshot = "oneshot",
        /// The test client of a framework whose hook cannot hold requests.
        LocalClient = "local-client",
        /// An actix middleware has a type of body that the hook cannot make.
        BodyType = "body-type",
        /// actix cannot clone the extensions of a request.
        Extensions = "extensions",
    }
}

impl Role {
    pub fn is_blocking(self) -> bool {
        matches!(self, Self::Blocking | Self::BlockingCancellable)
    }

    pub fn is_cancellable(self) -> bool {
        matches!(self, Self::Cancellable | Self::BlockingCancellable)
    }

    pub fn is_set_up(self) -> bool {
        matches!(self, Self::SetUp | Self::AsyncSetUp)
    }
}

record! {
    /// Something that a scenario can call. Scenarios name it by its index among those of its race.
    Callable '\t' {
        race: u32,
        form: Form,
        role: Role,
        /// In [`Form::Functions`], the number of its caller; or 0 for an observation.
        /// In [`Form::Operations`], the position of its argument in a large range, from 1; or 0 without such a range.
        caller: usize,
        /// Of a request, its method and its [`route`].
        name: Text,
        /// The Rust statements of an operation, or the bytes of a request.
        source: Text,
        /// The bytes of the response to a request.
        response: Text,
    }
}

named! {
    /// What the tower layer shows of an exchange, after the head of its request.
    Part {
        RequestBody = "request-body",
        /// The message with as much of its body as is ready. It is empty if the request has failed or was dropped.
        Response = "response",
        ResponseBody = "response-body",
    }
}

named! {
    /// How far a call has got.
    Status {
        NotBegun = "not-begun",
        Pending = "pending",
        Returned = "returned",
        /// The call's future was dropped.
        Cancelled = "cancelled",
    }
}

named! {
    /// What a [`Call`] stands for, and what its result holds.
    Source {
        /// The `Debug` text of what a function has returned.
        Function = "function",
        /// The response to a request of the test.
        Request = "request",
        /// The rows that a query of the test has found.
        Query = "query",
        /// The response to a request that the service has sent.
        Outgoing = "outgoing",
        /// A response that was open during the race, or the slot whose response the test has got.
        Input = "input",
        /// What std has printed of the first panic after the race, or of the error that the test has returned.
        Failure = "failure",
    }
}

record! {
    /// A call of a scenario, or something else that belongs to the outcome of a race of requests.
    Call '\t' {
        name: Text,
        status: Status,
        /// The ranks of its beginning and its end among those of all calls.
        began: u32,
        ended: u32,
        source: Source,
        /// The bytes of a request, or a hash of a query with its values.
        request: Text,
        result: Text,
    }
}

impl Call {
    pub fn returned(source: Source, name: &str, result: String) -> Self {
        let (name, request, result) = (Text(name.to_owned()), Text::default(), Text(result));
        Self { name, status: Status::Returned, began: 0, ended: 0, source, request, result }
    }
}

named! {
    /// How the calls of a serial order follow each other.
    Tempo {
        /// Each begins when all tasks wait.
        Settled = "settled",
        /// The same, and the workspace's code sees its clock run faster, so that the durations that it measures differ.
        Slow = "slow",
        /// Each begins as soon as the call before has returned.
        Eager = "eager",
        /// As if the calls took no time: the date stands still meanwhile, and their background tasks catch up before the test goes on.
        Instant = "instant",
    }
}

/// The calls of one race. A *slot* is the position of a call in [`Self::slots`].
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
pub struct Scenario {
    pub race: u32,
    pub before: Vec<usize>,
    /// The calls of each racing caller.
    pub callers: Vec<Vec<usize>>,
    pub after: Vec<usize>,
    /// Instead of racing, the calls in these slots begin one at a time. The other racing calls are left out.
    pub serial: Option<(Vec<usize>, Tempo)>,
}

impl Scenario {
    /// Each call with its caller, which is 0 before and after the race.
    pub fn slots(&self) -> impl Iterator<Item = (usize, usize)> {
        let racing = (1..).zip(&self.callers).flat_map(|(caller, calls)| calls.iter().map(move |call| (caller, *call)));
        self.before.iter().map(|call| (0, *call)).chain(racing).chain(self.after.iter().map(|call| (0, *call)))
    }

    pub fn racing_slots(&self) -> std::ops::Range<usize> {
        self.before.len()..self.before.len() + self.callers.iter().map(Vec::len).sum::<usize>()
    }
}

fn numbers(list: &[usize]) -> String {
    list.iter().map(ToString::to_string).collect::<Vec<_>>().join(".")
}

/// Such as `1/0.3/2|4.4/5`: the race, the calls before it, those of each caller, and those after it.
impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let callers: Vec<String> = self.callers.iter().map(|calls| numbers(calls)).collect();
        write!(f, "{}/{}/{}/{}", self.race, numbers(&self.before), callers.join("|"), numbers(&self.after))?;
        self.serial.as_ref().map_or(Ok(()), |(slots, tempo)| write!(f, "/{}/{tempo}", numbers(slots)))
    }
}

impl FromStr for Scenario {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let list = |text: &str| text.split_terminator('.').map(|it| it.parse().ok()).collect::<Option<Vec<usize>>>();
        let parse = || {
            let [race, before, callers, after, serial @ ..] = &text.split('/').collect::<Vec<_>>()[..] else {
                return None;
            };
            let serial = match serial {
                [] => None,
                [slots, tempo] => Some((list(slots)?, tempo.parse().ok()?)),
                _ => return None,
            };
            let callers = callers.split('|').map(list).collect::<Option<_>>()?;
            Some(Self { race: race.parse().ok()?, before: list(before)?, callers, after: list(after)?, serial })
        };
        parse().ok_or_else(|| format!("`{text}` is not a scenario"))
    }
}

/// Whether `part` can be pronounced, and has capitals only where words begin, as in `resetPassword`.
fn is_phrase(part: &str) -> bool {
    let words: Vec<&[u8]> = part.as_bytes().chunk_by(|_, next| !next.is_ascii_uppercase()).collect();
    let is_word = |word: &&[u8]| {
        let mut consonants = word.split(|letter| b"aeiouy".contains(&letter.to_ascii_lowercase()));
        word.len() <= LETTERS_MAX && consonants.all(|row| row.len() <= CONSONANTS_MAX)
    };
    words.iter().all(is_word)
        && (words.len() <= 1 || 2 * part.len() > 5 * words.len() && words.iter().all(|word| word.len() > 1))
}

/// The path of a request's `target`, with [`ANY_SEGMENT`] for each segment that does not consist of words.
pub fn route(target: &str) -> String {
    let is_fixed = |segment: &str| segment.split(['-', '_', '.']).all(is_phrase);
    former_route(target).split('/').map(|it| if is_fixed(it) { it } else { ANY_SEGMENT }).collect::<Vec<_>>().join("/")
}

/// The route in release 0.4, which keeps any segment that consists of letters.
pub(crate) fn former_route(target: &str) -> String {
    let is_version = |segment: &str| segment.len() <= 3 && segment.starts_with('v');
    let is_word = |segment: &str| {
        segment.len() <= 32 && segment.bytes().all(|it| it.is_ascii_alphabetic() || b"-_.".contains(&it))
    };
    // A gRPC service has a dotted name, as in `shop.v1.Orders`.
    let is_fixed = |segment: &str| segment.split('.').all(|part| is_word(part) || is_version(part));
    let path = target.split(['?', '#']).next().unwrap_or_default();
    path.split('/').map(|segment| if is_fixed(segment) { segment } else { ANY_SEGMENT }).collect::<Vec<_>>().join("/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scenario_keeps_its_text() {
        for text in ["1/0.3/2|4.4/5", "0//1|1/", "0/2.2//", "2//0|1|2/3/1.0/slow", "0//1|1///settled"] {
            assert_eq!(text.parse::<Scenario>().unwrap().to_string(), text);
        }
        let scenario: Scenario = "1/7/2|4.5/6".parse().unwrap();
        assert_eq!(scenario.slots().collect::<Vec<_>>(), [(0, 7), (1, 2), (2, 4), (2, 5), (0, 6)]);
        assert_eq!(scenario.racing_slots(), 1..4);
        assert!(["1//2", "x//1|2/", "1//1|2//0"].iter().all(|text| text.parse::<Scenario>().is_err()));
    }

    #[test]
    fn any_bytes_fit_on_a_line() {
        let bytes: Vec<u8> = (0..=255).chain(*br"\n\\t\b").collect();
        let line = Text::of_bytes(&bytes).to_string();
        assert!(!line.contains(['\t', '\n']));
        assert_eq!(line.parse::<Text>().unwrap().to_bytes(), bytes);
    }

    #[test]
    fn a_route_holds_no_ids_or_queries() {
        for (target, expected) in [
            ("/v2/orders/17/items?token=secret", "/v2/orders/{id}/items"),
            ("/users/bo@example.com", "/users/{id}"),
            ("/links/wq_SEKRETxLm/kTbRwaLpQe/qzxkvhwpa/SEKRET", "/links/{id}/{id}/{id}/{id}"),
            ("/rpc/getUserById/sign-up/healthcheck/", "/rpc/getUserById/sign-up/healthcheck/"),
            ("/shop.v1.Orders/Place", "/shop.v1.Orders/Place"),
        ] {
            assert_eq!(route(target), expected);
        }
    }
}
