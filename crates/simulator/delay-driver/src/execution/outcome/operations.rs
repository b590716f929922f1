//! Recognises the calls of GraphQL and JSON-RPC, which share one route and report their refusals in the body.

use super::messages::Body;
use delay_sim::http::Message;
use serde_json::Value as Json;

/// JSON-RPC 2.0, section 5.1.
const JSON_RPC_INTERNAL_ERROR: i64 = -32603;
/// The convention of Apollo Server, which other servers follow.
const GRAPHQL_INTERNAL_ERROR: &str = "INTERNAL_SERVER_ERROR";

/// What one request asks for. A batch counts as one operation.
pub(crate) struct Operation {
    pub(crate) name: String,
    /// True if the operation is a GraphQL query.
    pub(crate) only_reads: bool,
}

fn is_name_letter(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}

/// The length of the string at the start of `text`.
fn string_length(text: &str) -> usize {
    let (quote, mut is_escaped) = (if text.starts_with(r#"""""#) { r#"""""# } else { "\"" }, false);
    for (at, letter) in text.char_indices().skip(quote.len()) {
        if !is_escaped && text[at..].starts_with(quote) {
            return at + quote.len();
        }
        is_escaped = !is_escaped && letter == '\\';
    }
    text.len()
}

/// The names, colons and braces of a GraphQL document, without its arguments, directives and comments.
fn tokens(mut text: &str) -> Vec<&str> {
    let (mut tokens, mut depth) = (Vec::new(), 0);
    while let Some(first) = text.chars().next() {
        let length = match first {
            '"' => string_length(text),
            '#' => text.find('\n').unwrap_or(text.len()),
            _ if first == '@' || is_name_letter(first) => {
                text[1..].find(|it| !is_name_letter(it)).map_or(text.len(), |at| at + 1)
            }
            _ => first.len_utf8(),
        };
        depth += i32::from(first == '(') - i32::from(first == ')');
        if depth == 0 && (is_name_letter(first) || "{}:".contains(first)) {
            tokens.push(&text[..length]);
        }
        text = &text[length..];
    }
    tokens
}

/// The `wanted` operation of a GraphQL document, or else its first. One without a name is named by its fields.
fn graphql(document: &str, wanted: Option<&str>) -> Option<Operation> {
    let (mut head, mut fields, mut depth) = (Vec::new(), Vec::new(), 0);
    for token in tokens(document) {
        match (token, depth) {
            ("{", _) => depth += 1,
            ("}", _) => depth -= 1,
            (_, 0) => head.push(token),
            // The name before a colon is an alias.
            (":", 1) => drop(fields.pop()),
            (_, 1) => fields.push(token),
            _ => {}
        }
        if token == "}" && depth == 0 {
            let (kind, name) = (head.first().copied().unwrap_or("query"), head.get(1).copied());
            let is_wanted = wanted.zip(name).is_none_or(|(wanted, name)| wanted == name);
            if matches!(kind, "query" | "mutation" | "subscription") && is_wanted && !fields.is_empty() {
                let name = name.map_or_else(|| fields.join("+"), str::to_owned);
                return Some(Operation { name, only_reads: kind != "mutation" });
            }
            (head, fields) = Default::default();
        }
    }
    None
}

fn of_json(call: &Json) -> Option<Operation> {
    let has_only = |keys: &[&str]| call.as_object().is_some_and(|it| it.keys().all(|key| keys.contains(&key.as_str())));
    let name = if has_only(&["query", "operationName", "variables", "extensions"]) {
        let wanted = call["operationName"].as_str().filter(|name| !name.is_empty());
        if let Some(document) = call["query"].as_str() {
            return graphql(document, wanted);
        }
        // A persisted query has no document.
        wanted
    } else {
        let is_first_version = call.get("id").or(call.get("params")).is_some() && has_only(&["id", "method", "params"]);
        call["method"].as_str().filter(|_| call.get("jsonrpc").is_some() || is_first_version)
    }?;
    Some(Operation { name: name.replace(|it| !is_name_letter(it) && !"./:-".contains(it), "_"), only_reads: false })
}

fn batch(json: &Json) -> &[Json] {
    json.as_array().map_or(std::slice::from_ref(json), Vec::as_slice)
}

impl Operation {
    pub(crate) fn of(request: &Message) -> Option<Self> {
        match Body::of(request) {
            Body::Json(json) => {
                let mut all: Vec<Self> = batch(&json).iter().map(of_json).collect::<Option<_>>()?;
                all.dedup_by(|a, b| (&a.name, a.only_reads) == (&b.name, b.only_reads));
                all.into_iter()
                    .reduce(|a, b| Self { name: a.name + "+" + &b.name, only_reads: a.only_reads && b.only_reads })
            }
            Body::Text(text) if request.header("content-type")?.starts_with("application/graphql") => {
                graphql(&text, None)
            }
            Body::Text(_) | Body::Oversized(_) => None,
        }
    }
}

/// Whether the response to an [`Operation`] reports an error.
pub(super) fn has_error(response: &Body) -> bool {
    matches!(response, Body::Json(json) if batch(json).iter().any(|it| !it["error"].is_null() || !it["errors"][0].is_null()))
}

/// Whether such a response reports a fault of the server, like the status 500, and not a refusal of the request.
pub(super) fn has_internal_error(response: &Body) -> bool {
    let is_internal = |answer: &Json| {
        let mut errors = answer["errors"].as_array().into_iter().flatten();
        answer["error"]["code"] == JSON_RPC_INTERNAL_ERROR
            || errors.any(|it| it["extensions"]["code"] == GRAPHQL_INTERNAL_ERROR)
    };
    matches!(response, Body::Json(json) if batch(json).iter().any(is_internal))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_operation_has_a_name_without_its_values() {
        for (body, expected) in [
            (
                r#"{"query":"mutation { paid: pay(key: \"a\\\") {é\", to: {id: 1}) @live { id } log }"}"#,
                Some(("pay+log", false)),
            ),
            (r##"{"query":"# mutation\n{ votes }"}"##, Some(("votes", true))),
            (r#"{"query":"fragment F on T { a } query Q($a: Int) { ...F }"}"#, Some(("Q", true))),
            (r#"{"query":"query A { a } mutation B { b }","operationName":"B"}"#, Some(("B", false))),
            (r#"{"operationName":"Pay","extensions":{}}"#, Some(("Pay", false))),
            (r#"[{"jsonrpc":"2.0","method":"votes/add"},{"id":2,"method":"a & b"}]"#, Some(("votes/add+a___b", false))),
            (r#"{"id":1,"method":"card","amount":5}"#, None),
            (r#"{"query":"red } lamps \""}"#, None),
            ("[]", None),
        ] {
            let request = format!("POST / HTTP/1.1\r\ncontent-length: {}\r\n\r\n{body}", body.len());
            let operation = Operation::of(&Message::request(request.as_bytes()).unwrap());
            assert_eq!(operation.as_ref().map(|it| (&*it.name, it.only_reads)), expected, "{body}");
        }
    }
}
