//! `GET` and `HEAD` of manifests and blobs: one query for the content, beside one for the caller.

use std::time::Duration;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use frontend_core::admission::Cost;
use frontend_core::permission::Read;
use http::{HeaderName, HeaderValue, Method, StatusCode, header};
use platform_blobs::Blob;
use registry_core::{Authorized, Download, PackageBlob, Registry, RegistryError, VersionState};

use crate::auth::Caller;
use crate::context::Context;
use crate::digest::Digest;
use crate::error::{Code, OciError, excerpt};
use crate::gate::{RequestedImage, blob_refusal, is_publishing};
use crate::limits::MAX_MANIFEST_BYTES;
use crate::manifest::Manifest;
use crate::name::{ImageName, Reference};
use crate::summary::{MANIFEST_FILE, Summary};
use crate::{ImageSecurity, Refusal};

pub(crate) const CONTENT_DIGEST: HeaderName = HeaderName::from_static("docker-content-digest");

/// How long a pull waits for the scan of its image. containerd gives up after 30 s.
const SCAN_WAIT: Duration = Duration::from_secs(20);

/// The first pause between two checks of that scan.
const SCAN_POLL: Duration = Duration::from_millis(100);

/// The largest download that is admitted as an ordinary request instead of as a fetch.
const SMALL_DOWNLOAD_BYTES: u64 = 1 << 20;

/// `GET` and `HEAD /v2/{name}/manifests/{reference}`.
pub(crate) async fn manifest(
    context: &Context,
    image: &ImageName,
    reference: &str,
) -> Result<Response, OciError> {
    let unknown = || unknown_manifest(image, reference);
    match reference.parse::<Reference>() {
        Err(error) if error.code == Code::DigestInvalid => return Err(error),
        Err(_) => return Err(unknown()),
        Ok(_) => {}
    }
    let key = image.key();
    let lookup = context
        .registry
        .find_download(&key, reference, MANIFEST_FILE);
    // Clients send `HEAD` when they push, and its response could not carry the message.
    let gate = (context.security.as_ref()).filter(|_| context.parts.method == Method::GET);
    let is_gated = async {
        match gate {
            Some(gate) => gate.is_gated(&image.owner).await,
            None => Ok(false),
        }
    };
    let (pulled, is_gated) = tokio::join!(context.pull(image, lookup), is_gated);
    let (caller, found) = pulled?;
    let download = found.ok_or_else(unknown)?;
    let is_pushing = context.parts.method == Method::HEAD && caller.scopes.is_for_push(image);
    // A client that pushes would skip the whole image.
    if is_pushing && (context.registry.has_lost_files(download.version_id)).await? {
        return Err(unknown());
    }
    // A client that pushes skips the manifest if `HEAD` says that the tag has it already.
    let download = match is_pushing {
        true => download,
        false => rolled_out(context, &caller, (image, reference), download).await?,
    };
    if is_gated? && let Some(gate) = gate {
        let requested = RequestedImage {
            key: image.key(),
            reference,
            digest: &download.version,
            is_publishing: is_publishing(context, &caller, image).await?,
        };
        Box::pin(require_allowed(context, &caller, &requested, &**gate)).await?;
    }
    let mut response = serve(context, &caller, &download.blob(), &download.version).await?;
    if response.status() == StatusCode::OK && context.parts.method == Method::GET {
        context.registry.count_download(&download);
    } else if !is_pushing {
        // A node that has an image only checks its tag.
        context.registry.note_file_use(&download);
    }
    let headers = response.headers_mut();
    if let Ok(media_type) = Summary::decode(&download.metadata).media_type.try_into() {
        headers.insert(header::CONTENT_TYPE, media_type);
    }
    headers.extend(warning(&download).map(|value| (header::WARNING, value)));
    Ok(response)
}

/// Fails if an image's policies refuse it. It waits up to [`SCAN_WAIT`] for its scan, without holding a permit.
async fn require_allowed(
    context: &Context,
    caller: &Caller,
    image: &RequestedImage<'_>,
    gate: &dyn ImageSecurity,
) -> Result<(), OciError> {
    let (clock, base) = (&context.state.runtime.clock, context.base_url());
    let (deadline, mut pause) = (clock.monotonic() + SCAN_WAIT, SCAN_POLL);
    loop {
        let permit = context.admit(&caller.viewer).await?;
        match image.refusal(&context.registry, gate, &base).await? {
            None => return Ok(()),
            Some(Refusal::Pending(_)) if clock.monotonic() + pause < deadline => drop(permit),
            Some(refusal) => return Err(refusal.into()),
        }
        clock.sleep(pause).await;
        pause = (pause * 2).min(SCAN_WAIT / 10);
    }
}

/// Returns the manifest of the tag's rollout if that includes the caller, and otherwise `stable`.
async fn rolled_out(
    context: &Context,
    caller: &Caller,
    (image, tag): (&ImageName, &str),
    stable: Download,
) -> Result<Download, OciError> {
    let rollout = stable.rollouts.list().into_iter().find(|rollout| {
        rollout.tag == tag
            && rollout.from == stable.version
            && rollout.includes(&caller.viewer, context.peer())
    });
    let Some(rollout) = rollout else {
        return Ok(stable);
    };
    let (registry, key) = (&context.registry, image.key());
    let lookup = registry.find_download(&key, &rollout.version, MANIFEST_FILE);
    let Some(found) = Box::pin(lookup).await? else {
        return Ok(stable);
    };
    let new = registry.read(&caller.viewer, found).await?;
    Ok(match new.state {
        VersionState::Active | VersionState::Deprecated => new,
        VersionState::Yanked | VersionState::Deleted => stable,
    })
}

/// The `Warning` header of a deprecated or yanked version.
fn warning(download: &Download) -> Option<HeaderValue> {
    if download.state == VersionState::Active {
        return None;
    }
    let reason = download.reason.replace('\\', "\\\\").replace('"', "\\\"");
    let separator = if reason.is_empty() { "" } else { ": " };
    let state = download.state.as_str();
    format!("299 - \"This image is {state}{separator}{reason}\"")
        .try_into()
        .ok()
}

/// `GET` and `HEAD /v2/{name}/blobs/{digest}`.
pub(crate) async fn blob(
    context: &Context,
    image: &ImageName,
    digest: &Digest,
) -> Result<Response, OciError> {
    let (key, content) = (image.key(), digest.content());
    let lookup = context.registry.find_blob(&key, &content);
    let (caller, found) = match context.pull(image, lookup).await {
        Ok(pulled) => pulled,
        Err(error) => Box::pin(uploaded_blob(context, image, digest))
            .await?
            .ok_or(error)?,
    };
    let found = found.ok_or_else(|| unknown_blob(image, digest))?;
    if context.parts.method == Method::HEAD {
        if found.is_lost {
            return Err(unknown_blob(image, digest));
        }
        context.registry.keep_blob(&caller.viewer, &found).await?;
    } else if context.registry.is_gated(&key).await? {
        let _permit = context.admit(&caller.viewer).await?;
        if let Some(refusal) = blob_refusal((context, &caller), image, &found.blob()).await? {
            return Err(refusal.into());
        }
    }
    serve(context, &caller, &found.blob(), &digest.to_string()).await
}

/// Answers the `HEAD` that Docker sends after each upload, for a CI job that pushes a new image. Such
/// a job may not read the image until its first manifest links it to the job's repository.
async fn uploaded_blob(
    context: &Context,
    image: &ImageName,
    digest: &Digest,
) -> Result<Option<(Caller, Option<PackageBlob>)>, OciError> {
    if context.parts.method == Method::HEAD
        && let Some(caller) = context.known_caller()
        && caller.viewer.user().is_some_and(|it| it.job.is_some())
        && let Ok(target) = context.open_for_push(caller, image).await
    {
        let digests = [digest.content()];
        let mut found = context.registry.claimable_blobs(&target, &digests).await?;
        return Ok(Some((caller.clone(), found.pop())));
    }
    Ok(None)
}

pub(crate) fn unknown_blob(image: &ImageName, digest: &Digest) -> OciError {
    Code::BlobUnknown.error(format!("{image} has no blob {digest}"))
}

pub(crate) fn unknown_manifest(image: &ImageName, reference: &str) -> OciError {
    Code::ManifestUnknown.error(format!("{image} has no manifest {}", excerpt(reference)))
}

pub(crate) async fn serve(
    context: &Context,
    caller: &Caller,
    blob: &Blob,
    digest: &str,
) -> Result<Response, OciError> {
    let (state, parts) = (&context.state, &context.parts);
    let is_large = parts.method == Method::GET && blob.size > SMALL_DOWNLOAD_BYTES;
    let permit = match is_large {
        true => {
            state
                .fetches
                .enter(
                    context.tenant(&caller.viewer),
                    Cost::of_fetch(Some(blob.size)),
                )
                .await?
        }
        false => context.admit(&caller.viewer).await?,
    };
    let served = state
        .forge
        .blobs
        .serve_tagged(blob, digest, &parts.method, &parts.headers)
        .await?;
    if served.status() == StatusCode::RANGE_NOT_SATISFIABLE {
        let error = Code::SizeInvalid.error(format!(
            "the range is outside the content's {} bytes",
            blob.size
        ));
        let range = [(header::CONTENT_RANGE, format!("bytes */{}", blob.size))];
        return Ok((range, error.with_status(served.status())).into_response());
    }
    let response = match is_large {
        true => served.map(|body| permit.hold_while_streaming(&state.runtime, Body::new(body))),
        false => permit.hold_until_sent(served.map(Body::new)),
    };
    Ok(([(CONTENT_DIGEST, digest)], response).into_response())
}

/// Reads and parses a stored manifest.
pub(crate) async fn read_manifest(
    registry: &Registry,
    access: &Authorized<Read>,
    digest: &str,
) -> Result<Option<Manifest>, RegistryError> {
    let Some((download, content)) = registry
        .read_file(access, digest, MANIFEST_FILE, MAX_MANIFEST_BYTES as u64)
        .await?
    else {
        return Ok(None);
    };
    let media_type = Summary::decode(&download.metadata).media_type;
    Ok(Manifest::parse(&content, Some(&media_type)).ok())
}
