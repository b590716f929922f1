//! `cargo delay show`: draws a saved trace. Nothing is built, and no workspace is needed.

use super::replay::found;
use crate::{
    build::workspace::Workspace,
    cli::{DiagramFormat, OutputArgs, ShowArgs, cargo::CargoArgs, screen::columns},
    exit::{code::Code, error::Error},
    report::{
        diagram::{Diagram, html, mermaid, text},
        saving::Saving,
        style::{COLUMNS, GOOD},
    },
};
use anstream::adapter::strip_str;
use delay_formats::trace::{notes::Notes, pin};
use std::{
    io::{ErrorKind, Write as _},
    path::{Path, PathBuf},
};

/// Draws the trace named on the command line.
pub(crate) fn show(arguments: &ShowArgs, output: &OutputArgs) -> Result<Code, Error> {
    let ShowArgs { trace, format, output: file } = arguments;
    let workspace = Workspace::load(&CargoArgs::default()).ok();
    let trace = found(trace, workspace.as_ref())?;
    let saved = pin::load(&trace)?;
    let directory = workspace.as_ref().map(|it| it.trace_directory(it.owner(&trace).unwrap_or(&saved.test.package)));
    let notes =
        trace.parent().into_iter().chain(directory.as_deref()).find_map(|directory| Notes::load(directory, &saved));
    if notes.is_none() && !output.quiet {
        let note = "note: for names, source lines and monitors, `cargo delay replay` this trace\n      first, on the code that it was recorded with";
        writeln!(anstream::stderr(), "{note}").map_err(Error::Output)?;
    }
    let diagram = Diagram::of(&saved, &notes.unwrap_or_else(|| Notes::bare(&saved)));
    let columns = columns(&console::Term::stdout()).unwrap_or(COLUMNS);
    let (drawn, default) = match format {
        DiagramFormat::Html => (html::draw(&diagram), Some(page_path(&trace, workspace.as_ref()))),
        DiagramFormat::Mermaid => (mermaid::draw(&diagram), None),
        DiagramFormat::Text => (text::draw(&diagram, columns), None),
    };
    let Some(file) = file.clone().or(default).filter(|file| file != Path::new("-")) else {
        return match anstream::stdout().write_all(drawn.as_bytes()) {
            // A pager that was left early is no error.
            Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(Error::Output(error)),
            _ => Ok(Code::Ok),
        };
    };
    if file.exists() && file.canonicalize().ok() == trace.canonicalize().ok() {
        return Err(Error::Usage(format!("{} is the trace itself: name another file", file.display())));
    }
    Saving::begin(&file)?.finish(&strip_str(&drawn).to_string())?;
    if !output.quiet {
        writeln!(anstream::stderr(), "{GOOD}{:>12}{GOOD:#} {}", "Wrote", file.display()).map_err(Error::Output)?;
    }
    Ok(Code::Ok)
}

/// In the target directory if there is one, so that the page of a pin is not committed with it.
fn page_path(trace: &Path, workspace: Option<&Workspace>) -> PathBuf {
    let beside = trace.with_added_extension("html");
    match (workspace, beside.file_name()) {
        (Some(workspace), Some(name)) => workspace.target_directory().join("delay").join(name),
        _ => beside,
    }
}
