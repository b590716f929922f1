//! Any one or two files are merged, checked and reported without a panic. A zero byte separates the files.

#![no_main]

use delay_api::{monitor::{self, Monitor}, record::{Extent, Observer, Vocabulary, check}};
use serde_json::Value;
use tempfile::NamedTempFile;

/// Objects to every event, so that times and earlier events are formatted too.
#[derive(Hash)]
struct Objector;

impl Monitor for Objector {
    type Event = Value;

    fn on(&mut self, event: &Value) -> Result<(), String> {
        Err(event.to_string())
    }
}

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let files = bytes.splitn(2, |byte| *byte == 0).map(|part| {
        let mut file = NamedTempFile::new().unwrap();
        std::io::Write::write_all(&mut file, part).unwrap();
        file
    });
    let vocabulary = Vocabulary::new().event::<Value>("progress").messages::<Option<Value>>("commit");
    let observer = Observer::new(vocabulary, || {
        monitor::register(Objector);
    });
    let report = match check(files, observer, Extent::Whole) {
        Ok(checked) => checked.to_string(),
        Err(error) => error.to_string(),
    };
    assert!(!report.is_empty());
});
