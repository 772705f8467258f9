//! Reading a project from another simple index, in JSON or HTML.

use std::collections::{BTreeMap, HashSet};

use percent_encoding::percent_decode_str;
use registry_common::parse::{self, parse_time};
use registry_protocol::{
    Checksums, Fetch, FileSource, OrInvalid, PackageIndex, Release, ReleaseFile, Result, Upstream,
    VersionState,
};
use serde::Deserialize;
use serde_json::{Value, json};
use url::Url;

use super::metadata::FileInfo;
use super::names::{FileName, METADATA_SUFFIX, PROVENANCE_SUFFIX, SIGNATURE_SUFFIX, version_key};

const ACCEPT: &str = "application/vnd.pypi.simple.v1+json, \
    application/vnd.pypi.simple.v1+html;q=0.2, text/html;q=0.1";

#[derive(Deserialize)]
struct Project {
    files: Vec<Value>,
}

/// A file of the JSON index. An anchor of the HTML index is converted to one.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct Entry {
    filename: Option<String>,
    url: String,
    hashes: Value,
    requires_python: Option<String>,
    core_metadata: Value,
    dist_info_metadata: Value,
    yanked: Value,
    size: Option<u64>,
    upload_time: Option<String>,
    provenance: Value,
    gpg_sig: Value,
}

pub(super) async fn fetch(upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
    let request = Fetch::index(format!("{name}/")).accept(ACCEPT);
    let Some(body) = upstream.get(request).await? else {
        return Ok(None);
    };
    let page = Url::parse(&format!("{}/{name}/", upstream.url())).or_invalid("invalid address")?;
    let name = name.to_owned();
    let parse = move || to_index(name, &body, page).map(Some);
    upstream.blocking(parse).await
}

fn to_index(name: String, body: &[u8], mut base: Url) -> Result<PackageIndex> {
    let text = String::from_utf8_lossy(body);
    let entries = if text
        .trim_start_matches('\u{feff}')
        .trim_start()
        .starts_with('{')
    {
        let files = parse::json::<Project>("the index", body)?.files.into_iter();
        Vec::from_iter(files.filter_map(|file| serde_json::from_value(file).ok()))
    } else {
        parse_html(&text, &mut base)
    };
    let (mut releases, mut seen) = (BTreeMap::<String, Release>::new(), HashSet::new());
    for entry in entries {
        let Some((url, file)) = locate(&entry, &base) else {
            continue;
        };
        let Some(parsed) = FileName::parse(&name, &file).filter(|_| seen.insert(file.clone()))
        else {
            continue;
        };
        let release = releases.entry(version_key(&parsed.version));
        let release = release.or_insert_with(|| Release {
            version: parsed.version.to_string(),
            state: VersionState::Yanked,
            ..Release::default()
        });
        let provenance = entry.provenance.as_str().and_then(|it| base.join(it).ok());
        let signature = (entry.gpg_sig == true).then(|| with_suffix(&url, SIGNATURE_SUFFIX));
        for (suffix, url) in [
            (PROVENANCE_SUFFIX, provenance),
            (SIGNATURE_SUFFIX, signature),
        ] {
            release
                .files
                .extend(
                    url.filter(|it| it.scheme().starts_with("http"))
                        .map(|url| ReleaseFile {
                            name: format!("{file}{suffix}"),
                            published: entry.upload_time.as_deref().and_then(parse_time),
                            source: FileSource::Upstream(url.into()),
                            ..ReleaseFile::default()
                        }),
                );
        }
        add_file(release, entry, &url, file)?;
    }
    // The index finds a file's metadata by a binary search.
    for release in releases.values_mut() {
        release.files.sort_by(|a, b| a.name.cmp(&b.name));
    }
    Ok(PackageIndex {
        name,
        releases: releases.into_values().collect(),
        ..PackageIndex::default()
    })
}

/// Returns a file's address and name.
fn locate(entry: &Entry, base: &Url) -> Option<(Url, String)> {
    let mut url = base.join(&entry.url).ok()?;
    url.set_fragment(None);
    let last = percent_decode_str(url.path_segments()?.next_back()?).decode_utf8_lossy();
    let file = entry.filename.clone().unwrap_or_else(|| last.into_owned());
    (!entry.url.is_empty() && matches!(url.scheme(), "http" | "https")).then_some((url, file))
}

/// Adds a file to a version, which stays yanked only while all its files are.
fn add_file(release: &mut Release, entry: Entry, url: &Url, name: String) -> Result<()> {
    let is_set = |value: &Value| !value.is_null() && *value != false;
    let yanked =
        is_set(&entry.yanked).then(|| entry.yanked.as_str().unwrap_or_default().to_owned());
    match &yanked {
        None => (release.state, release.reason) = (VersionState::Active, String::new()),
        Some(reason) if release.is_yanked() => release.reason.clone_from(reason),
        Some(_) => {}
    }
    let published = entry.upload_time.as_deref().and_then(parse_time);
    release.published = release.published.into_iter().chain(published).min();
    let mut metadata = [&entry.core_metadata, &entry.dist_info_metadata].into_iter();
    if let Some(hashes) = metadata.find(|it| is_set(it)) {
        let url = with_suffix(url, METADATA_SUFFIX);
        release.files.push(ReleaseFile {
            name: format!("{name}{METADATA_SUFFIX}"),
            checksums: checksums(hashes),
            published,
            source: FileSource::Upstream(url.into()),
            ..ReleaseFile::default()
        });
    }
    let info = FileInfo {
        requires_python: entry.requires_python.filter(|it| !it.is_empty()),
        yanked,
    };
    release.files.push(ReleaseFile {
        name,
        size: entry.size.unwrap_or_default(),
        checksums: checksums(&entry.hashes),
        metadata: parse::to_metadata(&info)?,
        published,
        source: FileSource::Upstream(url.to_string()),
    });
    Ok(())
}

fn checksums(hashes: &Value) -> Checksums {
    let get = |name: &str, bytes: usize| {
        let digest = hashes[name].as_str().and_then(|it| hex::decode(it).ok());
        hex::encode(digest.filter(|it| it.len() == bytes).unwrap_or_default())
    };
    Checksums {
        sha256: get("sha256", 32),
        sha512: get("sha512", 64),
        sha1: get("sha1", 20),
        md5: get("md5", 16),
    }
}

/// Returns the anchors of a page, and applies its `<base>` to `base`.
fn parse_html(mut text: &str, base: &mut Url) -> Vec<Entry> {
    let hashes = |text: &str| match text.split_once('=') {
        Some((name, hex)) => json!({name: hex}),
        None => json!(text != "false"),
    };
    let mut entries = Vec::new();
    while let Some((_, rest)) = text.split_once('<') {
        if let Some(comment) = rest.strip_prefix("!--") {
            text = comment.split_once("-->").map_or("", |(_, rest)| rest);
            continue;
        }
        let tag;
        (tag, text) = split_word(rest, &['>']);
        let mut attributes = take_attributes(&mut text);
        let mut take = |name: &str| attributes.remove(name);
        let Some(href) = take("href") else { continue };
        if tag.eq_ignore_ascii_case("base") {
            *base = base.join(&href).unwrap_or_else(|_| base.clone());
        } else if tag.eq_ignore_ascii_case("a") {
            let metadata = take("data-core-metadata").or_else(|| take("data-dist-info-metadata"));
            entries.push(Entry {
                hashes: (href.split_once('#')).map_or(Value::Null, |(_, it)| hashes(it)),
                url: href,
                requires_python: take("data-requires-python"),
                core_metadata: metadata.as_deref().map_or(Value::Null, hashes),
                yanked: json!(take("data-yanked")),
                upload_time: take("data-upload-time"),
                provenance: json!(take("data-provenance")),
                gpg_sig: json!(take("data-gpg-sig").is_some_and(|it| it == "true")),
                ..Entry::default()
            });
        }
    }
    entries
}

/// Splits text before the first white space or character of `ends`.
fn split_word<'a>(text: &'a str, ends: &[char]) -> (&'a str, &'a str) {
    let end = text.find(|c: char| c.is_whitespace() || ends.contains(&c));
    text.split_at(end.unwrap_or(text.len()))
}

/// Reads attributes up to the end of a tag. Values may be quoted in either way, or not at all.
fn take_attributes(text: &mut &str) -> BTreeMap<String, String> {
    let mut attributes = BTreeMap::new();
    loop {
        *text = text.trim_start();
        if text.is_empty() || text.starts_with('>') {
            return attributes;
        }
        let (name, rest) = split_word(text, &['=', '>']);
        let value;
        (value, *text) = match rest.trim_start().strip_prefix('=').map(str::trim_start) {
            Some(rest) if rest.starts_with(['"', '\'']) => {
                rest[1..].split_once(&rest[..1]).unwrap_or_default()
            }
            Some(rest) => split_word(rest, &['>']),
            None => ("", rest),
        };
        let value = quick_xml::escape::unescape(value).unwrap_or(value.into());
        attributes.insert(name.to_ascii_lowercase(), value.into_owned());
    }
}

fn with_suffix(url: &Url, suffix: &str) -> Url {
    let mut url = url.clone();
    url.set_path(&format!("{}{suffix}", url.path()));
    url
}
