//! Lists the files below `src` for `SOURCES`, from which cargo-delay builds the simulator on the user's machine.

use std::{
    env,
    fmt::Write as _,
    fs, io,
    path::{Path, PathBuf},
};

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=src");
    let mut paths = Vec::new();
    collect("", &mut paths)?;
    paths.sort();
    let mut list = String::new();
    for path in paths {
        _ = writeln!(list, r#"("{path}", include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/src/{path}"))),"#);
    }
    let directory = PathBuf::from(env::var_os("OUT_DIR").ok_or(io::ErrorKind::NotFound)?);
    fs::write(directory.join("sources.rs"), format!("&[{list}]"))
}

/// Adds the Rust files below a `directory` of `src`, which is empty or ends in a slash. Unit tests are left out, so that
/// a change to one does not invalidate the cached builds of the simulator.
fn collect(directory: &str, paths: &mut Vec<String>) -> io::Result<()> {
    for entry in fs::read_dir(Path::new("src").join(directory))? {
        let entry = entry?;
        if entry.file_name() == "tests" || entry.file_name() == "tests.rs" {
            continue;
        }
        let path = format!("{directory}{}", entry.file_name().display());
        if entry.path().is_dir() {
            collect(&format!("{path}/"), paths)?;
        } else if entry.path().extension().is_some_and(|extension| extension == "rs") {
            paths.push(path);
        }
    }
    Ok(())
}
