//! Turns off a mechanism that only buys speed, to measure what it buys (`benches/micro/states/main.rs`).

/// Whether `BENCH_WITHOUT` names it. No user's build reads that variable.
#[cfg(feature = "test-hooks")]
pub fn is_off(mechanism: &str) -> bool {
    const ALL: [&str; 4] = ["reactions", "known-steps", "movers", "fast-path"];
    static OFF: std::sync::LazyLock<Option<String>> = std::sync::LazyLock::new(|| {
        let off = std::env::var("BENCH_WITHOUT").ok().filter(|off| !off.is_empty());
        off.inspect(|off| assert!(ALL.contains(&off.as_str()), "BENCH_WITHOUT is one of {ALL:?}"))
    });
    OFF.as_deref() == Some(mechanism)
}

#[cfg(not(feature = "test-hooks"))]
pub fn is_off(_: &str) -> bool {
    false
}
