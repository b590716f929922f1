//! How a report writes places in the code.

use crate::replay::story::Story;
use delay_core::live::event::Event;
use delay_formats::event;
use std::{collections::BTreeMap, ffi::OsStr, path::Path};

/// Shortens the places in one source file. By default it changes nothing.
#[derive(Clone, Debug, Default)]
pub(super) struct Places {
    file: Option<&'static str>,
}

impl Places {
    /// Leaves out the file that most events are in, if even its name alone takes more than a quarter of each line.
    pub(super) fn brief(story: &Story, columns: usize) -> Self {
        let mut events = BTreeMap::<&str, usize>::new();
        for site in story.events.iter().filter_map(Event::user_site) {
            *events.entry(site.file()).or_default() += 1;
        }
        let is_unique = |file: &&str| events.keys().all(|other| other == file || !other.ends_with(name(file)));
        let commonest = events.iter().max_by_key(|(_, count)| **count).map(|(file, _)| *file);
        Self { file: commonest.filter(|file| name(file).len() > columns / 4).filter(is_unique) }
    }

    /// The text with `line 7` for each place in that file.
    pub(super) fn shorten(&self, text: &str) -> String {
        let Some(file) = self.file else { return text.to_owned() };
        let forms = [file, short(file), name(file)];
        forms.into_iter().fold(text.to_owned(), |text, form| text.replace(&format!("{form}:"), "line "))
    }

    /// Shortens the places in all parts of an event. The names of tasks and objects can contain places too.
    pub(super) fn shorten_event(&self, mut event: event::Event) -> event::Event {
        let event::Action { value, object, peer, remark, .. } = &mut event.action;
        for text in [&mut event.process, value, object, peer, remark].into_iter().chain(&mut event.place) {
            *text = self.shorten(text);
        }
        event
    }

    /// Says which file that is.
    pub(super) fn legend(&self) -> Option<String> {
        self.file.map(|file| format!("lines are in {}", short(file)))
    }
}

fn name(file: &str) -> &str {
    file.rsplit(['/', '\\']).next().unwrap_or(file)
}

/// A place from the directory of its crate, if that is outside the workspace.
pub(super) fn short(place: &str) -> &str {
    dependency(place).and_then(|name| place.rfind(&format!("{}/src/", name.display()))).map_or(place, |at| &place[at..])
}

/// Whether an event has a place in the user's workspace.
pub(super) fn is_own(event: &Event) -> bool {
    event.user_site().is_some_and(|site| dependency(site.file()).is_none())
}

/// The directory of the crate that holds a file, unless it is in the workspace: cargo gives those relative paths.
pub(super) fn dependency(file: &str) -> Option<&OsStr> {
    let sources =
        Path::new(file).ancestors().find(|directory| directory.is_absolute() && directory.ends_with("src"))?;
    sources.parent()?.file_name()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_path_of_a_dependency_begins_with_its_crate() {
        assert_eq!(short("src/a.rs:3"), "src/a.rs:3");
        assert!(cfg!(windows) || short("/registry/src/index/tower-0.5.2/src/a.rs:3") == "tower-0.5.2/src/a.rs:3");
    }

    #[test]
    fn only_the_places_of_one_file_lose_its_name() {
        let text = "reads mpsc@lease.rs:4, at tests/lease.rs:9 or at src/lib.rs:2";
        let shortened = Places { file: Some("tests/lease.rs") }.shorten(text);
        assert_eq!(shortened, "reads mpsc@line 4, at line 9 or at src/lib.rs:2");
        assert_eq!(Places::default().shorten(text), text);
    }
}
