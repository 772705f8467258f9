//! Reading the entries of a tar archive from a request body.

use bytes::Bytes;
use chunking::BlobId;
use frontend_core::request::BodyStream;
use frontend_ui::form::Upload;
use futures_util::StreamExt;
use platform_blobs::{BlobError, Blobs, Expected, StagedBlob, WriteOptions};
use serde::de::DeserializeOwned;

use super::{BLOCK, End, checksum, padding};
use crate::error::{Error, Result};
use crate::limits::{MAX_DISCARDED_BYTES, MAX_RECORD_BYTES};

/// The bytes of a bundle.
pub(crate) enum Input<'a> {
    Body(BodyStream),
    Form(Upload<'a>),
}

pub(super) struct Reader<'a> {
    body: Input<'a>,
    buffer: Bytes,
    /// The bytes that have been taken from the body.
    offset: u64,
    /// The offset at which the content of the current entry ends.
    end: u64,
    /// The path of the current entry.
    pub(super) path: String,
    /// The number of entries so far, including the current one.
    entries: u64,
    /// The checksum of the JSON entries so far.
    checksum: String,
}

impl<'a> Reader<'a> {
    pub(super) fn new(body: Input<'a>) -> Self {
        Self {
            body,
            buffer: Bytes::new(),
            offset: 0,
            end: 0,
            path: String::new(),
            entries: 0,
            checksum: String::new(),
        }
    }

    /// Returns the error for a bundle that breaks the format.
    pub(super) fn damaged(&self, cause: impl std::fmt::Display) -> Error {
        Error::Bundle(match self.entries {
            0 => {
                "the body is not a package bundle; send the uncompressed file that an export wrote"
                    .to_owned()
            }
            _ => format!("the bundle is damaged at {}: {cause:.300}", self.path),
        })
    }

    fn truncated(&self, cause: &str) -> Error {
        let offset = self.offset;
        Error::Bundle(format!(
            "the bundle is truncated after {offset} bytes: {cause}"
        ))
    }

    /// Moves to the next entry, and returns its size.
    pub(super) async fn next_entry(&mut self) -> Result<u64> {
        self.end += padding(self.end).len() as u64;
        while self.chunk().await?.is_some() {}
        self.end += BLOCK as u64;
        let block = self.rest().await?;
        if self.entries > 0 && block.iter().all(|byte| *byte == 0) {
            return Err(self.truncated("the archive has no end.json"));
        }
        let header = tar::Header::from_byte_slice(&block);
        let mut recomputed = header.clone();
        recomputed.set_cksum();
        let is_valid =
            header.cksum().ok() == recomputed.cksum().ok() && header.entry_type().is_file();
        let size = header
            .entry_size()
            .ok()
            .filter(|size| is_valid && *size < 1 << 60);
        let size = size.ok_or_else(|| self.damaged("the header after it is not that of a file"))?;
        self.path = String::from_utf8_lossy(&header.path_bytes()).into_owned();
        self.end += size;
        self.entries += 1;
        Ok(size)
    }

    /// Returns the next bytes of the current entry.
    pub(super) async fn chunk(&mut self) -> Result<Option<Bytes>> {
        if self.offset == self.end {
            return Ok(None);
        }
        while self.buffer.is_empty() {
            let next = match &mut self.body {
                Input::Body(body) => body.next().await.transpose().map_err(|it| it.to_string()),
                Input::Form(upload) => upload.chunk().await.map_err(|it| it.message),
            };
            let missing = "the rest is missing; copy or export it again";
            let next = next.map_err(|cause| self.truncated(&cause))?;
            self.buffer = next.ok_or_else(|| self.truncated(missing))?;
        }
        let length = (self.end - self.offset).min(self.buffer.len() as u64);
        self.offset += length;
        Ok(Some(self.buffer.split_to(length as usize)))
    }

    /// Reads the current entry, which is JSON.
    pub(super) async fn text(&mut self) -> Result<Vec<u8>> {
        if self.end - self.offset > MAX_RECORD_BYTES {
            return Err(self.damaged(format!("it is larger than {MAX_RECORD_BYTES} bytes")));
        }
        let text = self.rest().await?;
        self.checksum = checksum(&self.checksum, &self.path, &text);
        Ok(text)
    }

    /// Parses the current entry.
    pub(super) async fn json<T: DeserializeOwned>(&mut self) -> Result<T> {
        let text = self.text().await?;
        serde_json::from_slice(&text).map_err(|error| self.damaged(error.to_string()))
    }

    /// Parses the file name of an entry with content.
    pub(super) fn digest(&self, name: &str) -> Result<BlobId> {
        (name.parse()).map_err(|_| self.damaged("its name is not a hash"))
    }

    /// Verifies and stores the current entry.
    pub(super) async fn blob(
        &mut self,
        blobs: &Blobs,
        options: &WriteOptions,
        digest: BlobId,
        size: u64,
    ) -> Result<StagedBlob> {
        let expected = Expected {
            sha256: Some(digest),
            size: Some(size),
            ..Expected::default()
        };
        let mut writer = blobs.writer(options, &expected).await?;
        while let Some(bytes) = self.chunk().await? {
            writer.write(bytes).await?;
        }
        let content = match writer.finish().await {
            Err(error @ BlobError::DigestMismatch { .. }) => {
                return Err(self.damaged(error.to_string()));
            }
            result => result?,
        };
        Ok(blobs.stage(&content).await?)
    }

    /// Compares the bundle with the current entry, which is `end.json`.
    pub(super) async fn read_end(&mut self, has_checksum: bool) -> Result<()> {
        let (read, actual) = (self.entries - 1, self.checksum.clone());
        let End { entries, checksum } = self.json().await?;
        if read != entries {
            return Err(self.damaged(format!("it has {read} entries instead of {entries}")));
        }
        match has_checksum && checksum != Some(actual) {
            true => Err(self.damaged("the entries before it do not have its checksum")),
            false => Ok(()),
        }
    }

    async fn rest(&mut self) -> Result<Vec<u8>> {
        let mut bytes = Vec::new();
        while let Some(chunk) = self.chunk().await? {
            bytes.extend_from_slice(&chunk);
        }
        Ok(bytes)
    }

    /// Reads on for a while. Closing a connection with unread data could lose the response.
    pub(super) async fn discard(&mut self) {
        self.end = self.offset + MAX_DISCARDED_BYTES;
        while let Ok(Some(_)) = self.chunk().await {}
    }
}
