//! The Cargo profile settings that optimise the engine in a debug build. Cargo ignores the profiles of a dependency, so the user
//! or `cargo delay` has to set them.

/// The packages that hold all code that runs at every step.
pub const ENGINE: [&str; 2] = ["delay-core", "delay-explorers"];
/// Those that solve conditions on symbolic inputs.
pub const SOLVER: [&str; 2] = ["delay-symbolic", "batsat"];

/// The keys of their profile, with values in TOML. Level 1 is no cheaper to build, and searches much more slowly. With several
/// codegen units, the compiler optimises inline functions once for each unit, and everything again across the units.
pub const KEYS: [(&str, &str); 4] =
    [("opt-level", "2"), ("debug", "false"), ("incremental", "false"), ("codegen-units", "1")];

/// What to put into a workspace's `Cargo.toml` for these packages.
pub fn lines(packages: &[&str]) -> String {
    let keys = KEYS.map(|(key, value)| format!("{key} = {value}")).join(", ");
    let lines = packages.iter().map(|package| format!("{package} = {{ {keys} }}"));
    std::iter::once("[profile.dev.package]".to_owned()).chain(lines).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_book_has_these_lines() {
        assert!(include_str!("../../../docs/reference/builds.md").replace("\r\n", "\n").contains(&lines(&ENGINE)));
    }
}
