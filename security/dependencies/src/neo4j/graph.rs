//! The nodes of a repository's lockfiles.

use std::collections::{BTreeMap, BTreeSet};

use domain::RepositoryKey;
use serde::Serialize;
use sha2::{Digest, Sha256};

use crate::registries::Item;

/// A package version in one lockfile of one repository.
#[derive(Serialize)]
pub(super) struct Node {
    key: String,
    purl: String,
    ecosystem: String,
    name: String,
    version: Option<String>,
    manifest: String,
    direct: Option<bool>,
    development: bool,
    /// The keys of the nodes that it requires.
    requires: BTreeSet<String>,
}

/// Returns the nodes ordered by package, so that concurrent syncs lock shared packages in the same order. A version
/// that a lockfile lists several times is one node.
pub(super) fn nodes(repository: RepositoryKey, items: &[Item]) -> Vec<Node> {
    let mut nodes = BTreeMap::new();
    for lockfile in items.chunk_by(|a, b| a.path == b.path) {
        let purls = Vec::from_iter(lockfile.iter().map(|it| it.dependency.package.purl()));
        let key = |index: usize| {
            hash(format!(
                "{repository} {} {}",
                purls[index], lockfile[index].path
            ))
        };
        for (index, item) in lockfile.iter().enumerate() {
            let (it, package) = (&item.dependency, &item.dependency.package);
            let node = nodes
                .entry((purls[index].clone(), &item.path))
                .or_insert_with(|| Node {
                    key: key(index),
                    purl: purls[index].clone(),
                    ecosystem: package.ecosystem.clone(),
                    name: package.name.clone(),
                    version: Some(package.version.clone()).filter(|it| !it.is_empty()),
                    manifest: item.path.to_string(),
                    direct: None,
                    development: true,
                    requires: BTreeSet::new(),
                });
            node.direct = node.direct.max(it.is_direct);
            node.development &= it.is_dev;
            node.requires
                .extend(it.requires.iter().map(|required| key(*required)));
        }
    }
    nodes.into_values().collect()
}

/// Returns 128 bits of a hash in hexadecimal.
pub(super) fn hash(bytes: impl AsRef<[u8]>) -> String {
    hex::encode(&Sha256::digest(bytes)[..16])
}
