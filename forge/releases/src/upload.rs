//! Receiving assets.

use std::fmt::Display;

use axum::body::Body;
use bytes::Bytes;
use domain::quotas::{QuotaKind, UsageSource};
use domain::{Action, Unit};
use frontend_core::admission::{AdmissionError, Cost, Permit, Tenant};
use frontend_core::permission::Write;
use frontend_core::request::BodyStream;
use frontend_ui::form::Upload;
use futures_util::{Stream, stream};
use platform_blobs::{Expected, StagedBlob, WriteOptions};
use storage_node_api::ReadPoint;

use crate::asset::{Asset, asset_name, one_line};
use crate::context::Context;
use crate::error::ReleaseError;
use crate::limits::ASSET_BYTES;
use crate::release::Release;

/// Assets count towards the package quota of their repository's owner.
pub(crate) const USAGE: UsageSource = UsageSource {
    kind: QuotaKind::Packages,
    digests: None,
    rows: "SELECT r.owner_id, a.sha256, a.size FROM repositories r \
           JOIN release_assets a ON a.repository_id = r.id \
           WHERE r.state || '' IN ('active', 'importing')",
};

const DEFAULT_TYPE: &str = "application/octet-stream";

/// An upload that is durable but belongs to no release yet. It is collected unless it is attached.
#[derive(Debug)]
pub(crate) struct StagedFile {
    pub(crate) name: String,
    pub(crate) label: String,
    pub(crate) content_type: String,
    pub(crate) blob: StagedBlob,
}

/// The description of a file that is about to be uploaded.
#[derive(Clone, Copy, Debug)]
pub struct NewAsset<'a> {
    /// Its file name.
    pub name: &'a str,
    /// A short description; may be empty.
    pub label: &'a str,
    /// Its media type.
    pub content_type: Option<&'a str>,
    /// Its announced length.
    pub size: Option<u64>,
}

impl Context<Write> {
    /// Waits for a permit to receive a body of this length.
    #[boxed::future]
    pub async fn admit_upload(&self, length: Option<u64>) -> Result<Permit, AdmissionError> {
        let tenant = Tenant::of(self.viewer(), self.committer.peer);
        self.state.pushes.enter(tenant, Cost::of_push(length)).await
    }

    /// Streams a request's body to storage and adds it to a release. The caller holds a
    /// [permit](Self::admit_upload).
    #[boxed::future]
    pub async fn upload(
        &self,
        release: &Release,
        new: NewAsset<'_>,
        body: Body,
    ) -> Result<Asset, ReleaseError> {
        let body = BodyStream::new(body, self.state.runtime.clone());
        // A taken name is refused only after the body: clients recover from that error, but would not
        // receive it while they still send.
        let file = StagedFile {
            label: one_line("label", new.label)?,
            content_type: one_line("content_type", new.content_type.unwrap_or(DEFAULT_TYPE))?,
            ..self.stage(new.name, new.size, body).await?
        };
        self.attach(release, &file).await
    }

    /// Streams a file to storage. `size` is its announced length.
    pub(crate) async fn stage<E: Display>(
        &self,
        name: &str,
        size: Option<u64>,
        content: impl Stream<Item = Result<Bytes, E>>,
    ) -> Result<StagedFile, ReleaseError> {
        let name = asset_name(name)?.to_owned();
        let (quotas, owner) = (&self.state.forge.quotas, &self.repo.owner);
        quotas
            .check(owner, QuotaKind::Packages, size.unwrap_or(1))
            .await?;
        let options = WriteOptions {
            max_size: ASSET_BYTES,
            ..WriteOptions::new(self.state.dedup_domain(&self.repo.owner.name))
        };
        let expected = Expected {
            size,
            ..Expected::default()
        };
        let blob = Box::pin(self.store.blobs.put(&options, &expected, content)).await?;
        quotas
            .charge(owner, QuotaKind::Packages, blob.blob.size)
            .await?;
        Ok(StagedFile {
            name,
            label: String::new(),
            content_type: DEFAULT_TYPE.to_owned(),
            blob,
        })
    }

    /// Streams a file of a multipart form to storage, by default under its own name.
    pub(crate) async fn stage_part(
        &self,
        name: Option<String>,
        upload: Upload<'_>,
    ) -> Result<StagedFile, ReleaseError> {
        // Some clients send the file's whole path.
        let file_name = upload
            .file_name
            .rsplit(['/', '\\'])
            .next()
            .unwrap_or_default();
        let name = name.unwrap_or_else(|| file_name.to_owned());
        let chunks = stream::unfold(upload, |mut upload| async move {
            let chunk = upload.chunk().await.map_err(|error| error.message);
            Some((chunk.transpose()?, upload))
        });
        self.stage(&name, None, chunks).await
    }

    /// Fails unless the viewer still has the permission, which may have ended during a long upload.
    pub(crate) async fn recheck(&self) -> Result<(), ReleaseError> {
        let (forge, point) = (&self.state.forge, ReadPoint::Linearizable);
        let (viewer, repository) = forge.refresh(self.viewer(), self.repo.key, point).await?;
        let is_allowed =
            repository.is_some_and(|it| it.allows(&viewer, Action::Write, Unit::Releases));
        is_allowed.then_some(()).ok_or(ReleaseError::NotFound)
    }

    /// Adds a staged file to a release.
    pub(crate) async fn attach(
        &self,
        release: &Release,
        file: &StagedFile,
    ) -> Result<Asset, ReleaseError> {
        self.recheck().await?;
        if file.blob.is_repair
            && let Some(old) = self.store.asset_by_name(release, &file.name).await?
            && old.sha256 == file.blob.blob.digest.to_string()
        {
            return Ok(old);
        }
        let uploader = self.viewer().account();
        self.store
            .add_asset(&self.repo, release, file, uploader, Vec::new())
            .await
    }

    /// Like [`attach`](Self::attach), but an asset of the same name is renamed, or returned if it has
    /// the same content.
    pub(crate) async fn attach_again(
        &self,
        release: &Release,
        file: &StagedFile,
    ) -> Result<Asset, ReleaseError> {
        self.recheck().await?;
        let (store, repo) = (&self.store, &self.repo);
        let first = match store.asset_by_name(release, &file.name).await? {
            Some(old) if old.sha256 == file.blob.blob.digest.to_string() => return Ok(old),
            Some(old) => store.plan_set_aside(repo, release, &old).await?,
            None => Vec::new(),
        };
        let uploader = self.viewer().account();
        store.add_asset(repo, release, file, uploader, first).await
    }
}
