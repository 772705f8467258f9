//! Finding recipes by pattern, which is also how a client resolves a version range.

use std::collections::{BTreeMap, BTreeSet};

use axum::response::Response;
use registry_common::parse;
use registry_protocol::{
    Catalog, Context, Document, Error, Fetch, IndexFiles, Package, PackageIndex, Release, Result,
    Site, Upstream, encode_segment,
};
use serde::{Deserialize, Serialize};

use super::hosted::is_replaced;
use super::reference::{self, MANIFEST};
use super::version::without_revision;

/// The longest pattern.
const MAX_PATTERN_BYTES: usize = 255;

#[derive(Serialize, Deserialize)]
struct Results {
    results: Vec<String>,
}

#[derive(Debug)]
struct Pattern {
    text: String,
    ignores_case: bool,
}

impl Pattern {
    /// Matches `*` and `?` against a reference, or its start up to a separator, as the client does.
    fn matches(&self, reference: &str) -> bool {
        let bytes = reference.as_bytes();
        // Whether the pattern so far matches each length of the reference's start.
        let mut ends = vec![false; bytes.len() + 1];
        ends[0] = true;
        for wanted in self.text.bytes() {
            let Some(first) = ends.iter().position(|it| *it) else {
                return false;
            };
            if wanted == b'*' {
                ends[first..].fill(true);
                continue;
            }
            for (at, byte) in bytes.iter().enumerate().rev() {
                let is_alike = self.ignores_case && wanted.eq_ignore_ascii_case(byte);
                ends[at + 1] = ends[at] && (wanted == b'?' || wanted == *byte || is_alike);
            }
            ends[0] = false;
        }
        let is_boundary = |at: usize| matches!(bytes.get(at), None | Some(b'/' | b'@'));
        (0..ends.len()).any(|at| ends[at] && is_boundary(at))
    }

    fn render(&self, packages: &[Package]) -> Result<Document> {
        let mut results = Vec::new();
        for package in packages {
            for release in &package.releases {
                let version = without_revision(&release.version);
                let is_complete = version == release.version || release.file(MANIFEST).is_some();
                if is_complete && !release.is_yanked() && !is_replaced(release) {
                    results.push(reference::format(&package.name, version));
                }
            }
        }
        results.dedup();
        results.retain(|it| self.matches(it));
        Document::json(&Results { results })
    }
}

pub(super) async fn respond(context: &Context) -> Result<Response> {
    let text = context.query("q").filter(|it| !it.is_empty());
    let pattern = Pattern {
        text: text.unwrap_or_else(|| "*".to_owned()),
        ignores_case: !context
            .query("ignorecase")
            .is_some_and(|it| it.eq_ignore_ascii_case("false")),
    };
    if pattern.text.len() > MAX_PATTERN_BYTES {
        return Err(Error::too_large("the pattern", MAX_PATTERN_BYTES as u64));
    }
    let (name, _) = reference::split(&pattern.text);
    if name.contains(['*', '?']) {
        let variant = format!("{pattern:?}");
        let render = move |catalog: &Catalog, _: &Site| {
            Ok(IndexFiles::from([(
                "search".to_owned(),
                pattern.render(&catalog.packages)?,
            )]))
        };
        return context.catalog_file(("", &variant), "search", render).await;
    }
    // `zlib/*` also matches `zlib/1.3@acme/stable`, which is another package.
    let scoped = name.to_lowercase() + if name.contains('@') { "/" } else { "@" };
    let mut packages = context.search_all(&scoped).await?;
    match context.package(&name).await {
        Ok(package) => packages.insert(0, package),
        Err(error) if !error.is_not_found() => return Err(error),
        // The error becomes a 401, after which the client logs in.
        Err(error)
            if packages.is_empty()
                && context.is_anonymous()
                && context.has_private_packages().await? =>
        {
            return Err(error);
        }
        Err(_) => {}
    }
    let mut names = BTreeSet::new();
    packages.retain(|package| names.insert(package.name.clone()));
    let document = context.blocking(move || pattern.render(&packages)).await?;
    context.respond(document).await
}

/// Returns the packages and versions of an upstream that match a pattern.
pub(super) async fn fetch(upstream: &Upstream, pattern: &str) -> Result<Vec<PackageIndex>> {
    let search = Fetch::index(format!("v2/conans/search?q={}", encode_segment(pattern)));
    let Some(bytes) = upstream.get(search).await? else {
        return Ok(Vec::new());
    };
    let read = move || {
        let found: Results = parse::json_listing("its search result", &bytes)?;
        let mut packages = BTreeMap::<String, BTreeSet<String>>::new();
        for text in &found.results {
            let (name, version) = reference::split(without_revision(text));
            if reference::check_name(&name).is_ok()
                && reference::check_part("version", version).is_ok()
            {
                packages.entry(name).or_default().insert(version.to_owned());
            }
        }
        let release = |version| Release {
            version,
            ..Release::default()
        };
        let indexes = packages.into_iter().map(|(name, versions)| PackageIndex {
            name,
            releases: versions.into_iter().map(release).collect(),
            ..PackageIndex::default()
        });
        Ok(indexes.collect())
    };
    upstream.blocking(read).await
}
