//! Generates the book's lists of commands, flags, attribute keys, variables and settings, and tests that they are up to date.
//!
//! A page keeps its prose, and the text between `<!-- NAME -->` and `<!-- /NAME -->` is replaced. The descriptions come from
//! clap, and from comments in the files that define the keys. Those are read as text, since this crate does not link the model.

use super::{Cargo, search::RESEARCH};
use crate::exit::code;
use clap::{Arg, Command, CommandFactory as _};
use delay_formats::{
    overrides::{Overrides, REPLAY_ENV, STOP_AT_ENV},
    settings::Algorithm,
};
use std::{
    collections::BTreeSet,
    env, fs,
    path::{Path, PathBuf},
};

/// If this variable is set, the tests write the pages.
const UPDATE: &str = "UPDATE_REFERENCE";

/// The file that documents the keys of `#[delay_test]`.
const ATTRIBUTE: &str = "delay-macros/src/lib.rs";

/// The headings of the flags that are passed on to cargo.
const CARGO_HEADINGS: [&str; 6] = [
    "Package selection",
    "Target selection",
    "Feature selection",
    "Compilation options",
    "Manifest options",
    "Other Cargo options",
];

#[test]
fn the_reference_is_up_to_date() {
    let delay = delay_command();
    let keys = ["What may happen", "What counts as a failure", "How to search", "The exhaustive search", "Modes"];
    let exit_codes = code::MEANINGS.map(|(code, meaning)| [(code as u8).to_string(), meaning.to_owned()]);
    check_page(
        "docs/reference.md",
        &[
            ("commands", commands(&delay)),
            ("cargo", cargo_flags(&delay)),
            ("exit codes", table(["code", "meaning"], exit_codes)),
            ("keys", keys.map(|title| format!("### {title}\n\n{}", attribute_section(title))).join("\n")),
            ("variables", variables(&delay)),
            ("overrides", file_keys("cargo-delay/src/unchanged/settings_file.rs", "struct Entry {")),
            ("servers", file_keys("cargo-delay/src/cli/named_server.rs", "struct NamedServer {")),
        ],
    );
}

#[test]
fn the_page_for_research_is_up_to_date() {
    let delay = delay_command();
    let flags = test_flags(&delay).filter(|flag| flag.get_help_heading() == Some(RESEARCH));
    check_page(
        "docs/research.md",
        &[
            ("modes", attribute_section("Modes for research")),
            ("keys", attribute_section("Keys for research")),
            ("flags", FlagTables::default().table(flags)),
        ],
    );
}

#[test]
fn every_key_and_mode_of_the_attribute_has_one_row_in_the_book() {
    let check = read("delay-macros/src/check.rs");
    let keys: Vec<_> =
        check.lines().filter_map(|line| Some(line.strip_prefix("    (\"")?.split_once('"')?.0)).collect();
    assert!(keys.contains(&"max_delays"), "the list of keys has changed its form");
    let documentation = read(ATTRIBUTE);
    let rows: Vec<_> = documentation.lines().filter_map(|line| line.strip_prefix("/// | `")).collect();
    for name in keys.into_iter().chain(Algorithm::ALL.iter().map(|mode| mode.name())) {
        let count = rows.iter().filter(|row| row.split(['`', '(']).next() == Some(name)).count();
        assert_eq!(count, 1, "`{name}` needs one row in {ATTRIBUTE}");
    }
}

fn repository_file(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

fn read(path: &str) -> String {
    fs::read_to_string(repository_file(path)).unwrap_or_else(|error| panic!("{path}: {error}")).replace("\r\n", "\n")
}

fn check_page(path: &str, sections: &[(&str, String)]) {
    let committed = read(path);
    let mut page = committed.clone();
    for (name, text) in sections {
        let find = |mark: &str| page.find(mark).unwrap_or_else(|| panic!("{path} lacks `{mark}`"));
        let (open, close) = (format!("<!-- {name} -->"), format!("<!-- /{name} -->"));
        let range = find(&open)..find(&close);
        page.replace_range(range, &format!("{open}\n\n{text}\n"));
    }
    if env::var_os(UPDATE).is_some() {
        fs::write(repository_file(path), page).unwrap();
    } else {
        assert!(page == committed, "{path} is outdated: run `{UPDATE}=1 cargo test -p cargo-delay --lib reference`");
    }
}

fn table(head: [&str; 2], rows: impl IntoIterator<Item = [String; 2]>) -> String {
    let line = |cells: [String; 2]| format!("| {} |\n", cells.map(|cell| cell.replace('|', "\\|")).join(" | "));
    [line(head.map(str::to_owned)), "|---|---|\n".to_owned()].into_iter().chain(rows.into_iter().map(line)).collect()
}

fn delay_command() -> Command {
    let mut cargo = Cargo::command();
    cargo.build();
    cargo.find_subcommand("delay").unwrap().clone()
}

fn test_flags(delay: &Command) -> impl Iterator<Item = &Arg> {
    delay.find_subcommand("test").unwrap().get_arguments()
}

fn is_for_cargo(flag: &Arg) -> bool {
    flag.get_help_heading().is_some_and(|heading| CARGO_HEADINGS.contains(&heading))
}

/// A section for each command. `test` comes first, so the flags that commands share are described there.
fn commands(delay: &Command) -> String {
    let mut tables = FlagTables::default();
    let global = delay.get_arguments().filter(|flag| flag.is_global_set());
    let mut parts = vec![format!("Every command takes these flags:\n\n{}", tables.table(global))];
    let mut commands: Vec<_> = delay.get_subcommands().collect();
    commands.sort_by_key(|command| command.get_name() != "test");
    for command in commands {
        let about = markdown(&command.get_long_about().or(command.get_about()).unwrap().to_string());
        parts.push(format!("\n### `cargo delay {}`\n\n{about}", command.get_name()));
        let aliases: Vec<_> = command.get_visible_aliases().map(|alias| format!("`{alias}`")).collect();
        if !aliases.is_empty() {
            parts.push(format!(" Its aliases are {}.", aliases.join(" and ")));
        }
        let is_listed = |flag: &&Arg| {
            let is_common = flag.is_global_set() || flag.get_id() == "help";
            !is_common && !is_for_cargo(flag) && flag.get_help_heading() != Some(RESEARCH)
        };
        let (shared, mut own): (Vec<_>, Vec<_>) =
            command.get_arguments().filter(is_listed).partition(|flag| tables.has_described(flag));
        if !shared.is_empty() {
            parts.push(format!(" It shares {} with `test`.", names(shared)));
        }
        parts.push("\n".to_owned());
        // As in the help, a heading stands where its first flag is declared.
        let headings: Vec<_> = [None].into_iter().chain(own.iter().map(|flag| heading(flag))).collect();
        own.sort_by_key(|flag| headings.iter().position(|it| *it == heading(flag)));
        for group in own.chunk_by(|one, next| heading(one) == heading(next)) {
            parts.extend(heading(group[0]).map(|heading| format!("\n#### {heading}\n")));
            parts.push(format!("\n{}", tables.table(group.iter().copied())));
        }
    }
    parts.concat()
}

/// The heading above a flag. The filters are the first table of their command, and need none.
fn heading(flag: &Arg) -> Option<&str> {
    let title = |heading| str::split(heading, " (").next();
    flag.get_help_heading().filter(|heading| *heading != "Filter options").and_then(title)
}

fn cargo_flags(delay: &Command) -> String {
    names(test_flags(delay).filter(|flag| is_for_cargo(flag) && !flag.is_hide_set())) + "\n"
}

fn names<'a>(flags: impl IntoIterator<Item = &'a Arg>) -> String {
    flags.into_iter().map(|flag| format!("`{}`", name(flag))).collect::<Vec<_>>().join(", ")
}

fn name(flag: &Arg) -> String {
    let dashed = flag.get_long().map(|long| format!("--{long}")).or(flag.get_short().map(|short| format!("-{short}")));
    dashed.unwrap_or_else(|| value_name(flag))
}

fn value_name(flag: &Arg) -> String {
    flag.get_value_names().map_or_else(|| flag.get_id().as_str().to_uppercase(), |names| names.join(" "))
}

/// Help as one line of Markdown that ends with a full stop. Flags become code, and brackets become parentheses.
fn markdown(help: &str) -> String {
    let flag = regex_lite::Regex::new(r"--[a-z-]+").unwrap();
    let plain = |text: &str| flag.replace_all(text, "`$0`").replace('[', "(").replace(']', ")");
    // Every second piece is code already.
    let pieces =
        help.split('`').enumerate().map(|(index, text)| if index % 2 == 0 { plain(text) } else { text.into() });
    let text = pieces.collect::<Vec<_>>().join("`").split_whitespace().collect::<Vec<_>>().join(" ");
    format!("{}.", text.trim_end_matches('.'))
}

/// Writes tables of flags, and remembers what they have described so that nothing stands twice.
#[derive(Default)]
struct FlagTables {
    flags: BTreeSet<(String, String)>,
    value_lists: BTreeSet<String>,
}

impl FlagTables {
    fn help(flag: &Arg) -> String {
        let help = flag.get_long_help().or(flag.get_help());
        markdown(&help.unwrap_or_else(|| panic!("{} has no help", name(flag))).to_string())
    }

    fn has_described(&self, flag: &Arg) -> bool {
        self.flags.contains(&(name(flag), Self::help(flag)))
    }

    fn table<'a>(&mut self, flags: impl IntoIterator<Item = &'a Arg>) -> String {
        table(["argument", "meaning"], flags.into_iter().map(|flag| self.row(flag)))
    }

    fn row(&mut self, flag: &Arg) -> [String; 2] {
        let short = flag.get_long().and(flag.get_short()).map_or_default(|short| format!("`-{short}`, "));
        let takes_value = flag.get_action().takes_values();
        let value = if takes_value && !flag.is_positional() { format!(" {}", value_name(flag)) } else { String::new() };
        let values = if takes_value { self.values(flag) } else { String::new() };
        self.flags.insert((name(flag), Self::help(flag)));
        [format!("{short}`{}{value}`", name(flag)), Self::help(flag) + &values]
    }

    /// The possible values of a flag, with their help unless an earlier flag has the same list.
    fn values(&mut self, flag: &Arg) -> String {
        let values = flag.get_possible_values();
        if values.is_empty() || flag.is_hide_possible_values_set() {
            return String::new();
        }
        let label = |value: &clap::builder::PossibleValue| {
            let is_default = flag.get_default_values().iter().any(|default| default == value.get_name());
            format!("`{}`{}", value.get_name(), if is_default { " (default)" } else { "" })
        };
        let list = values.iter().map(label).collect::<Vec<_>>().join(", ");
        let has_help = !flag.is_positional() && values.iter().any(|value| value.get_help().is_some());
        if !has_help || !self.value_lists.insert(list.clone()) {
            return format!(" Values: {list}.");
        }
        let help = |value: &clap::builder::PossibleValue| value.get_help().map(|help| markdown(&help.to_string()));
        let lines = values.iter().map(|value| [Some(label(value)), help(value)].into_iter().flatten());
        lines.map(|parts| "<br>".to_owned() + &parts.collect::<Vec<_>>().join(": ")).collect()
    }
}

/// One section of the documentation of `#[delay_test]`, without its title.
fn attribute_section(title: &str) -> String {
    let source = read(ATTRIBUTE);
    let (_, rest) = source.split_once(&format!("/// # {title}\n")).unwrap_or_else(|| panic!("no section `{title}`"));
    let lines = rest.lines().map_while(|line| line.strip_prefix("///")).map(str::trim);
    format!("{}\n", lines.take_while(|line| !line.starts_with("# ")).collect::<Vec<_>>().join("\n").trim())
}

/// The name and comment of each field or list element in the block whose first line contains `opening`.
fn commented_items(path: &str, opening: &str) -> Vec<(String, String)> {
    let source = read(path);
    let lines = source.lines().skip_while(|line| !line.contains(opening)).skip(1);
    let (mut items, mut comment) = (Vec::new(), Vec::new());
    for line in lines.take_while(|line| line.starts_with(' ')).map(str::trim) {
        if line.starts_with("//") {
            comment.push(line.trim_start_matches('/').trim());
        } else if !line.starts_with('#') {
            let name = line.split([':', ',']).next().and_then(|start| start.split(' ').next_back()).unwrap();
            items.push((name.trim_matches('"').to_owned(), std::mem::take(&mut comment).join(" ")));
        }
    }
    assert!(!items.is_empty(), "{path} lacks `{opening}`");
    items
}

fn file_keys(path: &str, opening: &str) -> String {
    let row = |(field, comment): (String, String)| {
        assert!(!comment.is_empty(), "the field `{field}` in {path} needs a comment");
        [format!("`{}`", field.replace('_', "-")), comment]
    };
    table(["key", "meaning"], commented_items(path, opening).into_iter().map(row))
}

fn variables(delay: &Command) -> String {
    let others = [
        ("DELAY_JOBS", "Like `--jobs`, for delay tests. It can be at most 1,024."),
        (
            REPLAY_ENV,
            "Replays the trace at this path instead of searching. With `last`, each test replays its last saved failure.",
        ),
        (STOP_AT_ENV, "Like `--stop-at`, for the trace that `DELAY_REPLAY` names."),
        ("DELAY_RESUME", "With `1`, like `--resume`."),
        ("DELAY_BEYOND_BOUND", "`auto`, `warn`, `deny` or `off`, like the attribute's key `beyond_bound`."),
    ];
    let like_flags: Vec<_> =
        Overrides::VARIABLES.iter().filter(|it| others.iter().all(|(other, _)| other != *it)).collect();
    for variable in &like_flags {
        let long = variable.trim_start_matches("DELAY_").to_lowercase().replace('_', "-");
        assert!(
            test_flags(delay).any(|flag| flag.get_long() == Some(&long)),
            "{variable} needs a flag or a row of its own"
        );
    }
    let list = like_flags.iter().map(|variable| format!("`{variable}`")).collect::<Vec<_>>().join(", ");
    let first = [list, "Like the flag of the same name.".to_owned()];
    let others = others.into_iter().map(|(variable, comment)| [format!("`{variable}`"), comment.to_owned()]);
    table(["variable", "meaning"], [first].into_iter().chain(others))
}
