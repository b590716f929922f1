//! Says which files a line of a story uses, and what its calls have done to them.

use super::lines::Line;
use delay_formats::numbers::count;
use delay_sim::wire::{FileAction, FileCall};
use std::io;

/// What the `calls` with this `action` have done to a `file`, unless the name of the called function says that already.
fn effect(action: FileAction, file: &str, calls: &[(FileCall, &str)]) -> Option<String> {
    let bytes = || count(calls.iter().filter(|(it, _)| it.action == action).map(|(it, _)| it.value).sum(), "byte");
    match action {
        FileAction::Creates => Some(format!("creates {file}")),
        FileAction::Truncates => Some(format!("truncates {file}")),
        FileAction::Reads => Some(format!("reads {}", bytes())),
        FileAction::Writes => Some(format!("writes {}", bytes())),
        FileAction::Locks => Some(format!("locks {file}")),
        FileAction::Unlocks => Some(format!("unlocks {file}")),
        FileAction::Other | FileAction::LooksUp | FileAction::Renames => None,
    }
}

/// Such as "truncates it" and "writes 8 bytes". Each of the `calls` comes with the name of its file.
///
/// Only the last call's error counts, since functions like `create_dir_all` expect some.
fn effects(calls: &[(FileCall, &str)]) -> Vec<String> {
    let (has_one_file, mut effects) = (calls.iter().all(|(_, file)| *file == calls[0].1), Vec::new());
    for (call, file) in calls.iter().filter(|(it, _)| it.error == 0) {
        let text = effect(call.action, if has_one_file { "it" } else { file }, calls);
        effects.extend(text.filter(|text| !effects.contains(text)));
    }
    if let Some(&(FileCall { error: code @ 1.., action, .. }, _)) = calls.last() {
        let error = io::Error::from_raw_os_error(code);
        effects.push(if action == FileAction::LooksUp && error.kind() == io::ErrorKind::NotFound {
            "not found".to_owned()
        } else {
            format!("fails: {}", error.to_string().trim_end_matches(&format!(" (os error {code})")))
        });
    }
    effects
}

impl Line<'_> {
    /// Names the first and the last file or variable that the line uses, as in " on `log` (writes 8 bytes)". Returns an empty text if it uses none.
    pub(super) fn files(&self) -> String {
        let uses: Vec<_> = self.accesses.iter().filter(|it| it.kind.is_operation() && !it.text.is_empty()).collect();
        let Some((first, last)) = uses.first().zip(uses.last()) else { return String::new() };
        let names = match uses.iter().rfind(|it| it.file.action == FileAction::Renames) {
            Some(rename) => format!(" from {}", rename.text),
            None if first.text == last.text => format!(" on {}", first.text),
            None => format!(" on {} and {}", first.text, last.text),
        };
        let effects = effects(&uses.iter().map(|it| (it.file, it.text.as_str())).collect::<Vec<_>>());
        if effects.is_empty() { names } else { format!("{names} ({})", effects.join(", ")) }
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;
    use FileAction::{LooksUp, Other, Reads, Truncates, Writes};

    fn described(calls: &[(FileAction, u64, i32)]) -> String {
        let calls: Vec<_> =
            calls.iter().map(|&(action, value, error)| (FileCall { action, value, error }, "`log`")).collect();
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
        assert_eq!(described(&[(LooksUp, 0, 2)]), "not found");
    }

    #[test]
    fn a_line_with_two_files_says_which_one_it_truncates() {
        let call = |action| FileCall { action, ..FileCall::default() };
        assert_eq!(effects(&[(call(Other), "`log`"), (call(Truncates), "`copy`")]), ["truncates `copy`"]);
    }
}
