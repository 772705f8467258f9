//! Names that a virtual registry resolves by version: each version belongs to the first source that
//! has it. A hidden or deleted local version still holds its number.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use domain::AccountId;
use http::StatusCode;
use registry_upstream::Remote;

use crate::package::{Lookup, Origin, missing, sort_releases};
use crate::server::Fingerprint;
use crate::upstream::Subject;
use crate::{Context, Error, FileSource, Package, PackageIndex, Release, ReleaseFile, Result};

/// The first owner that has each local version, by its [release key](crate::Format::release_key).
type Holders = BTreeMap<String, AccountId>;

/// Whether a source may supply a version: a remote only if no owner has it.
fn supplies(holders: &Holders, member: &Package, key: &str) -> bool {
    holders
        .get(key)
        .is_none_or(|owner| member.head().is_some_and(|it| it.owner_id == *owner))
}

impl Package {
    /// Returns the source of one of the package's versions.
    pub(crate) fn origin_of(&self, release: Option<&Release>) -> &Origin {
        let member = match (&self.origin, release) {
            (Origin::Merged(members), Some(release)) => members
                .iter()
                .find(|it| it.release(&release.version).is_some()),
            _ => None,
        };
        &member.unwrap_or(self).origin
    }

    /// Whether one of the package's versions was published here.
    pub fn is_local(&self, release: &Release) -> bool {
        matches!(self.origin_of(Some(release)), Origin::Local(_))
    }

    /// Finds the version that lists an upstream's file, or a file of its name and address.
    pub(crate) fn release_with(&self, file: &ReleaseFile) -> Option<&Release> {
        let is_copy = |other: &ReleaseFile| match (&other.source, &file.source) {
            (FileSource::Upstream(a), FileSource::Upstream(b)) => a == b && other.name == file.name,
            _ => false,
        };
        let found = self.files().rfind(|(_, it)| std::ptr::eq(*it, file));
        Some(
            found
                .or_else(|| self.files().rfind(|(_, it)| is_copy(it)))?
                .0,
        )
    }
}

impl Context {
    /// Whether this request resolves a name by version. A write sees only the local package.
    pub fn merges(&self, name: &str) -> bool {
        self.parts.method.is_safe() && self.source.policy.merges(name)
    }

    /// Whether the search for a merged name may continue after a remote's error. It never does after a failure
    /// of this server, which could have been the check of a rule.
    pub(crate) async fn may_skip(
        &self,
        remote: &Remote,
        name: &str,
        error: &Error,
    ) -> Result<bool> {
        let upstreams = &self.server.upstreams;
        if error.status != StatusCode::BAD_GATEWAY {
            return Ok(error.status == StatusCode::FORBIDDEN && !upstreams.is_private(remote));
        }
        let version = self.format.version_at(&self.path()).map(|it| it.1);
        let all = Vec::from_iter(&self.source.remotes);
        Ok(upstreams
            .may_skip(remote, &all, name, version.as_deref())
            .await?)
    }

    /// Returns the versions of all sources, up to a remote that fails and may not be skipped.
    pub(crate) async fn merged_package(&self, subject: Subject<'_>, name: &str) -> Result<Package> {
        let (mut members, holders) = self.local_members(name).await?;
        let mut failure = None;
        for remote in &self.source.remotes {
            match self.remote_package(remote, subject, name).await {
                Ok(package) => members.extend(package),
                Err(error) => {
                    self.resolution().is_incomplete |= error.status.is_server_error();
                    failure.get_or_insert(error.clone());
                    if !self.may_skip(remote, name, &error).await? {
                        self.resolution().failure = Some(error);
                        break;
                    }
                }
            }
        }
        if members.len() == 1 && holders.is_empty() {
            return Ok(members.remove(0));
        }
        let parts = Vec::from_iter(members.iter().map(|it| it.fingerprint));
        let fingerprint = Fingerprint::of(("merged", parts, &holders));
        let index = async { Ok(self.merge_indexes(&members, &holders)) };
        let index = self.server.cached(fingerprint, index).await?;
        if index.releases.is_empty() {
            return Err(failure.unwrap_or_else(|| missing(name)));
        }
        Ok(Package {
            index,
            fingerprint,
            origin: Origin::Merged(members.into()),
        })
    }

    /// Finds the source of one version, for a type that reads upstream files by their paths.
    pub(crate) async fn look_up_version(&self, name: String, version: &str) -> Result<Lookup> {
        let (members, holders) = self.local_members(&name).await?;
        let key = self.format.release_key(version);
        if !holders.contains_key(&key) {
            return Ok(Lookup::Upstream(name));
        }
        let holder = members.into_iter().find(|it| supplies(&holders, it, &key));
        holder.map(Lookup::Local).ok_or_else(|| missing(&name))
    }

    /// Merges a catalog's packages of the same name. They are in the order of their sources.
    pub(crate) async fn merge_catalog(
        &self,
        packages: Vec<Package>,
        is_taken: impl Fn(&str) -> bool,
    ) -> Result<Vec<Package>> {
        let (mut merged, mut groups) = (Vec::new(), HashMap::<_, Vec<_>>::new());
        for package in packages {
            match self.merges(&package.name) {
                true => groups
                    .entry(package.name.clone())
                    .or_default()
                    .push(package),
                false => merged.push(package),
            }
        }
        for (name, members) in groups {
            let holders = match is_taken(&name) {
                true => self.holders(&name).await?,
                false => Holders::new(),
            };
            if members.len() == 1 && holders.is_empty() {
                merged.extend(members);
                continue;
            }
            merged.push(Package {
                index: Arc::new(self.merge_indexes(&members, &holders)),
                fingerprint: Fingerprint::default(),
                origin: Origin::Merged(members.into()),
            });
        }
        Ok(merged)
    }

    /// Returns the local packages of a name that the viewer may read, in their owners' order.
    async fn local_members(&self, name: &str) -> Result<(Vec<Package>, Holders)> {
        let (found, mut heads) = (self.find_local(name).await?, Vec::new());
        if !found.is_taken {
            return Ok((Vec::new(), Holders::new()));
        }
        for (_, guarded) in found.exact {
            match self
                .registry()
                .read(&self.viewer, guarded)
                .await
                .map_err(Error::from)
            {
                Err(error) if error.is_not_found() => {}
                head => heads.push(head?),
            }
        }
        let members = self.server.load(self.format, heads).await?;
        Ok((members, self.holders(name).await?))
    }

    async fn holders(&self, name: &str) -> Result<Holders> {
        let (owners, format) = (&self.source.owners, self.format.name());
        let mut taken = self.registry().taken_versions(owners, format, name).await?;
        taken.sort_by_key(|(_, owner)| self.source.rank(*owner));
        let mut holders = Holders::new();
        for (version, owner) in taken {
            holders
                .entry(self.format.release_key(&version))
                .or_insert(owner);
        }
        Ok(holders)
    }

    fn merge_indexes(&self, members: &[Package], holders: &Holders) -> PackageIndex {
        let (mut releases, mut aliases) = (BTreeMap::new(), BTreeMap::new());
        let mut sources = HashMap::new();
        for (position, member) in members.iter().enumerate() {
            for release in &member.releases {
                let key = self.format.release_key(&release.version);
                if supplies(holders, member, &key)
                    && *sources.entry(key).or_insert(position) == position
                {
                    releases.entry(&release.version).or_insert(release);
                }
            }
            for (alias, version) in &member.aliases {
                if releases.contains_key(version) && !self.format.resolves_by_version() {
                    aliases.entry(alias.clone()).or_insert(version.clone());
                }
            }
        }
        let mut index = PackageIndex {
            name: members
                .first()
                .map(|it| it.name.clone())
                .unwrap_or_default(),
            releases: releases.into_values().cloned().collect(),
            aliases,
        };
        sort_releases(self.format, &mut index);
        index
    }
}
