//! Request bodies. A small one stays in memory, and a large file goes straight to storage where that is possible.

use std::sync::atomic::Ordering;

use bytes::{Bytes, BytesMut};
use chunking::{DigestSet, Digests};
use domain::tokens::{Level, TokenPermission};
use frontend_core::permission::Write;
use frontend_core::request::{BodyStream, read_body};
use futures_util::stream::BoxStream;
use futures_util::{StreamExt, TryStreamExt, stream};
use http::header;
use platform_blobs::{Blob, Expected, WriteOptions, WrittenContent};
use platform_resources::Purpose;
use registry_core::{Authorized, Owners, PackageKey};

use crate::limits::{
    BLOCK_BYTES, ENVELOPE_MEMORY_BYTES, MAX_FIELD_BYTES, MAX_FILE_PARTS, MAX_PARTS,
    MAX_UNPUBLISHED_BYTES,
};
use crate::{Context, Error, OrInvalid, Result, Upload};

type Blocks<'a> = BoxStream<'a, Result<Bytes>>;

/// A `multipart/form-data` body.
#[derive(Debug, Default)]
pub struct Multipart {
    /// The names and values of the parts without a file name, in order.
    pub fields: Vec<(String, Bytes)>,
    /// The parts with a file name, in order.
    pub files: Vec<Part>,
}

/// A file in a [`Multipart`] body.
#[derive(Debug)]
pub struct Part {
    /// The field's name.
    pub name: String,
    /// The file name as the client sent it.
    pub file_name: String,
    /// The content.
    pub upload: Upload,
}

impl Multipart {
    /// Returns the first field of a name, unless it is empty or not UTF-8.
    pub fn text(&self, name: &str) -> Option<&str> {
        let (_, value) = self.fields.iter().find(|(field, _)| field == name)?;
        str::from_utf8(value).ok().filter(|text| !text.is_empty())
    }

    /// Returns the first file of a field.
    pub fn file(&self, name: &str) -> Option<&Part> {
        self.files.iter().find(|part| part.name == name)
    }
}

impl Context {
    /// Reads a small body, such as a form, into memory. Anonymous clients may send one too.
    #[boxed::future]
    pub async fn body(&self, limit: usize) -> Result<Bytes> {
        self.check_length(limit as u64)?;
        Ok(read_body(self.take_body(), &self.registry().state.runtime, limit).await?)
    }

    /// Receives the body as a file. The viewer must have a token that may publish.
    #[boxed::future]
    pub async fn upload(&self) -> Result<Upload> {
        self.upload_at_most(u64::MAX).await
    }

    /// Like [`upload`](Self::upload), with a lower limit than `registry.max_upload_bytes`.
    #[boxed::future]
    pub async fn upload_at_most(&self, limit: u64) -> Result<Upload> {
        self.receive(self.limited_body(limit)?, None).await
    }

    /// Like [`upload`](Self::upload), for a file of the package `name` that is not parsed.
    #[boxed::future]
    pub async fn upload_opaque(&self, name: &str) -> Result<Upload> {
        self.receive(self.limited_body(u64::MAX)?, Some(name)).await
    }

    /// Receives a body that contains files, and is itself neither hashed nor published.
    #[boxed::future]
    pub async fn envelope(&self, limit: u64) -> Result<Upload> {
        let body = self.limited_body(limit)?;
        self.spool_with(body, DigestSet::NONE, ENVELOPE_MEMORY_BYTES)
            .await
    }

    /// Whether the body is `multipart/form-data`.
    pub fn is_multipart(&self) -> bool {
        self.header(header::CONTENT_TYPE)
            .is_some_and(|value| multer::parse_boundary(value).is_ok())
    }

    /// Receives a multipart body. The viewer must have a token that may publish.
    #[boxed::future]
    pub async fn multipart(&self) -> Result<Multipart> {
        let limit = self.registry().config.max_upload_bytes;
        let body = self.start_upload(limit)?;
        let boundary =
            multer::parse_boundary(self.header(header::CONTENT_TYPE).unwrap_or_default());
        let boundary = boundary.or_invalid("the body must be multipart/form-data")?;
        let limits =
            multer::Constraints::new().size_limit(multer::SizeLimit::new().whole_stream(limit));
        let mut parts = multer::Multipart::with_constraints(body, boundary, limits);
        let failed = |error| match error {
            multer::Error::StreamSizeExceeded { limit } => Error::too_large("the upload", limit),
            error => self.body_error(&format!("the multipart body is malformed: {error}")),
        };
        let (mut form, mut field_bytes) = (Multipart::default(), 0);
        while let Some(mut field) = parts.next_field().await.map_err(failed)? {
            if form.fields.len() >= MAX_PARTS || form.files.len() >= MAX_FILE_PARTS {
                return Err(Error::invalid(format!(
                    "a form can have at most {MAX_PARTS} fields and {MAX_FILE_PARTS} files"
                )));
            }
            let name = field.name().unwrap_or_default().to_owned();
            if let Some(file_name) = field.file_name().map(str::to_owned) {
                let upload = self
                    .receive(field.map_err(failed).fuse().boxed(), None)
                    .await?;
                form.files.push(Part {
                    name,
                    file_name,
                    upload,
                });
                continue;
            }
            let mut value = BytesMut::new();
            while let Some(chunk) = field.chunk().await.map_err(failed)? {
                field_bytes += chunk.len();
                if field_bytes > MAX_FIELD_BYTES {
                    return Err(Error::too_large(
                        "the text of the form",
                        MAX_FIELD_BYTES as u64,
                    ));
                }
                value.extend_from_slice(&chunk);
            }
            form.fields.push((name, value.freeze()));
        }
        Ok(form)
    }

    fn check_length(&self, limit: u64) -> Result<()> {
        match self.content_length() {
            Some(length) if length > limit => Err(Error::too_large("the request body", limit)),
            _ => Ok(()),
        }
    }

    /// Checks what can be checked before the package's name is known, and returns the body.
    pub(crate) fn start_upload(&self, limit: u64) -> Result<BodyStream> {
        self.check_writable()?;
        if (self.viewer.signed_in())
            .is_some_and(|it| !it.scopes.has(Level::Write, TokenPermission::Packages))
        {
            return Err(Error::forbidden("the token needs the scope write:package"));
        }
        self.check_length(limit)?;
        let stream = BodyStream::new(self.take_body(), self.registry().state.runtime.clone());
        self.body_state.get_or_init(|| stream.fault());
        Ok(stream)
    }

    pub(crate) fn body_error(&self, cause: &dyn std::fmt::Display) -> Error {
        let fault = self.body_state.get().and_then(|body| body.get());
        fault.map_or_else(|| Error::invalid(cause), Error::from)
    }

    fn limited_body(&self, limit: u64) -> Result<Blocks<'_>> {
        let (limit, mut size) = (limit.min(self.registry().config.max_upload_bytes), 0);
        let blocks = self.start_upload(limit)?.map(move |block| {
            let block = block.map_err(|error| self.body_error(&error))?;
            size += block.len() as u64;
            match size > limit {
                true => Err(Error::too_large("the upload", limit)),
                false => Ok(block),
            }
        });
        Ok(blocks.fuse().boxed())
    }

    /// Receives a file to publish. `opaque` names its package if it is not parsed.
    #[boxed::future]
    async fn receive(&self, body: Blocks<'_>, opaque: Option<&str>) -> Result<Upload> {
        let upload = self.store_body(body, opaque).await?;
        self.received().push(upload.clone());
        Ok(upload)
    }

    #[boxed::future]
    async fn store_body(&self, mut body: Blocks<'_>, opaque: Option<&str>) -> Result<Upload> {
        let start = Bytes::from(read_beyond(&mut body, BLOCK_BYTES).await?);
        let mut digests = self.format.checksums() | DigestSet::SHA256;
        if self.header("x-checksum-sha512").is_some() {
            digests = digests | DigestSet::SHA512;
        }
        if start.len() <= self.server.small_upload_bytes.load(Ordering::Relaxed) {
            return self.blocking(move || Ok(Upload::from_bytes(start))).await;
        }
        let mut body = stream::iter([Ok(start)]).chain(body).boxed();
        let Some(target) = self.direct_target(opaque).await? else {
            return self.spool_with(body, digests, BLOCK_BYTES).await;
        };
        let (blobs, options) = (
            &self.registry().state.forge.blobs,
            WriteOptions {
                digests,
                ..self.registry().write_options(&target)
            },
        );
        let mut writer = blobs.writer(&options, &Expected::default()).await?;
        while let Some(block) = body.try_next().await? {
            self.server
                .unpublished
                .add(target.owner().id, block.len() as i64, self.now());
            writer.write(block).await?;
        }
        let written = WrittenContent::new(blobs, writer.finish().await?);
        Ok(Upload::from_storage(written, &self.read_failure))
    }

    /// Returns where to store a file before it is parsed, if its domain, the right to publish and the quota are certain.
    #[boxed::future]
    async fn direct_target(&self, opaque: Option<&str>) -> Result<Option<Authorized<Write>>> {
        let registry = self.registry();
        let target = match (opaque, self.likely_owner().await?) {
            (Some(name), _) => Some(self.target(name).await?),
            // Parsing could fetch the file back across the link.
            (None, Some(owner)) if !registry.state.reads.is_remote() => {
                // The name stands for any new package. Publishing checks the real one.
                let key = PackageKey {
                    owner,
                    package_type: self.format.name().to_owned(),
                    name: "-".to_owned(),
                };
                Box::pin(registry.open::<Write>(&self.viewer, key))
                    .await
                    .ok()
            }
            (None, _) => None,
        };
        let (Some(target), length) = (target, self.content_length()) else {
            return Ok(None);
        };
        if let Some(length) = length.filter(|_| opaque.is_some()) {
            registry.check_quota(&target, length).await?;
        }
        let earlier = self
            .server
            .unpublished
            .add(target.owner().id, 0, self.now());
        let bytes = earlier.saturating_add(length.unwrap_or(registry.config.max_upload_bytes));
        let fits =
            earlier < MAX_UNPUBLISHED_BYTES && registry.check_quota(&target, bytes).await.is_ok();
        Ok(fits.then_some(target))
    }

    /// Returns the owner of this address's new packages, unless an existing one may belong to another domain.
    async fn likely_owner(&self) -> Result<Option<String>> {
        let registry = self.registry();
        Ok(match &self.source.owners {
            Owners::Named(owner) => Some(owner.clone()),
            Owners::Ids(owners) => match owners.first() {
                Some(first)
                    if owners.len() == 1
                        || (registry.state.config.domains.is_empty()
                            && !registry.state.storage.residency().has_owners()) =>
                {
                    registry.owner_name(*first).await?
                }
                _ => None,
            },
        })
    }

    /// Refuses an upload that may be for a confined owner, because its owner is known only after it is spooled.
    async fn require_resident_owners(&self) -> Result<()> {
        let registry = self.registry();
        if let Owners::Ids(owners) = &self.source.owners
            && !registry
                .state
                .storage
                .residency()
                .refused_domains()
                .is_empty()
        {
            for owner in owners {
                registry
                    .state
                    .require_resident(&registry.owner_name(*owner).await?.unwrap_or_default())
                    .await?;
            }
        }
        Ok(())
    }

    /// Copies a stored file for a parser, without hashing it.
    #[boxed::future]
    pub(crate) async fn spool(&self, blob: &Blob) -> Result<Upload> {
        let reader = self.registry().state.forge.blobs.read(blob, 0..blob.size);
        let blocks = reader.into_stream().map_err(Error::from).fuse().boxed();
        self.spool_with(blocks, DigestSet::NONE, BLOCK_BYTES).await
    }

    /// Receives a stream into memory, or into a temporary file if it has more than `memory_bytes`.
    #[boxed::future]
    async fn spool_with(
        &self,
        mut body: Blocks<'_>,
        kinds: DigestSet,
        memory_bytes: usize,
    ) -> Result<Upload> {
        self.require_resident_owners().await?;
        let mut block = read_beyond(&mut body, memory_bytes).await?;
        if block.len() <= memory_bytes {
            return self
                .blocking(move || Ok(Upload::in_memory(block.into(), kinds)))
                .await;
        }
        let disk = self.registry().state.config.disk.clone();
        let purpose = if self.parts.method.is_safe() {
            Purpose::Read
        } else {
            Purpose::Write
        };
        let mut file = self
            .blocking(move || disk.temporary(purpose).map_err(Error::of_file))
            .await?;
        let (mut digests, mut size) = (Digests::new(kinds), 0);
        while !block.is_empty() {
            let append = move || {
                file.write_at(&block, size).map_err(Error::of_file)?;
                digests.update(&block);
                Ok((file, digests, size + block.len() as u64))
            };
            (file, digests, size) = self.blocking(append).await?;
            block = read_beyond(&mut body, BLOCK_BYTES).await?;
        }
        let mut upload = Upload::from_file(file).map_err(Error::internal)?;
        upload.hashes = digests.finish();
        Ok(upload)
    }
}

/// Reads until it has more than `length` bytes, or the stream has ended.
async fn read_beyond(body: &mut Blocks<'_>, length: usize) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    while bytes.len() <= length
        && let Some(block) = body.try_next().await?
    {
        bytes.extend_from_slice(&block);
    }
    Ok(bytes)
}
