//! The `vulnerabilities` of the JSON API, and the licences of an upstream's versions.

use std::cmp::Ordering;
use std::ops::Bound;

use async_trait::async_trait;
use registry_common::parse::{self, Links, MAX_MANIFEST_BYTES, unpack_limit};
use registry_protocol::{
    Advisory, Context, Fetch, Inspector, OrInvalid, Package, Release, RequestedVersion, Result,
    Upload, Upstream, encode_segment,
};
use serde::Deserialize;
use serde_json::{Value, json};

use super::PyPi;
use super::metadata::CoreMetadata;
use super::names::{METADATA_SUFFIX, parse_version};

#[derive(Deserialize)]
struct Description {
    vulnerabilities: Option<Vec<Value>>,
}

#[async_trait]
impl Inspector for PyPi {
    fn ecosystem(&self) -> &'static str {
        "PyPI"
    }

    fn is_metadata(&self, file_name: &str) -> bool {
        super::names::distribution_of(file_name).is_some()
    }

    async fn licenses(&self, version: &RequestedVersion<'_>) -> Result<Vec<String>> {
        let requested = version.path().pop().unwrap_or_default();
        let archive = version
            .release
            .and_then(|it| it.file(requested).or(it.files.first()));
        match version.file(METADATA_SUFFIX) {
            Some(file) => version.inspect(Some(file), in_metadata).await,
            None if archive.is_some_and(|it| it.name.contains(".tar.")) => {
                version.inspect(archive, in_tar).await
            }
            None => version.inspect(archive, in_zip).await,
        }
    }
}

fn is_core_metadata(path: &str) -> bool {
    (path.split_once('/')).is_some_and(|(top, file)| {
        file == "PKG-INFO" || file == "METADATA" && top.ends_with(".dist-info")
    })
}

fn declared(metadata: Option<Vec<u8>>) -> Result<Vec<String>> {
    let text = parse::decode("the metadata", &metadata.unwrap_or_default())?;
    Ok(CoreMetadata::parse(&text).licenses())
}

fn in_metadata(file: &Upload) -> Result<Vec<String>> {
    let text = std::io::read_to_string(std::io::Read::take(file.reader(), MAX_MANIFEST_BYTES));
    declared(Some(text.or_invalid("the metadata is not text")?.into()))
}

fn in_zip(file: &Upload) -> Result<Vec<String>> {
    let files = parse::read_zip(file.reader(), unpack_limit(file.size()), is_core_metadata)?;
    declared(files.into_values().next())
}

fn in_tar(file: &Upload) -> Result<Vec<String>> {
    let limit = unpack_limit(file.size());
    let files = parse::read_tar(file.reader(), limit, Links::Inside, is_core_metadata)?;
    declared(files.into_values().next())
}

fn order(a: &str, b: &str) -> Ordering {
    parse_version(a).ok().cmp(&parse_version(b).ok())
}

fn entry(advisory: &Advisory) -> Value {
    let fixes = advisory.intervals.iter().filter_map(|it| match &it.1 {
        Bound::Excluded(fixed) => Some(fixed),
        _ => None,
    });
    json!({
        "id": advisory.id,
        "aliases": advisory.aliases,
        "summary": advisory.summary,
        "details": advisory.summary,
        "fixed_in": Vec::from_iter(fixes),
        "link": advisory.url(),
        "source": "osv",
        "withdrawn": null,
    })
}

/// Reads the JSON API beside an upstream's index.
async fn relayed(upstream: &Upstream, name: &str, version: &str) -> Result<Option<Vec<Value>>> {
    let Some(root) = upstream.url().strip_suffix("/simple") else {
        return Ok(None);
    };
    let url = format!("{root}/pypi/{name}/{}/json", encode_segment(version));
    let Some(bytes) = upstream.get(Fetch::index(url)).await? else {
        return Ok(None);
    };
    let parse = move || parse::json_listing::<Description>("its JSON API", &bytes);
    Ok(upstream.blocking(parse).await?.vulnerabilities)
}

/// Returns the vulnerabilities of a version, or `None` if no source can tell.
pub(super) async fn vulnerabilities(
    context: &Context,
    package: &Package,
    release: &Release,
) -> Result<Option<Vec<Value>>> {
    let (name, version, mut found) = (&package.name, &release.version, None);
    if let Some(upstream) = context.release_upstream(package, release) {
        found = (upstream.briefly(relayed(&upstream, name, version)).await).unwrap_or_default();
    }
    if let Some(own) = context.advisories(Some(std::slice::from_ref(name))).await? {
        let found = found.get_or_insert_default();
        for advisory in own.iter().filter(|it| it.affects(order, version)) {
            if !found.iter().any(|it| it["id"] == advisory.id) {
                found.push(entry(advisory));
            }
        }
    }
    Ok(found)
}
