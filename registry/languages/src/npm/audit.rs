//! Audits. npm, bun and Yarn 4 send a list of versions; pnpm 10 and Yarn 1 send their tree.
//!
//! Upstreams only get the list, so they learn neither the project's name nor its structure.

use std::collections::{BTreeMap, BTreeSet};

use async_trait::async_trait;
use axum::response::Response;
use http::{HeaderValue, StatusCode};
use registry_common::parse::{self, decompress_to_vec, from_metadata};
use registry_protocol::{
    Advisory, Audit, AuditQuery, Context, Error, Fetch, Inspector, MAX_AUDIT_BYTES,
    RequestedVersion, Result, Upstream,
};
use semver::Version;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};
use sha2::{Digest, Sha256};

use super::json::{Object, respond};
use super::{Npm, audit_tree};

const BULK: &str = "-/npm/v1/security/advisories/bulk";

/// The most versions of one package in an audit.
const MAX_VERSIONS: usize = 1000;

/// The installed versions by package.
#[derive(Default, Deserialize)]
pub(super) struct Installed(pub(super) BTreeMap<String, BTreeSet<String>>);

/// Advisories in the form of the bulk endpoint, by package.
pub(super) type Report = BTreeMap<String, Vec<Value>>;

#[async_trait]
impl Inspector for Npm {
    fn ecosystem(&self) -> &'static str {
        "npm"
    }

    fn is_audit(&self, path: &[&str]) -> bool {
        path.starts_with(&["-", "npm", "v1", "security"])
    }

    fn lists_licenses(&self) -> bool {
        true
    }

    async fn licenses(&self, version: &RequestedVersion<'_>) -> Result<Vec<String>> {
        let manifest: Object = from_metadata(version.metadata());
        let fields = ["license", "licenses"].map(|key| match manifest.get(key) {
            Value::Array(list) => list,
            one => vec![one],
        });
        let name = |it: &Value| it.as_str().or(it["type"].as_str()).map(str::to_owned);
        Ok(fields.iter().flatten().filter_map(name).collect())
    }
}

#[async_trait]
impl AuditQuery for Installed {
    async fn indexes(&self, _: &Upstream, names: &[&str]) -> Result<Vec<Fetch>> {
        Ok(names
            .iter()
            .map(|it| super::upstream::request(it))
            .collect())
    }

    async fn ask(&self, upstream: &Upstream, names: &[&str]) -> Result<Option<Map<String, Value>>> {
        let asked = BTreeMap::from_iter(names.iter().filter_map(|it| self.0.get_key_value(*it)));
        let body = json!(asked).to_string();
        match upstream.post(BULK, "application/json", body).await? {
            Some(bytes) => upstream.blocking(move || decode(&bytes).map(Some)).await,
            None => Ok(None),
        }
    }
}

/// Parses a request or a response, either of which may be gzipped.
pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    let bytes = decompress_to_vec("the audit", bytes, MAX_AUDIT_BYTES as u64)?;
    parse::json("the audit", &bytes)
}

/// Whether a version is in a range of comparisons. A comparison that cannot be read holds.
pub(super) fn is_in_range(version: &str, range: &str) -> bool {
    let Ok(version) = Version::parse(version) else {
        return false;
    };
    let holds = |comparison: &str| {
        let text = comparison.trim_start_matches(['<', '>', '=']);
        let operator = &comparison[..comparison.len() - text.len()];
        let is_lower = matches!(operator, "<" | ">=");
        let mut paddings = ["", ".0", ".0.0"]
            .into_iter()
            .take(if is_lower { 3 } else { 1 });
        let bound = paddings.find_map(|it| Version::parse(&format!("{text}{it}")).ok());
        bound.is_none_or(|bound| match version.cmp_precedence(&bound) {
            std::cmp::Ordering::Less => operator.contains('<'),
            std::cmp::Ordering::Equal => !matches!(operator, "<" | ">"),
            std::cmp::Ordering::Greater => operator.contains('>'),
        })
    };
    let range = (range.replace("= ", "=").replace("< ", "<")).replace("> ", ">");
    (range.split("||")).any(|it| it.contains(" - ") || it.split_whitespace().all(holds))
}

fn entry(advisory: &Advisory) -> Value {
    let range = advisory.constraint();
    // Clients need a number, which must differ between ranges and be exact in JavaScript.
    let hash = Sha256::digest(format!("{} {} {range}", advisory.id, advisory.package));
    json!({
        "id": hash.iter().take(6).fold(0, |id: u64, byte| id << 8 | u64::from(*byte)),
        "url": advisory.url(),
        "title": advisory.summary,
        "severity": advisory.severity.replace("medium", "moderate"),
        "vulnerable_versions": range,
        "cves": Vec::from_iter(advisory.id_with("CVE-")),
        "cwe": [],
        "cvss": {"score": 0, "vectorString": null},
    })
}

/// Returns the versions that an entry of a report affects.
pub(super) fn affected<'a>(entry: &Value, versions: &'a BTreeSet<String>) -> Vec<&'a String> {
    let range = entry["vulnerable_versions"].as_str().unwrap_or("*");
    Vec::from_iter(versions.iter().filter(|it| is_in_range(it, range)))
}

/// Merges the sources. The upstreams come first, since projects ignore advisories by their numbers.
fn merge(audit: Audit, installed: &Installed) -> Report {
    let (mut report, mut seen) = (Report::new(), BTreeSet::new());
    let own = audit.own.iter().map(|it| (it.package.clone(), entry(it)));
    for (name, entry) in audit.relayed.into_iter().chain(own) {
        let (before, url) = (seen.len(), entry.get("url").unwrap_or(&entry).to_string());
        let versions = installed.0.get(&name).map(|it| affected(&entry, it));
        seen.extend((versions.into_iter().flatten()).map(|it| (name.clone(), url.clone(), it)));
        if seen.len() > before {
            report.entry(name).or_default().push(entry);
        }
    }
    report
}

/// Handles a `POST` below `/-/npm/v1/security`.
pub(super) async fn handle(context: &Context, path: &[&str]) -> Result<Response> {
    let (installed, tree) = match path {
        ["advisories", "bulk"] => (context.audit_request(decode::<Installed>).await?, None),
        ["audits"] | ["audits", "quick"] => {
            let (installed, tree) = context.audit_request(audit_tree::parse).await?;
            (installed, Some(tree))
        }
        _ => return Err(context.unknown_route()),
    };
    if let Some((name, _)) = installed.0.iter().find(|it| it.1.len() > MAX_VERSIONS) {
        let message = format!("the audit has more than {MAX_VERSIONS} versions of {name}");
        return Err(Error::invalid(message));
    }
    let names = Vec::from_iter(installed.0.keys().cloned());
    let audit = context.audit(&names, &installed).await?;
    let notice = HeaderValue::from_str(&audit.warnings.join(" ")).ok();
    let render = move || {
        let report = merge(audit, &installed);
        let body = match tree {
            Some(tree) => tree.render(&installed, report),
            None => json!(report),
        };
        Ok(respond(StatusCode::OK, &body))
    };
    let mut response = context.blocking(render).await?;
    if let Some(notice) = notice.filter(|it| !it.is_empty()) {
        response.headers_mut().insert("npm-notice", notice);
    }
    Ok(response)
}
