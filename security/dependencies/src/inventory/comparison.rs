//! The manifests of a commit beside those of its base. All functions block.

use std::collections::{HashMap, HashSet};

use frontend_content::decode_path;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::Services;
use scan_dependencies::{Manifest, ManifestKind, PublishedPoms, classify_manifest};

use super::snapshot::{Snapshot, changes};
use super::{Inventory, items};

/// The kinds of manifests that published POMs complete.
pub(super) const JVM: [ManifestKind; 2] = [ManifestKind::Maven, ManifestKind::Gradle];

pub(super) struct Comparison {
    head: Snapshot,
    base: Option<Snapshot>,
    /// The old and new paths of the changed files.
    changed: HashSet<String>,
    /// The new path of each changed file of the base. It is empty for a deleted one.
    moves: HashMap<String, String>,
    pub(super) poms: PublishedPoms,
}

impl Comparison {
    /// Reads the manifests that the changes can affect, without published POMs.
    pub(super) fn read(
        services: &dyn Services,
        (base, commit): (Option<ObjectId>, ObjectId),
    ) -> Result<Self, ReadError> {
        let (mut changed, mut moves, mut poms) =
            (HashSet::new(), HashMap::new(), PublishedPoms::default());
        if base.is_some() {
            for change in changes(services, base, commit)? {
                let [old, new] =
                    [change.before, change.after].map(|side| side.map(|it| decode_path(&it.path)));
                changed.extend(old.iter().chain(&new).cloned());
                moves.extend(old.map(|it| (it, new.unwrap_or_default())));
            }
        }
        let is_changed = |path: &str| base.is_none() || changed.contains(path);
        let mut read = |commit| {
            let mut snapshot = Snapshot::list(services, commit, &is_changed)?;
            for kind in Vec::from_iter(snapshot.selected.keys().copied()) {
                snapshot.read(services, kind, &mut poms)?;
            }
            Ok::<_, ReadError>(snapshot)
        };
        let (head, base) = (read(commit)?, base.map(read).transpose()?);
        Ok(Self {
            head,
            base,
            changed,
            moves,
            poms,
        })
    }

    /// Returns the changed files on which manifests of a kind depend.
    fn changed_inputs(&self, kind: ManifestKind) -> impl Iterator<Item = &String> {
        let consulted = self
            .base
            .iter()
            .chain([&self.head])
            .filter_map(move |it| it.consulted.get(&kind));
        consulted
            .flatten()
            .filter(|it| self.base.is_none() || self.changed.contains(*it))
    }

    /// Returns whether published POMs can change the result.
    pub(super) fn needs_poms(&self) -> bool {
        JVM.iter()
            .any(|kind| self.changed_inputs(*kind).next().is_some())
    }

    /// Reads the manifests of Maven and Gradle again, with the POMs that have arrived.
    pub(super) fn resolve(mut self, services: &dyn Services) -> Result<Self, ReadError> {
        for snapshot in [&mut self.head].into_iter().chain(&mut self.base) {
            for kind in JVM {
                snapshot.read(services, kind, &mut self.poms)?;
            }
        }
        Ok(self)
    }

    /// Returns the directories in which a changed file can alter versions that could not be resolved.
    fn inheriting_directories(&self) -> Vec<(ManifestKind, &str)> {
        let kinds = JVM.into_iter().chain([ManifestKind::MsBuild]);
        let inputs = kinds.flat_map(|kind| self.changed_inputs(kind).map(move |it| (kind, it)));
        Vec::from_iter(inputs.map(|(kind, path)| {
            // A parent, a BOM or a file of properties may be used from anywhere.
            let is_module = self
                .head
                .manifests
                .get(path)
                .is_some_and(|it| !it.dependencies.is_empty())
                && !path.ends_with(".toml");
            (
                kind,
                &path[..path.rfind('/').filter(|_| is_module).map_or(0, |at| at + 1)],
            )
        }))
    }

    pub(super) fn into_inventory(self) -> Inventory {
        let (mut all, inheriting) = (Inventory::default(), self.inheriting_directories());
        let is_affected = |path: &String, new: &Manifest| {
            let Some(old) = self.base.as_ref().and_then(|it| it.manifests.get(path)) else {
                return true;
            };
            match classify_manifest(path).map(|it| it.0) {
                Some(ManifestKind::Lockfile) => {
                    old.unchecked != new.unchecked || new.dependencies.is_empty()
                }
                kind => {
                    old != new
                        || self.changed.contains(path)
                        || path.ends_with('/')
                        || inheriting
                            .iter()
                            .any(|it| Some(it.0) == kind && path.starts_with(it.1))
                }
            }
        };
        for (path, manifest) in &self.head.manifests {
            all.new.extend(items(path, &manifest.dependencies));
            if is_affected(path, manifest) {
                all.walk.skipped.extend_from_slice(&manifest.unchecked);
            }
        }
        for (path, manifest) in self.base.iter().flat_map(|it| &it.manifests) {
            let new_path = self.moves.get(path).unwrap_or(path);
            all.old.extend(items(new_path, &manifest.dependencies));
            if let Some(new) = self.head.manifests.get(new_path)
                && classify_manifest(path) == classify_manifest(new_path)
                && !new.adds_gaps_to(manifest)
            {
                all.walk.old_gaps.insert(new_path.clone());
            }
        }
        all.inputs = self.head.consulted.into_values().flatten().collect();
        all.walk.paths = self.head.manifests.into_keys().collect();
        all
    }
}
