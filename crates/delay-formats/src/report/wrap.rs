//! Breaks the lines of schedules and diagrams.

/// Breaks `text` at spaces into lines of at most `columns`, as `width` measures them. A longer word stays whole.
pub fn wrap(text: &str, columns: usize, width: fn(&str) -> usize) -> Vec<String> {
    let (mut lines, mut used) = (Vec::<String>::new(), 0);
    for word in text.split(' ') {
        used += 1 + width(word);
        match lines.last_mut() {
            Some(line) if used <= columns || line.trim_start().is_empty() => line.extend([" ", word]),
            _ => {
                lines.push(word.to_owned());
                used = width(word);
            }
        }
    }
    lines
}
