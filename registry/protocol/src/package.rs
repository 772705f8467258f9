//! Finding a package: local first, and from a remote only if no local package has such a name.

use std::ops::Deref;
use std::sync::Arc;

use platform_db::Slice;
use registry_core::{NameMatches, PackageHead, Visibility};
use registry_upstream::{Candidates, Remote, Section};

use crate::content_dates::older_than;
use crate::limits::{INDEX_PACKAGES, MAX_FILTERED_RESULTS, MAX_SEARCH_RESULTS};
use crate::removed::REASON;
use crate::server::{Fingerprint, Weighed};
use crate::upstream::Subject;
use crate::{Context, Error, FileSource, Format, PackageIndex, PackageServer, Release, Result};

/// A package that the viewer may read, with its versions in ascending order.
#[derive(Clone, Debug)]
pub struct Package {
    pub(crate) index: Arc<PackageIndex>,
    pub(crate) fingerprint: Fingerprint,
    pub(crate) origin: Origin,
}

#[derive(Clone, Debug)]
pub(crate) enum Origin {
    Local(Arc<PackageHead>),
    Remote(Arc<Remote>),
    /// The packages of one name in several sources, in order.
    Merged(Arc<[Package]>),
}

/// One page of a search.
#[derive(Debug)]
pub struct SearchResults {
    /// The number of matches on all pages.
    pub total: u64,
    /// The matches on this page.
    pub packages: Vec<Package>,
}

impl Deref for Package {
    type Target = PackageIndex;

    fn deref(&self) -> &PackageIndex {
        &self.index
    }
}

impl Package {
    /// Creates the package of a remote's file that no index lists.
    pub(crate) fn unlisted(remote: &Remote) -> Self {
        Self {
            index: Arc::default(),
            fingerprint: Fingerprint::default(),
            origin: Origin::Remote(Arc::new(remote.clone())),
        }
    }

    /// Returns the owner, description and download count of a local package.
    pub fn head(&self) -> Option<&PackageHead> {
        match &self.origin {
            Origin::Local(head) => Some(head),
            Origin::Remote(_) => None,
            Origin::Merged(members) => members.first()?.head(),
        }
    }

    /// Returns the highest version that is not yanked, preferring a stable one that its upstream still has.
    pub fn latest(&self, format: &dyn Format) -> Option<&Release> {
        let offered = || {
            self.index
                .releases
                .iter()
                .rev()
                .filter(|release| !release.is_yanked())
        };
        let is_stable = |release: &&Release| !format.is_prerelease(&release.version);
        (offered().filter(|it| it.reason != REASON).find(is_stable))
            .or_else(|| offered().find(is_stable))
            .or_else(|| offered().next())
    }

    pub(crate) fn is_public(&self) -> bool {
        if let Origin::Merged(members) = &self.origin {
            return members.iter().all(Self::is_public);
        }
        self.head()
            .is_none_or(|head| head.visibility == Visibility::Public)
    }
}

impl Weighed for PackageIndex {
    fn bytes(&self) -> usize {
        let releases = self
            .releases
            .iter()
            .map(|it| 192 + it.version.len() + it.metadata.len());
        let files = self.files().map(|(_, file)| {
            let url = match &file.source {
                FileSource::Upstream(url) => url.len(),
                FileSource::Stored(..) => 0,
            };
            let sums = &file.checksums;
            320 + url
                + file.name.len()
                + file.metadata.len()
                + sums.sha256.len()
                + sums.sha512.len()
        });
        128 + releases.chain(files).sum::<usize>()
    }
}

/// Puts a package's versions in their type's order.
pub(crate) fn sort_releases(format: &dyn Format, index: &mut PackageIndex) {
    index
        .releases
        .sort_by(|a, b| format.compare_versions(&a.version, &b.version));
}

impl PackageServer {
    /// Returns the indexes of local packages whose heads the viewer may read.
    #[boxed::future]
    pub async fn load(
        &self,
        format: &'static dyn Format,
        heads: Vec<PackageHead>,
    ) -> Result<Vec<Package>> {
        let key = |head: &PackageHead| Fingerprint::of(("package", head.id, head.revision));
        let read = async |heads: &[&PackageHead]| {
            let mut indexes = self
                .registry
                .read_indexes(heads, !format.has_commits())
                .await?;
            self.blocking(move || {
                indexes
                    .iter_mut()
                    .for_each(|index| sort_releases(format, index));
                Ok(indexes)
            })
            .await
        };
        let mut indexes = Vec::from_iter(heads.iter().map(|head| self.peek(key(head))));
        let missing = Vec::from_iter((0..heads.len()).filter(|at| indexes[*at].is_none()));
        if let [at] = missing[..] {
            let one = async { Ok(read(&[&heads[at]]).await?.pop().unwrap_or_default()) };
            indexes[at] = Some(self.cached(key(&heads[at]), one).await?);
        } else {
            for group in missing.chunks(INDEX_PACKAGES) {
                let wanted = Vec::from_iter(group.iter().map(|at| &heads[*at]));
                let found = Box::pin(read(&wanted)).await?;
                for (at, index) in group.iter().zip(found) {
                    indexes[*at] = Some(self.remember(key(&heads[*at]), index));
                }
            }
        }
        let package = |(head, index): (PackageHead, Option<Arc<PackageIndex>>)| Package {
            index: index.unwrap_or_default(),
            fingerprint: key(&head),
            origin: Origin::Local(Arc::new(head)),
        };
        Ok(heads.into_iter().zip(indexes).map(package).collect())
    }
}

/// The outcome of looking for a name among the local packages.
pub(crate) enum Lookup {
    Local(Package),
    /// No local package has the name or one like it, and the policy lets remotes be asked.
    Upstream(String),
}

pub(crate) fn missing(name: &str) -> Error {
    Error::not_found(format!("package {name} not found"))
}

impl Context {
    /// Returns a package with at least one version, or a 404 error.
    #[boxed::future]
    pub async fn package(&self, name: &str) -> Result<Package> {
        self.resolve(None, name).await
    }

    /// Like [`package`](Self::package) for a type whose upstreams list packages only in catalogs.
    #[boxed::future]
    pub async fn catalog_package(&self, section: &str, name: &str) -> Result<Package> {
        self.resolve(Some(section), name).await
    }

    async fn resolve(&self, section: Option<&str>, name: &str) -> Result<Package> {
        let name = (self.format.canonical_name(name)).map_err(|_| missing(name))?;
        let subject = section.map_or(Subject::Package(&name), Subject::Catalog);
        if self.merges(&name) {
            return Box::pin(self.merged_package(subject, &name)).await;
        }
        match self.look_up(&name).await? {
            Lookup::Local(package) => Ok(package),
            Lookup::Upstream(_) => Box::pin(self.upstream_package(subject, &name)).await,
        }
    }

    /// Finds local packages by words of their name or description. An empty text finds all.
    #[boxed::future]
    pub async fn search(&self, text: &str, offset: u64, limit: u32) -> Result<SearchResults> {
        // A write already holds a permit.
        let _permit = match self.parts.method.is_safe() {
            true => Some(self.admit().await?),
            false => None,
        };
        let slice = Slice {
            offset,
            limit: limit.min(MAX_SEARCH_RESULTS),
        };
        let scope = (&self.source.owners, self.format.name());
        let page = self
            .registry()
            .search_heads(&self.viewer, scope, text, slice)
            .await?;
        let mut packages = self.server.load(self.format, page.items).await?;
        packages.retain(|package| !package.releases.is_empty());
        Ok(SearchResults {
            total: page.total,
            packages,
        })
    }

    /// Returns the first 5,000 matches of [`search`](Self::search), for a type that filters them.
    #[boxed::future]
    pub async fn search_all(&self, text: &str) -> Result<Vec<Package>> {
        let mut packages = Vec::new();
        for offset in (0..MAX_FILTERED_RESULTS).step_by(MAX_SEARCH_RESULTS as usize) {
            let page = self.search(text, offset, MAX_SEARCH_RESULTS).await?;
            packages.extend(page.packages);
            if page.total <= offset + u64::from(MAX_SEARCH_RESULTS) {
                break;
            }
        }
        Ok(packages)
    }

    /// Finds a local package by the name of one of its files.
    #[boxed::future]
    pub async fn package_with_file(&self, file_name: &str) -> Result<Option<Package>> {
        let _permit = self.admit().await?;
        let scope = (&self.source.owners, self.format.name());
        let head = self
            .registry()
            .find_by_file(&self.viewer, scope, file_name)
            .await?;
        Ok(self
            .server
            .load(self.format, Vec::from_iter(head))
            .await?
            .pop())
    }

    pub(crate) async fn find_local(&self, name: &str) -> Result<NameMatches> {
        let (owners, format) = (&self.source.owners, self.format.name());
        let mut found = self.registry().find_by_name(owners, format, name).await?;
        found
            .exact
            .sort_by_key(|(owner, _)| self.source.rank(*owner));
        Ok(found)
    }

    pub(crate) async fn look_up(&self, name: &str) -> Result<Lookup> {
        let name = self
            .format
            .canonical_name(name)
            .map_err(|_| missing(name))?;
        if self.merges(&name)
            && let Some((_, version)) = self.format.version_at(&self.path())
        {
            return Box::pin(self.look_up_version(name, &version)).await;
        }
        let found = self.find_local(&name).await?;
        if let Some((_, guarded)) = found.exact.into_iter().next() {
            let head = self
                .registry()
                .read(&self.viewer, guarded)
                .await
                .map_err(Error::from);
            let head = head.map_err(|error| {
                if error.is_not_found() {
                    missing(&name)
                } else {
                    error
                }
            })?;
            let package = self.server.load(self.format, vec![head]).await?.pop();
            let package = package.filter(|package| !package.releases.is_empty());
            return package.map(Lookup::Local).ok_or_else(|| missing(&name));
        }
        if found.is_taken || self.source.remotes.is_empty() {
            return Err(missing(&name));
        }
        if let Some(named) = &self.source.named
            && self
                .server
                .upstreams
                .is_bound_to_account(named, &name)
                .await?
        {
            return Err(missing(&name));
        }
        match self.source.policy.allows(&name) {
            true => Ok(Lookup::Upstream(name)),
            false => Err(Error::forbidden(format!(
                "this registry's rules do not allow {name} from upstreams"
            ))),
        }
    }

    /// Describes a section of the catalog for the binding of its names.
    pub(crate) fn section(&self, section: &str) -> Section {
        let whole = self.split_subject(Subject::Catalog(section)).0;
        let (Subject::Catalog(name) | Subject::Package(name)) = whole;
        Section {
            name: name.to_owned(),
            listing: whole.key(),
            repository: self.format.repository_of(section).map(str::to_owned),
        }
    }

    /// Returns the remotes that may serve a name.
    pub(crate) async fn candidates(
        &self,
        subject: Subject<'_>,
        name: &str,
    ) -> Result<Candidates<'_>> {
        let (upstreams, remotes) = (&self.server.upstreams, &self.source.remotes);
        let section = match subject {
            Subject::Package(_) => None,
            Subject::Catalog(section) => Some(self.section(section)),
        };
        Ok(match &self.source.named {
            Some(named) if !self.merges(name) => {
                upstreams
                    .candidates(named, remotes, name, section.as_ref())
                    .await?
            }
            _ => Candidates::all(remotes),
        })
    }

    pub(crate) async fn bind_remote(&self, all: &Candidates<'_>, remote: &Remote) -> Result<()> {
        Ok(self.server.upstreams.bind_remote(all, remote).await?)
    }

    /// Returns the package from the first remote that has it. A remote that fails ends the search,
    /// since a later one could have another package of that name.
    async fn upstream_package(&self, subject: Subject<'_>, name: &str) -> Result<Package> {
        let candidates = self.candidates(subject, name).await?;
        for remote in &candidates.remotes {
            if let Some(package) = self.remote_package(remote, subject, name).await? {
                self.bind_remote(&candidates, remote).await?;
                return Ok(package);
            }
        }
        Err(missing(name))
    }

    /// Returns one remote's package without the versions that are too new, and steered to its cache in an outage.
    pub(crate) async fn remote_package(
        &self,
        remote: &Remote,
        subject: Subject<'_>,
        name: &str,
    ) -> Result<Option<Package>> {
        let listing = self.listing(remote, subject).await?;
        let remote = Arc::new(remote.clone());
        self.note_listing(&remote, subject, &listing);
        let Some(index) = listing.find(subject, name) else {
            return Ok(None);
        };
        let cutoff = self.source.policy.cutoff_of(name, self.now());
        let allowed = cutoff.map(|cutoff| listing.count_until(cutoff));
        let fingerprint = Fingerprint::of((listing.fingerprint, name, allowed));
        let index = match cutoff {
            Some(cutoff) if listing.has_newer(cutoff) => {
                let older = async {
                    Ok(Arc::unwrap_or_clone(older_than(
                        index,
                        &listing.cached,
                        cutoff,
                    )))
                };
                self.server.cached(fingerprint, older).await?
            }
            _ => Arc::clone(index),
        };
        if index.releases.is_empty() {
            return Err(self.too_new(&format!("every version of {name}")));
        }
        let (index, fingerprint) = self.steer(&remote, (index, fingerprint)).await?;
        Ok(Some(Package {
            index,
            fingerprint,
            origin: Origin::Remote(remote),
        }))
    }

    /// Checks that a client may download an upstream's package directly, which the minimum age forbids.
    pub fn check_direct_download(&self, name: &str) -> Result<()> {
        match self.source.policy.cutoff_of(name, self.now()) {
            None => Ok(()),
            Some(_) => Err(Error::forbidden(format!(
                "{name} cannot be cached, so its age is unknown: add it to this registry's minimum_age_exempt"
            ))),
        }
    }

    pub(crate) fn too_new(&self, what: &str) -> Error {
        let hours = self.source.policy.minimum_age().as_secs() / 3600;
        Error::forbidden(format!(
            "{what} is newer than this registry's minimum age of {hours} hours"
        ))
    }
}
