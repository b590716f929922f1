//! Reads from the source whether a program throws away the result of `JoinHandle::join`, and with it the panic of a thread.

const CALL: &str = "join()";

/// Whether the call of `join` at this `line` and `column` of a `source`, both from 1, has its result discarded.
pub(super) fn is_ignored(source: &str, (line, column): (u32, u32)) -> bool {
    let line_start: usize = source.split_inclusive('\n').take((line as usize).saturating_sub(1)).map(str::len).sum();
    let skipped = source[line_start..].chars().take((column as usize).saturating_sub(1)).map(char::len_utf8);
    let (before, call) = source.split_at(line_start + skipped.sum::<usize>());
    let Some(after) = call.strip_prefix(CALL).map(str::trim_start) else { return false };
    let after = after.strip_prefix(".ok()").unwrap_or(after).trim_start();
    let (before, receiver) = before.split_at(start_of_receiver(before));
    let (before, is_returned) = (before.trim_end(), receiver.split_whitespace().any(|word| word == "return"));
    let is_wildcard = |pattern: &str| pattern.trim_end().rsplit(|it: char| !is_in_name(it)).next() == Some("_");
    match before.strip_suffix('=') {
        Some(pattern) => is_wildcard(pattern) && !after.starts_with(['.', '?']),
        None if before.ends_with("drop(") => after.starts_with(')'),
        None => !before.ends_with(['(', '[', ',', '|']) && !is_returned && after.starts_with(';'),
    }
}

fn is_in_name(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

/// Where the expression begins in which a `text` ends.
fn start_of_receiver(text: &str) -> usize {
    let mut depth = 0_u32;
    let is_outside = |letter| {
        match letter {
            '}' | ';' | ',' | '=' | '|' | '(' | '[' | '{' if depth == 0 => return true,
            ')' | ']' | '}' => depth += 1,
            '(' | '[' | '{' => depth -= 1,
            _ => {}
        }
        false
    };
    text.rfind(is_outside).map_or(0, |at| at + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ignores(statement: &str) -> bool {
        let source = format!("fn main() {{\n    let größe = 1; {statement}\n}}\n");
        let before = &source[..source.rfind(CALL).unwrap()];
        is_ignored(&source, (before.lines().count() as u32, before.lines().last().unwrap().chars().count() as u32 + 1))
    }

    #[test]
    fn a_result_is_ignored_only_if_nothing_can_look_at_it() {
        for statement in [
            "let _ = worker.join();",
            "_ = self.worker.take().unwrap().join();",
            "let _ = thread::spawn(move || {\n let x = 1;\n panic!();\n })\n .join();",
            "worker.join().ok();",
            "if done { a() } worker.join();",
            "workers.for_each(|it| drop(it.join()));",
            "workers.for_each(|it| _ = it.join());",
        ] {
            assert!(ignores(statement), "{statement}");
        }
        for statement in [
            "let result_ = worker.join();",
            "assert!(worker.join().is_err());",
            "let _ = worker.join().unwrap_err();",
            "let result = thread::spawn(|| { let _ = 1; }).join();",
            "results.push(worker.join());",
            "if let Err(_) = worker.join() {}",
            "let wait = || worker.join();",
            "return worker.join();",
            "worker.join()",
        ] {
            assert!(!ignores(statement), "{statement}");
        }
    }
}
