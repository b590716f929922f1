//! The classes of the paths below `/proc`, in a test that has started a program.

use super::Class;
use std::path::Path;

/// The entries of `/proc` that describe the machine.
const OF_MACHINE: &str = "
    buddyinfo bus cgroups cmdline config.gz cpuinfo crypto devices diskstats driver filesystems fs interrupts kallsyms loadavg mdstat
    meminfo misc modules mounts partitions pressure stat swaps sys uptime version version_signature vmstat zoneinfo";

/// The entries of `/proc/self` that are as good for a program as for the real process.
const OF_ANY_PROCESS: &str =
    "attr auxv cgroup cpuset cwd gid_map limits loginuid maps mountinfo mounts ns root setgroups uid_map";

fn has(list: &str, name: &str) -> bool {
    list.split_whitespace().any(|entry| entry == name)
}

/// The class of any `path`. `is_in_test` says whether the test itself uses the path, and `is_simulated` whether a process id is that of a program.
pub(crate) fn class(path: &Path, is_in_test: bool, is_simulated: impl Fn(i32) -> bool) -> Class {
    let Ok(rest) = path.strip_prefix("/proc") else { return Class::Harmless };
    let mut names = rest.iter().map(|name| name.to_str().unwrap_or_default());
    let is_harmless = match (names.next(), names.next(), names.next()) {
        // The list of all processes lacks the programs.
        (None, ..) => false,
        (Some(id), ..) if let Ok(id) = id.parse() => !is_simulated(id),
        _ if is_in_test => true,
        (Some("self" | "thread-self"), Some("exe"), None) => return Class::Modelled,
        // A list of descriptors would show those of the other programs too.
        (Some("self" | "thread-self"), Some("fd" | "fdinfo"), fd) => fd.is_some(),
        (Some("self" | "thread-self"), entry, _) => entry.is_some_and(|entry| has(OF_ANY_PROCESS, entry)),
        (Some(entry), ..) => has(OF_MACHINE, entry),
    };
    if is_harmless { Class::Harmless } else { Class::NeedsRealProcess }
}

#[cfg(test)]
mod tests {
    use super::{Class::*, *};

    #[test]
    fn a_path_needs_a_real_process_if_it_would_describe_the_wrong_one() {
        for (path, in_test, in_program) in [
            ("./proc/7", Harmless, Harmless),
            ("/proc/cpuinfo", Harmless, Harmless),
            ("/proc/1/cgroup", Harmless, Harmless),
            ("/proc/self/fd/4/lock", Harmless, Harmless),
            ("/proc/self/exe", Harmless, Modelled),
            ("/proc/self/fd", Harmless, NeedsRealProcess),
            ("/proc/self/cmdline", Harmless, NeedsRealProcess),
            ("/proc/self", Harmless, NeedsRealProcess),
            ("/proc/locks", Harmless, NeedsRealProcess),
            ("/proc/7", NeedsRealProcess, NeedsRealProcess),
            ("/proc//7/./stat", NeedsRealProcess, NeedsRealProcess),
            ("/proc/", NeedsRealProcess, NeedsRealProcess),
        ] {
            let classes = [true, false].map(|is_in_test| class(path.as_ref(), is_in_test, |id| id == 7));
            assert_eq!(classes, [in_test, in_program], "{path}");
        }
    }
}
