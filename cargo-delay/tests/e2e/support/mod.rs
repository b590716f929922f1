//! What the tests share: packages to run the command in, and checks of its output.

#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
pub(crate) mod browser;
pub(crate) mod guide;
pub(crate) mod project;
#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64", not(delay_portable)))]
pub(crate) mod simulator;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
pub(crate) mod unchanged;
