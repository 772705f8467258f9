//! The firewall's view of a Linux distribution's packages.
//!
//! A file's name has neither its source package nor its epoch, and a remote serves files without
//! reading an index. So a package is identified by its own header.

use std::sync::{Arc, OnceLock};

use registry_upstream::{Cached, Content, Remote};

use crate::server::{Fingerprint, Weighed};
use crate::{Context, Error, Fetch, Result, Upload};

/// The part of a type of system packages that the firewall uses.
#[derive(Clone, Copy, Debug)]
pub struct SystemInspector {
    /// `deb`, `apk` or `rpm`.
    pub kind: &'static str,
    /// Whether a lower-case path is that of a binary package.
    pub is_package: fn(&str) -> bool,
    /// Reads a package's header.
    pub read: fn(&Upload) -> Result<SystemPackage>,
    /// Returns the same from the entry of a named package in an index.
    pub listed: fn(&str, &crate::Release) -> Option<SystemPackage>,
}

/// The header of a binary package.
#[derive(Debug)]
pub struct SystemPackage {
    /// Its name.
    pub name: String,
    /// Its version, with the epoch.
    pub version: String,
    /// The name and version of its source package, if the header has both in full.
    pub source: Option<(String, String)>,
    /// The licence that it states.
    pub license: Option<String>,
}

impl Weighed for SystemPackage {
    fn bytes(&self) -> usize {
        let source = self.source.as_ref().map_or(0, |it| it.0.len() + it.1.len());
        let license = self.license.as_ref().map_or(0, String::len);
        size_of::<Self>() + self.name.len() + self.version.len() + source + license
    }
}

/// A system package that is about to be served from a remote.
#[derive(Debug)]
pub struct RequestedFile<'a> {
    context: &'a Context,
    fetch: &'a Fetch,
    inspected: OnceLock<Cached>,
    /// The remote.
    pub remote: &'a Remote,
    /// Its type's inspector.
    pub inspector: SystemInspector,
}

impl RequestedFile<'_> {
    /// Returns the path of the request.
    pub fn path(&self) -> Vec<&str> {
        self.context.path()
    }

    /// Returns the name and version in the path, or else the file's name and `unknown`.
    pub fn label(&self) -> (String, String) {
        let path = self.path();
        let file = path.last().copied().unwrap_or_default();
        let named = self.context.format.version_at(&path);
        named.unwrap_or_else(|| (file.to_owned(), "unknown".to_owned()))
    }

    /// Caches the file and returns its header, which a frontend remembers. A file that cannot be
    /// read gives a 400 or 413 error.
    #[boxed::future]
    pub async fn package(&self) -> Result<Arc<SystemPackage>> {
        let server = &self.context.server;
        let found = server.upstreams.fetch(self.remote, self.fetch).await?;
        let found =
            found.ok_or_else(|| Error::not_found("the upstream does not have this file"))?;
        let entry = self.inspected.get_or_init(|| found);
        let key = Fingerprint::of(("header", self.inspector.kind, entry.blob.digest.as_bytes()));
        let read = self.context.inspect_blob(entry.blob, self.inspector.read);
        server.cached(key, read).await
    }
}

impl Context {
    /// Opens an upstream's file. Fails with a 403 error for a system package that the firewall refuses.
    #[boxed::future]
    pub(crate) async fn open_checked(
        &self,
        remote: &Remote,
        fetch: &Fetch,
    ) -> Result<Option<Content>> {
        let inspector = self.format.system_inspector().filter(|inspector| {
            let mut names = self.path.last().into_iter().chain([&fetch.location]);
            names.any(|it| (inspector.is_package)(&it.to_ascii_lowercase()))
        });
        if let Some((security, inspector)) = self.server.security.get().zip(inspector) {
            let file = RequestedFile {
                context: self,
                fetch,
                inspected: OnceLock::new(),
                remote,
                inspector,
            };
            if let Some(message) = security.file_refusal(&file).await? {
                return Err(Error::forbidden(message));
            }
            // Another fetch could return content that was not checked.
            if let Some(entry) = file.inspected.into_inner() {
                return Ok(Some(Content::Cached(entry)));
            }
        }
        Ok(self.server.upstreams.open(remote, fetch).await?)
    }
}
