//! Reads reusable workflows from cached archives.

use std::io::{self, Read};
use std::path::Path;

use async_trait::async_trait;
use bytes::{Buf, Bytes};
use ci_engine::UpstreamFiles;
use ci_workflow::MAX_FILE_BYTES;
use domain::{DbError, Repository};
use platform_blobs::{Blob, BlobReader, Reference};
use tokio::runtime::Handle;

use super::{BLOB_KIND, Upstream};
use crate::limits::UNPACKED_BYTES;
use crate::sources::{Resolution, Usage};

/// A blob for a blocking thread.
pub(crate) struct BlockingReader {
    blob: BlobReader,
    runtime: Handle,
    block: Bytes,
}

impl Read for BlockingReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.block.is_empty() {
            self.block = self
                .runtime
                .block_on(self.blob.next())
                .map_err(io::Error::other)?
                .unwrap_or_default();
        }
        (&mut self.block).reader().read(buffer)
    }
}

/// Returns a file below the top directory. Of one that is too large, it returns a byte over the limit.
fn extract(archive: impl Read, path: &Path) -> io::Result<Vec<u8>> {
    let mut archive = tar::Archive::new(flate2::read::GzDecoder::new(archive).take(UNPACKED_BYTES));
    for entry in archive.entries()? {
        let entry = entry?;
        if entry.header().entry_type().is_file()
            && entry.path()?.components().skip(1).eq(path.components())
        {
            let mut content = Vec::new();
            entry
                .take(MAX_FILE_BYTES as u64 + 1)
                .read_to_end(&mut content)?;
            return Ok(content);
        }
    }
    Err(io::Error::other(
        "the file does not exist, or is marked export-ignore",
    ))
}

impl Upstream {
    fn reader(&self, blob: &Blob) -> BlockingReader {
        BlockingReader {
            blob: self.blobs.read(blob, 0..blob.size),
            runtime: Handle::current(),
            block: Bytes::new(),
        }
    }

    /// Opens the archive with an address, if it is cached. That does not count as a use.
    pub(crate) async fn open(&self, address: &str) -> crate::error::Result<Option<BlockingReader>> {
        let reference = Reference::new(BLOB_KIND, address);
        let blob = self.blobs.find_referenced(&reference).await?;
        Ok(blob.map(|blob| self.reader(&blob)))
    }
}

#[async_trait]
impl UpstreamFiles for Upstream {
    async fn is_source(
        &self,
        user: &Repository,
        name: &str,
        reference: &str,
        provider: Option<&Repository>,
    ) -> Result<bool, String> {
        let name = &name.to_ascii_lowercase();
        let chosen = self
            .choose_source(Usage {
                user,
                name,
                reference,
                provider,
            })
            .await;
        Ok(chosen.map_err(|error| error.message)? == Resolution::Upstream)
    }

    async fn record_local(&self, name: &str, provider: &Repository) -> Result<(), DbError> {
        self.bind(&name.to_ascii_lowercase(), provider).await
    }

    async fn read(
        &self,
        repository: &str,
        reference: &str,
        path: &str,
    ) -> Result<(String, Vec<u8>), String> {
        let archive = Box::pin(self.archive(repository, reference))
            .await
            .map_err(|error| error.message)?;
        self.record_served(&repository.to_ascii_lowercase())
            .await
            .map_err(|error| error.message)?;
        let (reader, path) = (self.reader(&archive.blob), path.to_owned());
        let read = move || extract(reader, Path::new(&path));
        let content =
            runtime::run_blocking(&*self.db.runtime().tasks, "read a workflow", read).await;
        let content = content
            .map_err(|error| error.to_string())?
            .map_err(|error| error.to_string())?;
        Ok((archive.commit, content))
    }
}
