//! Repairs lost files with uploads that would be dropped as duplicates, for every package type.

use std::sync::{MutexGuard, PoisonError};

use axum::response::Response;
use frontend_core::permission::Write;
use http::StatusCode;
use platform_blobs::WriteOptions;
use registry_core::{Authorized, NewRelease};

use crate::{BlobId, Context, Error, PublishedFile, ReleaseFile, Result, Upload};

impl Context {
    pub(crate) fn received(&self) -> MutexGuard<'_, Vec<Upload>> {
        self.received.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the SHA-256 of those files that are lost.
    #[boxed::future]
    pub async fn lost_files(&self, files: &[&ReleaseFile]) -> Result<Vec<String>> {
        let digests = files
            .iter()
            .filter_map(|it| it.checksums.sha256.parse().ok());
        let (digests, blobs) = (Vec::from_iter(digests), &self.registry().state.forge.blobs);
        let lost = blobs.lost_among(&digests).await?;
        Ok(lost.iter().map(|it| it.1.to_string()).collect())
    }

    /// Handles a write, and then uses the uploads that its package type has skipped or refused as known.
    #[boxed::future]
    pub(crate) async fn handle_write(&self) -> Result<Response> {
        match self.format.handle(self).await {
            Ok(response) => self.repair().await.map(|_| response),
            Err(mut error) if error.status == StatusCode::CONFLICT => {
                if self.repair().await? {
                    error.message += "; the upload has repaired a lost file";
                }
                Err(error)
            }
            Err(error) => Err(error),
        }
    }

    /// Succeeds instead of a conflict if the files are those of a version that is being repaired.
    #[boxed::future]
    pub(crate) async fn accept_repair(
        &self,
        target: &Authorized<Write>,
        release: &NewRelease,
        files: &[PublishedFile],
        error: Error,
    ) -> Result<()> {
        if error.status != StatusCode::CONFLICT {
            return Err(error);
        }
        *self.received() = files.iter().map(|it| it.upload.clone()).collect();
        let identify = |it: &PublishedFile| (it.name.clone(), it.upload.checksums().sha256);
        let files = Vec::from_iter(files.iter().map(identify));
        match self.registry().is_repair(target, release, &files).await? {
            true => self.repair().await.map(drop),
            false => Err(error),
        }
    }

    /// Stores the received uploads that are lost, and returns whether there were any.
    #[boxed::future]
    async fn repair(&self) -> Result<bool> {
        let uploads = std::mem::take(&mut *self.received());
        let digest = |upload: &Upload| upload.hashes.sha256.map(BlobId::from_bytes);
        let digests = Vec::from_iter(uploads.iter().filter_map(digest));
        let blobs = &self.registry().state.forge.blobs;
        let lost = blobs.lost_among(&digests).await?;
        for (domain, id) in &lost {
            if let Some(upload) = uploads.iter().find(|it| digest(it) == Some(*id)) {
                self.write_blob(&WriteOptions::new(*domain), upload).await?;
            }
        }
        Ok(!lost.is_empty())
    }
}
