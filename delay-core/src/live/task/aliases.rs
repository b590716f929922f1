//! The names that reports give to tasks and objects: after the function or the place that made them.
//!
//! These names change when the program is edited, so traces never hold them.

use crate::{
    ids::{Object, Process},
    live::task::event::Subject,
};
use delay_formats::{
    site::{Site, is_our_crate, is_users},
    trace::notes::MonitorState,
};
use std::{cell::Cell, collections::BTreeMap, path::Path};

/// The names of one narrated execution.
#[derive(Debug, Default)]
pub(crate) struct Aliases {
    pub(crate) processes: BTreeMap<Process, String>,
    pub(crate) objects: BTreeMap<Object, String>,
    /// What the text of the event being recorded has named.
    pub(crate) mentioned: Cell<Subject>,
    /// Where a task awaits the handle that was created at a site.
    pub(crate) awaited: BTreeMap<(Process, Site), Site>,
    /// The user's `await`s that are being polled, innermost last.
    pub(crate) awaits: Vec<(Process, Site)>,
    pub(crate) monitors: Vec<MonitorState>,
    uses: BTreeMap<String, u32>,
}

impl Aliases {
    /// `future` is the type name of what the process runs.
    pub(crate) fn add_process(&mut self, process: Process, given: Option<&str>, future: &str, site: Site) {
        let derived = || function(future).map(|name| format!("{name}()")).or_else(|| at("task", site));
        if let Some(name) = given.map(str::to_owned).or_else(derived) {
            let name = self.unique(name);
            self.processes.insert(process, name);
        }
    }

    pub(crate) fn add_object(&mut self, object: Object, kind: &str, site: Site) {
        if let Some(name) = at(kind, site) {
            let name = self.unique(name);
            self.objects.insert(object, name);
        }
    }

    fn unique(&mut self, name: String) -> String {
        let uses = self.uses.entry(name.clone()).or_default();
        *uses += 1;
        if *uses == 1 { name } else { format!("{name}#{uses}") }
    }
}

fn at(kind: &str, site: Site) -> Option<String> {
    let path = Path::new(site.file());
    let file = if path.ends_with("mod.rs") { path.parent()? } else { path }.file_name()?;
    is_users(site).then(|| format!("{kind}@{}:{}", file.display(), site.line()))
}

/// The function that returns a future of this type. Type names have no stable form, so anything unexpected gives `None`.
fn function(future: &str) -> Option<String> {
    let path =
        future.strip_suffix("::{{closure}}").filter(|path| !path.split("::").next().is_some_and(is_our_crate))?;
    let mut depth = 0;
    let mut path = path.replace("->", "");
    path.retain(|c| {
        depth += i32::from(c == '<') - i32::from(c == '>');
        depth == 0 && c != '>'
    });
    let mut segments = path.rsplit("::");
    let name = segments.next().filter(|name| !name.starts_with('{'))?;
    let owner = segments.next().filter(|owner| owner.starts_with(char::is_uppercase));
    Some(owner.map_or_else(|| name.to_owned(), |owner| format!("{owner}::{name}")))
}
