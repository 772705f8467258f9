//! The signing keys and the attestations that `npm audit signatures` reads. The client verifies them.

use axum::response::Response;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use registry_common::parse;
use registry_protocol::{
    Context, Document, Error, Fetch, Release, ReleaseFile, Result, Site, encode_segment,
};
use serde_json::{Value, json};

const MAX_BYTES: u64 = 4 << 20;
const PROVENANCE: &str = "https://slsa.dev/provenance/v1";

fn bundle(release: &Release) -> Option<&ReleaseFile> {
    release
        .files
        .iter()
        .find(|it| it.name.ends_with(".sigstore"))
}

fn location(name: &str, version: &str) -> String {
    format!(
        "-/npm/v1/attestations/{}@{}",
        encode_segment(name),
        encode_segment(version)
    )
}

/// Returns `dist.attestations` with this registry's address, given the upstream's value of it.
pub(super) fn announce(name: &str, release: &Release, site: &Site, stated: Value) -> Option<Value> {
    let own = || bundle(release).map(|_| json!({"provenance": {"predicateType": PROVENANCE}}));
    let mut value = Some(stated).filter(Value::is_object).or_else(own)?;
    value["url"] = json!(format!("{}/{}", site.url, location(name, &release.version)));
    Some(value)
}

/// Responds with the keys of all upstreams.
pub(super) async fn keys(context: &Context) -> Result<Response> {
    let mut keys = Vec::new();
    for upstream in context.upstreams() {
        if let Some(bytes) = upstream.get(Fetch::index("-/npm/v1/keys")).await? {
            let parsed = upstream
                .blocking(move || parse::json::<Value>("its list of keys", &bytes))
                .await;
            keys.extend(
                parsed.map_err(|it| upstream.blame(it))?["keys"]
                    .as_array()
                    .cloned()
                    .unwrap_or_default(),
            );
        }
    }
    if keys.is_empty() {
        return Err(Error::not_found("this registry has no signing keys"));
    }
    context
        .respond(Document::json(&json!({"keys": keys}))?)
        .await
}

/// Responds with the attestations of `NAME@VERSION`.
pub(super) async fn attestations(context: &Context, subject: &str) -> Result<Response> {
    let missing = || Error::not_found(format!("{subject} has no attestations"));
    let (name, version) = subject.rsplit_once('@').ok_or_else(missing)?;
    let package = context.package(name).await?;
    if let Some(upstream) = context.upstream_version(&package, version) {
        let found = upstream
            .read(Fetch::index(location(name, version)), MAX_BYTES)
            .await?;
        return context
            .respond(Document::new(
                "application/json",
                found.ok_or_else(missing)?,
            ))
            .await;
    }
    let file = package
        .release(version)
        .and_then(bundle)
        .ok_or_else(missing)?;
    let bundle: Value = parse::json(
        "the provenance bundle",
        &context.read_file(&package, file, MAX_BYTES).await?,
    )?;
    let payload = STANDARD.decode(
        bundle["dsseEnvelope"]["payload"]
            .as_str()
            .unwrap_or_default(),
    );
    let statement: Value = serde_json::from_slice(&payload.unwrap_or_default()).unwrap_or_default();
    let attestation = json!({"predicateType": statement["predicateType"].as_str().unwrap_or(PROVENANCE), "bundle": bundle});
    context
        .respond(Document::json(&json!({"attestations": [attestation]}))?)
        .await
}
