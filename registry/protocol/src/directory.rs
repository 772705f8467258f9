//! Directories and replaceable versions, for a type whose package names are paths.

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::upstream::Subject;
use crate::{Context, Fetch, Result};

/// The largest directory listing of an upstream.
const MAX_LISTING_BYTES: u64 = 16 << 20;

impl Context {
    /// Whether the request's path ends with a slash.
    pub fn has_trailing_slash(&self) -> bool {
        self.parts.uri.path().ends_with('/')
    }

    /// Whether the registry's patterns let a name come from its remotes.
    pub fn allows_upstream(&self, name: &str) -> bool {
        self.source.policy.allows(name)
    }

    /// Returns the [child names](registry_core::Registry::child_names) of the local packages.
    #[boxed::future]
    pub async fn child_names(
        &self,
        prefix: &str,
        file_version: &str,
    ) -> Result<BTreeSet<(String, bool)>> {
        let _permit = self.admit().await?;
        let scope = (&self.source.owners, self.format.name());
        Ok(self
            .registry()
            .child_names(&self.viewer, scope, prefix, file_version)
            .await?)
    }

    /// Returns the URL and the page of the request's directory from each remote that lists it, and that may serve
    /// the package of that name.
    #[boxed::future]
    pub async fn upstream_directories(&self) -> Result<Vec<(String, Bytes)>> {
        let mut location = self.upstream_path()?;
        if !location.is_empty() {
            location.push('/');
        }
        let (fetch, mut pages) = (Fetch::index(location).accept("text/html"), Vec::new());
        let blobs = &self.registry().state.forge.blobs;
        let name = self.path().join("/");
        let candidates = self.candidates(Subject::Package(&name), &name).await?;
        for &remote in &candidates.remotes {
            if let Some(found) = self.server.upstreams.fetch(remote, &fetch).await? {
                let page = blobs.read_to_bytes(&found.blob, MAX_LISTING_BYTES).await;
                let page = page.map_err(|error| remote.failed(error))?;
                pages.push((remote.url(&fetch.location)?.to_string(), page));
            }
        }
        Ok(pages)
    }

    /// Returns those of a package's `versions` that a remote denies.
    #[boxed::future]
    pub async fn denied_versions(
        &self,
        name: &str,
        versions: &[String],
    ) -> Result<BTreeSet<String>> {
        let mut denied = BTreeSet::new();
        for remote in &self.source.remotes {
            let denials = self.server.upstreams.denials(remote).await?;
            denied.extend(
                versions
                    .iter()
                    .filter(|it| denials.refusal(name, it).is_some())
                    .cloned(),
            );
        }
        Ok(denied)
    }

    /// Lets a deleted version be published again. It stays restorable under another name.
    #[boxed::future]
    pub async fn rename_deleted_version(&self, name: &str, version: &str) -> Result<()> {
        let target = self.target(name).await?;
        Ok(self
            .registry()
            .rename_deleted_version(&target, version)
            .await?)
    }
}
