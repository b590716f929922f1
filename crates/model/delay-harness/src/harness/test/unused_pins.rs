//! Warns under `cargo test` of pins whose test was renamed or deleted. `cargo delay` sees all tests, and checks this itself.

use super::Run;
use delay_formats::{
    protocol::{TestRecord, parse_section},
    trace::{TestName, pin, source},
};
use std::{env, fs, path::Path, sync::LazyLock};

/// The tests in this executable. Reading it takes time, so the source is asked first.
static BUILT: LazyLock<Option<Vec<TestRecord>>> = LazyLock::new(|| {
    let executable = env::current_exe().and_then(fs::read).ok()?;
    Some(parse_section(&executable).into_iter().flatten().collect())
});

impl Run<'_, '_> {
    pub(super) fn warn_of_unused_pins(&self) {
        if self.emitter.is_heard() {
            return;
        }
        for entry in fs::read_dir(pin::directory(&self.manifest_dir)).into_iter().flatten().flatten() {
            if let Some(test) = self.missing_test(&entry.path()) {
                let path = self.shown(&entry.path());
                self.warn(format!(
                    "the pin {path} is unused: there is no test `{test}`\n  after a rename: cargo delay pin {path} --to NAME"
                ));
            }
        }
    }

    /// The test of a pin, if it is gone and may have become this one.
    fn missing_test(&self, path: &Path) -> Option<TestName> {
        let own = &self.name;
        let (stem, _) = path.file_name()?.to_str()?.strip_suffix(".snap")?.split_once('@')?;
        if !stem.starts_with(&own.krate) && !stem.ends_with(&own.path.replace("::", "__")) {
            return None;
        }
        let test = pin::load(path).ok()?.test;
        let code = fs::read_to_string(self.locate(&source::of(path)?)).unwrap_or_default();
        let is_related = test.krate == own.krate || test.path == own.path;
        let is_suspect = is_related && !source::mentions(&code, &test.path)
            || test.krate != own.krate && test.in_package(&own.package) == *own;
        let is_it = |built: &TestRecord| built.krate == test.krate && built.path == test.path;
        (is_suspect && !BUILT.as_ref()?.iter().any(is_it)).then_some(test)
    }
}
