//! Optimises a crate in which tests spend their time, and keeps the stack at each step as it is without optimisation.
//!
//! The simulator knows a step by the functions on its stack, and traces name those functions. So a first call of rustc writes the
//! crate's unoptimised IR, whose call graph shows which functions can lead to a step. The second call inlines only the others.
//!
//! Optimising takes about three times as long as a plain build. So it is done only for the *hot* crates, which a test has asked for
//! (`explore/profile.rs`). Each of those has an empty file in one directory, where later builds find it too.
//!
//! Nearly every service hashes a password or compresses something, and would have to be built twice for that. So a dependency that
//! only computes is hot from the first build on.

use crate::build::{instrument, wrapper};
use delay_binaries::code_map::demangle;
use serde::Deserialize;
use std::{
    collections::{BTreeSet, HashMap, HashSet},
    ffi::OsString,
    fs::{self, File},
    io::{self, BufRead, BufReader, Write as _},
    path::Path,
    process::{Command, Output},
};

/// The passes for one function. As in the model's pipeline, none of them duplicates or merges calls.
const LOOP_PASSES: &str = "correlated-propagation,loop-mssa(licm),gvn,sccp,loop(indvars,loop-idiom,loop-deletion),adce";

/// The beginnings of the names of functions outside a crate that lead to no step.
const PURE_FUNCTIONS: [&str; 8] = ["llvm.", "core::", "alloc::", "__rust", "memcmp", "bcmp", "memchr", "strlen"];

/// The value of a hot crate's [`variable`].
pub(super) const HOT: &str = "1";

/// Is set for cargo if `krate` is hot. Cargo builds the crate again when this changes.
pub(super) fn variable(krate: &str) -> String {
    format!("CARGO_DELAY_OPTIMISE_{krate}")
}

/// The directory with a file for each hot crate.
const LIST: &str = "build/hot-crates";

pub(super) fn listed(directory: &Path) -> BTreeSet<String> {
    let entries = fs::read_dir(directory.join(LIST)).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().into_string().ok()).collect()
}

pub(super) fn add_to_list(directory: &Path, krate: &str) -> io::Result<()> {
    fs::create_dir_all(directory.join(LIST)).and_then(|()| fs::write(directory.join(LIST).join(krate), ""))
}

/// Whether a package's `manifest` shows that it only computes: by its categories on crates.io, and because it wraps no C library.
pub(super) fn only_computes(manifest: &str) -> bool {
    #[derive(Deserialize)]
    struct Manifest {
        package: Package,
    }
    #[derive(Deserialize)]
    struct Package {
        categories: Vec<String>,
        links: Option<String>,
    }
    let Ok(Manifest { package: Package { categories, links: None } }) = toml::from_str(manifest) else { return false };
    let has = |wanted: &str| categories.iter().any(|category| category == wanted);
    (has("cryptography") || has("compression")) && !has("network-programming") && !has("asynchronous")
}

/// The name in the first `@name` of `text`. There is none if a local value comes first, as in an indirect call.
fn global_name(text: &str) -> Option<&str> {
    let name = text[text.find(['@', '%'])?..].strip_prefix('@')?;
    name.strip_prefix('"').map_or_else(|| name.split('(').next(), |quoted| quoted.split('"').next())
}

/// The functions in LLVM's textual `ir` that can lead to a step: to an indirect call, or to a call of another crate or of libc.
/// Atomic operations are such calls already. Leaves out the functions that are inlined without optimisation too.
fn stepping_functions(ir: impl BufRead) -> io::Result<Vec<String>> {
    /// Stands for the target of every indirect call.
    const UNKNOWN: &str = "";
    let (mut callers, mut is_always_inlined) = (HashMap::<String, Vec<String>>::new(), HashMap::new());
    let (mut function, mut has_inline_always) = (String::new(), false);
    for line in ir.lines() {
        let line = line?;
        let mut instruction =
            line.split_once(" = ").filter(|_| line.starts_with("  %")).map_or(&*line, |(_, it)| it).trim_start();
        instruction =
            ["tail ", "musttail ", "notail "].iter().fold(instruction, |it, word| it.trim_start_matches(word));
        if let Some(header) = line.strip_prefix("define ") {
            header.find('@').and_then(|at| global_name(&header[at..])).unwrap_or_default().clone_into(&mut function);
            is_always_inlined.insert(function.clone(), has_inline_always);
        } else if ["call ", "invoke ", "callbr "].iter().any(|word| instruction.starts_with(word)) {
            callers.entry(global_name(instruction).unwrap_or(UNKNOWN).to_owned()).or_default().push(function.clone());
        }
        has_inline_always = line.starts_with("; Function Attrs:") && line.contains(" alwaysinline");
    }
    let is_pure =
        |name: &str| PURE_FUNCTIONS.iter().any(|start| demangle(name).trim_start_matches('<').starts_with(start));
    let mut open: Vec<&String> =
        callers.keys().filter(|name| !is_always_inlined.contains_key(*name) && !is_pure(name)).collect();
    let mut stepping = HashSet::new();
    while let Some(callee) = open.pop() {
        open.extend(callers.get(callee).into_iter().flatten().filter(|caller| stepping.insert(*caller)));
    }
    Ok(stepping.into_iter().filter(|name| !is_always_inlined[*name]).cloned().collect())
}

pub(super) fn run(words: impl IntoIterator<Item = OsString>) -> io::Result<Output> {
    let mut words = words.into_iter();
    Command::new(words.next().ok_or(io::ErrorKind::InvalidInput)?).args(words).output()
}

/// Compiles a crate with optimisation. `words` are its call of rustc without any of the simulator's `flags`.
///
/// If this compiler cannot do that, prints nothing and returns a warning for the user. The caller then compiles the crate as usual.
pub(super) fn compile(words: &[OsString], flags: &[String]) -> io::Result<Result<(), String>> {
    let scratch = tempfile::tempdir()?;
    let (ir, attributes) = (scratch.path().join("crate.ll"), scratch.path().join("attributes.csv"));
    let with = |pass: &str, more: Vec<String>| {
        // rustc inlines functions itself, before LLVM sees them, unless the build is incremental.
        let own = [format!("-Cincremental={}", scratch.path().join(pass).display()), "-Ccodegen-units=1".to_owned()];
        let all =
            instrument::OPTIMISED.into_iter().map(str::to_owned).chain(own).chain(more).chain(flags.iter().cloned());
        all.map(OsString::from)
    };
    let without_outputs = words.iter().filter(|word| !word.to_string_lossy().starts_with("--emit=")).cloned();
    let only_ir = with("first", vec![format!("--emit=llvm-ir={}", ir.display())]).chain(["-Cdebuginfo=0".into()]);
    let first = run(without_outputs.chain(only_ir))?;
    if !first.status.success() {
        return Ok(Err(fallback_warning(words, &first)));
    }
    let stepping = stepping_functions(BufReader::new(File::open(&ir)?))?;
    fs::write(&attributes, stepping.iter().flat_map(|name| [name, ",noinline\n"]).collect::<String>())?;
    let keep_frames = format!("-Cllvm-args=-forceattrs-csv-path={}", attributes.display());
    let optimised = run(words
        .iter()
        .cloned()
        .chain(with("second", vec![instrument::optimising_passes(&[LOOP_PASSES]), keep_frames])))?;
    if !optimised.status.success() {
        return Ok(Err(fallback_warning(words, &optimised)));
    }
    // Cargo reads rustc's JSON. LLVM adds a line for each listed function that is gone by then.
    let mut messages = optimised.stderr.split_inclusive(|byte| *byte == b'\n').filter(|line| line.starts_with(b"{"));
    messages.try_for_each(|line| io::stderr().write_all(line)).map(Ok)
}

/// The first error of a compiler that has `failed`.
pub(super) fn first_error(failed: &Output) -> String {
    #[derive(Deserialize)]
    struct Diagnostic {
        level: String,
        message: String,
    }
    let stderr = String::from_utf8_lossy(&failed.stderr);
    let mut diagnostics = stderr.lines().filter_map(|line| serde_json::from_str::<Diagnostic>(line).ok());
    let error = diagnostics.find(|it| it.level.starts_with("error")).map(|it| it.message);
    // LLVM's own errors are plain text, and end the output.
    let plain = || stderr.lines().rfind(|line| !line.is_empty() && !line.starts_with('{')).map(str::to_owned);
    error.or_else(plain).unwrap_or_else(|| failed.status.to_string())
}

/// Says that the crate of `words` stays unoptimised, because the compiler has `failed`.
fn fallback_warning(words: &[OsString], failed: &Output) -> String {
    let reason = first_error(failed);
    let name = wrapper::value(words, "--crate-name").unwrap_or("a dependency");
    format!("this compiler could not optimise {name}, so schedules that use that crate are slower: {reason}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_package_only_computes_if_its_categories_say_so() {
        for (keys, expected) in [
            ("categories = ['cryptography', 'no-std']", true),
            ("categories = ['cryptography', 'network-programming']", false),
            ("categories = ['compression']\nlinks = 'z'", false),
            ("name = 'plain'", false),
        ] {
            assert_eq!(only_computes(&format!("[package]\n{keys}")), expected, "{keys}");
        }
    }

    #[test]
    #[cfg(unix)]
    fn a_compiler_that_fails_either_pass_gives_a_warning() {
        let write_ir = r#"for word; do case $word in --emit=llvm-ir=*) : > "${word#*-ir=}"; exit;; esac; done"#;
        let error = r#"echo '{"level":"warning","message":"unused"}
{"level":"error","message":"unknown pass"}' >&2; exit 1"#;
        for (script, reason) in [
            ("exit 3".to_owned(), Some("exit status: 3")),
            (format!("{write_ir}; {error}"), Some("unknown pass")),
            (format!("{write_ir}; echo 'LLVM ERROR: no' >&2; exit 1"), Some("LLVM ERROR: no")),
            (write_ir.to_owned(), None),
        ] {
            let words = ["sh", "-c", &script, "rustc", "--crate-name", "sha2"].map(OsString::from);
            let warning = |reason| {
                format!("this compiler could not optimise sha2, so schedules that use that crate are slower: {reason}")
            };
            assert_eq!(compile(&words, &[]).unwrap().err(), reason.map(warning), "{script}");
        }
    }

    #[test]
    fn a_function_keeps_its_frame_if_any_chain_of_calls_leads_to_a_step() {
        let ir = r#"
define i64 @sum(i64 %x) personality ptr @rust_eh_personality {
  %y = call { i64, i1 } @llvm.uadd.with.overflow.i64(i64 %x, i64 1)
  call void @_ZN4core9panicking5panic17h0123456789abcdefE(ptr @alloc_1)
; call lock
}
define i64 @recurse(i64 %x) {
  %y = tail call noundef range(i64 0, 2) i64 @recurse(i64 %x)
  call i64 @sum(i64 %y)
}
define void @outer() {
  invoke void @forward() to label %bb1 unwind label %cleanup
}
; Function Attrs: alwaysinline nonlazybind
define void @forward() {
  call void @"lock$LT$T$GT$"(ptr %word)
}
define void @"lock$LT$T$GT$"(ptr %word) {
  %old = call i32 @__tsan_atomic32_exchange(ptr %word, i32 1, i32 5)
}
define void @dynamic(ptr %method) {
  call void %method(ptr @sum)
}
define void @reads_the_clock() {
  call void @_ZN3std4time7Instant3now17h0123456789abcdefE()
}"#;
        let mut stepping = stepping_functions(ir.as_bytes()).unwrap();
        stepping.sort();
        assert_eq!(stepping, ["dynamic", "lock$LT$T$GT$", "outer", "reads_the_clock"]);
    }
}
