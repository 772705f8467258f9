//! Blob uploads: monolithic, chunked and mounted. Sessions live in the blob store, so any frontend
//! can continue one.

use axum::response::{IntoResponse, Response};
use chunking::{BlobId, DigestKind, Profile};
use frontend_core::admission::{Cost, Permit};
use frontend_core::request::{BodyError, run_detached};
use http::{HeaderName, StatusCode, header};
use platform_blobs::{BlobError, Expected, SessionId, SessionOwner, UploadSession, WriteOptions};
use registry_core::PackageBlob;

use crate::auth::Caller;
use crate::context::Context;
use crate::digest::{Algorithm, Digest};
use crate::error::{Code, OciError, excerpt};
use crate::gate::blob_refusal;
use crate::name::ImageName;
use crate::push::{Push, created};
use crate::scope::Action;

/// Identifies an upload. Only its owner can take it over.
pub(crate) type UploadKey = (SessionId, SessionOwner);

/// Waits for a permit to serve a write. Requests with a body count as pushes.
pub(crate) async fn admit(context: &Context, caller: &Caller) -> Result<Permit, OciError> {
    let length = context.content_length();
    // The empty PUT that closes an upload can hash all of it.
    if !matches!(context.parts.method.as_str(), "PUT" | "PATCH") && length.unwrap_or(0) == 0 {
        return context.admit(&caller.viewer).await;
    }
    Ok(context
        .state
        .pushes
        .enter(context.tenant(&caller.viewer), Cost::of_push(length))
        .await?)
}

impl Push<'_> {
    /// `POST /v2/{name}/blobs/uploads/`.
    pub(crate) async fn start_upload(self) -> Result<Response, OciError> {
        let (context, query) = (self.context, &self.context.query);
        let blobs = &context.state.forge.blobs;
        // The algorithm is only validated: a session is hashed when its digest is known.
        query
            .get("digest-algorithm")
            .map(str::parse::<Algorithm>)
            .transpose()?;
        if let Some(digest) = query.get("mount").map(str::parse).transpose()? {
            if self.mount(&digest).await? {
                return Ok(created(self.image, "blobs", &digest));
            }
        } else if let Some(digest) = query.get("digest").map(str::parse).transpose()? {
            self.check_quota(0).await?;
            let expected = expect(&digest, context.content_length());
            let staged = blobs
                .put(
                    &self.options(Some(&digest)),
                    &expected,
                    context.stream_body(),
                )
                .await?;
            context.registry.add_blob(&self.target, &staged).await?;
            return Ok(created(self.image, "blobs", &digest));
        }
        let session = blobs
            .create_session(&self.session_owner(), self.options(None).domain)
            .await?;
        Ok(self.progress(StatusCode::ACCEPTED, &session))
    }

    /// Mounts a blob that the caller may read. An unreadable or refused one is treated like a missing one.
    async fn mount(&self, digest: &Digest) -> Result<bool, OciError> {
        let Some((source, blob)) = self.find_mount_source(digest).await? else {
            return Ok(false);
        };
        if !self.caller.scopes.allows(Action::Pull, &source) {
            let scopes = [Action::Push.scope(self.image), Action::Pull.scope(&source)];
            return Err(OciError::insufficient_scope(scopes.join(" ")));
        }
        if self.context.registry.is_gated(&source.key()).await?
            && blob_refusal((self.context, &self.caller), &source, &blob.blob())
                .await?
                .is_some()
        {
            return Ok(false);
        }
        Ok(self
            .context
            .registry
            .mount_blob(&self.target, &blob, &self.options(Some(digest)))
            .await?)
    }

    async fn find_mount_source(
        &self,
        digest: &Digest,
    ) -> Result<Option<(ImageName, PackageBlob)>, OciError> {
        let (registry, digest) = (&self.context.registry, digest.content());
        let Some(from) = self.context.query.get("from") else {
            let found = registry.find_blob_of_owner(&self.target, &digest).await?;
            return Ok(found.map(|blob| {
                let (owner, package) = (self.image.owner.clone(), blob.package_name().to_owned());
                (ImageName::new(owner, package), blob)
            }));
        };
        // Clients also name images of other registries here.
        let Ok(source) = from.parse::<ImageName>() else {
            return Ok(None);
        };
        let Some(found) = registry.find_blob(&source.key(), &digest).await? else {
            return Ok(None);
        };
        let blob = registry.read(&self.caller.viewer, found).await;
        Ok(blob.ok().map(|blob| (source, blob)))
    }

    /// `GET /v2/{name}/blobs/uploads/{id}`.
    pub(crate) async fn upload_status(self, id: &str) -> Result<Response, OciError> {
        Ok(self.progress(StatusCode::NO_CONTENT, &self.session(id).await?))
    }

    /// `PATCH /v2/{name}/blobs/uploads/{id}`.
    pub(crate) async fn append_chunk(self, id: &str) -> Result<Response, OciError> {
        let mut session = self.session(id).await?;
        Ok(match self.receive_chunk(&mut session).await {
            Ok(()) => self.progress(StatusCode::ACCEPTED, &session),
            Err(error) => self.refuse_chunk(error, &session),
        })
    }

    /// Appends the request's body to a session. The bytes that arrive are kept, also if the request is cut.
    async fn receive_chunk(&self, session: &mut UploadSession) -> Result<(), OciError> {
        let (context, offset, options) = (self.context, session.size, self.options(None));
        let (length, limit) = (self.chunk_length(session)?, options.max_size);
        if length.is_some_and(|it| it.saturating_add(offset) > limit) {
            return Err(BlobError::TooLarge { limit }.into());
        }
        check_length(length, context.content_length())?;
        self.check_quota(offset).await?;
        let active = context.uploads.register((session.id, self.session_owner()));
        let (blobs, body) = (context.state.forge.blobs.clone(), context.stream_body());
        let (before, fault) = (session.clone(), body.fault());
        let append = Box::pin(async move {
            let (any_length, body) = (Expected::default(), active.until_cut(body));
            let appended = blobs
                .append(&before, offset, &options, &any_length, body)
                .await;
            appended.map(|after| (after, active.is_taken_over()))
        });
        let (after, is_taken_over) = run_detached(&context.state.runtime, append).await?;
        *session = after;
        match fault.get().or(is_taken_over.then_some(BodyError::Broken)) {
            Some(error) => Err(error.into()),
            None => check_length(length, Some(session.size - offset)),
        }
    }

    /// `PUT /v2/{name}/blobs/uploads/{id}`. A body without a `Content-Range` is not kept if the request fails, because
    /// its client repeats the whole request.
    pub(crate) async fn finish_upload(self, id: &str) -> Result<Response, OciError> {
        let (context, mut session) = (self.context, self.session(id).await?);
        let no_digest =
            || Code::DigestInvalid.error("the request that closes an upload needs ?digest=");
        let digest: Digest = context.query.get("digest").ok_or_else(no_digest)?.parse()?;
        let (blobs, options) = (&context.state.forge.blobs, self.options(Some(&digest)));
        let staged = if context.header(header::CONTENT_RANGE).is_some() {
            if let Err(error) = self.receive_chunk(&mut session).await {
                return Ok(self.refuse_chunk(error, &session));
            }
            let expected = expect(&digest, None);
            blobs.join_parts(&session, &options, &expected).await?
        } else {
            self.check_quota(session.size).await?;
            let size = (context.content_length()).map(|it| it.saturating_add(session.size));
            let (expected, body) = (expect(&digest, size), context.stream_body());
            blobs.complete(&session, &options, &expected, body).await?
        };
        context.registry.add_blob(&self.target, &staged).await?;
        Ok(created(self.image, "blobs", &digest))
    }

    /// `DELETE /v2/{name}/blobs/uploads/{id}`.
    pub(crate) async fn cancel_upload(self, id: &str) -> Result<Response, OciError> {
        self.context
            .state
            .forge
            .blobs
            .cancel(&self.session(id).await?)
            .await?;
        Ok(StatusCode::NO_CONTENT.into_response())
    }

    /// Refuses early if the bytes received so far and this request's body exceed the quota.
    async fn check_quota(&self, received: u64) -> Result<(), OciError> {
        let bytes = received.saturating_add(self.context.content_length().unwrap_or(0));
        let registry = &self.context.registry;
        Ok(registry.check_quota(&self.target, bytes).await?)
    }

    /// Checks that the body continues the session, and returns its length if that is announced.
    fn chunk_length(&self, session: &UploadSession) -> Result<Option<u64>, OciError> {
        let Some(range) = self.context.header(header::CONTENT_RANGE) else {
            return Ok(self.context.content_length());
        };
        let Some((start, length)) = parse_content_range(range) else {
            let message = format!(
                "invalid Content-Range {}: expected a range such as 0-1023",
                excerpt(range)
            );
            return Err(Code::BlobUploadInvalid
                .error(message)
                .with_status(StatusCode::RANGE_NOT_SATISFIABLE));
        };
        if start != session.size {
            return Err(BlobError::WrongOffset {
                expected: session.size,
            }
            .into());
        }
        Ok(Some(length))
    }

    /// Returns the error with the headers that tell the client where to resume.
    fn refuse_chunk(&self, error: OciError, session: &UploadSession) -> Response {
        (self.session_headers(session), error).into_response()
    }

    fn progress(&self, status: StatusCode, session: &UploadSession) -> Response {
        (status, self.session_headers(session)).into_response()
    }

    fn session_headers(&self, session: &UploadSession) -> [(HeaderName, String); 3] {
        [
            (
                header::LOCATION,
                format!("/v2/{}/blobs/uploads/{}", self.image, session.id),
            ),
            (
                header::RANGE,
                format!("0-{}", session.size.saturating_sub(1)),
            ),
            (
                HeaderName::from_static("docker-upload-uuid"),
                session.id.to_string(),
            ),
        ]
    }

    /// A session belongs to one account and one image.
    fn session_owner(&self) -> SessionOwner {
        SessionOwner {
            scope: format!("oci:{}", self.image),
            account: self.caller.viewer.account().map_or(0, |account| account.0),
        }
    }

    /// Stops an earlier request of the same upload, and reads the session.
    async fn session(&self, id: &str) -> Result<UploadSession, OciError> {
        let id: SessionId = id.parse().map_err(|_| BlobError::UnknownSession)?;
        let (key, state) = ((id, self.session_owner()), &self.context.state);
        self.context.uploads.take_over(&key, &state.runtime).await;
        Ok(state.forge.blobs.session(id, &key.1).await?)
    }

    fn options(&self, digest: Option<&Digest>) -> WriteOptions {
        let mut options = self.context.registry.write_options(&self.target);
        options.profile = Profile::ArchiveV1;
        if let Some(Digest::Sha512(_)) = digest {
            options.digests = options.digests.with(DigestKind::Sha512);
        }
        options
    }
}

/// Compares a chunk's announced length with that of its body, if both are known.
fn check_length(announced: Option<u64>, actual: Option<u64>) -> Result<(), OciError> {
    match announced.zip(actual) {
        Some((expected, actual)) if expected != actual => {
            Err(BlobError::SizeMismatch { expected, actual }.into())
        }
        _ => Ok(()),
    }
}

fn expect(digest: &Digest, size: Option<u64>) -> Expected {
    let (sha256, sha512) = match digest {
        Digest::Sha256(hash) => (Some(BlobId::from_bytes(*hash)), None),
        Digest::Sha512(hash) => (None, Some(*hash)),
    };
    Expected {
        sha256,
        sha512,
        size,
    }
}

/// Parses `first-last`, or HTTP's `bytes first-last/total`, into the offset and the length.
fn parse_content_range(text: &str) -> Option<(u64, u64)> {
    let range = text
        .strip_prefix("bytes ")
        .unwrap_or(text)
        .split('/')
        .next()?;
    let (first, last) = range.split_once('-')?;
    let first: u64 = first.parse().ok()?;
    // Some clients send an empty blob as `0--1`.
    let end = if last == "-1" {
        0
    } else {
        last.parse::<u64>().ok()?.checked_add(1)?
    };
    Some((first, end.checked_sub(first)?))
}

#[cfg(test)]
mod tests {
    use super::parse_content_range;

    #[test]
    fn content_ranges_are_inclusive() {
        assert_eq!(parse_content_range("10-19"), Some((10, 10)));
        assert_eq!(parse_content_range("bytes 0-0/*"), Some((0, 1)));
        assert_eq!(parse_content_range("0--1"), Some((0, 0)));
        for text in ["", "5", "9-3", "a-b", "-5", "0-18446744073709551615"] {
            assert_eq!(parse_content_range(text), None, "{text}");
        }
    }
}
