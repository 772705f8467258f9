//! The requests with which package clients publish.

use axum::body::{Body, Bytes};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures_util::{StreamExt, stream};
use registry_protocol::encode_segment;
use runtime::Runtime;
use serde_json::{Value, json};

pub(crate) const BINARY: &str = "application/octet-stream";

/// Encodes a path and keeps its slashes.
pub(crate) fn encode_path(path: &str) -> String {
    Vec::from_iter(path.split('/').map(encode_segment)).join("/")
}

/// A request to a registry.
pub(crate) struct Upload {
    pub(crate) method: &'static str,
    /// The encoded path and query.
    pub(crate) target: String,
    pub(crate) content_type: String,
    pub(crate) body: Body,
}

impl Upload {
    pub(crate) fn binary(method: &'static str, target: String, body: Body) -> Self {
        Self {
            method,
            target,
            content_type: BINARY.to_owned(),
            body,
        }
    }

    pub(crate) fn json(target: String, body: &Value) -> Self {
        Self {
            method: "PUT",
            target,
            content_type: "application/json".to_owned(),
            body: body.to_string().into(),
        }
    }

    /// Returns the request of `npm publish`.
    pub(crate) fn npm(
        target: String,
        (name, version): (&str, &str),
        tags: &[String],
        (tarball, provenance): (&[u8], Option<&str>),
    ) -> Self {
        let tags = tags.iter().map(|tag| (tag.clone(), json!(version)));
        let mut packument = json!({
            "name": name,
            "dist-tags": serde_json::Map::from_iter(tags),
            "versions": { version: { "name": name, "version": version, "dist": {} } },
            "_attachments": { "package.tgz": { "data": STANDARD.encode(tarball) } },
        });
        if let Some(bundle) = provenance {
            packument["_attachments"]["package.sigstore"] = json!({ "data": bundle });
        }
        Self::json(target, &packument)
    }

    /// Returns a form with some texts and one file.
    pub(crate) fn form(
        runtime: &Runtime,
        target: String,
        texts: &[(&str, String)],
        (field, file): (&str, &str),
        content: Body,
    ) -> Self {
        let boundary = format!("{:032x}", runtime.random.id128());
        let part = format!("--{boundary}\r\nContent-Disposition: form-data; name=");
        let file = file.replace(|it: char| it.is_control() || matches!(it, '"' | '\\'), "_");
        let texts = String::from_iter(texts.iter().map(|(name, text)| match *name {
            "gpg_signature" => {
                format!("{part}\"{name}\"; filename=\"{file}.asc\"\r\n\r\n{text}\r\n")
            }
            _ => format!("{part}\"{name}\"\r\n\r\n{text}\r\n"),
        }));
        let start = format!("{texts}{part}\"{field}\"; filename=\"{file}\"\r\n\r\n");
        let [start, end] = [start, format!("\r\n--{boundary}--\r\n")]
            .map(|text| stream::iter([Ok(Bytes::from(text))]));
        Self {
            method: "POST",
            target,
            content_type: format!("multipart/form-data; boundary={boundary}"),
            body: Body::from_stream(start.chain(content.into_data_stream()).chain(end)),
        }
    }
}
