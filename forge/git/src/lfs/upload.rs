//! The steps that all upload transfers share.

use axum::body::Body;
use axum::extract::Path;
use domain::lfs::{LfsObject, ResumableTransfer, UploadKey};
use domain::quotas::QuotaKind;
use domain::{Access, Action, Repository, Viewer, authorize};
use frontend_core::admission::{Cost, Permit, Tenant};
use frontend_core::request::{BodyError, BodyStream, drain_body};
use frontend_ssh::Operation;
use futures_util::StreamExt;
use http::request::Parts;
use http::{HeaderMap, Method, StatusCode};
use platform_blobs::{BlobError, BlobWriter, Expected, UploadSession, WriteOptions};
use storage_node_api::ReadPoint;

use super::context::LfsContext;
use super::{LfsError, no_object, parse_id};
use crate::GitState;
use crate::smart_http::announced_length;

/// The repository's owner and name, and the object's SHA-256 and size.
pub(super) type ObjectPath = Path<(String, String, String, u64)>;

/// An authorized request that belongs to a resumable upload.
pub(super) struct UploadRequest {
    pub(super) context: LfsContext,
    pub(super) key: UploadKey,
    pub(super) options: WriteOptions,
}

impl UploadRequest {
    pub(super) async fn read(
        state: &GitState,
        head: &Parts,
        Path((owner, name, oid, size)): &ObjectPath,
        transfer: ResumableTransfer,
    ) -> Result<Self, LfsError> {
        let id = parse_id(oid).ok_or_else(no_object)?;
        let context = LfsContext::authorize(state, head, (owner, name), Operation::Upload).await?;
        check_size(state, *size)?;
        // Parts take space too. The other methods finish, query or cancel an upload.
        if matches!(head.method, Method::PUT | Method::PATCH) {
            let object = LfsObject { id, size: *size };
            check_quota(state, &context.repository, &[object], &[]).await?;
        }
        let options = state.forge.lfs.write_options(&context.repository).await?;
        Ok(Self {
            key: context.upload_key(LfsObject { id, size: *size }, transfer)?,
            options: WriteOptions {
                max_size: *size,
                ..options
            },
            context,
        })
    }

    pub(super) async fn session(&self, state: &GitState) -> Result<UploadSession, LfsError> {
        Ok(state.forge.lfs.session(&self.key, &self.options).await?)
    }

    /// Joins the session's parts and adds the object to the repository.
    pub(super) async fn complete(
        &self,
        state: &GitState,
        session: &UploadSession,
    ) -> Result<(), LfsError> {
        let lfs = &state.forge.lfs;
        let staged = lfs
            .complete(session, &self.options, self.key.object)
            .await
            .map_err(content_error)?;
        check_write_access(state, &self.context.viewer, &self.context.repository).await?;
        charge_quota(state, &self.context.repository, self.key.object.size).await?;
        Ok(lfs.attach(self.key.repository, &staged).await?)
    }
}

/// Starts writing a whole object.
pub(crate) async fn open_writer(
    state: &GitState,
    repository: &Repository,
    object: LfsObject,
) -> Result<BlobWriter, LfsError> {
    check_size(state, object.size)?;
    check_quota(state, repository, &[object], &[]).await?;
    let options = state.forge.lfs.write_options(repository).await?;
    let expected = Expected::from(object);
    Ok(state.forge.blobs.writer(&options, &expected).await?)
}

/// Verifies a written object and adds it to the repository.
pub(crate) async fn finish_object(
    state: &GitState,
    viewer: &Viewer,
    repository: &Repository,
    writer: BlobWriter,
) -> Result<(), LfsError> {
    let content = writer.finish().await.map_err(content_error)?;
    check_write_access(state, viewer, repository).await?;
    charge_quota(state, repository, content.size()).await?;
    Ok(state.forge.lfs.store(repository, &content).await?)
}

/// Reports a wrong digest in the terms of LFS, whose ids have no algorithm prefix.
fn content_error(error: BlobError) -> LfsError {
    let BlobError::DigestMismatch { expected, actual } = &error else {
        return error.into();
    };
    let [expected, actual] = [expected, actual].map(|id| id.trim_start_matches("sha256:"));
    LfsError::invalid(format!(
        "the bytes have the SHA-256 {actual}, not {expected}"
    ))
}

/// Checks the permission again, since it may have been revoked during a long upload.
pub(super) async fn check_write_access(
    state: &GitState,
    viewer: &Viewer,
    repository: &Repository,
) -> Result<(), LfsError> {
    let (key, point) = (repository.key, ReadPoint::Linearizable);
    let (viewer, repository) = state.forge.refresh(viewer, key, point).await?;
    let is_allowed = match &repository {
        Some(found) if authorize(&viewer, Action::Write, Some(found)) == Access::Granted => true,
        Some(found) => state.git.has_delegated_branch(&viewer, found).await?,
        None => false,
    };
    if !is_allowed {
        let message = "you may no longer write to this repository";
        return Err(LfsError::new(StatusCode::FORBIDDEN, message));
    }
    Ok(())
}

/// Fails if the `objects` that are not `stored` yet do not fit into the owner's quota.
pub(crate) async fn check_quota(
    state: &GitState,
    repository: &Repository,
    objects: &[LfsObject],
    stored: &[LfsObject],
) -> Result<(), LfsError> {
    let new = objects.iter().filter(|object| !stored.contains(object));
    let bytes = new.map(|object| object.size).fold(0, u64::saturating_add);
    let quotas = &state.forge.quotas;
    Ok(quotas
        .check(&repository.owner, QuotaKind::Lfs, bytes)
        .await?)
}

async fn charge_quota(
    state: &GitState,
    repository: &Repository,
    bytes: u64,
) -> Result<(), LfsError> {
    let quotas = &state.forge.quotas;
    Ok(quotas
        .charge(&repository.owner, QuotaKind::Lfs, bytes)
        .await?)
}

pub(super) fn check_size(state: &GitState, size: u64) -> Result<(), LfsError> {
    let limit = state.config.lfs_max_object_bytes;
    match size > limit {
        true => Err(LfsError::invalid(format!(
            "the object has {size} bytes; the limit is {limit}"
        ))),
        false => Ok(()),
    }
}

/// Admits a body of exactly `size` bytes. A wrong `Content-Length` is refused at once.
pub(super) async fn admit(
    state: &GitState,
    headers: &HeaderMap,
    tenant: Tenant,
    size: u64,
) -> Result<Permit, LfsError> {
    if let Some(length) = announced_length(headers).filter(|length| *length != size) {
        let message = format!("Content-Length is {length}, but {size} bytes are expected");
        return Err(LfsError::invalid(message));
    }
    Ok(state
        .pushes
        .enter(tenant, Cost::of_push(Some(size)))
        .await?)
}

/// Returns the body as a stream if `prepared` is `Ok`. Otherwise drains it, so that the client
/// gets to read the error.
pub(super) async fn accept_body<T>(
    state: &GitState,
    headers: &HeaderMap,
    body: Body,
    prepared: Result<T, LfsError>,
) -> Result<(T, BodyStream), LfsError> {
    match prepared {
        Ok(prepared) => Ok((prepared, BodyStream::new(body, state.runtime.clone()))),
        Err(error) => {
            drain_body(headers, body, &state.runtime).await;
            Err(error)
        }
    }
}

pub(super) async fn write_body(
    writer: &mut BlobWriter,
    mut body: BodyStream,
) -> Result<(), LfsError> {
    let fault = body.fault();
    while let Some(piece) = body.next().await {
        let piece = piece.map_err(|_| fault.get().unwrap_or(BodyError::Broken))?;
        writer.write(piece).await?;
    }
    Ok(())
}
