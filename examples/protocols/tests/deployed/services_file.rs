//! The file that says which node plays which role.

use delay_examples::services::deploy::{Replication, Services};

const CHAIN: &str = r#"
    protocol = "chain"
    service = "table"
    [group.t]
    replicas = ["a", "b"]
    master = "m"
    dispatchers = ["d"]
"#;

#[test]
fn what_cannot_be_is_refused_with_the_reason() {
    let services: Services = CHAIN.parse().unwrap();
    assert_eq!(services.protocol, Replication::Chain);
    let cases = [
        ("\"chain\"", "\"paxos\"", "has a `master`, which only a chain has"),
        ("master = \"m\"", "", "needs a `master`"),
        ("[\"d\"]", "[\"a\"]", "a has two roles"),
        ("[\"d\"]", "[]", "1 to 64 `dispatchers`"),
        ("[\"a\", \"b\"]", "[]", "1 to 64 `replicas`"),
        ("master = \"m\"", "master = \"m\"\nmaester = \"m\"", "unknown field `maester`"),
        ("service = \"table\"", "service = \"table\"\ntick_ms = 0", "at least 1"),
    ];
    for (from, to, told) in cases {
        let error = CHAIN.replace(from, to).parse::<Services>().unwrap_err().to_string();
        assert!(error.contains(told), "{error}");
    }
}
