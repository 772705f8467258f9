//! The interfaces of the firewall: what it asks of a package type, and what it decides.

use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use platform_blobs::Blob;
use registry_upstream::Remote;

use crate::server::{Fingerprint, Weighed};
use crate::{
    Advisory, Context, Error, Fetch, FileSource, PackageServer, Release, ReleaseFile,
    RequestedFile, Result, Upload, Upstream,
};

/// The advisory database and the firewall.
#[async_trait]
pub trait PackageSecurity: Debug + Send + Sync {
    /// Returns a text that changes with the advisories, unless an ecosystem has none.
    async fn revision(&self, ecosystem: &str) -> Result<Option<String>>;

    /// Lists the advisories of the packages with these normalised names, or of all.
    async fn advisories(&self, ecosystem: &str, names: Option<&[String]>) -> Result<Vec<Advisory>>;

    /// Returns a text that changes with the verdicts on a package or a catalog, unless the remote refuses nothing.
    async fn rules_revision(
        &self,
        remote: &Remote,
        package: Option<&str>,
    ) -> Result<Option<String>>;

    /// Judges the versions of an index, with the newest of each package first. A refusal has the message for clients.
    async fn verdicts(
        &self,
        remote: &Remote,
        versions: &[crate::ListedVersion<'_>],
    ) -> Result<Vec<crate::Verdict>>;

    /// Returns the message for a client that must not get a version.
    async fn refusal(&self, version: &RequestedVersion<'_>) -> Result<Option<String>>;

    /// Returns the message for a client that must not get a system package.
    async fn file_refusal(&self, file: &RequestedFile<'_>) -> Result<Option<String>>;
}

/// The part of a package type that audits and the firewall use.
#[async_trait]
pub trait Inspector: Debug + Send + Sync {
    /// OSV's name of the ecosystem.
    fn ecosystem(&self) -> &'static str;

    /// Whether a path takes audits, which are reads although they are posted.
    fn is_audit(&self, _path: &[&str]) -> bool {
        false
    }

    /// Whether a file only describes its version. Resolvers read such files of versions that they do
    /// not install, so the firewall lets them pass.
    fn is_metadata(&self, _file_name: &str) -> bool {
        false
    }

    /// Whether the index states the licences, so that reading them needs no download.
    fn lists_licenses(&self) -> bool {
        false
    }

    /// Returns the names or SPDX expressions of the licences among which a version offers a choice.
    /// A 400 or 413 error counts as no licence.
    async fn licenses(&self, version: &RequestedVersion<'_>) -> Result<Vec<String>>;
}

/// A version that is about to be served from a remote.
#[derive(Debug)]
pub struct RequestedVersion<'a> {
    context: &'a Context,
    /// The remote.
    pub remote: &'a Remote,
    /// Its type's inspector.
    pub inspector: &'static dyn Inspector,
    /// The package's name.
    pub name: &'a str,
    /// The version, without the platform of a build.
    pub version: &'a str,
    /// The version in the upstream's index, if that lists files.
    pub release: Option<&'a Release>,
}

struct Licenses(Vec<String>);

impl Weighed for Licenses {
    fn bytes(&self) -> usize {
        self.0.iter().map(|it| 32 + it.len()).sum()
    }
}

impl RequestedVersion<'_> {
    /// Returns the result of [`Inspector::licenses`], which a frontend remembers.
    #[boxed::future]
    pub async fn licenses(&self) -> Result<Vec<String>> {
        let (remote, metadata) = (self.remote, self.metadata());
        let inputs = (remote.id, remote.updated, self.name, self.version, metadata);
        let read = async { self.inspector.licenses(self).await.map(Licenses) };
        // An index and a download may inspect different files of the version.
        let key = Fingerprint::of(("licenses", inputs, self.context.path.last()));
        match self.context.server.cached(key, read).await {
            Err(error) if matches!(error.status.as_u16(), 400 | 413) => Ok(Vec::new()),
            found => Ok(found?.0.clone()),
        }
    }

    /// Returns the type-specific JSON of the release, or nothing.
    pub fn metadata(&self) -> &str {
        self.release.map_or("", |it| &it.metadata)
    }

    /// Returns the path of the request.
    pub fn path(&self) -> Vec<&str> {
        self.context.path()
    }

    /// Returns the upstream that has the version.
    pub fn upstream(&self) -> Upstream {
        self.context.upstream_of(self.remote)
    }

    /// Returns the first listed file whose name has a suffix.
    pub fn file(&self, suffix: &str) -> Option<&ReleaseFile> {
        (self.release?.files.iter()).find(|it| it.name.ends_with(suffix))
    }

    /// Caches a file, and reads its licences on another thread.
    #[boxed::future]
    pub async fn inspect(
        &self,
        file: Option<&ReleaseFile>,
        read: fn(&Upload) -> Result<Vec<String>>,
    ) -> Result<Vec<String>> {
        let Some((file, FileSource::Upstream(location))) = file.map(|it| (it, &it.source)) else {
            return Ok(Vec::new());
        };
        let (context, fetch) = (self.context, Fetch::file(location, file.checksums.clone()));
        let found = context.server.upstreams.fetch(self.remote, &fetch).await?;
        let missing = || Error::not_found(format!("the upstream has no file {}", file.name));
        context
            .inspect_blob(found.ok_or_else(missing)?.blob, read)
            .await
    }
}

impl PackageServer {
    /// Installs the advisory database and the firewall. Only the first call has an effect.
    pub fn set_security(&self, security: Arc<dyn PackageSecurity>) {
        self.security.get_or_init(|| security);
    }
}

impl Context {
    pub(crate) fn requested_version<'a>(
        &'a self,
        remote: &'a Remote,
        inspector: &'static dyn Inspector,
        (name, version): (&'a str, &'a str),
        release: Option<&'a Release>,
    ) -> RequestedVersion<'a> {
        RequestedVersion {
            context: self,
            remote,
            inspector,
            name,
            version: self.format.release_of(version),
            release,
        }
    }

    /// Reads a stored file on another thread.
    pub(crate) async fn inspect_blob<T: Send + 'static>(
        &self,
        blob: Blob,
        read: fn(&Upload) -> Result<T>,
    ) -> Result<T> {
        let limit = self.registry().config.max_upload_bytes;
        if blob.size > limit {
            return Err(Error::too_large("the file", limit));
        }
        let _permit = self.admit_expensive().await?;
        let content = self.spool(&blob).await?;
        self.blocking(move || read(&content)).await
    }

    /// Fails with a 403 error if the remote's firewall refuses the requested file's version.
    pub(crate) async fn check_firewall(
        &self,
        remote: &Remote,
        (name, version): (&str, &str),
        release: Option<&Release>,
    ) -> Result<()> {
        let file_name = self.path.last().map_or("", String::as_str);
        let inspector = (self.format.inspector()).filter(|it| !it.is_metadata(file_name));
        let Some((security, inspector)) = self.server.security.get().zip(inspector) else {
            return Ok(());
        };
        let version = self.requested_version(remote, inspector, (name, version), release);
        match security.refusal(&version).await? {
            Some(message) => Err(Error::forbidden(message)),
            None => Ok(()),
        }
    }
}
