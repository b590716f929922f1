//! Finds the variables of this process that may hold secrets. The test inherits them, and the driver hides their values.

use delay_driver::execution::secrets::Secrets;
use std::{
    env,
    path::{Path, PathBuf},
    sync::LazyLock,
};

pub(super) static SECRETS: LazyLock<Secrets> = LazyLock::new(|| {
    let directory = env::current_dir().unwrap_or_default();
    let variables =
        env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    Secrets::new(variables.filter(|(_, value)| !is_path(value, &directory)))
});

/// Whether `value` is a path, a list of absolute paths, or one component of the test's `directory`, such as the user's name.
///
/// The file or its directory has to exist, because a key in Base64 can also begin with a slash.
fn is_path(value: &str, directory: &Path) -> bool {
    let is_in_directory = |path: &Path| path.parent().is_some_and(|it| it.file_name().is_some() && it.is_dir());
    let is_real = |path: &Path| path.file_name().is_some() && (path.exists() || is_in_directory(path));
    // A URL also has colons, and its scheme or its user may well be the name of a directory.
    let list: Vec<PathBuf> = env::split_paths(value).collect();
    let is_list = list.iter().all(|path| path.is_absolute()) && list.iter().any(|path| is_real(path));
    directory.iter().any(|name| name == value) || is_real(value.as_ref()) || is_list
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_a_path_only_if_the_file_system_agrees() {
        let is_path = |value| is_path(value, "/home/runneradmin/shop".as_ref());
        assert!(
            ["/usr/bin", "/missing/bin:/usr/bin", "/usr/new.db", "src/lib.rs", "runneradmin"].into_iter().all(is_path)
        );
        assert!(
            !["/k3yInBase64", "/k3y/InBase64", "opensesame", "redis://:opensesame@db", "src://usr:opensesame@db"]
                .into_iter()
                .any(is_path)
        );
    }
}
