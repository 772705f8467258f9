//! The manifests of one commit. All functions block.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;

use frontend_content::decode_path;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{DiffOptions, FileChange, Mode, Services};
use review_findings::limits::BYTES_PER_SCAN;
use review_findings::read_file;
use scan_core::{SkipReason, Skipped, is_vendored_path};
use scan_dependencies::{
    Files, MAX_LOCKFILE_BYTES, Manifest, ManifestKind, PublishedPoms, Resolver, classify_manifest,
};

/// The most packages that are read from one commit.
const PACKAGES_PER_SCAN: usize = 200_000;

/// Returns the files that differ between two commits. Without `base`, every file is new.
pub(crate) fn changes(
    services: &dyn Services,
    base: Option<ObjectId>,
    commit: ObjectId,
) -> Result<Vec<FileChange>, ReadError> {
    let tree = |id: ObjectId| {
        let found = services.objects().commit(&id)?;
        found
            .map(|it| it.tree)
            .ok_or(ReadError::Missing { id, referrer: None })
    };
    services.diff_trees(
        base.map(tree).transpose()?.as_ref(),
        Some(&tree(commit)?),
        &DiffOptions::for_scan(),
    )
}

/// Returns the outermost directory of vendored code that a file is in.
fn vendor_directory(path: &str) -> Option<&str> {
    path.match_indices('/')
        .map(|(at, _)| &path[..=at])
        .find(|it| is_vendored_path(it))
}

pub(super) struct Snapshot {
    commit: ObjectId,
    paths: BTreeSet<String>,
    /// The manifests to read.
    pub(super) selected: BTreeMap<ManifestKind, Vec<String>>,
    /// The results by path. A directory of vendored code has one for all its manifests.
    pub(super) manifests: BTreeMap<String, Manifest>,
    /// The files that the manifests of each kind depend on.
    pub(super) consulted: BTreeMap<ManifestKind, BTreeSet<String>>,
    packages: usize,
}

impl Snapshot {
    /// Finds a commit's manifests. One that depends on no other file is left out unless `is_changed`.
    pub(super) fn list(
        services: &dyn Services,
        commit: ObjectId,
        is_changed: &dyn Fn(&str) -> bool,
    ) -> Result<Self, ReadError> {
        let sides = changes(services, None, commit)?
            .into_iter()
            .filter_map(|it| it.after);
        let files = sides.filter(|it| it.mode.is_file() || it.mode == Mode::Link);
        let paths = BTreeSet::from_iter(files.map(|it| decode_path(&it.path)));
        let (mut selected, mut manifests) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::new());
        for path in &paths {
            let Some((kind, _)) = classify_manifest(path) else {
                continue;
            };
            match (vendor_directory(path), kind) {
                (Some(_), _) | (_, ManifestKind::Lockfile | ManifestKind::Unsupported)
                    if !is_changed(path) => {}
                (Some(directory), _) => {
                    let skipped = Skipped::new(directory, SkipReason::Unresolved)
                        .because("the manifests of vendored code are not read");
                    manifests.insert(directory.to_owned(), unread(skipped));
                }
                (None, _) => selected.entry(kind).or_default().push(path.clone()),
            }
        }
        Ok(Self {
            commit,
            paths,
            selected,
            manifests,
            consulted: BTreeMap::new(),
            packages: 0,
        })
    }

    /// Reads the selected manifests of a kind, and the files that they include.
    pub(super) fn read(
        &mut self,
        services: &dyn Services,
        kind: ManifestKind,
        poms: &mut PublishedPoms,
    ) -> Result<(), ReadError> {
        let (failure, bytes, commit) = (RefCell::new(None), Cell::new(0), self.commit);
        let load = |path: &str| {
            let limit = MAX_LOCKFILE_BYTES.min(BYTES_PER_SCAN.saturating_sub(bytes.get()));
            let found =
                read_file(services.objects(), &commit, path, limit).unwrap_or_else(|error| {
                    failure.replace(Some(error));
                    None
                });
            let file = found.ok_or_else(|| {
                Skipped::new(path, SkipReason::UnsupportedFormat).because("not a regular file")
            })??;
            bytes.set(bytes.get() + file.text().len() as u64);
            Ok(file)
        };
        let files = Files::new(&self.paths, &load);
        let mut resolver = Resolver::new(&files, poms);
        let mut pending =
            BTreeSet::from_iter(self.selected.get(&kind).into_iter().flatten().cloned());
        while let Some(path) = pending.pop_first() {
            if services.cancel().load(Ordering::Relaxed) {
                return Err(ReadError::Cancelled);
            }
            let mut manifest = resolver.read(&path, kind);
            self.packages -= self
                .manifests
                .get(&path)
                .map_or(0, |it| it.dependencies.len());
            if self.packages + manifest.dependencies.len() > PACKAGES_PER_SCAN {
                let detail =
                    format!("the manifests together have more than {PACKAGES_PER_SCAN} packages");
                manifest = unread(Skipped::new(&path, SkipReason::TooLarge).because(detail));
            }
            self.packages += manifest.dependencies.len();
            pending.extend(
                manifest
                    .includes
                    .iter()
                    .filter(|it| !self.manifests.contains_key(*it))
                    .cloned(),
            );
            self.manifests.insert(path, manifest);
        }
        self.consulted.insert(kind, files.take_consulted());
        failure.take().map_or(Ok(()), Err)
    }
}

fn unread(skipped: Skipped) -> Manifest {
    Manifest {
        unchecked: vec![skipped],
        ..Manifest::default()
    }
}
