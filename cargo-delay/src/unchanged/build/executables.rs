//! Prepares the workspace's executables for the simulator, which runs them inside the process of a test that starts them.
//!
//! Each executable gets a directory below `delay-executables`, beside cargo's own files. The name of that directory changes with each
//! build of the executable, so a simulator never reads files of two builds.

use crate::{
    build::{kind::BuildKind, workspace::Workspace, wrapper::write},
    exit::error::Error,
    unchanged::own_crates::own_crates,
};
use cargo_metadata::{Artifact, camino::Utf8Path};
use delay_binaries::{code_map, files::checksum, loading, sources::Sources};
use delay_sim::wire::executable::{Executable, FIRST_PROGRAM_SITE, Origin, PADDING_EXTENSION};
use std::{
    env, fs, io,
    path::{Path, PathBuf},
};

/// The file with the text of an [`Executable`]. It is written last, so a directory that has this file is complete.
const DESCRIPTION: &str = "description";

/// The executables of one build.
pub(super) struct Executables<'a> {
    pub(super) workspace: &'a Workspace,
    pub(super) kind: BuildKind,
    /// The names of all libraries in the build.
    pub(super) libraries: &'a [String],
}

impl Executables<'_> {
    /// Prepares those `artifacts` that belong to the workspace. Returns the file that lists them, if there are any.
    pub(super) fn prepare(&self, artifacts: &[Artifact]) -> Result<Option<PathBuf>, Error> {
        let mut own: Vec<_> = artifacts
            .iter()
            .filter_map(|it| {
                Some((it.executable.as_deref()?, &it.target.name, self.workspace.package(&it.package_id)?))
            })
            .collect();
        own.sort_by_key(|(path, ..)| *path);
        let Some((first, ..)) = own.first() else { return Ok(None) };
        let root = first.with_file_name("delay-executables").join(self.kind.name());
        let (mut all, mut next_site) = (Vec::new(), FIRST_PROGRAM_SITE);
        for (path, name, package) in own {
            let prepared = self.prepare_one(path, name, &package.name, &root.join(name));
            let mut executable = prepared.map_err(|error| Error::Binary { path: path.to_owned(), error })?;
            executable.origin.first_site = next_site;
            match next_site.checked_add(executable.end().next_multiple_of(4096) as u32) {
                Some(next) => next_site = next,
                None => executable.obstacle = Some("comes after too many other executables".to_owned()),
            }
            all.push(executable);
        }
        write_list(root.as_ref(), &all).map(Some).map_err(|error| Error::File { path: root.into(), error })
    }

    /// `parent` holds the directory of the executable at `path`, and loses those of its earlier builds.
    fn prepare_one(&self, path: &Utf8Path, name: &str, package: &str, parent: &Utf8Path) -> io::Result<Executable> {
        let version = |path: &Path| path.metadata().and_then(|it| Ok((it.len(), it.modified()?)));
        let versions = [version(path.as_ref())?, version(&env::current_exe()?)?];
        let directory = parent.join(format!("{:016x}", checksum(format!("{path} {versions:?}").as_bytes())));
        let known = fs::read_to_string(directory.join(DESCRIPTION)).ok();
        if let Some(executable) = known.and_then(|text| Executable::parse_list(&text)?.pop()) {
            return Ok(executable);
        }
        _ = fs::remove_dir_all(parent);
        fs::create_dir_all(&directory)?;
        let image = directory.join(Executable::IMAGE);
        fs::hard_link(path, &image).or_else(|_| fs::copy(path, &image).map(drop))?;
        let bytes = fs::read(&image)?;
        let (mut executable, pointers) = loading::describe(&bytes);
        executable.origin = Origin {
            name: name.to_owned(),
            path: path.canonicalize_utf8()?.into(),
            directory: directory.into(),
            first_site: 0,
        };
        if executable.obstacle.is_none() {
            let functions = code_map::functions(&bytes)?;
            let sources = Sources::read(image.as_ref(), &functions)?;
            let own = sources.own_code(&own_crates(self.workspace, package, &name.replace('-', "_"), self.libraries));
            let (map, names) = code_map::map(&functions, &own);
            let assembly =
                (self.kind == BuildKind::Memory).then(|| sources.atomic_assembly(self.workspace.root().as_str()));
            executable.assembly = assembly.and_then(|list| Some(list.lines().next()?.split_once(' ')?.1.to_owned()));
            write(&executable.file(Executable::POINTERS), &pointers)?;
            write(&executable.file(Executable::CODE_MAP), &map)?;
            write(&executable.file(Executable::FUNCTIONS), names.as_bytes())?;
        }
        write(&executable.file(DESCRIPTION), executable.to_string().as_bytes())?;
        Ok(executable)
    }
}

/// Writes the list of `all` executables and its padding library, and returns the path of the list.
fn write_list(root: &Path, all: &[Executable]) -> io::Result<PathBuf> {
    // Runs with different packages can share a target directory.
    let names: Vec<&str> = all.iter().map(|it| it.origin.name.as_str()).collect();
    let list = root.join(format!("{:016x}.list", checksum(names.join(" ").as_bytes())));
    let bytes = all.iter().map(|it| it.layout.tls_offset).fold(1, usize::max);
    let alignment = all.iter().map(|it| it.layout.tls_alignment).fold(1, usize::max);
    write(&list.with_extension(PADDING_EXTENSION), &loading::padding_library(bytes, alignment))?;
    write(&list, all.iter().map(ToString::to_string).collect::<String>().as_bytes())?;
    Ok(list)
}
