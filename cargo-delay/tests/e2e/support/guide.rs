//! The test and the output at the top of a chapter of the guide.

/// The text of the chapter's first code block in `language`.
pub(crate) fn first_block<'a>(chapter: &'a str, language: &str) -> &'a str {
    let (_, block) = chapter.split_once(&format!("```{language}")).unwrap().1.split_once('\n').unwrap();
    block.split_once("```").unwrap().0
}

/// The columns of the output that the chapter quotes, in order. The result of a test is reduced to the text after its time.
pub(crate) fn quoted_output(chapter: &str) -> Vec<&str> {
    let rows = first_block(chapter, "console").lines().skip(1).filter(|row| *row != "..");
    let rows = rows.map(|row| row.split_once("s] ").map_or(row, |(_, rest)| rest));
    rows.flat_map(|row| row.split("  ")).map(str::trim).collect()
}
