//! A counter in a file. Without the feature `fixed`, two concurrent runs of `counter add FILE` can lose an update.

use std::{
    env,
    fs::File,
    io::{self, Seek, Write},
    process::ExitCode,
};

fn main() -> ExitCode {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let result = match arguments.as_slice() {
        [command, path] if command == "add" => add(path),
        [command, path] if command == "show" => show(path),
        _ => {
            eprintln!("usage: counter add|show FILE");
            return ExitCode::from(2);
        }
    };
    if let Err(error) = result {
        eprintln!("counter: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

fn add(path: &str) -> io::Result<()> {
    let mut file = File::options().read(true).write(true).create(true).truncate(false).open(path)?;
    // The lock lasts until the file is closed, so no other invocation comes between the read and the write.
    #[cfg(feature = "fixed")]
    file.lock()?;
    let count = read_count(&file)?;
    // The number never gets shorter, so the new text covers the old text.
    file.rewind()?;
    file.write_all(format!("{}\n", count + 1).as_bytes())
}

fn show(path: &str) -> io::Result<()> {
    let file = File::open(path)?;
    #[cfg(feature = "fixed")]
    file.lock_shared()?;
    println!("{}", read_count(&file)?);
    Ok(())
}

/// An empty file counts as zero.
fn read_count(file: &File) -> io::Result<u64> {
    match io::read_to_string(file)?.trim() {
        "" => Ok(0),
        text => text.parse().map_err(io::Error::other),
    }
}
