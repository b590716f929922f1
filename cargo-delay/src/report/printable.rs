//! Keeps the user's text from acting on a terminal or on a CI runner.

/// `text` on one line, with control characters and changes of writing direction written as escapes.
pub(crate) fn printable(text: &str) -> String {
    escaped_unless(text, |_| false)
}

/// As [`printable`], but keeps line ends, tabs and colours. Any other escape sequence could swallow the text that follows.
pub(crate) fn without_control_characters(text: &str) -> String {
    let is_colour = |rest: &str| {
        let parameters = rest.strip_prefix("\x1b[");
        parameters.is_some_and(|it| it.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';').starts_with('m'))
    };
    escaped_unless(&text.replace("\r\n", "\n"), |rest| rest.starts_with(['\n', '\t']) || is_colour(rest))
}

/// `text` with a backslash in whatever GitHub's runner would take for a command: `::` at the start of a line, and `##[` anywhere.
pub(crate) fn without_workflow_commands(text: &str) -> String {
    let defuse = |line: &str| {
        // Colours may be stripped before the runner sees the line.
        let plain = anstream::adapter::strip_str(line).to_string();
        if !plain.trim_start().starts_with("::") && !plain.contains("##[") {
            return line.to_owned();
        }
        let plain = plain.replace("##[", r"##\[");
        if plain.trim_start().starts_with("::") { plain.replacen("::", r"\::", 1) } else { plain }
    };
    text.split_inclusive('\n').map(defuse).collect()
}

/// `is_kept` sees the text from a control character on.
fn escaped_unless(text: &str, is_kept: impl Fn(&str) -> bool) -> String {
    let mut shown = String::with_capacity(text.len());
    for (at, c) in text.char_indices() {
        let is_control = c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
        if is_control && !is_kept(&text[at..]) {
            shown.extend(c.escape_default());
        } else {
            shown.push(c);
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_colours_and_white_space_stay_active() {
        let text = "\x1b[1;31mred\x1b[0m\ta\r\n\x1b]open \x1b[2J \x1bP \u{9d} b\rc\x1b[";
        let shown = "\x1b[1;31mred\x1b[0m\ta\n\\u{1b}]open \\u{1b}[2J \\u{1b}P \\u{9d} b\\rc\\u{1b}[";
        assert_eq!(without_control_characters(text), shown);
    }

    #[test]
    fn no_line_is_a_command_for_the_runner() {
        let text = "a::b\n::warning::x\n  \x1b[1m::error::y\nsee ##[group]z";
        assert_eq!(without_workflow_commands(text), "a::b\n\\::warning::x\n  \\::error::y\nsee ##\\[group]z");
    }
}
