//! Serving and reading the files of packages.

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use frontend_core::admission::Cost;
use frontend_core::request::set_file_policies;
use http::{HeaderValue, Method, StatusCode, header};
use platform_blobs::Blob;
use registry_upstream::Content;

use crate::limits::SMALL_DOWNLOAD_BYTES;
use crate::metrics::ByType;
use crate::package::Lookup;
use crate::{
    Checksums, Context, Error, Fetch, FileSource, Freshness, Package, ReleaseFile, Result,
};

/// The content of a package's file.
enum FileContent {
    Local(Blob),
    Upstream(Box<Content>),
}

impl FileContent {
    /// Waits until the content is stored.
    async fn into_blob(self) -> Result<Blob> {
        Ok(match self {
            Self::Local(blob) => blob,
            Self::Upstream(content) => content.finish().await?.blob,
        })
    }
}

impl Context {
    /// Responds with a package's main file, which never changes, and counts the download.
    #[boxed::future]
    pub async fn download(&self, package: &Package, file: &ReleaseFile) -> Result<Response> {
        let response = self.serve_file(package, file, Freshness::Immutable).await?;
        self.count_response(&response, file);
        Ok(response)
    }

    /// Like [`download`](Self::download) for a file whose upstream may sign its address again each time.
    /// It is cached by its version and by the address without the query.
    #[boxed::future]
    pub async fn download_signed(
        &self,
        package: &Package,
        version: &str,
        file: &ReleaseFile,
    ) -> Result<Response> {
        self.resolution().version = Some(version.to_owned());
        let mut key = String::new();
        if let FileSource::Upstream(location) = &file.source
            && let Some((address, _)) = location.split_once('?')
        {
            key = format!("{} {version} {address}", package.name);
        }
        let content = self
            .content_by_key(package, file, Freshness::Immutable, key)
            .await?;
        let response = self.send_content(content, "", package.is_public()).await?;
        self.count_response(&response, file);
        Ok(response)
    }

    /// Like [`download`](Self::download) with an entity tag, at an address whose content may change.
    #[boxed::future]
    pub async fn download_tagged(
        &self,
        package: &Package,
        (file, tag): (&ReleaseFile, &str),
        freshness: Freshness,
    ) -> Result<Response> {
        let content = self.content_of(package, file, freshness).await?;
        let is_cacheable = package.is_public() && freshness == Freshness::Immutable;
        let response = self.send_content(content, tag, is_cacheable).await?;
        self.count_response(&response, file);
        Ok(response)
    }

    fn count_response(&self, response: &Response, file: &ReleaseFile) {
        if response.status() == StatusCode::OK && self.parts.method == Method::GET {
            self.count_download();
            if let FileSource::Stored(_, package, version) = file.source {
                self.registry().count_version(package, version);
            }
        }
    }

    pub(crate) fn count_download(&self) {
        let (downloads, package_type) = (&self.server.metrics.downloads, self.format.name());
        downloads.get_or_create(&ByType { package_type }).inc();
    }

    /// Responds with a file without counting it, as for a manifest beside the main file.
    #[boxed::future]
    pub async fn serve_file(
        &self,
        package: &Package,
        file: &ReleaseFile,
        freshness: Freshness,
    ) -> Result<Response> {
        let content = self.content_of(package, file, freshness).await?;
        self.send_content(
            content,
            "",
            package.is_public() && freshness == Freshness::Immutable,
        )
        .await
    }

    /// Reads a file of at most `limit` bytes into memory.
    #[boxed::future]
    pub async fn read_file(
        &self,
        package: &Package,
        file: &ReleaseFile,
        limit: u64,
    ) -> Result<Bytes> {
        let content = self.content_of(package, file, Freshness::Immutable).await?;
        let blob = content.into_blob().await?;
        Ok(self
            .registry()
            .state
            .forge
            .blobs
            .read_to_bytes(&blob, limit)
            .await?)
    }

    /// Returns all hashes of a file. Those of an upstream's file are known once it has arrived.
    #[boxed::future]
    pub async fn checksums_of(
        &self,
        package: &Package,
        file: &ReleaseFile,
        freshness: Freshness,
    ) -> Result<Checksums> {
        Ok(match self.content_of(package, file, freshness).await? {
            FileContent::Local(_) => file.checksums.clone(),
            FileContent::Upstream(content) => content.finish().await?.checksums,
        })
    }

    async fn content_of(
        &self,
        package: &Package,
        file: &ReleaseFile,
        freshness: Freshness,
    ) -> Result<FileContent> {
        self.content_by_key(package, file, freshness, String::new())
            .await
    }

    /// Returns a file's content. An upstream's is cached under `key`, or under its address if that is empty.
    async fn content_by_key(
        &self,
        package: &Package,
        file: &ReleaseFile,
        freshness: Freshness,
        key: String,
    ) -> Result<FileContent> {
        self.note_file_use(file);
        let location = match &file.source {
            FileSource::Stored(blob, ..) => return Ok(FileContent::Local(*blob)),
            FileSource::Upstream(location) => location,
        };
        let admitted = Box::pin(self.admit_file(package, file)).await?;
        let fetch = Fetch {
            freshness,
            key,
            keeps_removed: admitted.remote.keeps_removed(),
            record: admitted.record(freshness),
            ..Fetch::file(location, file.checksums.clone())
        };
        let found = self.open_checked(admitted.remote, &fetch).await?;
        let found = found
            .ok_or_else(|| Error::not_found(format!("the upstream has no file {}", file.name)))?;
        self.note_file(&admitted, &fetch, found.is_removed()).await;
        let cutoff = self.source.policy.cutoff_of(&package.name, self.now());
        let Some(cutoff) = cutoff.filter(|_| self.format.is_replaceable(file)) else {
            return Ok(FileContent::Upstream(found.into()));
        };
        let entry = found.finish().await?;
        let existed = match admitted.remote.is_own(location) {
            true => entry.existed(),
            false => entry.stored,
        };
        match existed <= cutoff {
            true => Ok(FileContent::Upstream(Content::Cached(entry).into())),
            false => Err(self.too_new(&format!("the content of {}", file.name))),
        }
    }

    /// Whether the address is a remote, for which [`mirror`](Self::mirror) works.
    pub fn is_mirror(&self) -> bool {
        self.source.is_remote()
    }

    /// Returns the armored key that signs a remote's upstream, if the address is a remote with one.
    pub fn mirror_key(&self) -> Option<&str> {
        let remote = self.source.remotes.first().filter(|_| self.is_mirror())?;
        Some(remote.settings.signing_key.as_str()).filter(|key| !key.is_empty())
    }

    /// Responds with the upstream's own bytes at the request's path, so that its signatures stay
    /// valid. Only a remote does this; a virtual registry's rules need package names.
    #[boxed::future]
    pub async fn mirror(&self, freshness: Freshness, expected: Checksums) -> Result<Response> {
        let remote = self.source.remotes.first().filter(|_| self.is_mirror());
        let remote = remote.ok_or_else(|| self.unknown_route())?;
        let admitted = self.admit_path(remote).await?;
        let fetch = Fetch {
            freshness,
            keeps_removed: admitted.is_kept(),
            record: admitted.record(freshness),
            ..Fetch::file(self.upstream_path()?, expected)
        };
        let found = self.open_checked(remote, &fetch).await?;
        let found =
            found.ok_or_else(|| Error::not_found("the upstream does not have this file"))?;
        self.note_file(&admitted, &fetch, found.is_removed()).await;
        let content = FileContent::Upstream(found.into());
        self.send_content(content, "", freshness == Freshness::Immutable)
            .await
    }

    /// Returns the local package of a name, or `None` if the name may come from the remotes.
    #[boxed::future]
    pub async fn local_package(&self, name: &str) -> Result<Option<Package>> {
        Ok(match self.look_up(name).await? {
            Lookup::Local(package) => Some(package),
            Lookup::Upstream(_) => None,
        })
    }

    /// Returns the request's path for an upstream. It cannot leave the upstream's address.
    pub(crate) fn upstream_path(&self) -> Result<String> {
        let is_plain = |segment: &String| {
            !matches!(segment.as_str(), "." | "..") && !segment.contains(['/', '\\'])
        };
        if !self.path.iter().all(is_plain) {
            return Err(Error::invalid(
                "a path cannot contain '.', '..' or encoded slashes",
            ));
        }
        Ok(Vec::from_iter(
            self.path
                .iter()
                .map(|segment| crate::encode_segment(segment)),
        )
        .join("/"))
    }

    /// Responds with a file, while it arrives if need be. An empty `tag` stands for its SHA-256.
    async fn send_content(
        &self,
        content: FileContent,
        tag: &str,
        is_cacheable: bool,
    ) -> Result<Response> {
        if let FileContent::Upstream(content) = &content
            && let Some(response) = content.stream(&self.parts, tag)
        {
            return Ok(response);
        }
        let blob = content.into_blob().await?;
        match tag {
            "" => self.send_blob(&blob, is_cacheable).await,
            tag => self.send_tagged_blob(&blob, tag, is_cacheable).await,
        }
    }

    /// Responds with a blob. A public, immutable one may be kept by shared caches.
    pub(crate) async fn send_blob(
        &self,
        blob: &Blob,
        is_public_and_immutable: bool,
    ) -> Result<Response> {
        let tag = hex::encode(blob.digest.as_bytes());
        self.send_tagged_blob(blob, &tag, is_public_and_immutable)
            .await
    }

    pub(crate) async fn send_tagged_blob(
        &self,
        blob: &Blob,
        tag: &str,
        is_public_and_immutable: bool,
    ) -> Result<Response> {
        let (registry, parts) = (self.registry(), &self.parts);
        let state = &registry.state;
        let is_large = parts.method == Method::GET && blob.size > SMALL_DOWNLOAD_BYTES;
        let permit = match is_large {
            true => {
                state
                    .fetches
                    .enter(self.tenant(), Cost::of_fetch(Some(blob.size)))
                    .await?
            }
            false => self.admit().await?,
        };
        let mut served = state
            .forge
            .blobs
            .serve_tagged(blob, tag, &parts.method, &parts.headers)
            .await?;
        set_file_policies(served.headers_mut());
        if is_public_and_immutable
            && self.source.is_public()
            && served.status() != StatusCode::RANGE_NOT_SATISFIABLE
        {
            let seconds = registry.config.public_file_max_age.as_secs();
            let value = HeaderValue::try_from(format!("public, max-age={seconds}, immutable"));
            served
                .headers_mut()
                .insert(header::CACHE_CONTROL, value.map_err(Error::internal)?);
        }
        Ok(match is_large {
            true => served.map(|body| permit.hold_while_streaming(&state.runtime, Body::new(body))),
            false => permit.hold_until_sent(served.map(Body::new)),
        })
    }
}
