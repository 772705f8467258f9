//! Request bodies. An upload that its type must parse waits in a temporary file. Others go straight to storage.

use std::io::{self, BufReader, Read, Seek, SeekFrom};
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use chunking::{DigestSet, Digests, Hashes};
use domain::tokens::{Level, TokenPermission};
use frontend_core::request::{BodyStream, read_body};
use futures_util::{Stream, StreamExt, TryStreamExt};
use http::header;
use platform_blobs::{BlobContent, BlobError, Expected, WriteOptions};
use platform_resources::{Purpose, TemporaryFile};

use crate::limits::{BLOCK_BYTES, MAX_FIELD_BYTES, MAX_FILE_PARTS, MAX_PARTS};
use crate::{Checksums, Context, Error, OrInvalid, Result};

/// The content of a file that is being published. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Upload {
    content: Content,
    size: u64,
    pub(crate) hashes: Hashes,
}

#[derive(Clone, Debug)]
enum Content {
    Memory(Bytes),
    /// A file and the offset at which the content starts.
    File(Arc<TemporaryFile>, u64),
    /// Durable chunks, which cannot be read here.
    Stored(Arc<BlobContent>),
}

impl Upload {
    /// Wraps bytes in memory. It hashes them, so call it on a blocking thread if they may be many.
    pub fn from_bytes(bytes: impl Into<Bytes>) -> Self {
        let (bytes, mut digests) = (bytes.into(), Digests::new(DigestSet::CHECKSUMS));
        digests.update(&bytes);
        Self {
            size: bytes.len() as u64,
            content: Content::Memory(bytes),
            hashes: digests.finish(),
        }
    }

    /// Returns the length.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Returns all hashes.
    pub fn checksums(&self) -> Checksums {
        Checksums::of(&self.hashes)
    }

    /// Fails with a 400 error unless the content has each non-empty hash of `announced`.
    pub fn verify(&self, announced: &Checksums) -> Result<()> {
        self.checksums().verify(announced).map_err(Error::invalid)
    }

    /// Returns a reader from the start. Use it within [`Context::blocking`].
    pub fn reader(&self) -> BufReader<impl Read + Seek + Send + use<>> {
        BufReader::with_capacity(
            64 << 10,
            Reader {
                upload: self.clone(),
                position: 0,
            },
        )
    }

    /// Returns `size` bytes from `start` as an upload of their own. Use it within [`Context::blocking`].
    pub fn slice(&self, start: u64, size: u64) -> Result<Self> {
        if start.checked_add(size).is_none_or(|end| end > self.size) {
            return Err(Error::invalid(
                "the request body is shorter than its own length fields say",
            ));
        }
        let content = match &self.content {
            Content::Memory(bytes) => {
                Content::Memory(bytes.slice(start as usize..(start + size) as usize))
            }
            Content::File(file, offset) => Content::File(Arc::clone(file), offset + start),
            Content::Stored(_) => return Err(Error::internal("an opaque upload cannot be sliced")),
        };
        let (mut slice, mut digests) = (
            Self {
                content,
                size,
                hashes: Hashes::default(),
            },
            Digests::new(DigestSet::CHECKSUMS),
        );
        for offset in (0..size).step_by(BLOCK_BYTES) {
            digests.update(&slice.block(offset).map_err(Error::internal)?);
        }
        slice.hashes = digests.finish();
        Ok(slice)
    }

    /// Returns the content of an [opaque](Context::upload_opaque) upload.
    pub(crate) fn stored(&self) -> Option<&BlobContent> {
        match &self.content {
            Content::Stored(content) => Some(content),
            _ => None,
        }
    }

    /// Reads the block that starts at `offset`.
    pub(crate) fn block(&self, offset: u64) -> io::Result<Bytes> {
        let mut block = vec![0; BLOCK_BYTES.min((self.size - offset) as usize)];
        Reader {
            upload: self.clone(),
            position: offset,
        }
        .read_exact(&mut block)?;
        Ok(block.into())
    }
}

struct Reader {
    upload: Upload,
    position: u64,
}

impl Read for Reader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let start = self.position.min(self.upload.size);
        let length = buffer.len().min((self.upload.size - start) as usize);
        match &self.upload.content {
            Content::Memory(bytes) => {
                buffer[..length].copy_from_slice(&bytes[start as usize..][..length])
            }
            Content::File(file, offset) => file
                .file()
                .read_exact_at(&mut buffer[..length], offset + start)?,
            Content::Stored(_) => return Err(io::ErrorKind::Unsupported.into()),
        }
        self.position += length as u64;
        Ok(length)
    }
}

impl Seek for Reader {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::End(distance) => self.upload.size.checked_add_signed(distance),
            SeekFrom::Current(distance) => self.position.checked_add_signed(distance),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}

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
        let limit = limit.min(self.registry().config.max_upload_bytes);
        let body = self.start_upload(limit)?;
        self.spool(body.map_err(|error| self.body_error(&error)), limit)
            .await
    }

    /// Receives the body as a file of the package `name` that is not parsed, and so cannot be read. Its SHA-512 is
    /// computed only `with_sha512`, and otherwise when the list of files is first requested.
    #[boxed::future]
    pub async fn upload_opaque(&self, name: &str, with_sha512: bool) -> Result<Upload> {
        let (registry, target) = (self.registry(), self.target(name).await?);
        let limit = registry.config.max_upload_bytes;
        // Without a length, the quota can be checked only afterwards.
        let Some(length) = self.content_length().filter(|it| *it > BLOCK_BYTES as u64) else {
            return self.upload().await;
        };
        let body = self.start_upload(limit)?;
        registry.check_quota(&target, length).await?;
        let digests = if with_sha512 {
            DigestSet::CHECKSUMS
        } else {
            DigestSet::SHA1 | DigestSet::MD5
        };
        let options = WriteOptions {
            digests,
            ..registry.write_options(&target)
        };
        let mut writer = registry
            .state
            .forge
            .blobs
            .writer(&options, &Expected::default())
            .await?;
        writer.write_all(body).await.map_err(|error| match error {
            BlobError::Body(cause) => self.body_error(&cause),
            error => error.into(),
        })?;
        let content = writer.finish().await?;
        Ok(Upload {
            size: content.size(),
            hashes: content.hashes(),
            content: Content::Stored(Arc::new(content)),
        })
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
                let upload = self.spool(field.map_err(failed), limit).await?;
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

    /// Receives a stream. Up to one block stays in memory.
    pub(crate) async fn spool(
        &self,
        body: impl Stream<Item = Result<Bytes>>,
        limit: u64,
    ) -> Result<Upload> {
        let disk = &self.registry().state.config.disk;
        let (mut body, mut block) = (std::pin::pin!(body), Vec::new());
        let (mut file, mut written, mut digests) =
            (None::<TemporaryFile>, 0, Digests::new(DigestSet::CHECKSUMS));
        loop {
            let chunk = body.next().await.transpose()?;
            block.extend_from_slice(chunk.as_deref().unwrap_or_default());
            let size = written + block.len() as u64;
            if size > limit {
                return Err(Error::too_large("the upload", limit));
            }
            if chunk.is_none() && file.is_none() {
                return self.blocking(|| Ok(Upload::from_bytes(block))).await;
            }
            if chunk.is_some() && block.len() < BLOCK_BYTES {
                continue;
            }
            let (full, disk) = (std::mem::take(&mut block), disk.clone());
            let append = move || {
                let file = file
                    .map_or_else(|| disk.temporary(Purpose::Write), Ok)
                    .map_err(Error::of_file)?;
                file.write_at(&full, written).map_err(Error::of_file)?;
                digests.update(&full);
                Ok((file, digests))
            };
            let appended = self.blocking(append).await?;
            if chunk.is_none() {
                return Ok(Upload {
                    content: Content::File(Arc::new(appended.0), 0),
                    size,
                    hashes: appended.1.finish(),
                });
            }
            (file, digests, written) = (Some(appended.0), appended.1, size);
        }
    }
}
