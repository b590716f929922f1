//! What can stop the command: bad input and a bad environment, with a text that says what, where and what to do.
//!
//! Invariant: a failing test is no error; it is an outcome and stands in `run/outcome.rs`.

use crate::exit::code::Code;
use cargo_metadata::camino::Utf8PathBuf;
use delay_formats::{protocol::RecordError, trace::pin::PinError};
use std::{fmt, io, path::PathBuf};

/// A reason to stop.
#[derive(Debug)]
pub(crate) enum Error {
    /// The command line parses but makes no sense.
    Usage(String),
    /// `cargo metadata` failed.
    Metadata(cargo_metadata::Error),
    /// cargo's configuration cannot be read.
    Config(cargo_config2::Error),
    /// A program could not be started or talked to.
    Process { program: String, error: io::Error },
    /// cargo has said why.
    BuildFailed,
    /// A test binary cannot be read.
    Binary { path: Utf8PathBuf, error: io::Error },
    /// A test binary holds a record of another version.
    Record { path: Utf8PathBuf, error: RecordError },
    /// A test binary does not list its tests.
    List { path: Utf8PathBuf, why: String },
    /// A binary that was built for the simulator cannot be explored.
    Hooks { binary: String, why: String },
    /// The proof of the toolchain has failed.
    Toolchain(String),
    /// Nothing to run.
    NoTests(String),
    /// A file or directory of ours cannot be used.
    File { path: PathBuf, error: io::Error },
    /// A trace cannot be read or written.
    Trace(PinError),
    /// A trace fits no test or several, or its test refuses it.
    TraceTest(String),
    /// A report cannot be read, or does not fit the others.
    Report(ReportError),
    /// A person stopped the command before it had a result.
    Interrupted,
    /// Standard output or error cannot be written.
    Output(io::Error),
}

/// A report that cannot be read, or does not fit the others.
#[derive(Debug)]
pub(crate) struct ReportError(pub(crate) String);

impl fmt::Display for ReportError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for ReportError {}

impl Error {
    /// The exit code that stands for it.
    pub(crate) fn code(&self) -> Code {
        match self {
            Self::Usage(_) => Code::Usage,
            Self::Metadata(_) => Code::MetadataFailed,
            Self::BuildFailed => Code::BuildFailed,
            Self::Binary { path: _, error: _ }
            | Self::Record { path: _, error: _ }
            | Self::Hooks { binary: _, why: _ }
            | Self::Toolchain(_)
            | Self::List { path: _, why: _ } => Code::ListFailed,
            Self::NoTests(_) => Code::NoTests,
            Self::Process { program: _, error: _ }
            | Self::Config(_)
            | Self::File { path: _, error: _ }
            | Self::Trace(_)
            | Self::TraceTest(_)
            | Self::Report(_) => Code::Setup,
            Self::Interrupted => Code::TestFailed,
            Self::Output(_) => Code::OutputFailed,
        }
    }

    /// What to say about it; `None` if somebody else has said it already.
    pub(crate) fn text(&self) -> Option<String> {
        match self {
            Self::BuildFailed => None,
            other => Some(other.to_string()),
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Usage(text) | Self::NoTests(text) | Self::TraceTest(text) | Self::Toolchain(text) => {
                f.write_str(text)
            }
            Self::Metadata(cargo_metadata::Error::CargoMetadata { stderr }) => {
                write!(f, "cargo metadata failed\n{}", stderr.trim_end())
            }
            Self::Metadata(error) => write!(f, "cargo metadata failed: {error}"),
            Self::Process { program, error } => write!(f, "cannot run {program}: {error}"),
            Self::Config(error) => {
                write!(f, "cannot read cargo's configuration: {error}")?;
                std::error::Error::source(error).map_or(Ok(()), |cause| write!(f, ": {cause}"))
            }
            Self::BuildFailed => f.write_str("the build failed"),
            Self::Binary { path, error } => write!(f, "cannot read the test binary {path}: {error}"),
            Self::Record { path, error } => write!(f, "in the test binary {path}: {error}"),
            Self::List { path, why } => write!(f, "cannot list the tests of {path}: {why}"),
            Self::Hooks { binary, why } => write!(f, "the tests of {binary} cannot be explored: {why}"),
            Self::File { path, error } => write!(f, "cannot use {}: {error}", path.display()),
            Self::Trace(error) => error.fmt(f),
            Self::Report(error) => error.fmt(f),
            Self::Interrupted => f.write_str("stopped"),
            Self::Output(error) => write!(f, "cannot write the output: {error}"),
        }
    }
}

impl std::error::Error for Error {}

impl From<PinError> for Error {
    fn from(error: PinError) -> Self {
        Self::Trace(error)
    }
}

impl From<ReportError> for Error {
    fn from(error: ReportError) -> Self {
        Self::Report(error)
    }
}
