//! Links the command at a fixed address on Linux.
//!
//! The command starts itself once for each unchanged test and for each call of rustc. A position-independent executable of this size
//! would spend a sixth of such a process on its relocations.

use std::env;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let setting = |name: &str| env::var(format!("CARGO_CFG_TARGET_{name}")).unwrap_or_default();
    if setting("OS") == "linux" && setting("ENV") == "gnu" && !setting("FEATURE").contains("crt-static") {
        println!("cargo::rustc-link-arg-bins=-no-pie");
    }
}
