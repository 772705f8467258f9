//! The Sigstore bundles of `gem push --attestation`. They are stored and relayed, and clients verify them.

use axum::response::Response;
use registry_common::file_names::Readings;
use registry_protocol::{
    Context, Document, Error, Fetch, Multipart, OrInvalid, PublishedFile, Result, Upload,
    encode_segment,
};

const SUFFIX: &str = ".gem.sigstore.json";
const MAX_BYTES: u64 = 1 << 20;

/// Returns the gem of a form, and its attestations if it has any.
pub(super) fn split(form: &Multipart) -> Result<(Upload, Option<Upload>)> {
    let gem = form
        .file("gem")
        .or_invalid("the form needs one file named gem")?;
    let text = form.text("attestations").unwrap_or("[]");
    if text.len() as u64 > MAX_BYTES {
        return Err(Error::too_large("the list of attestations", MAX_BYTES));
    }
    let bundles: Vec<serde_json::Map<_, _>> =
        serde_json::from_str(text).or_invalid("the attestations must be a list of bundles")?;
    Ok((
        gem.upload.clone(),
        (!bundles.is_empty()).then(|| Upload::from_bytes(text.to_owned())),
    ))
}

pub(super) fn file(stem: &str, content: Upload) -> PublishedFile {
    PublishedFile::new(format!("{stem}{SUFFIX}"), content)
}

/// Responds to `NAME-VERSION.json` with the list of bundles, which may be empty.
pub(super) async fn serve(context: &Context, name: &str) -> Result<Response> {
    let stem = name
        .strip_suffix(".json")
        .ok_or_else(|| context.unknown_route())?;
    let (package, _) = Readings::of(stem, super::version::is_valid)
        .find(context, None)
        .await?;
    let (release, _) = package
        .file(&format!("{stem}.gem"))
        .ok_or_else(|| context.unknown_route())?;
    let list = match (
        context.upstream_version(&package, &release.version),
        release.file(&format!("{stem}{SUFFIX}")),
    ) {
        (Some(upstream), _) => {
            upstream
                .read(
                    Fetch::index(format!("api/v1/attestations/{}", encode_segment(name))),
                    MAX_BYTES,
                )
                .await?
        }
        (None, Some(file)) => Some(context.read_file(&package, file, MAX_BYTES).await?),
        (None, None) => None,
    };
    context
        .respond(Document::new(
            "application/json",
            list.unwrap_or("[]".into()),
        ))
        .await
}
