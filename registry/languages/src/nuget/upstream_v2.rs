//! Reading a package from a V2 feed, such as Chocolatey's community repository.

use std::collections::{BTreeMap, HashSet};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use registry_common::parse::tree::{elements, text_at};
use registry_common::parse::{self, parse_time, to_metadata};
use registry_protocol::{
    Checksums, Error, Fetch, FileSource, PackageIndex, Release, ReleaseFile, Result, Upstream,
    VersionState,
};
use roxmltree::Node;

use super::chocolatey;
use super::manifest::{Group, Manifest, Requirement};
use super::names::{self, Version};

/// The most bytes of all pages of one package.
const MAX_FEED_BYTES: usize = 128 << 20;

pub(super) async fn fetch_package(upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
    let (mut name, mut releases, mut size) = (name.to_lowercase(), BTreeMap::new(), 0);
    let mut next = Some(format!("id='{name}'&semVerLevel=2.0.0"));
    let mut seen = HashSet::new();
    while let Some(query) = next {
        if !seen.insert(query.clone()) {
            return Err(Error::invalid("its feed repeats a page"));
        }
        let fetch = Fetch::index(format!("FindPackagesById()?{query}"));
        let Some(bytes) = upstream.get(fetch).await? else {
            return match releases.is_empty() {
                true => Ok(None),
                false => Err(Error::invalid("a page of its feed is missing")),
            };
        };
        size += bytes.len();
        if size > MAX_FEED_BYTES {
            return Err(Error::too_large("its feed", MAX_FEED_BYTES as u64));
        }
        let work = move || {
            Ok((
                parse_page(&bytes, &mut name, &mut releases)?,
                name,
                releases,
            ))
        };
        (next, name, releases) = upstream.blocking(work).await?;
    }
    Ok(Some(PackageIndex {
        name,
        releases: releases.into_values().collect(),
        ..PackageIndex::default()
    }))
}

/// Adds a page's versions, and gives `name` the feed's spelling. Returns the query of the next page;
/// the rest of that link can be wrong behind a proxy.
fn parse_page(
    bytes: &[u8],
    name: &mut String,
    releases: &mut BTreeMap<String, Release>,
) -> Result<Option<String>> {
    let text = parse::decode("its feed", bytes)?;
    let tree = parse::xml("its feed", &text)?;
    let feed = tree.root_element();
    if feed.tag_name().name() != "feed" {
        return Err(Error::invalid("it is not a NuGet V2 feed"));
    }
    for entry in elements(feed, "entry") {
        let ids = ["properties/Id", "title"].map(|path| text_at(entry, path));
        let id = ids.into_iter().find(|id| !id.is_empty());
        if let Some(id) = id.filter(|id| id.eq_ignore_ascii_case(name))
            && let Some(release) = release(entry, &id)
        {
            *name = id;
            releases.insert(release.version.to_lowercase(), release);
        }
    }
    let mut links = elements(feed, "link").into_iter();
    let next = links.find(|link| link.attribute("rel") == Some("next"));
    Ok(next.and_then(|link| Some(link.attribute("href")?.split_once('?')?.1.to_owned())))
}

/// Parses `id:range:framework` items that are separated by `|`.
fn groups(dependencies: &str) -> Vec<Group> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for item in dependencies.split('|').filter(|item| !item.is_empty()) {
        let mut parts = item.split(':').map(|part| part.trim().to_owned());
        let [id, range, framework] = std::array::from_fn(|_| parts.next().unwrap_or_default());
        let requirement = (!id.is_empty()).then_some(Requirement { id, range });
        groups.entry(framework).or_default().extend(requirement);
    }
    let group = |(target_framework, dependencies)| Group {
        target_framework,
        dependencies,
    };
    groups.into_iter().map(group).collect()
}

fn release(entry: Node<'_, '_>, id: &str) -> Option<Release> {
    let properties = *elements(entry, "properties").first()?;
    let text = |name: &str| text_at(properties, name);
    let added = chocolatey::properties().map(|(name, _)| (name.to_owned(), text(name)));
    let manifest = Manifest {
        version: text("Version"),
        title: text("Title"),
        description: text("Description"),
        summary: text_at(entry, "summary"),
        authors: text_at(entry, "author/name"),
        tags: text("Tags"),
        project_url: text("ProjectUrl"),
        icon_url: text("IconUrl"),
        license_url: text("LicenseUrl"),
        copyright: text("Copyright"),
        release_notes: text("ReleaseNotes"),
        min_client_version: text("MinClientVersion"),
        require_license_acceptance: text("RequireLicenseAcceptance") == "true",
        dependency_groups: groups(&text("Dependencies")),
        chocolatey: added.filter(|(_, value)| !value.is_empty()).collect(),
        ..Manifest::default()
    };
    let version = Version::parse(&manifest.version)?.to_string();
    // Times are in UTC, mostly without saying so.
    let time = |name| parse_time(&text(name)).or_else(|| parse_time(&(text(name) + "Z")));
    let is_unlisted = text("Published").starts_with("1900-")
        || text("Listed") == "false"
        || matches!(text("PackageStatus").as_str(), "Submitted" | "Rejected");
    let hash = hex::encode(STANDARD.decode(text("PackageHash")).unwrap_or_default());
    let mut checksums = Checksums::default();
    match text("PackageHashAlgorithm").to_uppercase().as_str() {
        "SHA512" => checksums.sha512 = hash,
        "SHA256" => checksums.sha256 = hash,
        _ => {}
    }
    let location = elements(entry, "content").first()?.attribute("src")?;
    let file = ReleaseFile {
        name: names::package_file(id, &version),
        size: text("PackageSize").parse().unwrap_or_default(),
        checksums,
        source: FileSource::Upstream(location.to_owned()),
        ..ReleaseFile::default()
    };
    Some(Release {
        version,
        state: if is_unlisted {
            VersionState::Yanked
        } else {
            VersionState::Active
        },
        metadata: to_metadata(&manifest).ok()?,
        published: time("Published").or_else(|| time("Created")),
        files: vec![file],
        ..Release::default()
    })
}
