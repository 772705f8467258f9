//! The catalog, tags and referrers, paged by `Link` headers.

use std::collections::BTreeSet;

use axum::Json;
use axum::response::{AppendHeaders, IntoResponse, Response};
use http::{HeaderName, header};
use serde_json::json;

use crate::context::Context;
use crate::digest::Digest;
use crate::error::{Code, OciError, excerpt};
use crate::limits::{MAX_LIST_ENTRIES, MAX_MANIFEST_BYTES, MAX_REFERRERS};
use crate::manifest::{Descriptor, OCI_INDEX};
use crate::mirror::NoLocalImage;
use crate::name::ImageName;
use crate::pull::read_manifest;
use crate::scope::CATALOG_SCOPE;
use crate::summary::{PACKAGE_TYPE, Summary};

/// The `n` and `last` parameters.
struct Cursor<'a> {
    context: &'a Context,
    limit: u32,
    last: &'a str,
}

impl<'a> Cursor<'a> {
    fn parse(context: &'a Context, maximum: u32) -> Result<Self, OciError> {
        let limit = match context.query.get("n") {
            None => maximum,
            Some(text) => {
                let invalid = |_| {
                    Code::Unsupported
                        .error(format!("n must be a whole number, not {}", excerpt(text)))
                };
                let requested: u64 = text.parse().map_err(invalid)?;
                u32::try_from(requested).map_or(maximum, |n| n.min(maximum))
            }
        };
        let last = context.query.get("last").unwrap_or_default();
        Ok(Self {
            context,
            limit,
            last,
        })
    }

    /// The header that links to the entries after `last`.
    fn link_after(&self, last: &str) -> (HeaderName, String) {
        let mut query = form_urlencoded::Serializer::new(String::new());
        query
            .append_pair("n", &self.limit.to_string())
            .append_pair("last", last);
        for name in ["artifactType", "ns"] {
            query.extend_pairs(self.context.query.get(name).map(|value| (name, value)));
        }
        let path = self.context.parts.uri.path();
        (
            header::LINK,
            format!("<{path}?{}>; rel=\"next\"", query.finish()),
        )
    }

    /// Cuts `names`, read with one extra entry, to a page and returns the link to the next.
    fn cut(&self, names: &mut Vec<String>) -> AppendHeaders<Option<(HeaderName, String)>> {
        let has_more = names.len() > self.limit as usize;
        names.truncate(self.limit as usize);
        AppendHeaders(
            names
                .last()
                .filter(|_| has_more)
                .map(|last| self.link_after(last)),
        )
    }
}

/// `GET /v2/_catalog`.
pub(crate) async fn catalog(context: &Context) -> Result<Response, OciError> {
    let caller = context.challenged_caller().await?;
    if !caller.scopes.allows_catalog() {
        return Err(OciError::insufficient_scope(CATALOG_SCOPE.to_owned()));
    }
    let _permit = context.admit(&caller.viewer).await?;
    let cursor = Cursor::parse(context, MAX_LIST_ENTRIES)?;
    let mut names = context
        .registry
        .catalog(&caller.viewer, PACKAGE_TYPE, cursor.last, cursor.limit + 1)
        .await?;
    Ok((cursor.cut(&mut names), Json(json!({"repositories": names}))).into_response())
}

/// `GET /v2/{name}/tags/list`.
pub(crate) async fn tags(context: &Context, image: &ImageName) -> Result<Response, OciError> {
    let caller = context.caller().await?;
    let _permit = context.admit(&caller.viewer).await?;
    let access = context.open_for_pull(&caller, image).await?;
    let cursor = Cursor::parse(context, MAX_LIST_ENTRIES)?;
    let tags = context
        .registry
        .tags(&access, cursor.last, cursor.limit + 1)
        .await?;
    Ok(tag_page(&cursor, context.requested(image), tags))
}

/// Responds with the requested page of an upstream's tags.
pub(crate) fn upstream_tags(
    context: &Context,
    image: &ImageName,
    all: BTreeSet<String>,
) -> Result<Response, OciError> {
    let cursor = Cursor::parse(context, MAX_LIST_ENTRIES)?;
    let rest = all.into_iter().filter(|tag| tag.as_str() > cursor.last);
    Ok(tag_page(&cursor, image, rest.collect()))
}

fn tag_page(cursor: &Cursor<'_>, image: &ImageName, mut tags: Vec<String>) -> Response {
    let link = cursor.cut(&mut tags);
    (link, Json(json!({"name": image.to_string(), "tags": tags}))).into_response()
}

/// `GET /v2/{name}/referrers/{digest}`.
pub(crate) async fn referrers(
    context: &Context,
    image: &ImageName,
    subject: &Digest,
) -> Result<Response, OciError> {
    let caller = context.caller().await?;
    let permit = context.admit(&caller.viewer).await?;
    let access = context.open_for_pull(&caller, image).await?;
    let mut cursor = Cursor::parse(context, MAX_REFERRERS)?;
    cursor.limit = cursor.limit.max(1);
    // Media types contain `+`, which not every client escapes, and never a space.
    let filter = context
        .query
        .get("artifactType")
        .map(|name| name.replace(' ', "+"));
    let (subjects, page) = ([subject.to_string()], (cursor.last, cursor.limit + 1));
    let found = context
        .registry
        .attachments(&access, &subjects, filter.as_deref(), page)
        .await?;
    let (mut descriptors, mut bytes) = (Vec::new(), 0);
    let mut headers = vec![];
    for (index, version) in found.iter().enumerate() {
        let summary = Summary::decode(&version.metadata);
        // Annotations can be large, and clients apply the limit of a manifest to this index.
        bytes += summary.size;
        if index == cursor.limit as usize || (index > 0 && bytes > MAX_MANIFEST_BYTES as u64) {
            headers.push(cursor.link_after(&found[index - 1].name));
            break;
        }
        // A cosign tag has a subject too, but is not a referrer.
        if !version.is_tag()
            && let Some(manifest) = read_manifest(&context.registry, &access, &version.name).await?
        {
            descriptors.push(Descriptor {
                media_type: summary.media_type,
                digest: version.name.parse()?,
                size: summary.size,
                artifact_type: manifest.artifact_type,
                annotations: Some(manifest.annotations).filter(|all| !all.is_empty()),
                platform: None,
                urls: None,
            });
        }
    }
    if filter.is_some() {
        headers.push((
            HeaderName::from_static("oci-filters-applied"),
            "artifactType".to_owned(),
        ));
    }
    let index = Json(json!({"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": descriptors}));
    let mut response = (
        AppendHeaders(headers),
        [(header::CONTENT_TYPE, OCI_INDEX)],
        index,
    )
        .into_response();
    if access.package().is_err() {
        // Without the permit, which must not be held while waiting for an upstream.
        response.extensions_mut().insert(NoLocalImage);
        return Ok(response);
    }
    Ok(permit.hold_until_sent(response))
}
