//! The width of the screen, which both this command and the tests that it starts lay their text out for.

/// The width of the screen, if `COLUMNS` gives one or `stream` is a terminal.
pub(crate) fn columns(stream: &console::Term) -> Option<usize> {
    let given = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
    given.filter(|columns| *columns > 0).or_else(|| Some(stream.size_checked()?.1.into()))
}
