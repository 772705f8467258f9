//! `index.yaml` and ChartMuseum's listings.
//!
//! The index is JSON, which is also YAML, and which Helm reads with less time and memory.

use registry_common::file_names::is_name;
use registry_common::parse;
use registry_protocol::{Catalog, Document, Package, Release, Site, VersionState};
use serde_json::{Value, json};

use super::{chart, metadata, version};

/// Returns a version's entry, unless it is malformed. Its URL is relative to the repository.
pub(super) fn entry(name: &str, release: &Release) -> Option<Value> {
    let file = release.file(&chart::file_name(name, &release.version))?;
    if !is_name(name) || !version::is_valid(&release.version) {
        return None;
    }
    let mut entry = metadata::clean(parse::from_metadata(&release.metadata)).ok()?;
    let fields = [
        ("name", json!(name)),
        ("version", json!(release.version)),
        ("urls", json!([file.name])),
        (
            "digest",
            json!(Some(&file.checksums.sha256).filter(|it| !it.is_empty())),
        ),
        (
            "created",
            json!(release.published.and_then(parse::format_time)),
        ),
        (
            "deprecated",
            json!((release.state == VersionState::Deprecated).then_some(true)),
        ),
    ];
    let known = fields.into_iter().filter(|(_, value)| !value.is_null());
    entry.extend(known.map(|(key, value)| (key.to_owned(), value)));
    Some(entry.into())
}

/// Renders the list of a chart's versions that are not yanked, highest first, unless it is empty.
pub(super) fn versions(package: &Package) -> Option<String> {
    let offered = package.releases.iter().rev().filter(|it| !it.is_yanked());
    let lines =
        Vec::from_iter(offered.filter_map(|it| Some(entry(&package.name, it)?.to_string())));
    (!lines.is_empty()).then(|| format!("[\n    {}\n  ]", lines.join(",\n    ")))
}

/// Renders the object of charts by name, leaving out `offset` charts and all after `limit` more.
pub(super) fn charts(catalog: &Catalog, offset: usize, limit: usize) -> String {
    let members = (catalog.packages.iter())
        .filter_map(|it| Some(format!("\n  \"{}\": {}", it.name, versions(it)?)));
    format!(
        "{{{}\n }}",
        Vec::from_iter(members.skip(offset).take(limit)).join(",")
    )
}

/// Renders `index.yaml`. Helm's `cm-push` plugin finds the upload address by `contextPath`.
pub(super) fn index(catalog: &Catalog, site: &Site) -> Document {
    let path = url::Url::parse(&site.url).map(|url| url.path().to_owned());
    let json = format!(
        "{{\"apiVersion\": \"v1\", \"generated\": {}, \"serverInfo\": {}, \"entries\": {}}}\n",
        json!(parse::format_time(catalog.changed)),
        json!({"contextPath": path.unwrap_or_default()}),
        charts(catalog, 0, usize::MAX),
    );
    let mut yaml = String::with_capacity(json.len());
    for c in json.chars() {
        match c {
            // JSON allows these in a string, but YAML refuses them or takes them for line breaks.
            '\x7f'..='\u{9f}' | '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}' => {
                yaml += &format!("\\u{:04x}", u32::from(c));
            }
            _ => yaml.push(c),
        }
    }
    Document::new("application/yaml", yaml)
}
