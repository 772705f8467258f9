//! `composer audit`, in the form of Packagist's API of security advisories.

use std::collections::{BTreeMap, BTreeSet};

use async_trait::async_trait;
use axum::response::Response;
use registry_common::parse::{self, decompress_to_vec, from_metadata};
use registry_protocol::{
    Advisory, AuditQuery, Context, Document, Error, Fetch, Inspector, MAX_AUDIT_BYTES, OrInvalid,
    RequestedVersion, Result, Upstream,
};
use serde::Deserialize;
use serde_json::{Map, Value, json};
use url::form_urlencoded;

use super::Composer;

pub(super) const PATH: &str = "security-advisories";

/// The most names in one request to an upstream. PHP drops the fields after the 1,000th.
const NAMES_PER_REQUEST: usize = 500;

/// The part of an upstream's `packages.json` that audits need.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct Root {
    metadata_url: String,
    security_advisories: Value,
}

impl Root {
    async fn of(upstream: &Upstream) -> Result<Self> {
        let bytes = upstream.get(upstream.root_index("packages.json")).await?;
        let bytes = bytes.or_invalid("it has no packages.json")?;
        (upstream.blocking(move || parse::json("its packages.json", &bytes))).await
    }

    fn api(&self) -> Option<&str> {
        self.security_advisories["api-url"].as_str()
    }
}

#[async_trait]
impl Inspector for Composer {
    fn ecosystem(&self) -> &'static str {
        "Packagist"
    }

    fn is_audit(&self, path: &[&str]) -> bool {
        path == [PATH]
    }

    fn lists_licenses(&self) -> bool {
        true
    }

    async fn licenses(&self, version: &RequestedVersion<'_>) -> Result<Vec<String>> {
        Ok(
            match &from_metadata::<Value>(version.metadata())["license"] {
                Value::String(one) => vec![one.clone()],
                list => Vec::deserialize(list).unwrap_or_default(),
            },
        )
    }
}

#[async_trait]
impl AuditQuery for Composer {
    async fn indexes(&self, upstream: &Upstream, names: &[&str]) -> Result<Vec<Fetch>> {
        let template = Root::of(upstream).await?.metadata_url;
        let index = |name: &&str| Fetch::index(template.replacen("%package%", name, 1));
        Ok(names.iter().map(index).collect())
    }

    async fn ask(&self, upstream: &Upstream, names: &[&str]) -> Result<Option<Map<String, Value>>> {
        let (root, mut all) = (Root::of(upstream).await?, Map::new());
        let Some(api) = root.api() else {
            return Ok(None);
        };
        for names in names.chunks(NAMES_PER_REQUEST) {
            let form = form_urlencoded::Serializer::new(String::new())
                .extend_pairs(names.iter().map(|name| ("packages[]", name)))
                .finish();
            let posted = upstream.post(api, "application/x-www-form-urlencoded", form);
            let bytes = (posted.await?).or_invalid("its API of advisories is missing")?;
            all.extend(upstream.blocking(move || parse_response(&bytes)).await?);
        }
        Ok(Some(all))
    }
}

fn parse_response(bytes: &[u8]) -> Result<Map<String, Value>> {
    let bytes = decompress_to_vec("its audit", bytes, MAX_AUDIT_BYTES as u64)?;
    match parse::json::<Map<String, Value>>("its audit", &bytes)?.remove("advisories") {
        Some(Value::Object(found)) => Ok(found),
        // PHP writes an empty object as a list.
        Some(Value::Array(list)) if list.is_empty() => Ok(Map::new()),
        _ => Err(Error::invalid("its audit has no advisories field")),
    }
}

/// Adds the API to `packages.json`. Without advisories, Composer reports that it found none, so a
/// registry with remotes warns instead.
pub(super) async fn announce(context: &Context, root: &mut Value) -> Result<()> {
    let mut is_offered = context.advisory_revision().await?.is_some();
    for upstream in context.upstreams() {
        // If the upstream cannot be asked, the audit should fail too.
        is_offered = is_offered
            || !(upstream.briefly(Root::of(&upstream)).await).is_ok_and(|it| it.api().is_none());
    }
    if is_offered {
        let url = format!("{}/{PATH}", context.site().url);
        root[PATH] = json!({"metadata": false, "query-all": true, "api-url": url});
    } else if context.has_remotes() {
        root["warning"] =
            json!("this registry has no security advisories, so it audits no packages");
    }
    Ok(())
}

fn parse_request(body: &[u8]) -> Result<BTreeSet<String>> {
    let fields = form_urlencoded::parse(body).filter(|(key, _)| key.starts_with("packages["));
    let names = BTreeSet::from_iter(fields.map(|(_, name)| name.to_lowercase()));
    (Some(names).filter(|it| !it.is_empty())).or_invalid("the form needs fields named packages[]")
}

fn entry(advisory: &Advisory) -> Value {
    let is_dated = parse::parse_time(&format!("{}Z", advisory.modified)).is_some();
    json!({
        "advisoryId": advisory.id,
        "packageName": advisory.package,
        "title": advisory.summary,
        "link": advisory.url(),
        "cve": advisory.id_with("CVE-"),
        "affectedVersions": advisory.constraint(),
        "sources": [{"name": "OSV", "remoteId": advisory.id}],
        "reportedAt": if is_dated { advisory.modified.as_str() } else { "1970-01-01T00:00:00" },
        "severity": advisory.severity.replace("info", "low"),
    })
}

fn is_same(relayed: &Value, own: &Advisory) -> bool {
    let sources = relayed["sources"].as_array().into_iter().flatten();
    let mut ids = sources.map(|it| &it["remoteId"]).chain([&relayed["cve"]]);
    ids.any(|id| *id == own.id || own.aliases.iter().any(|it| id == it))
}

pub(super) async fn handle(context: &Context) -> Result<Response> {
    let names = Vec::from_iter(context.audit_request(parse_request).await?);
    let audit = context.audit(&names, &Composer).await?;
    let mut found = BTreeMap::<String, Vec<Value>>::new();
    for (name, advisory) in audit.relayed {
        found.entry(name).or_default().push(advisory);
    }
    let mut own = audit.own;
    own.retain(|own| !(found.get(&own.package).into_iter().flatten()).any(|it| is_same(it, own)));
    for advisory in &own {
        (found.entry(advisory.package.clone()).or_default()).push(entry(advisory));
    }
    let body = json!({"advisories": found, "warning": audit.warnings.join(" ")});
    context.respond(Document::json(&body)?).await
}
