use std::sync::Arc;

use axum::body::Bytes;
use chunking::{BlobId, DigestSet, Profile};
use domain::lfs::LfsObject;
use domain::{Access, Action, Repository, Viewer, authorize};
use http::StatusCode;
use storage_node_api::blob::{Download, DownloadError, Finished, Upload, UploadError};
use storage_node_api::content::PutError;
use storage_node_api::{Content, ReadPoint};

use super::LfsError;
use crate::GitState;

/// An object on its way in. Its bytes are checked as they come; dropped before the end, or found
/// to be others than announced, it leaves nothing.
pub(crate) struct Receiving {
    upload: Upload,
    expected: LfsObject,
    received: u64,
}

impl Receiving {
    /// Begins to take an object of that name and size for a repository.
    pub(crate) async fn begin(
        state: &GitState,
        repository: &Repository,
        expected: LfsObject,
    ) -> Result<Self, LfsError> {
        check_size(state, expected.size)?;
        let domain = state.forge.lfs.domain(repository).await?;
        let session =
            state.storage.begin(domain).await.map_err(|error| {
                LfsError::new(StatusCode::SERVICE_UNAVAILABLE, error.to_string())
            })?;
        let content: Arc<dyn Content> = state.storage.clone();
        let upload = Upload::new(
            content,
            session,
            state.runtime.clone(),
            Profile::GenericV1,
            DigestSet::NONE,
            state.config.push_threads,
        );
        Ok(Self {
            upload,
            expected,
            received: 0,
        })
    }

    /// Takes the next bytes; waits for the storage.
    pub(crate) async fn push(&mut self, bytes: Bytes) -> Result<(), LfsError> {
        self.received = self.received.saturating_add(bytes.len() as u64);
        if self.received > self.expected.size {
            return Err(self.wrong_size());
        }
        self.upload.push(bytes).await.map_err(unstored)
    }

    /// The object is the repository's, durably, if it is what it was announced to be and its sender
    /// may still write.
    pub(crate) async fn finish(
        self,
        state: &GitState,
        viewer: &Viewer,
        repository: &Repository,
    ) -> Result<(), LfsError> {
        let LfsObject { id, .. } = self.expected;
        let content = self.end(state, viewer, repository).await?;
        if content.manifest.blob != id {
            let found = content.manifest.blob;
            let message = format!("the bytes have the SHA-256 {found}, not {id}");
            return Err(LfsError::invalid(message));
        }
        state.forge.lfs.store(repository, content).await?;
        Ok(())
    }

    /// Takes the next bytes from what was kept of the object before.
    pub(super) async fn push_kept(
        &mut self,
        state: &GitState,
        repository: &Repository,
        part: LfsObject,
    ) -> Result<(), LfsError> {
        let mut bytes = open(state, repository, part.id, 0..part.size).await?;
        while let Some(bytes) = bytes.next().await.map_err(|error| unread(&error))? {
            self.push(bytes).await?;
        }
        Ok(())
    }

    /// As [`Self::stop`], if all bytes have come that were announced.
    pub(super) async fn end(
        self,
        state: &GitState,
        viewer: &Viewer,
        repository: &Repository,
    ) -> Result<Finished, LfsError> {
        if self.received != self.expected.size {
            return Err(self.wrong_size());
        }
        self.stop(state, viewer, repository).await
    }

    /// How many bytes have come.
    pub(super) fn received(&self) -> u64 {
        self.received
    }

    /// What has come, durably but named by nothing, if its sender may still write.
    pub(super) async fn stop(
        self,
        state: &GitState,
        viewer: &Viewer,
        repository: &Repository,
    ) -> Result<Finished, LfsError> {
        let content = self.upload.finish().await.map_err(unstored)?;
        let point = ReadPoint::Linearizable;
        let present = state.forge.refresh(viewer, repository.key, point);
        let (viewer, found) = present.await?;
        if authorize(&viewer, Action::Write, found.as_ref()) != Access::Granted {
            let message = "you may no longer write to this repository";
            return Err(LfsError::new(StatusCode::FORBIDDEN, message));
        }
        Ok(content)
    }

    fn wrong_size(&self) -> LfsError {
        let expected = self.expected.size;
        let said = match self.received > expected {
            true => format!("more than the {expected} bytes that were announced"),
            false => format!(
                "{} bytes came, and {expected} were announced",
                self.received
            ),
        };
        LfsError::invalid(said)
    }
}

/// Reads a part of an object that the repository has.
pub(crate) async fn open(
    state: &GitState,
    repository: &Repository,
    id: BlobId,
    range: std::ops::Range<u64>,
) -> Result<Download, LfsError> {
    let (domain, manifest) = state.forge.lfs.manifest(repository, id).await?;
    let content: Arc<dyn Content> = state.storage.clone();
    let runtime = state.runtime.clone();
    Ok(Download::new(content, runtime, domain, &manifest, range))
}

pub(super) fn check_size(state: &GitState, size: u64) -> Result<(), LfsError> {
    let most = state.config.lfs_max_object_bytes;
    match size > most {
        true => Err(too_large(size, most)),
        false => Ok(()),
    }
}

pub(super) fn too_large(size: u64, most: u64) -> LfsError {
    LfsError::invalid(format!(
        "the object has {size} bytes, and one may have {most}"
    ))
}

fn unread(error: &DownloadError) -> LfsError {
    tracing::warn!(%error, "what came of a large file cannot be read");
    let message = "what was sent before cannot be read at the moment; try again";
    LfsError::new(StatusCode::SERVICE_UNAVAILABLE, message)
}

fn unstored(error: UploadError) -> LfsError {
    let status = match error {
        UploadError::Put(PutError::Full) => StatusCode::INSUFFICIENT_STORAGE,
        _ => StatusCode::SERVICE_UNAVAILABLE,
    };
    LfsError::new(status, error.to_string())
}
