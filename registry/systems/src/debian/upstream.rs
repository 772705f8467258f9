//! Reading a suite of an upstream, from its signed `Release` file down to the hash of each package.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader, Read};

use jiff::fmt::rfc2822::DateTimeParser;
use registry_common::distro::{
    Collector, Trust, checksum, placed_name, split_cleartext, upstream_location,
};
use registry_common::parse::{MAX_MANIFEST_BYTES, decompress, to_metadata};
use registry_protocol::{
    Checksums, Error, Fetch, FileSource, OrInvalid, PackageIndex, ReleaseFile, Result, Upstream,
};

use super::control::{Metadata, Paragraph};
use super::index::Terms;
use super::names::{self, SOURCE};

/// The architectures that are read unless the address names others.
pub(super) const DEFAULT_ARCHITECTURES: &str = "amd64,arm64";

/// The most architectures that an address names.
const MAX_ARCHITECTURES: usize = 4;

/// The most text in all indexes of a section. One architecture of Debian has about 50 MB.
const MAX_SECTION_BYTES: u64 = 384 << 20;

/// The longest paragraph of an index.
const MAX_PARAGRAPH_BYTES: u64 = 4 << 20;

/// The endings of an index's name, the preferred one first.
const COMPRESSIONS: [&str; 5] = [".xz", ".gz", ".zst", ".bz2", ""];

/// A suite, with the architectures that are read from upstreams besides `all`.
pub(super) struct Section {
    pub(super) suite: String,
    pub(super) architectures: BTreeSet<String>,
}

impl Section {
    /// Checks a suite and a comma-separated list of architectures.
    pub(super) fn new(suite: &str, architectures: &str) -> Result<Self> {
        let architectures = BTreeSet::from_iter(architectures.split(',').map(str::to_owned));
        if !names::is_segment(suite) {
            return Err(Error::not_found(format!("invalid suite {suite:?}")));
        }
        if architectures.len() > MAX_ARCHITECTURES
            || !architectures.iter().all(|it| names::is_architecture(it))
        {
            return Err(Error::invalid(format!(
                "name at most {MAX_ARCHITECTURES} architectures, as in /arch/amd64,i386,source"
            )));
        }
        let suite = suite.to_owned();
        Ok(Self {
            suite,
            architectures,
        })
    }

    /// Returns the text that [`fetch_catalog`] gets.
    pub(super) fn key(&self) -> String {
        let architectures = Vec::from_iter(self.architectures.iter().map(String::as_str));
        format!("{} {}", self.suite, architectures.join(","))
    }
}

/// An index that a `Release` file lists.
struct Listed {
    path: String,
    checksums: Checksums,
    /// Its `suite/component`.
    place: String,
    architecture: String,
}

pub(super) async fn fetch_catalog(upstream: &Upstream, key: &str) -> Result<Vec<PackageIndex>> {
    let (suite, architectures) = key.split_once(' ').unwrap_or((key, DEFAULT_ARCHITECTURES));
    let section = Section::new(suite, architectures)?;
    let Some(release) = fetch_release(upstream, suite).await? else {
        return Ok(Vec::new());
    };
    // An offline remote can get no newer file. Its expiry is passed on, so the client decides.
    let now = if upstream.is_offline() {
        0
    } else {
        upstream.now().seconds()
    };
    let terms = to_metadata(&check_release(&release, suite, now)?)?;
    let (mut packages, mut budget) = (Collector::default(), MAX_SECTION_BYTES);
    for index in select_indexes(&release, &section)? {
        let path = upstream_location(&format!("dists/{suite}/{}", index.path));
        let (path, sums) = (path.unwrap_or_default(), &index.checksums);
        let mut locations = vec![path.clone()];
        if release.get("Acquire-By-Hash") == "yes" && !sums.sha256.is_empty() {
            let directory = path.rsplit_once('/').unwrap_or_default().0;
            locations.insert(0, format!("{directory}/by-hash/SHA256/{}", sums.sha256));
        }
        let mut found = None;
        for location in locations {
            if found.is_none() {
                found = upstream.get(Fetch::file(location, sums.clone())).await?;
            }
        }
        let bytes = found.or_invalid(&format!("it does not have {path}"))?;
        let parse = move || {
            let left = read_index(&bytes, &index, budget, &mut packages)?;
            Ok((packages, left))
        };
        (packages, budget) = upstream.blocking(parse).await?;
    }
    upstream.blocking(move || Ok(packages.finish(&terms))).await
}

/// Returns the verified fields of `InRelease` or, without that, of `Release`.
async fn fetch_release(upstream: &Upstream, suite: &str) -> Result<Option<Paragraph>> {
    let trust = Trust::of(upstream)?;
    let get = |name: &str| upstream.get(Fetch::index(format!("dists/{suite}/{name}")));
    let (bytes, detached) = match get("InRelease").await {
        Ok(Some(bytes)) => (bytes, None),
        // While the upstream is down, only the file that it has is cached.
        missing => match get("Release").await? {
            Some(bytes) if trust.has_key() => {
                (bytes, Some(get("Release.gpg").await?.unwrap_or_default()))
            }
            Some(bytes) => (bytes, Some(bytes::Bytes::new())),
            None => return missing.map(|_| None),
        },
    };
    if bytes.len() as u64 > MAX_MANIFEST_BYTES {
        return Err(Error::too_large("its Release file", MAX_MANIFEST_BYTES));
    }
    let verify = move || {
        let text = String::from_utf8_lossy(&bytes);
        if let Some(signature) = detached {
            trust.verify("Release", &bytes, &signature)?;
            return Paragraph::parse("Release", &text);
        }
        let (signed, signature) = split_cleartext(&text).or_invalid("InRelease is not signed")?;
        trust.verify("InRelease", signed.as_bytes(), signature.as_bytes())?;
        Paragraph::parse("InRelease", &signed)
    };
    upstream.blocking(verify).await.map(Some)
}

/// Refuses a validly signed file of another suite or an earlier time.
fn check_release(release: &Paragraph, suite: &str, now: u64) -> Result<Terms> {
    let stated = [release.get("Suite"), release.get("Codename")];
    if stated != ["", ""] && !stated.contains(&suite) {
        return Err(Error::invalid(format!(
            "its Release file for {suite} is that of another suite"
        )));
    }
    let parser = DateTimeParser::new().relaxed_weekday(true);
    let valid_until = Some(release.get("Valid-Until")).filter(|it| !it.is_empty());
    let valid_until = valid_until.map(|text| parser.parse_timestamp(text));
    let valid_until = (valid_until.transpose()).or_invalid("its Valid-Until is invalid")?;
    if let Some(time) = valid_until.filter(|time| time.as_second() < now as i64) {
        return Err(Error::invalid(format!(
            "its Release file expired at {time}"
        )));
    }
    Ok(Terms {
        valid_until: valid_until.map(|time| time.as_second()),
        not_automatic: release.get("NotAutomatic") == "yes",
        automatic_upgrades: release.get("ButAutomaticUpgrades") == "yes",
    })
}

/// Picks one form of each wanted index that is not empty. Components come from the paths, because
/// Debian's security archive names them differently in `Components`.
fn select_indexes(release: &Paragraph, section: &Section) -> Result<Vec<Listed>> {
    let lines = ["SHA512", "SHA256"].map(|field| release.file_list(field));
    let lines = lines.into_iter().flatten().flatten();
    let listed = BTreeMap::from_iter(lines.map(|(hash, size, path)| (path, (hash, size))));
    if listed.is_empty() {
        return Err(Error::invalid("its Release file has no SHA-256 hashes"));
    }
    let mut architectures = BTreeSet::from_iter(section.architectures.iter().map(String::as_str));
    if release.get("No-Support-for-Architecture-all") != "Packages" {
        architectures.insert("all");
    }
    let components = listed.keys().filter_map(|it| Some(it.split_once('/')?.0));
    let mut indexes = Vec::new();
    for component in BTreeSet::from_iter(components.filter(|it| names::is_segment(it))) {
        for architecture in &architectures {
            let stem = match *architecture {
                SOURCE => format!("{component}/source/Sources"),
                _ => format!("{component}/binary-{architecture}/Packages"),
            };
            let mut paths = COMPRESSIONS.iter().map(|ending| format!("{stem}{ending}"));
            let found = paths.find_map(|path| Some((listed.get(path.as_str())?.0, path)));
            let is_empty = listed.get(stem.as_str()).is_some_and(|it| it.1 == 0);
            if let Some((hash, path)) = found.filter(|_| !is_empty) {
                indexes.push(Listed {
                    checksums: checksum(hash).or_invalid("its Release file has an invalid hash")?,
                    path,
                    place: format!("{}/{component}", section.suite),
                    architecture: (*architecture).to_owned(),
                });
            }
        }
    }
    Ok(indexes)
}

/// Adds an index's packages, one paragraph at a time. Returns what is left of `budget`.
fn read_index(bytes: &[u8], index: &Listed, mut budget: u64, all: &mut Collector) -> Result<u64> {
    let (mut input, mut text) = (BufReader::new(decompress(bytes)?), Vec::new());
    let damaged = format!("{} is damaged", index.path);
    loop {
        let (start, mut line) = (text.len(), (&mut input).take(MAX_PARAGRAPH_BYTES));
        let length = line.read_until(b'\n', &mut text).or_invalid(&damaged)?;
        budget = (budget.checked_sub(length as u64))
            .ok_or_else(|| Error::too_large("the text of its indexes", MAX_SECTION_BYTES))?;
        if text.len() as u64 >= MAX_PARAGRAPH_BYTES {
            return Err(Error::too_large(
                "an entry of its index",
                MAX_PARAGRAPH_BYTES,
            ));
        }
        if text[start..].trim_ascii().is_empty() {
            // A malformed entry is skipped.
            if let Ok(fields) = Paragraph::parse(&index.path, &String::from_utf8_lossy(&text)) {
                add_entry(fields, index, all);
            }
            text.clear();
        }
        if length == 0 {
            return Ok(budget);
        }
    }
}

fn add_entry(fields: Paragraph, index: &Listed, all: &mut Collector) -> Option<()> {
    let (name, version) = (
        fields.get("Package").to_owned(),
        fields.get("Version").to_owned(),
    );
    let architecture = match fields.get("Architecture") {
        _ if index.architecture == SOURCE => SOURCE,
        stated if stated == "all" || stated == index.architecture => stated,
        _ => return None,
    };
    (names::is_name(&name) && names::is_version(&version)).then_some(())?;
    let file = |name: &str, path: &str, hash: &str, size: u64| {
        Some(ReleaseFile {
            name: name.to_owned(),
            size,
            checksums: checksum(hash)?,
            source: FileSource::Upstream(upstream_location(path)?),
            ..ReleaseFile::default()
        })
    };
    let (main_name, mut others) = (names::file_name(&name, &version, architecture), Vec::new());
    let mut main = if architecture == SOURCE {
        for line in fields.file_list("Checksums-Sha256") {
            let (hash, size, name) = line.filter(|it| names::is_segment(it.2))?;
            let path = format!("{}/{name}", fields.get("Directory"));
            others.push(file(name, &path, hash, size)?);
        }
        others.remove(others.iter().position(|it| it.name.ends_with(".dsc"))?)
    } else {
        let mut hashes = ["SHA256", "SHA512"].iter().map(|field| fields.get(field));
        let (hash, size) = (hashes.find(|it| !it.is_empty())?, fields.get("Size"));
        file(&main_name, fields.get("Filename"), hash, size.parse().ok()?)?
    };
    let metadata = Metadata {
        fields: fields.without_reserved(),
        files: others.iter().map(|file| file.name.clone()).collect(),
    };
    main.name = placed_name(&main_name, &index.place);
    main.metadata = to_metadata(&metadata).ok()?;
    main.metadata.shrink_to_fit();
    for file in others.into_iter().chain([main]) {
        all.add(&name, &version, file);
    }
    Some(())
}
