//! Adds hooks to copies of web frameworks, so that their requests race without an edit, and to SQLite's bindings, loggers and tonic, for reports.
//!
//! Each copy gets a module `__delay` from `library_hooks/`. Without `--race-requests`, no hook adds a step. Unlike tokio's hooks,
//! these are optional: a version that they do not fit is compiled as it is, with a warning.

use super::{
    optimise,
    patch::{self, At, Hook},
};
use crate::build::wrapper::{NO_LINTS, is_local, value};
use delay_sim::wire::mix_bytes;
use delay_testkit::__private::{CALLER_SOURCE, LAYER_SOURCE};
use std::{
    env,
    ffi::OsString,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

pub(super) struct Library {
    name: &'static str,
    /// The major and minor version from which the hooks apply.
    oldest: (u32, u32),
    /// The parts of its module `__delay`.
    module: &'static [&'static str],
    hooks: &'static [Hook],
    /// What the user loses without the hooks.
    loss: &'static str,
}

const NO_RACES: &str = "`--race-requests` may miss the requests that do not go through a socket";

const NO_EVENTS: &str = "reports do not show its events";

/// The beginning of the module that both loggers share.
const EVENTS: [&str; 2] = ["pub(crate) mod events {", include_str!("library_hooks/events.rs")];
const TAKES_EVENT: &str = "if crate::__delay::tracing::takes(metadata, fields) { return; }";

/// The modules of `delay-testkit` expect each other at the root of their crate.
const TESTKIT_PATHS: Hook = ("lib.rs", At::End, "use __delay::{held, scenario, simulator};");

const LIBRARIES: &[Library] = &[
    Library {
        name: "axum",
        oldest: (0, 7),
        module: &[CALLER_SOURCE, LAYER_SOURCE, "mod axum {", include_str!("library_hooks/axum.rs"), "}"],
        hooks: &[
            TESTKIT_PATHS,
            (
                "routing/mod.rs",
                At::Before("self.call_with_state(req, ())"),
                r#"if crate::__delay::tell("gets request", "") { return self.__delay_call(req); } "#,
            ),
        ],
        loss: NO_RACES,
    },
    Library {
        name: "actix_web",
        oldest: (4, 0),
        module: &[CALLER_SOURCE, "pub(crate) mod actix {", include_str!("library_hooks/actix.rs"), "}"],
        hooks: &[
            TESTKIT_PATHS,
            ("app_service.rs", At::Before("> ServiceFactory<Request> for AppInit<"), ": crate::body::MessageBody"),
            ("app_service.rs", At::Before("AppInitService<T::Service, B>"), "crate::__delay::actix::Raced<"),
            ("app_service.rs", At::After("AppInitService<T::Service, B>"), ">"),
            (
                "app_service.rs",
                At::After("AppInitServiceState::new(rmap, config),\n            })"),
                ".map(crate::__delay::actix::Raced::new)",
            ),
            (
                "middleware/logger.rs",
                At::Body("MessageBody for StreamLog<B>"),
                "fn __delay_from(body: crate::body::BoxBody) -> Option<Self> { B::__delay_from(body).map(__delay_log) }",
            ),
            (
                "middleware/logger.rs",
                At::End,
                r#"fn __delay_log<B>(body: B) -> StreamLog<B> {
                    StreamLog { body, format: None, size: 0, time: OffsetDateTime::UNIX_EPOCH, log_target: "".into(),"#,
            ),
            ("middleware/logger.rs", At::EndIf("log_level:"), "log_level: log::Level::Info"),
            ("middleware/logger.rs", At::End, "} }"),
        ],
        loss: NO_RACES,
    },
    // A test expects a response with the type of body that its middleware has, so each type says how to make one.
    Library {
        name: "actix_http",
        oldest: (3, 0),
        module: &[],
        hooks: &[
            (
                "body/message_body.rs",
                At::Body("pub trait MessageBody"),
                "fn __delay_from(_: super::BoxBody) -> Option<Self> where Self: Sized { None }",
            ),
            (
                "body/boxed.rs",
                At::Body("MessageBody for BoxBody"),
                "fn __delay_from(body: Self) -> Option<Self> { Some(body) }",
            ),
            (
                "body/either.rs",
                At::Body("MessageBody for EitherBody<"),
                "fn __delay_from(body: super::BoxBody) -> Option<Self> { R::__delay_from(body).map(|body| Self::Right { body }) }",
            ),
            (
                "extensions.rs",
                At::End,
                "impl Extensions { pub fn __delay_is_empty(&self) -> bool { self.map.is_empty() } }",
            ),
        ],
        loss: NO_RACES,
    },
    Library {
        name: "tower",
        oldest: (0, 4),
        module: &[],
        hooks: &[(
            "util/mod.rs",
            At::Body("fn oneshot(self"),
            r#"if core::any::type_name::<Request>().starts_with("http::request::Request<") { crate::__delay::tell("oneshot", ""); }"#,
        )],
        loss: NO_RACES,
    },
    Library {
        name: "rocket",
        oldest: (0, 5),
        module: &[],
        hooks: &[(
            "local/asynchronous/request.rs",
            At::Body("async fn _dispatch("),
            r#"crate::__delay::tell("cannot race", &format!("local-client {} {}", self.request.method(), self.request.uri()));"#,
        )],
        loss: NO_RACES,
    },
    Library {
        name: "warp",
        oldest: (0, 3),
        module: &[],
        hooks: &[(
            "test.rs",
            At::Body("pub async fn reply<"),
            r#"crate::__delay::tell("cannot race", &format!("local-client {} {}", self.req.method(), self.req.uri()));"#,
        )],
        loss: NO_RACES,
    },
    Library {
        name: "poem",
        oldest: (2, 0),
        module: &[],
        hooks: &[(
            "test/request_builder.rs",
            At::Body("pub async fn send("),
            r#"crate::__delay::tell("cannot race", &format!("local-client {} {}", self.method, self.uri));"#,
        )],
        loss: NO_RACES,
    },
    Library {
        name: "libsqlite3_sys",
        oldest: (0, 24),
        module: &["pub(crate) mod sqlite {", include_str!("library_hooks/sqlite.rs"), "}"],
        hooks: &[("lib.rs", At::End, "pub use __delay::sqlite::{sqlite3_exec, sqlite3_step};")],
        loss: "reports do not show SQLite's statements",
    },
    Library {
        name: "log",
        oldest: (0, 4),
        module: &[EVENTS[0], EVENTS[1], "} pub(crate) mod log {", include_str!("library_hooks/log.rs"), "}"],
        hooks: &[
            (
                "lib.rs",
                At::Body("pub fn max_level()"),
                "if __delay::events::level_before(&MAX_LOG_LEVEL_FILTER) > 0 { return __delay::log::max_level(); }",
            ),
            (
                "lib.rs",
                At::Body("pub fn logger()"),
                "if __delay::events::level() > 0 { return &__delay::log::Recorder; }",
            ),
        ],
        loss: NO_EVENTS,
    },
    Library {
        name: "tracing_core",
        oldest: (0, 1),
        module: &[EVENTS[0], EVENTS[1], "} pub(crate) mod tracing {", include_str!("library_hooks/tracing.rs"), "}"],
        hooks: &[
            (
                "metadata.rs",
                At::Body("pub fn current() -> Self"),
                "if crate::__delay::events::level_before(&MAX_LEVEL) > 0 { return Self::TRACE; }",
            ),
            ("dispatcher.rs", At::Body("pub fn has_been_set()"), "crate::__delay::events::level_before(&EXISTS);"),
            (
                "callsite.rs",
                At::Body("pub fn interest(&'static self)"),
                "if crate::__delay::tracing::is_recorded(self.meta) { return Interest::always(); }",
            ),
            ("dispatcher.rs", At::Body("pub fn set_default("), r#"crate::__delay::tell("scopes subscriber", "");"#),
            ("event.rs", At::Body("pub fn dispatch("), TAKES_EVENT),
            ("event.rs", At::Body("pub fn child_of("), TAKES_EVENT),
        ],
        loss: NO_EVENTS,
    },
    Library {
        name: "tonic",
        oldest: (0, 5),
        module: &[],
        hooks: &[(
            "client/grpc.rs",
            At::Body("pub async fn streaming<"),
            r#"crate::__delay::tell("calls method", path.path());"#,
        )],
        loss: "reports do not name gRPC calls",
    },
];

/// The variables by which cargo notices that the hooks of a library have changed.
pub(super) fn variables() -> impl Iterator<Item = (String, String)> {
    LIBRARIES.iter().map(Library::variable)
}

/// The name and version of the package that cargo is compiling.
fn package() -> String {
    ["CARGO_PKG_NAME", "CARGO_PKG_VERSION"].map(|name| env::var(name).unwrap_or_default()).join("-")
}

impl Library {
    /// The library that a call of the compiler is for. A package whose own tests run is left as it is.
    pub(super) fn of(words: &[OsString]) -> Option<&'static Self> {
        let number = |part| env::var(format!("CARGO_PKG_VERSION_{part}")).ok()?.parse().ok();
        let (name, version) = (value(words, "--crate-name")?, (number("MAJOR")?, number("MINOR")?));
        LIBRARIES
            .iter()
            .find(|it| it.name == name && it.oldest <= version && env::var_os("CARGO_PRIMARY_PACKAGE").is_none())
    }

    fn all_hooks(&self) -> Vec<Hook> {
        let start = ["\nmod __delay {\n", include_str!("library_hooks/tell.rs")];
        let module = start.iter().chain(self.module).chain(&["}"]).map(|part| ("lib.rs", At::End, *part));
        module.chain(self.hooks.iter().copied()).collect()
    }

    pub(super) fn variable(&self) -> (String, String) {
        (format!("CARGO_DELAY_HOOKS_{}", self.name), mix_bytes(0, format!("{:?}", self.all_hooks())).to_string())
    }

    fn warn(&self, reason: &str) {
        eprintln!("warning: delay's hooks do not fit {}, so {}: {reason}", package(), self.loss);
    }

    /// Copies the sources with the hooks. Returns the original directory and the copy.
    pub(super) fn copy(&self, words: &[OsString], directory: &Path) -> Option<[PathBuf; 2]> {
        let original = words.iter().map(Path::new).find(|word| word.ends_with("src/lib.rs"))?.with_file_name("");
        let copy = directory.join("build/patched").join(package()).join("src");
        patch::apply(&original, &copy, &self.all_hooks()).inspect_err(|error| self.warn(&error.to_string())).ok()?;
        Some([original, copy])
    }

    /// Compiles the copy in place of the sources in `words`. If that fails, prints only a warning and returns false.
    pub(super) fn compile(&self, words: &[OsString], directories: &[PathBuf; 2]) -> io::Result<bool> {
        let output = optimise::run(with_copy(words, directories))?;
        if output.status.success() {
            io::stderr().write_all(&output.stderr)?;
        } else {
            self.warn(&optimise::first_error(&output));
        }
        Ok(output.status.success())
    }
}

/// A call of the compiler for the `copy` instead of the `original`.
pub(super) fn with_copy(words: &[OsString], [original, copy]: &[PathBuf; 2]) -> Vec<OsString> {
    let replaced = |word: &OsString| {
        if Path::new(word) == original.join("lib.rs") { copy.join("lib.rs").into() } else { word.clone() }
    };
    // A library that cargo finds by its path has lints, which the hooks could trigger.
    words.iter().map(replaced).chain(is_local(words).then(|| NO_LINTS.into())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::wire::LibraryHook;
    use std::{collections::BTreeSet, fs};

    #[test]
    fn the_hooks_tell_exactly_what_the_simulator_knows() {
        let code = LIBRARIES.iter().flat_map(Library::all_hooks).map(|(_, _, code)| code);
        let told = code.flat_map(|code| code.split("tell(\"").skip(1)).filter_map(|rest| rest.split('"').next());
        let known: BTreeSet<String> = LibraryHook::ALL.iter().map(ToString::to_string).collect();
        assert_eq!(told.map(str::to_owned).collect::<BTreeSet<_>>(), known);
    }

    #[test]
    fn a_version_that_the_hooks_do_not_fit_is_no_error() {
        let (directory, warp) = (tempfile::tempdir().unwrap(), LIBRARIES.iter().find(|it| it.name == "warp").unwrap());
        let sources = directory.path().join("src");
        let words = ["rustc".into(), "--crate-type=lib".into(), "--edition=2021".into(), sources.join("lib.rs").into()];
        fs::create_dir(&sources).unwrap();
        fs::write(sources.join("lib.rs"), "mod test;").unwrap();
        assert_eq!(warp.copy(&words, directory.path()), None);
        fs::write(sources.join("test.rs"), "pub async fn reply<F>() {}").unwrap();
        assert!(!warp.compile(&words, &warp.copy(&words, directory.path()).unwrap()).unwrap());
    }
}
