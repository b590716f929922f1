//! Says which files a line of a story uses, and what its calls have done to them.

use super::lines::Line;
use delay_formats::numbers::count;
use delay_sim::wire::{FILES, FileAction, FileCall};
use std::io;

/// What one of the `calls` of a line has done, unless the name of the called function says that already.
fn effect(action: FileAction, calls: &[FileCall]) -> Option<String> {
    let bytes = || count(calls.iter().filter(|it| it.action == action).map(|it| it.value).sum(), "byte");
    match action {
        FileAction::Truncates => Some("truncates it".to_owned()),
        FileAction::Reads => Some(format!("reads {}", bytes())),
        FileAction::Writes => Some(format!("writes {}", bytes())),
        FileAction::Locks => Some("takes its lock".to_owned()),
        FileAction::Unlocks => Some("releases its lock".to_owned()),
        FileAction::Other | FileAction::LooksUp | FileAction::Renames => None,
    }
}

/// Such as "truncates it" and "writes 8 bytes". Only the last call's error counts, since functions like `create_dir_all` expect some.
fn effects(calls: &[FileCall]) -> Vec<String> {
    let mut effects = Vec::new();
    for text in calls.iter().filter(|it| it.error == 0).filter_map(|it| effect(it.action, calls)) {
        if !effects.contains(&text) {
            effects.push(text);
        }
    }
    if let Some(&FileCall { error: error @ 1.., .. }) = calls.last() {
        let message = io::Error::from_raw_os_error(error).to_string();
        effects.push(format!("fails: {}", message.trim_end_matches(&format!(" (os error {error})"))));
    }
    effects
}

impl Line<'_> {
    /// Names the first and the last file that the line uses, as in " on `log` (writes 8 bytes)". Returns an empty text if it uses none.
    pub(super) fn files(&self) -> String {
        let uses: Vec<_> = self.accesses.iter().filter(|it| it.address == FILES && !it.text.is_empty()).collect();
        let Some((first, last)) = uses.first().zip(uses.last()) else { return String::new() };
        let names = match uses.iter().rfind(|it| it.file.action == FileAction::Renames) {
            Some(rename) => format!(" from {}", rename.text),
            None if first.text == last.text => format!(" on {}", first.text),
            None => format!(" on {} and {}", first.text, last.text),
        };
        let effects = effects(&uses.iter().map(|it| it.file).collect::<Vec<_>>());
        if effects.is_empty() { names } else { format!("{names} ({})", effects.join(", ")) }
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;
    use FileAction::{LooksUp, Other, Reads, Truncates, Writes};

    fn described(calls: &[(FileAction, u64, i32)]) -> String {
        let calls: Vec<_> = calls.iter().map(|&(action, value, error)| FileCall { action, value, error }).collect();
        effects(&calls).join(", ")
    }

    #[test]
    fn the_calls_of_a_line_are_summed_up() {
        assert_eq!(described(&[(Other, 3, 0), (LooksUp, 0, 0), (Reads, 1, 0), (Reads, 0, 0)]), "reads 1 byte");
        assert_eq!(
            described(&[(Truncates, 3, 0), (Writes, 4, 0), (Writes, 2, 0), (Writes, 0, 28)]),
            "truncates it, writes 6 bytes, fails: No space left on device"
        );
        assert_eq!(described(&[(Other, 0, 2), (Other, 0, 0)]), "");
    }
}
