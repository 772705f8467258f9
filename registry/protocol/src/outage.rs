//! Steering clients to cached versions while a remote's upstream is unavailable.
//!
//! Other versions are yanked rather than left out, so that no later remote supplies their numbers, and
//! downloads still try the upstream. A package of which nothing is cached stays as it is, unless the
//! remote is offline: clients also resolve dependencies that they do not download.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use registry_upstream::{CachedFile, Inventory, Remote};
use runtime::Timestamp;

use crate::content_dates::{CachedReleases, version_key};
use crate::limits::MAX_EARLIER_REVISIONS;
use crate::server::Fingerprint;
use crate::upstream::Subject;
use crate::{
    Context, Fetch, FileSource, Format, PackageIndex, Release, ReleaseFile, Result, Upstream,
    VersionState,
};

/// The reason that indexes give for the state of a version that is not offered during an outage.
pub const UNCACHED_REASON: &str = "This version is not cached, and its upstream is unavailable.";

/// The endings of files that only sign another.
const SIGNATURES: [&str; 3] = [".asc", ".prov", ".sig"];

/// A value that changes with a remote's cached files.
pub(crate) type InventoryRevision = (u64, Option<Timestamp>);

/// How much of a version is cached.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Completeness {
    #[default]
    Nothing,
    Metadata,
    Part,
    Whole,
}

/// Returns the last segment of an address.
fn base_name(location: &str) -> &str {
    let path = location.split('?').next().unwrap_or_default();
    path.rsplit('/').next().unwrap_or_default()
}

fn name_of(cached: &CachedFile) -> &str {
    match cached.file_path.as_str() {
        "" => base_name(cached.source_url.as_deref().unwrap_or_default()),
        name => name,
    }
}

/// Whether a cached file has the content that an index lists.
fn is_copy(cached: &CachedFile, file: &ReleaseFile) -> bool {
    let (name, sha256) = (name_of(cached), &file.checksums.sha256);
    let is_at_address = cached.file_path.is_empty()
        && matches!(&file.source, FileSource::Upstream(location) if base_name(location) == name);
    (name == file.name || is_at_address)
        && (sha256.is_empty() || sha256.eq_ignore_ascii_case(&cached.sha256))
}

/// The content of a remote whose upstream is unavailable.
pub(crate) struct Steering {
    format: &'static dyn Format,
    is_offline: bool,
    inventory: Inventory,
    /// The cached files of a large catalog, whose versions list none themselves.
    builds: Option<CachedReleases>,
}

impl Steering {
    /// Returns a package in which only the most complete versions are offered.
    pub(crate) fn apply(&self, index: &Arc<PackageIndex>) -> Arc<PackageIndex> {
        let series = |release: &Release| self.format.resolved_series(&release.version);
        let least = |release: &Release| match self.is_offline && series(release).is_none() {
            true => Completeness::Metadata,
            false => Completeness::Nothing,
        };
        let is_optional = |release: &Release| least(release) == Completeness::Nothing;
        if !self.inventory.has(&index.name) && index.releases.iter().all(is_optional) {
            return Arc::clone(index);
        }
        let mut steered = PackageIndex::clone(index);
        let (mut offered, mut best) = (Vec::new(), HashMap::<_, Completeness>::new());
        for release in steered.releases.iter_mut().filter(|it| !it.is_yanked()) {
            let completeness = self.keep_cached_files(&index.name, release);
            let highest = best.entry(series(release)).or_default();
            *highest = completeness.max(*highest);
            offered.push((release, completeness));
        }
        for (release, completeness) in offered {
            if completeness < least(release).max(best[&series(release)]) {
                release.state = VersionState::Yanked;
                UNCACHED_REASON.clone_into(&mut release.reason);
            }
        }
        self.move_aliases(&mut steered);
        Arc::new(steered)
    }

    /// Returns how much of a version is cached. A whole one loses its other files, such as those of other platforms.
    fn keep_cached_files(&self, name: &str, release: &mut Release) -> Completeness {
        if let Some(builds) = self.builds.as_ref().filter(|_| release.files.is_empty()) {
            let Some(copies) = builds.get(&version_key(name, &release.version)) else {
                return Completeness::Nothing;
            };
            release.files = Vec::from_iter(copies.iter().flat_map(|it| it.release.files.clone()));
        }
        let mut cached = Vec::from_iter(self.inventory.files(name, &release.version));
        // The upstream may have replaced a listed file, or list it in another section.
        cached.retain(|it| {
            it.file_path.is_empty()
                || release.files.is_empty()
                || release.files.iter().any(|file| is_copy(it, file))
        });
        let names = Vec::from_iter(cached.iter().copied().map(name_of));
        let is_metadata = |name: &&str| {
            SIGNATURES.iter().any(|end| name.ends_with(*end))
                || self
                    .format
                    .inspector()
                    .is_some_and(|it| it.is_metadata(name))
        };
        if names.is_empty() {
            return Completeness::Nothing;
        }
        if names.iter().all(is_metadata) {
            return Completeness::Metadata;
        }
        if !self.format.is_installable(&names) {
            return Completeness::Part;
        }
        let is_cached = |file: &ReleaseFile| cached.iter().any(|it| is_copy(it, file));
        if release.files.iter().any(is_cached) {
            release.files.retain(is_cached);
        }
        Completeness::Whole
    }

    /// Points each alias of an uncached version at the next lower offered one, of the same stability.
    fn move_aliases(&self, index: &mut PackageIndex) {
        let (format, releases) = (self.format, &index.releases);
        index.aliases.retain(|_, version| {
            let is_uncached = |it: &Release| it.version == *version && it.reason == UNCACHED_REASON;
            let Some(at) = releases.iter().position(is_uncached) else {
                return true;
            };
            let is_prerelease = format.is_prerelease(version);
            let lower = releases[..at]
                .iter()
                .rfind(|it| !it.is_yanked() && format.is_prerelease(&it.version) == is_prerelease);
            if let Some(lower) = lower {
                version.clone_from(&lower.version);
            }
            lower.is_some()
        });
    }
}

impl Context {
    /// Whether this request offers only what a remote has cached. Its response then has a warning.
    pub(crate) async fn is_steered(&self, remote: &Remote) -> bool {
        let needs_all = self.resolution().needs_all_files;
        let is_steered = !needs_all && self.server.upstreams.is_unavailable(remote).await;
        self.resolution().is_steered |= is_steered;
        is_steered
    }

    /// Whether the address is a remote whose upstream is unavailable.
    #[boxed::future]
    pub async fn is_mirror_in_outage(&self) -> bool {
        match self.source.remotes.first().filter(|_| self.is_mirror()) {
            Some(remote) => self.is_steered(remote).await,
            None => false,
        }
    }

    /// Returns the revision of the cached files of one package or of all, if the request is steered to them.
    pub(crate) async fn steering_revision(
        &self,
        remote: &Remote,
        name: Option<&str>,
    ) -> Result<Option<InventoryRevision>> {
        Ok(match self.is_steered(remote).await {
            true => Some(
                self.server
                    .upstreams
                    .inventory_revision(remote, name)
                    .await?,
            ),
            false => None,
        })
    }

    async fn steering(&self, remote: &Remote, name: Option<&str>) -> Result<Steering> {
        Ok(Steering {
            format: self.format,
            is_offline: remote.settings.offline,
            inventory: self.server.upstreams.inventory(remote, name).await?,
            builds: None,
        })
    }

    /// Reads what a remote has of a section of its catalog.
    #[boxed::future]
    pub(crate) async fn catalog_steering(
        &self,
        remote: &Remote,
        section: &str,
    ) -> Result<Steering> {
        let mut steering = self.steering(remote, None).await?;
        if self.format.has_large_catalogs() {
            let builds = self.cached_releases(remote, Subject::Catalog(section), None);
            steering.builds = Some(builds.await?);
        }
        Ok(steering)
    }

    /// Returns a remote's package as this request offers it, with its fingerprint.
    #[boxed::future]
    pub(crate) async fn steer(
        &self,
        remote: &Remote,
        (index, fingerprint): (Arc<PackageIndex>, Fingerprint),
    ) -> Result<(Arc<PackageIndex>, Fingerprint)> {
        let name = Some(index.name.as_str());
        let Some(revision) = self.steering_revision(remote, name).await? else {
            return Ok((index, fingerprint));
        };
        let fingerprint = Fingerprint::of(("steered", fingerprint, revision));
        let compute = async {
            let steered = self.steering(remote, name).await?.apply(&index);
            Ok(Arc::unwrap_or_clone(steered))
        };
        let steered: Arc<PackageIndex> = self.server.cached(fingerprint, compute).await?;
        self.resolution().lacks_files |= steered.files().count() < index.files().count();
        Ok((steered, fingerprint))
    }

    /// During an outage, returns those of `versions` that are not cached, if another one of the package is.
    #[boxed::future]
    pub async fn uncached_versions(
        &self,
        name: &str,
        versions: &[String],
    ) -> Result<BTreeSet<String>> {
        let (mut uncached, mut has_others) = (BTreeSet::from_iter(versions.iter().cloned()), false);
        for remote in self.candidates(Subject::Package(name), name).await?.remotes {
            if !self.is_steered(remote).await {
                return Ok(BTreeSet::new());
            }
            let inventory = self.server.upstreams.inventory(remote, Some(name)).await?;
            uncached.retain(|version| inventory.files(name, version).is_empty());
            has_others |= inventory.has(name);
        }
        uncached.retain(|_| has_others);
        Ok(uncached)
    }

    /// During an outage, returns the version with the most cached files among those that a branch has stood for.
    /// `branch` is the request that was [noted](Self::note_upstream_file) with each of them.
    #[boxed::future]
    pub async fn cached_revision(
        &self,
        upstream: &Upstream,
        name: &str,
        branch: &Fetch,
    ) -> Result<Option<String>> {
        let (upstreams, remote) = (&self.server.upstreams, &upstream.remote);
        if !self.is_steered(remote).await {
            return Ok(None);
        }
        let inventory = upstreams.inventory(remote, Some(name)).await?;
        let denials = upstreams.denials(remote).await?;
        let latest_first = upstreams.versions_of_part((remote, branch), MAX_EARLIER_REVISIONS);
        let versions = latest_first.await?.into_iter().rev().map(|it| it.0);
        Ok(versions
            .filter(|version| denials.refusal(name, version).is_none())
            .max_by_key(|version| inventory.files(name, version).len()))
    }
}
