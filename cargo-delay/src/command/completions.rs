//! `cargo delay completions`: a script that completes `cargo delay ..` and leaves cargo's own completions in place.

use crate::{
    cli::{Cargo, Shell},
    exit::{code::Code, error::Error},
};
use clap::CommandFactory as _;
use clap_complete::{generate, shells};
use std::io::{self, Write as _};

/// Prints the script for `shell`.
pub(crate) fn completions(shell: Shell) -> Result<Code, Error> {
    io::stdout().write_all(&script(shell)).map_err(Error::Output)?;
    Ok(Code::Ok)
}

fn script(shell: Shell) -> Vec<u8> {
    let mut cargo = Cargo::command();
    let mut script = Vec::new();
    match shell {
        Shell::Bash => {
            // The name `cargo` would replace cargo's function, and clap's script loses the subcommands of a name with a hyphen.
            generate(shells::Bash, &mut cargo, "cargo_delay", &mut script);
            script.extend(include_str!("completions.bash").replace('\r', "").bytes());
        }
        // Fish adds these to the completions that `cargo` has.
        Shell::Fish => generate(shells::Fish, &mut cargo, "cargo", &mut script),
        // Cargo's script calls `_cargo-delay` for the words after `delay`.
        Shell::Zsh => {
            let delay = cargo.find_subcommand_mut("delay").expect("it is the only subcommand");
            generate(shells::Zsh, delay, "cargo-delay", &mut script);
        }
    }
    script
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What bash offers at the end of `line`, if cargo had completions and the script was read twice.
    #[cfg(unix)]
    fn offered_by_bash(line: &str) -> String {
        const PRESS_TAB: &str = r#"
            _cargo() { COMPREPLY=(from-cargo); }
            complete -F _cargo cargo
            source "$0"; source "$0"
            COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
            registered=$(complete -p "$1")
            ${registered#*-F } "${COMP_WORDS[COMP_CWORD]}" "${COMP_WORDS[COMP_CWORD - 1]}"
            printf %s "${COMPREPLY[*]}"
        "#;
        let mut file = tempfile::NamedTempFile::new().unwrap();
        file.write_all(&script(Shell::Bash)).unwrap();
        let mut bash = std::process::Command::new("bash");
        let output = bash.args(["-c", PRESS_TAB]).arg(file.path()).args(line.split(' ')).output().unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stderr), "");
        String::from_utf8(output.stdout).unwrap()
    }

    #[test]
    #[cfg(unix)]
    fn bash_completes_our_words_and_leaves_the_rest_to_cargo() {
        for (line, offered) in [
            ("cargo delay rep", "replay"),
            ("cargo +stable delay test --max-d", "--max-delays"),
            ("cargo delay show --format ", "html mermaid text"),
            ("cargo-delay delay pin --pru", "--prune"),
            ("cargo test delay --", "from-cargo"),
        ] {
            assert_eq!(offered_by_bash(line), offered, "{line}");
        }
    }

    #[test]
    fn fish_and_zsh_get_the_names_that_they_look_for() {
        for (shell, name) in [(Shell::Fish, "complete -c cargo "), (Shell::Zsh, "\n_cargo-delay() {")] {
            let script = String::from_utf8(script(shell)).unwrap();
            assert!(script.contains(name) && script.contains("max-delays"), "{shell:?}");
        }
    }
}
