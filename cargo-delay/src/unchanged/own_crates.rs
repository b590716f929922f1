//! Tells which crates in a binary are the user's.

use crate::build::workspace::Workspace;
use cargo_metadata::Target;
use delay_binaries::{code_map, own_code::OwnCrate};

/// The crates of the workspace that can be part of a binary of `package`: the libraries of the members, and its own crate `krate`.
pub(super) fn own_crates(workspace: &Workspace, package: &str, krate: &str, libraries: &[String]) -> Vec<OwnCrate> {
    let crate_name = |name: &str| name.replace('-', "_");
    let foreign = workspace.dependencies(package).filter(|name| !workspace.has_package(name));
    let foreign: Vec<String> = foreign.map(crate_name).collect();
    let own_crate = |(owner, target): (&str, &Target)| {
        let name = crate_name(&target.name);
        let is_library = !(target.is_bin()
            || target.is_test()
            || target.is_example()
            || target.is_bench()
            || target.is_custom_build());
        let is_linked = is_library || owner == package && name == krate;
        // `libraries` includes the dependencies of dependencies.
        let is_ambiguous = code_map::is_known_crate(&name)
            || foreign.contains(&name)
            || !is_library && is_linked && libraries.contains(&name);
        is_linked.then(|| OwnCrate { name, directory: target.src_path.with_file_name("").into(), is_ambiguous })
    };
    workspace.targets().filter_map(own_crate).collect()
}
