//! nextest's filtersets, such as `package(shop) & test(/^cart::/)`.
//!
//! nextest's own parser needs the whole graph of dependencies, and would double the time of installing the command.

use regex_lite::Regex;
use serde::Deserialize;
use std::{fmt, str::FromStr};

/// Each predicate, and how it compares where its argument does not say.
const PREDICATES: [(&str, char); 8] = [
    ("test", '~'),
    ("package", '#'),
    ("binary_id", '#'),
    ("binary", '#'),
    ("kind", '='),
    ("deps", '#'),
    ("rdeps", '#'),
    ("platform", '='),
];

const DEPTH_MAX: usize = 64;

/// A parsed filter, with its text.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
pub struct Filterset {
    text: String,
    set: Set,
}

#[derive(Debug, Clone)]
enum Set {
    Predicate(&'static str, Regex),
    Not(Box<Set>),
    /// Without parts it is `all()`.
    Intersection(Vec<Set>),
    /// Without parts it is `none()`.
    Union(Vec<Set>),
}

/// A test, as a filter sees it.
#[derive(Debug)]
pub struct Subject<'a> {
    /// `package`, `package::test` or `package::kind/name`.
    pub binary_id: &'a str,
    /// The name that libtest knows the test by.
    pub test: &'a str,
    /// `None` in a test binary, which does not know its workspace's members.
    pub members: Option<Members<'a>>,
}

/// The members of a workspace.
pub struct Members<'a> {
    /// The names of their packages.
    pub names: &'a [&'a str],
    /// Whether a member is the other, or needs it.
    pub depends: &'a dyn Fn(&str, &str) -> bool,
}

impl fmt::Debug for Members<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.names.fmt(f)
    }
}

impl Filterset {
    /// Whether the filter is certain to select the test. It is not if the answer depends on members that are unknown.
    pub fn matches(&self, subject: &Subject<'_>) -> bool {
        self.set.matches(subject, false)
    }

    /// `name` as an argument.
    pub fn escaped(name: &str) -> String {
        name.replace('\\', r"\\").replace(')', r"\)").replace(',', r"\,")
    }
}

impl Set {
    fn matches(&self, subject: &Subject<'_>, if_unknown: bool) -> bool {
        let (predicate, pattern) = match self {
            Self::Predicate(predicate, pattern) => (*predicate, pattern),
            Self::Not(set) => return !set.matches(subject, !if_unknown),
            Self::Intersection(sets) => return sets.iter().all(|set| set.matches(subject, if_unknown)),
            Self::Union(sets) => return sets.iter().any(|set| set.matches(subject, if_unknown)),
        };
        let Subject { binary_id, test, members } = subject;
        let (package, (kind, binary)) = match binary_id.split_once("::") {
            Some((package, target)) => (package, target.split_once('/').unwrap_or(("test", target))),
            None => (*binary_id, ("lib", &*binary_id.replace('-', "_"))),
        };
        let is_related = |is_related: &dyn Fn(&Members<'_>, &str) -> bool| match members {
            Some(members) => members.names.iter().any(|name| pattern.is_match(name) && is_related(members, name)),
            None => pattern.is_match(package) || if_unknown,
        };
        match predicate {
            "test" => pattern.is_match(test),
            "package" => pattern.is_match(package),
            "binary_id" => pattern.is_match(binary_id),
            "binary" => pattern.is_match(binary),
            "kind" => pattern.is_match(kind),
            "deps" => is_related(&|members, name| (members.depends)(name, package)),
            "rdeps" => is_related(&|members, name| (members.depends)(package, name)),
            _ => pattern.is_match("target"),
        }
    }
}

impl TryFrom<String> for Filterset {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let mut parser = Parser(&text);
        let set = parser.union(0)?;
        if parser.0.trim().is_empty() { Ok(Self { text, set }) } else { Err(parser.expected("an operator")) }
    }
}

impl FromStr for Filterset {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        text.to_owned().try_into()
    }
}

impl fmt::Display for Filterset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// What is left of the text.
struct Parser<'a>(&'a str);

impl Parser<'_> {
    fn takes(&mut self, tokens: &[&str]) -> bool {
        let rest = tokens.iter().find_map(|token| self.0.trim_start().strip_prefix(token));
        self.0 = rest.unwrap_or(self.0);
        rest.is_some()
    }

    fn expected(&self, what: &str) -> String {
        match self.0.trim() {
            "" => format!("expected {what} at the end of the filter"),
            rest => format!("expected {what} at `{rest}`"),
        }
    }

    fn closes(&mut self, set: Set) -> Result<Set, String> {
        if self.takes(&[")"]) { Ok(set) } else { Err(self.expected("`)`")) }
    }

    fn union(&mut self, depth: usize) -> Result<Set, String> {
        let mut sets = vec![self.intersection(depth)?];
        while self.takes(&["|", "+", "or"]) {
            sets.push(self.intersection(depth)?);
        }
        Ok(Set::Union(sets))
    }

    fn intersection(&mut self, depth: usize) -> Result<Set, String> {
        let mut sets = vec![self.term(depth)?];
        loop {
            sets.push(match () {
                () if self.takes(&["&", "and"]) => self.term(depth)?,
                () if self.takes(&["-"]) => Set::Not(self.term(depth)?.into()),
                () => return Ok(Set::Intersection(sets)),
            });
        }
    }

    fn term(&mut self, depth: usize) -> Result<Set, String> {
        if depth > DEPTH_MAX {
            return Err(format!("the filter is nested more than {DEPTH_MAX} deep"));
        }
        if self.takes(&["!", "not"]) {
            return Ok(Set::Not(self.term(depth + 1)?.into()));
        }
        let set = if self.takes(&["("]) {
            self.union(depth + 1)?
        } else if self.takes(&["all(", "default("]) {
            Set::Intersection(Vec::new())
        } else if self.takes(&["none("]) {
            Set::Union(Vec::new())
        } else if let Some((name, usual)) = PREDICATES.into_iter().find(|(name, _)| self.takes(&[&format!("{name}(")]))
        {
            Set::Predicate(name, self.pattern(usual)?)
        } else {
            return Err(
                self.expected(&format!("all(), none(), {}(..)", PREDICATES.map(|(name, _)| name).join("(..), ")))
            );
        };
        self.closes(set)
    }

    fn pattern(&mut self, usual: char) -> Result<Regex, String> {
        let kind = ['=', '~', '#', '/'].into_iter().find(|kind| self.takes(&[&kind.to_string()])).unwrap_or(usual);
        let (mut text, mut rest, end) = (String::new(), self.0.chars(), if kind == '/' { '/' } else { ')' });
        while let Some(c) = rest.clone().next().filter(|c| *c != end) {
            rest.next();
            let escaped = (c == '\\').then(|| rest.next()).flatten();
            text.extend((kind == '/' && escaped.is_some_and(|c| c != '/')).then_some('\\'));
            text.push(escaped.unwrap_or(c));
        }
        self.0 = rest.as_str();
        if text.is_empty() || kind == '/' && !self.takes(&["/"]) {
            return Err(self.expected("a name, or a regular expression between two `/`"));
        }
        let regex = match kind {
            '=' => format!("^{}$", regex_lite::escape(&text)),
            '~' => regex_lite::escape(&text),
            '#' => format!("^{}$", from_glob(&text)),
            _ => text,
        };
        Regex::new(&regex).map_err(|error| format!("the pattern `{regex}`: {error}"))
    }
}

fn from_glob(glob: &str) -> String {
    let part = |c| match c {
        '*' => ".*".to_owned(),
        '?' => ".".to_owned(),
        '{' => "(".to_owned(),
        ',' => "|".to_owned(),
        '}' => ")".to_owned(),
        '[' | ']' | '-' | '!' => c.to_string(),
        _ => regex_lite::escape(&c.to_string()),
    };
    glob.chars().map(part).collect::<String>().replace("[!", "[^")
}

#[cfg(test)]
mod tests {
    use super::*;

    const TESTS: [(&str, &str); 4] = [
        ("my-shop", "cart::adds"),
        ("my-shop::web", "serves(a,b)"),
        ("my-shop::bin/tool", "adds_up"),
        ("base", "sums"),
    ];

    /// The indices of the tests that match.
    fn chosen(text: &str) -> Result<String, String> {
        let set = Filterset::try_from(text.to_owned())?;
        let depends = |user: &str, used: &str| user == used || used == "base";
        let matches = |(binary_id, test)| {
            let members = Some(Members { names: &["my-shop", "base"], depends: &depends });
            set.matches(&Subject { binary_id, test, members })
        };
        Ok((0..TESTS.len()).filter(|at| matches(TESTS[*at])).map(|at| at.to_string()).collect())
    }

    #[test]
    fn filters_choose_as_nextest_documents() {
        let pasted = format!("binary_id(=my-shop::web) & test(={})", Filterset::escaped(TESTS[1].1));
        for (text, expected) in [
            ("all()", "0123"),
            ("none()", ""),
            ("test(adds)", "02"),
            ("test(=adds)", ""),
            (r"test(/^\w+s$/)", "3"),
            ("package(my-*) - kind(lib)", "12"),
            ("package(my)", ""),
            ("binary(my_shop) or binary({web,tool})", "012"),
            ("kind(bin) | test(sums) & not package(base)", "2"),
            ("!(kind(bin) + kind(test)) and platform(target)", "03"),
            ("deps(base)", "3"),
            ("rdeps(base)", "0123"),
            (&pasted, "1"),
        ] {
            assert_eq!(chosen(text).as_deref(), Ok(expected), "{text}");
        }
    }

    #[test]
    fn a_filter_that_depends_on_unknown_members_selects_nothing() {
        let subject = Subject { binary_id: "my-shop", test: "adds", members: None };
        for (text, expected) in [
            ("rdeps(base)", false),
            ("not rdeps(base)", false),
            ("all() - deps(base)", false),
            ("deps(base) | test(adds)", true),
            ("deps(my-shop)", true),
        ] {
            assert_eq!(text.parse::<Filterset>().unwrap().matches(&subject), expected, "{text}");
        }
    }

    #[test]
    fn a_mistake_is_named() {
        for (text, said) in [
            ("", "at the end of the filter"),
            ("tset(a)", "platform(..) at `tset(a)`"),
            ("test(a", "expected `)`"),
            ("test()", "expected a name"),
            ("test(/(/)", "the pattern `(`"),
            ("test(a) test(b)", "expected an operator at `test(b)`"),
            (&"(".repeat(10_000), "nested more than 64 deep"),
        ] {
            assert!(chosen(text).unwrap_err().contains(said), "{text}: {:?}", chosen(text));
        }
    }
}
