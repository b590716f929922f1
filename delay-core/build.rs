//! Sets the `cfg`s that rustc has no word for.

use std::env;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let is = |name: &str, values: &[&str]| env::var(name).is_ok_and(|value| values.contains(&value.as_str()));
    set("optimised", !is("OPT_LEVEL", &["0"]));
    // A task that is interrupted may hold a std lock. Only `live/native/linux/` sees that another task waits for it.
    let is_linux = is("CARGO_CFG_TARGET_OS", &["linux"])
        && is("CARGO_CFG_TARGET_ENV", &["gnu"])
        && is("CARGO_CFG_TARGET_ARCH", &["x86_64", "aarch64"]);
    set("can_interrupt", is_linux && env::var_os("CARGO_CFG_DELAY_PORTABLE").is_none());
}

fn set(cfg: &str, holds: bool) {
    println!("cargo::rustc-check-cfg=cfg({cfg})");
    if holds {
        println!("cargo::rustc-cfg={cfg}");
    }
}
