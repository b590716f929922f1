//! Asks the operating system how much memory a process uses, and how much a run may use.
//!
//! The numbers come from Linux's `/proc` and cgroup files. On other systems they are unknown.

use std::{
    fs::{self, File},
    io::Read as _,
    path::Path,
};

/// The bytes that one test may add to its process, unless somebody sets a limit.
pub const TEST_DEFAULT: u64 = 4 << 30;

/// The message for a process that got SIGKILL from somebody else.
pub const KILLED: &str =
    "the system killed it, most likely because memory ran out: set --max-memory below the amount of free memory";

const IS_KNOWN: bool = cfg!(all(target_os = "linux", not(delay_portable), not(miri)));

/// The resident bytes of this process. It neither allocates nor locks, so a signal handler may call it.
pub fn resident() -> Option<u64> {
    resident_in("/proc/self/statm")
}

/// The resident bytes of another process.
pub fn resident_of(process: u32) -> Option<u64> {
    resident_in(&format!("/proc/{process}/statm"))
}

/// The bytes that a run may take unless somebody sets a limit: half of what the machine or its cgroup has, or `u64::MAX` if that is unknown.
pub fn run_default() -> u64 {
    let total = if IS_KNOWN { total(&|path| fs::read_to_string(path).ok()) } else { None };
    total.map_or(u64::MAX, |bytes| bytes / 2)
}

fn resident_in(statm: &str) -> Option<u64> {
    let mut buffer = [0; 128];
    let pages: u64 = str::from_utf8(read_start(statm, &mut buffer)?).ok()?.split(' ').nth(1)?.parse().ok()?;
    pages.checked_mul(page_bytes().unwrap_or(4096))
}

/// The size of a page, from the pairs of words that the kernel hands to a new process.
fn page_bytes() -> Option<u64> {
    const AT_PAGESZ: usize = 6;
    let mut buffer = [0; 512];
    let (words, _) = read_start("/proc/self/auxv", &mut buffer)?.as_chunks();
    let pair = words.as_chunks::<2>().0.iter().find(|pair| usize::from_ne_bytes(pair[0]) == AT_PAGESZ)?;
    Some(usize::from_ne_bytes(pair[1]) as u64)
}

/// std keeps a short path on the stack, so this does not allocate.
fn read_start<'a>(path: &str, buffer: &'a mut [u8]) -> Option<&'a [u8]> {
    if !IS_KNOWN {
        return None;
    }
    let count = File::open(path).ok()?.read(buffer).ok()?;
    buffer.get(..count)
}

/// The least of the machine's memory and the limits of this process's cgroups.
fn total(read: &dyn Fn(&Path) -> Option<String>) -> Option<u64> {
    let machine = read(Path::new("/proc/meminfo")).and_then(|text| field_bytes(&text, "MemTotal:"));
    let groups = read(Path::new("/proc/self/cgroup")).unwrap_or_default();
    groups.lines().filter_map(|line| group_limit(line, read)).chain(machine).min()
}

/// The bytes of a line such as `MemTotal:  16 kB`.
fn field_bytes(text: &str, name: &str) -> Option<u64> {
    let value = text.lines().find_map(|line| line.strip_prefix(name))?;
    value.split_whitespace().next()?.parse::<u64>().ok()?.checked_mul(1024)
}

/// The least limit of a cgroup and its ancestors. A container may see its own group as the root, which is one of them.
fn group_limit(line: &str, read: &dyn Fn(&Path) -> Option<String>) -> Option<u64> {
    let (controllers, group) = line.split_once(':')?.1.split_once(':')?;
    let (root, file) = match controllers {
        "" => ("/sys/fs/cgroup", "memory.max"),
        _ if controllers.split(',').any(|name| name == "memory") => ("/sys/fs/cgroup/memory", "memory.limit_in_bytes"),
        _ => return None,
    };
    let groups = Path::new(group.trim_start_matches('/')).ancestors();
    groups.filter_map(|group| read(&Path::new(root).join(group).join(file))?.trim().parse().ok()).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MACHINE: (&str, &str) = ("/proc/meminfo", "MemTotal:       16 kB\nMemFree:  1 kB\n");

    fn total_of(files: &[(&str, &str)]) -> Option<u64> {
        total(&|path| files.iter().find(|(name, _)| Path::new(name) == path).map(|(_, text)| (*text).to_owned()))
    }

    #[test]
    fn without_a_cgroup_the_machine_counts() {
        assert_eq!(total_of(&[MACHINE]), Some(16 << 10));
        assert_eq!(total_of(&[("/proc/meminfo", "MemTotal: much"), ("/proc/self/cgroup", "?")]), None);
    }

    #[test]
    fn the_least_limit_of_a_cgroup_and_its_ancestors_counts() {
        let files = [
            MACHINE,
            ("/proc/self/cgroup", "0::/a/b/c\n"),
            ("/sys/fs/cgroup/a/b/c/memory.max", "max\n"),
            ("/sys/fs/cgroup/a/b/memory.max", "9000\n"),
            ("/sys/fs/cgroup/a/memory.max", "5000\n"),
        ];
        assert_eq!([3, 4, 5].map(|count| total_of(&files[..count])), [16 << 10, 9000, 5000].map(Some));
    }

    #[test]
    fn a_container_of_version_1_has_its_limit_at_the_root() {
        let groups = ("/proc/self/cgroup", "5:cpu:/x\n4:blkio,memory:/docker/1f\n0::/\n");
        let with = |limit| total_of(&[MACHINE, groups, ("/sys/fs/cgroup/memory/memory.limit_in_bytes", limit)]);
        assert_eq!((with("4096\n"), with("9223372036854771712\n")), (Some(4096), Some(16 << 10)));
    }

    #[test]
    fn what_was_written_is_resident() {
        let block = std::hint::black_box(vec![1_u8; 32 << 20]);
        assert_eq!(resident().map(|bytes| bytes >= block.len() as u64), IS_KNOWN.then_some(true));
        assert_eq!(page_bytes().map(u64::is_power_of_two), IS_KNOWN.then_some(true));
    }
}
