//! Builds the test binaries with `cargo test --no-run`, and finds the directory and environment that each binary needs to run.
//! Start with this file, which calls cargo. `wrapper.rs` and `instrument.rs` are the parts of the build that both engines share.
//!
//! Invariant: a test process started from here finds the same directory, variables and libraries as under `cargo test`.

pub(crate) mod binary;
pub(crate) mod cache;
pub(crate) mod cargo_config;
mod cargo_env;
pub(crate) mod instrument;
pub(crate) mod kind;
pub(crate) mod proof;
pub(crate) mod toolchain;
pub(crate) mod workspace;
pub(crate) mod wrapped;
pub(crate) mod wrapper;

use crate::{
    build::{
        binary::TestBinary,
        workspace::{Workspace, cargo},
    },
    cli::{OutputArgs, cargo::CargoArgs, screen::columns},
    exit::error::Error,
};
use cargo_metadata::{
    Artifact, Message, Package, TargetKind,
    camino::{Utf8Path, Utf8PathBuf},
};
use std::{
    cell::OnceCell,
    collections::BTreeMap,
    env,
    ffi::{OsStr, OsString},
    io::BufReader,
    path::Path,
    process::{Command, Stdio},
};

/// The variable in which the loader looks for libraries.
const LIBRARY_PATH: &str = if cfg!(windows) {
    "PATH"
} else if cfg!(target_vendor = "apple") {
    "DYLD_FALLBACK_LIBRARY_PATH"
} else {
    "LD_LIBRARY_PATH"
};

/// How much insta prints.
pub(crate) const INSTA_OUTPUT: &str = "INSTA_OUTPUT";

/// The call of cargo that builds tests.
pub(crate) fn command(packages: &[OsString], arguments: &CargoArgs, output: &OutputArgs) -> Command {
    let mut command = Command::new(cargo());
    command.args(["test", "--no-run", "--message-format=json-render-diagnostics"]);
    // `cargo run` sets these for this program. Some build scripts watch them, and would run again.
    let is_ours = |name: &str| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
    for (name, _) in env::vars_os().filter(|(name, _)| name.to_str().is_some_and(is_ours)) {
        command.env_remove(name);
    }
    command.args(["--color", output.color.as_str()]);
    if output.quiet {
        command.arg("--quiet");
    }
    command.args(packages).args(arguments.build_words());
    command
}

/// The call of `cargo build` that has the options and the environment of a [`command`].
pub(crate) fn as_build(tests: &Command) -> Command {
    let mut command = Command::new(tests.get_program());
    command.arg("build").args(tests.get_args().skip_while(|word| *word != "--no-run").skip(1));
    for (name, value) in tests.get_envs() {
        match value {
            Some(value) => command.env(name, value),
            None => command.env_remove(name),
        };
    }
    command
}

/// A call of cargo for a `package` that the command has written. Beside the user's configuration and `options`, the package keeps
/// its own `target` directory and lockfile, and its warnings are no errors.
pub(crate) fn own_command(verb: &str, package: &Path, options: Vec<OsString>) -> Command {
    let mut command = Command::new(cargo());
    command.args([verb, "--quiet", "--manifest-path"]).arg(package.join("Cargo.toml")).args(options);
    for (key, name) in [("build.build-dir", "target"), ("resolver.lockfile-path", "Cargo.lock")] {
        // A JSON string is a TOML string too.
        command.arg(format!("--config={key}={}", serde_json::Value::from(package.join(name).to_string_lossy())));
    }
    command.arg("--config=build.warnings='warn'").env("CARGO_TARGET_DIR", package.join("target"));
    command
}

/// The test binaries of the packages that are wanted.
pub(crate) fn binaries(
    workspace: &Workspace,
    products: &Products,
    arguments: &CargoArgs,
    is_wanted: impl Fn(&Package) -> bool,
) -> Vec<TestBinary> {
    let mut binaries = Vec::new();
    let (for_target, for_host) = (OnceCell::new(), OnceCell::new());
    for artifact in &products.tests {
        // Only members are tested, and the metadata has all members.
        if let Some(package) = workspace.package(&artifact.package_id)
            && is_wanted(package)
        {
            let is_for_host = artifact.target.is_proc_macro();
            let std_directory = if is_for_host { &for_host } else { &for_target }
                .get_or_init(|| workspace.config.std_directory(is_for_host));
            binaries.extend(test_binary(artifact, package, workspace, products, std_directory.as_deref()));
        }
    }
    for binary in &mut binaries {
        binary.variables.push((delay_formats::protocol::BUILD_ENV.to_owned(), arguments.to_repeat().into()));
    }
    binaries.sort_by(|a, b| a.id.cmp(&b.id));
    binaries
}

/// What cargo says it made.
#[derive(Debug, Default)]
pub(crate) struct Products {
    /// Each library by its name, and whether it was up to date.
    pub(crate) libraries: BTreeMap<String, bool>,
    tests: Vec<Artifact>,
    /// Package and path of each program, for `CARGO_BIN_EXE_*`.
    pub(crate) programs: Vec<Artifact>,
    /// The examples that were built as programs, and not as tests.
    pub(crate) examples: Vec<Artifact>,
    /// Of packages with a build script: its variables, and `OUT_DIR`.
    script_variables: BTreeMap<String, Vec<(String, OsString)>>,
    /// Directories of native and dynamic libraries.
    library_directories: Vec<Utf8PathBuf>,
}

/// Runs a [`command`].
pub(crate) fn run_cargo(mut command: Command) -> Result<Products, Error> {
    let failed = |error| Error::Process { program: "cargo test --no-run".to_owned(), error };
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().map_err(failed)?;
    let stdout = child.stdout.take().expect("stdout is piped");
    let mut products = Products::default();
    for message in Message::parse_stream(BufReader::new(stdout)) {
        products.add(message.map_err(failed)?);
    }
    let status = child.wait().map_err(failed)?;
    if status.success() { Ok(products) } else { Err(Error::BuildFailed) }
}

impl Products {
    fn add(&mut self, message: Message) {
        match message {
            Message::CompilerArtifact(artifact) if artifact.executable.is_some() => {
                if artifact.profile.test {
                    self.tests.push(artifact);
                } else if artifact.target.kind.contains(&TargetKind::Bin) {
                    self.programs.push(artifact);
                } else if artifact.target.is_example() {
                    self.examples.push(artifact);
                }
            }
            Message::CompilerArtifact(artifact) => {
                // Cargo keeps each library in a directory of its own.
                if artifact.target.kind.contains(&TargetKind::DyLib) {
                    self.library_directories
                        .extend(artifact.filenames.iter().filter_map(|file| Some(file.parent()?.to_owned())));
                }
                self.libraries.insert(artifact.target.name, artifact.fresh);
            }
            Message::BuildScriptExecuted(script) => {
                let paths = script.linked_paths.iter().map(|path| strip_kind(path).to_owned());
                self.library_directories.extend(paths);
                let mut variables: Vec<(String, OsString)> =
                    script.env.into_iter().map(|(name, value)| (name, value.into())).collect();
                variables.push(("OUT_DIR".to_owned(), script.out_dir.into()));
                self.script_variables.insert(script.package_id.repr, variables);
            }
            // The enum is cargo's and open; the rest of it is for people who build.
            _ => {}
        }
    }
}

/// A search path as build scripts print it is a directory, or `kind=directory`.
fn strip_kind(path: &Utf8Path) -> &Utf8Path {
    let text = path.as_str();
    match text.split_once('=') {
        Some(("native" | "dependency" | "crate" | "framework" | "all", directory)) => Utf8Path::new(directory),
        _ => path,
    }
}

fn test_binary(
    artifact: &Artifact,
    package: &Package,
    workspace: &Workspace,
    products: &Products,
    std_directory: Option<&Utf8Path>,
) -> Option<TestBinary> {
    let path = artifact.executable.clone()?;
    let directory = package.manifest_path.parent()?.to_owned();
    let mut variables = package_variables(package, &directory);
    let config = workspace.config.clone();
    variables.push(("INSTA_WORKSPACE_ROOT".to_owned(), workspace.root().into()));
    if config.variable(INSTA_OUTPUT).is_none() {
        // A pinned trace that differs is told by the test; insta's picture of it would be the same once more.
        variables.push((INSTA_OUTPUT.to_owned(), "none".into()));
    }
    variables.extend(columns(&console::Term::stderr()).map(|width| ("COLUMNS".to_owned(), width.to_string().into())));
    for program in products.programs.iter().filter(|program| program.package_id == package.id) {
        let path = program.executable.as_ref().map_or_default(OsString::from);
        variables.push((format!("CARGO_BIN_EXE_{}", program.target.name), path));
    }
    variables.extend(products.script_variables.get(&package.id.repr).cloned().unwrap_or_default());
    variables.push((LIBRARY_PATH.to_owned(), library_path(&path, &products.library_directories, std_directory)));
    variables.push(("CARGO".to_owned(), cargo_path()));
    let id = binary_id(&package.name, &artifact.target.name, &artifact.target.kind);
    Some(TestBinary { id, path, package: package.name.to_string(), config, directory, variables })
}

/// nextest's name for a binary, the same in its output and in ours.
pub(crate) fn binary_id(package: &str, target: &str, kinds: &[TargetKind]) -> String {
    let is_any = |wanted: &[TargetKind]| kinds.iter().any(|kind| wanted.contains(kind));
    if is_any(&[TargetKind::Test]) {
        format!("{package}::{target}")
    } else if is_any(&[TargetKind::Bin]) {
        format!("{package}::bin/{target}")
    } else if is_any(&[TargetKind::Example]) {
        format!("{package}::example/{target}")
    } else if is_any(&[TargetKind::Bench]) {
        format!("{package}::bench/{target}")
    } else {
        package.to_owned()
    }
}

/// The variables cargo sets for every process of a package.
fn package_variables(package: &Package, directory: &Utf8Path) -> Vec<(String, OsString)> {
    let version = &package.version;
    let optional = |text: &Option<String>| text.clone().unwrap_or_default();
    let path = |path: &Option<Utf8PathBuf>| path.as_ref().map_or_default(ToString::to_string);
    let values: [(&str, String); 17] = [
        ("CARGO_MANIFEST_DIR", directory.to_string()),
        ("CARGO_MANIFEST_PATH", package.manifest_path.to_string()),
        ("CARGO_MANIFEST_LINKS", optional(&package.links)),
        ("CARGO_PKG_NAME", package.name.to_string()),
        ("CARGO_PKG_VERSION", version.to_string()),
        ("CARGO_PKG_VERSION_MAJOR", version.major.to_string()),
        ("CARGO_PKG_VERSION_MINOR", version.minor.to_string()),
        ("CARGO_PKG_VERSION_PATCH", version.patch.to_string()),
        ("CARGO_PKG_VERSION_PRE", version.pre.to_string()),
        ("CARGO_PKG_AUTHORS", package.authors.join(":")),
        ("CARGO_PKG_DESCRIPTION", optional(&package.description)),
        ("CARGO_PKG_HOMEPAGE", optional(&package.homepage)),
        ("CARGO_PKG_REPOSITORY", optional(&package.repository)),
        ("CARGO_PKG_LICENSE", optional(&package.license)),
        ("CARGO_PKG_LICENSE_FILE", path(&package.license_file)),
        ("CARGO_PKG_README", path(&package.readme)),
        ("CARGO_PKG_RUST_VERSION", package.rust_version.as_ref().map_or_default(ToString::to_string)),
    ];
    values.into_iter().map(|(name, value)| (name.to_owned(), value.into())).collect()
}

/// Returns the path of cargo, which a test expects in `CARGO`. If the user has started `cargo-delay` directly, we have not inherited
/// that variable, and look for cargo in `PATH`.
fn cargo_path() -> OsString {
    let (name, directories) = (cargo(), env::var_os("PATH").unwrap_or_default());
    let file = format!("cargo{}", env::consts::EXE_SUFFIX);
    let found = env::split_paths(&directories).map(|directory| directory.join(&file)).find(|path| path.is_file());
    found.filter(|_| name == "cargo").map_or(name, Into::into)
}

/// Returns the search path for the dynamic libraries of the test binary at `path`, such as `LD_LIBRARY_PATH`, as cargo would set it.
///
/// `built` has the library directories of build scripts and dependencies. Like cargo, we skip those outside the directory of the
/// profile, such as `target/debug`, because they may hold stubs that are meant only for the linker.
fn library_path(path: &Utf8Path, built: &[Utf8PathBuf], std_directory: Option<&Utf8Path>) -> OsString {
    // A test binary is in PROFILE/build/PACKAGE/HASH/out.
    let profile = path.ancestors().nth(5);
    let built =
        built.iter().map(Utf8PathBuf::as_path).filter(|it| profile.is_some_and(|profile| it.starts_with(profile)));
    let directories = built.chain(profile).chain(std_directory);
    let inherited = env::var_os(LIBRARY_PATH).unwrap_or_default();
    // An empty entry would stand for the current directory.
    let all = directories.map(Into::into).chain(env::split_paths(&inherited).filter(|_| !inherited.is_empty()));
    env::join_paths(all).unwrap_or_else(|_| OsStr::new(&inherited).to_owned())
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// A binary that is never started.
    pub(crate) fn binary(id: &str) -> TestBinary {
        let package = id.split("::").next().unwrap_or_default().to_owned();
        TestBinary { id: id.to_owned(), package, ..TestBinary::default() }
    }

    #[cfg(unix)]
    impl TestBinary {
        /// Gives a made-up binary a place.
        pub(crate) fn place(&mut self, path: &str, directory: &str) {
            self.path = path.into();
            self.directory = directory.into();
        }
    }

    #[test]
    fn binaries_are_named_as_nextest_names_them() {
        assert_eq!(binary_id("p", "p", &[TargetKind::Lib]), "p");
        assert_eq!(binary_id("p", "m", &[TargetKind::ProcMacro]), "p");
        assert_eq!(binary_id("p", "ring", &[TargetKind::Test]), "p::ring");
        assert_eq!(binary_id("p", "tool", &[TargetKind::Bin]), "p::bin/tool");
        assert_eq!(binary_id("p", "demo", &[TargetKind::Example]), "p::example/demo");
    }

    #[test]
    fn the_library_path_is_that_of_cargo() {
        let linked = ["/opt/stubs", "/t/debug/build/ring/2/out", "/t/other"].map(Utf8PathBuf::from);
        let path = library_path("/t/debug/build/ring/1/out/ring-1".into(), &linked, Some("/std".into()));
        let all: Vec<_> = env::split_paths(&path).take(3).collect();
        assert_eq!(all, ["/t/debug/build/ring/2/out", "/t/debug", "/std"].map(std::path::PathBuf::from));
        let inherited = env::var_os(LIBRARY_PATH).filter(|it| !it.is_empty());
        assert_eq!(env::split_paths(&path).count(), 3 + inherited.map_or(0, |it| env::split_paths(&it).count()));
        assert_eq!(strip_kind(Utf8Path::new("native=/a=b")), "/a=b");
        assert_eq!(strip_kind(Utf8Path::new("/a=b")), "/a=b");
    }
}
