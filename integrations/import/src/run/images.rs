//! Copies a container image: its blobs, then its manifests from the leaves up.

use axum::body::Body;
use http::header;
use integrations_sources::ImageReader;
use registry_protocol::encode_segment;
use serde_json::Value;

use super::download::{Outcome, read};
use super::packages::{BINARY, Transfer};
use super::{Result, Stop};
use crate::limits::{IMAGE_MANIFEST_BYTES, IMAGE_MANIFESTS};
use crate::publisher::Upload;

struct Manifest {
    reference: String,
    content_type: String,
    content: Vec<u8>,
}

/// Returns the digests in a manifest's field. A layer with addresses of its own is not in the registry.
fn digests(field: &Value) -> Vec<String> {
    let descriptors = (field.as_array().map(Vec::as_slice)).unwrap_or(std::slice::from_ref(field));
    let own = descriptors.iter().filter(|it| it["urls"][0].is_null());
    own.filter_map(|it| Some(it["digest"].as_str()?.to_owned()))
        .collect()
}

fn target(transfer: &Transfer<'_>, rest: &str) -> String {
    let name = Vec::from_iter(transfer.key.name.split('/').map(encode_segment));
    format!("/v2/{}/{}/{rest}", transfer.key.owner, name.join("/"))
}

/// Copies a tag or a digest. Returns false, because no file's name is guessed.
pub(super) async fn copy(transfer: &Transfer<'_>) -> Result<bool> {
    let package = transfer.package;
    let mut reader = transfer.source.image(package);
    let (mut pending, mut manifests) = (vec![package.version.clone()], Vec::new());
    let mut room = IMAGE_MANIFEST_BYTES;
    while let Some(reference) = pending.pop() {
        if manifests.len() + pending.len() >= IMAGE_MANIFESTS {
            let message = format!("it has more than {IMAGE_MANIFESTS} manifests");
            return Err(Stop::Permanent(message));
        }
        let response = reader.manifest(&reference).await?;
        let content_type = response.headers().get(header::CONTENT_TYPE);
        let content_type = content_type.and_then(|it| it.to_str().ok());
        let content_type = content_type.unwrap_or(BINARY).to_owned();
        let content = read(response, room).await?;
        room -= content.len();
        let json: Value = serde_json::from_slice(&content).unwrap_or_default();
        pending.extend(digests(&json["manifests"]));
        for digest in [digests(&json["config"]), digests(&json["layers"])].concat() {
            Box::pin(copy_blob(transfer, &mut reader, &digest)).await?;
        }
        manifests.push(Manifest {
            reference,
            content_type,
            content,
        });
    }
    let children = manifests.iter().rev().map(|it| (&it.reference, it));
    let mut uploads = Vec::from_iter(children);
    uploads.extend(package.tags.iter().map(|tag| (tag, &manifests[0])));
    for (reference, manifest) in uploads {
        let upload = Upload {
            method: "PUT",
            target: target(
                transfer,
                &format!("manifests/{}", encode_segment(reference)),
            ),
            content_type: manifest.content_type.clone(),
            body: manifest.content.clone().into(),
        };
        transfer.publisher.send(&transfer.migration, upload).await?;
    }
    Ok(false)
}

async fn copy_blob(transfer: &Transfer<'_>, reader: &mut ImageReader<'_>, digest: &str) -> Result {
    let sha256 = digest.strip_prefix("sha256:").unwrap_or_default();
    if transfer.publisher.has_file(&transfer.key, sha256).await? {
        return Ok(());
    }
    let (outcome, response) = (Outcome::default(), reader.blob(digest).await?);
    let path = format!("blobs/uploads/?digest={}", encode_segment(digest));
    let upload = Upload {
        method: "POST",
        target: target(transfer, &path),
        content_type: BINARY.to_owned(),
        body: Body::from_stream(outcome.watch(response)),
    };
    let sent = transfer.publisher.send(&transfer.migration, upload).await;
    outcome.sha256()?;
    Ok(sent?)
}
