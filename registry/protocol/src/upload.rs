//! A received file, which its type can parse wherever it is kept.

use std::io::{self, BufReader, Read, Seek, SeekFrom};
use std::os::unix::fs::FileExt;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use chunking::{DigestSet, Digests, Hashes};
use futures_util::stream::BoxStream;
use futures_util::{StreamExt, stream};
use platform_blobs::{BlobContent, WrittenContent};
use platform_resources::TemporaryFile;

use crate::limits::BLOCK_BYTES;
use crate::{Checksums, Context, Error, Result};

/// The first failure to read one of a request's uploads from storage. Parsers would take it for a damaged file.
pub(crate) type ReadFailure = Arc<OnceLock<Error>>;

/// The content of a file that is being published. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Upload {
    content: Content,
    /// The offset at which it starts in `content`.
    start: u64,
    size: u64,
    pub(crate) hashes: Hashes,
}

#[derive(Clone, Debug)]
enum Content {
    Memory(Bytes),
    File(Arc<TemporaryFile>),
    Stored(Arc<WrittenContent>, ReadFailure),
}

impl Upload {
    /// Wraps bytes in memory. It hashes them, so call it on a blocking thread if they may be many.
    pub fn from_bytes(bytes: impl Into<Bytes>) -> Self {
        Self::in_memory(bytes.into(), DigestSet::CHECKSUMS)
    }

    /// Like [`from_bytes`](Self::from_bytes). A large file gets only SHA-256 and the `needed` hashes.
    pub fn with_hashes(bytes: Bytes, needed: DigestSet) -> Self {
        let kinds = hashes_for(bytes.len() as u64, needed | DigestSet::SHA256);
        Self::in_memory(bytes, kinds)
    }

    pub(crate) fn in_memory(bytes: Bytes, kinds: DigestSet) -> Self {
        let mut digests = Digests::new(kinds);
        digests.update(&bytes);
        Self {
            start: 0,
            size: bytes.len() as u64,
            content: Content::Memory(bytes),
            hashes: digests.finish(),
        }
    }

    /// Wraps a file without hashing it.
    pub(crate) fn from_file(file: TemporaryFile) -> io::Result<Self> {
        Ok(Self {
            start: 0,
            size: file.file().metadata()?.len(),
            content: Content::File(Arc::new(file)),
            hashes: Hashes::default(),
        })
    }

    pub(crate) fn from_storage(written: WrittenContent, failure: &ReadFailure) -> Self {
        Self {
            start: 0,
            size: written.content.size(),
            hashes: written.content.hashes(),
            content: Content::Stored(Arc::new(written), Arc::clone(failure)),
        }
    }

    /// Returns the length.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Returns its SHA-256, and at least the hashes that [its type needs](crate::Format::checksums).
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

    /// Returns `size` bytes from `start` as an upload of their own, with these hashes. Use it within
    /// [`Context::blocking`].
    pub fn slice(&self, start: u64, size: u64, kinds: DigestSet) -> Result<Self> {
        if start.checked_add(size).is_none_or(|end| end > self.size) {
            return Err(Error::invalid(
                "the request body is shorter than its own length fields say",
            ));
        }
        let mut slice = Self {
            start: self.start + start,
            size,
            ..self.clone()
        };
        let mut digests = Digests::new(hashes_for(size, kinds));
        for offset in (0..size).step_by(BLOCK_BYTES) {
            digests.update(&slice.block(offset).map_err(Error::internal)?);
        }
        slice.hashes = digests.finish();
        Ok(slice)
    }

    /// Returns its chunks, if they are durable already.
    pub(crate) fn stored(&self) -> Option<&BlobContent> {
        match &self.content {
            Content::Stored(written, _) if written.content.size() == self.size => {
                Some(&written.content)
            }
            _ => None,
        }
    }

    /// Reads the block that starts at `offset`.
    fn block(&self, offset: u64) -> io::Result<Bytes> {
        let mut block = vec![0; BLOCK_BYTES.min((self.size - offset) as usize)];
        Reader {
            upload: self.clone(),
            position: offset,
        }
        .read_exact(&mut block)?;
        Ok(block.into())
    }
}

/// Returns the hashes to compute. For a small file, that is cheaper than storing the others on request.
fn hashes_for(size: u64, needed: DigestSet) -> DigestSet {
    match size <= BLOCK_BYTES as u64 {
        true => DigestSet::CHECKSUMS,
        false => needed,
    }
}

impl Context {
    /// Reads an upload on other threads.
    pub(crate) fn blocks<'a>(&'a self, upload: &'a Upload) -> BoxStream<'a, Result<Bytes>> {
        let read = move |offset| {
            let upload = upload.clone();
            self.blocking(move || upload.block(offset).map_err(Error::internal))
        };
        stream::iter((0..upload.size).step_by(BLOCK_BYTES))
            .then(read)
            .boxed()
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
        let (buffer, start) = (&mut buffer[..length], self.upload.start + start);
        match &self.upload.content {
            Content::Memory(bytes) => buffer.copy_from_slice(&bytes[start as usize..][..length]),
            Content::File(file) => file.file().read_exact_at(buffer, start)?,
            Content::Stored(written, failure) => {
                written.read_exact_at(buffer, start).map_err(|error| {
                    io::Error::other(failure.get_or_init(|| error.into()).message.clone())
                })?;
            }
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
