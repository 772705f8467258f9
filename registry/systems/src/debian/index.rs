//! The files below `dists/{suite}/`: `Release`, its signatures, `Packages` and `Sources`.

use std::collections::{BTreeMap, BTreeSet};

use jiff::fmt::rfc2822::DateTimePrinter;
use registry_common::distro::{Index, IndexWriter, Placed, content_in, placed};
use registry_common::parse::{decompress_to_vec, from_metadata};
use registry_protocol::{
    Catalog, Checksums, Document, Error, IndexFiles, Release, ReleaseFile, Result, Signer,
};
use serde::{Deserialize, Serialize};

use super::control::Metadata;
use super::names::{self, SOURCE};
use super::upstream::Section;

/// The largest index that is also served uncompressed.
const MAX_PLAIN_BYTES: u64 = 4 << 20;

/// The fields of `Packages` and `Sources` for the hashes that [`hashes`] returns.
const HASH_FIELDS: [(&str, &str); 4] = [
    ("MD5sum", "Files"),
    ("SHA1", "Checksums-Sha1"),
    ("SHA256", "Checksums-Sha256"),
    ("SHA512", "Checksums-Sha512"),
];

/// The terms of an upstream's `Release` file that ours repeats. Its versions carry them as metadata.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Terms {
    /// The Unix time at which the index expires.
    pub(super) valid_until: Option<i64>,
    /// Whether apt installs from the suite only on request, as for backports.
    pub(super) not_automatic: bool,
    /// Whether apt still upgrades what it installed from such a suite.
    pub(super) automatic_upgrades: bool,
}

/// The indexes of a suite by component and architecture.
type Writers<'a> = BTreeMap<(&'a str, &'a str), IndexWriter>;

/// Renders a suite. Files that are named by their hash are at `by-hash/{sha256}`.
pub(super) fn render(
    catalog: &Catalog,
    section: &Section,
    origin: &str,
    signer: &Signer,
) -> Result<IndexFiles> {
    let (mut writers, terms) = write_packages(catalog, &section.suite)?;
    // Each component has each index, so that apt finds no file missing even in an empty suite.
    let components = BTreeSet::from_iter(writers.keys().map(|key| key.0).chain(["main"]));
    let selected = section.architectures.iter().map(String::as_str);
    let architectures = writers.keys().map(|key| key.1).chain(selected);
    let mut architectures = BTreeSet::from_iter(architectures.chain(["all", SOURCE]));
    let (mut files, mut list) = (IndexFiles::new(), String::new());
    let empty = IndexWriter::default().finish()?;
    for component in &components {
        for architecture in &architectures {
            let path = match *architecture {
                SOURCE => format!("{component}/source/Sources"),
                _ => format!("{component}/binary-{architecture}/Packages"),
            };
            let writer = writers.remove(&(*component, *architecture));
            let index = writer.map(IndexWriter::finish).transpose()?;
            list += &add_index(&mut files, &path, index.as_ref().unwrap_or(&empty))?;
        }
    }
    architectures.remove(SOURCE);
    let mut release = format!(
        "Origin: {origin}\nLabel: {origin}\nSuite: {suite}\nCodename: {suite}\nDate: {}\n",
        date(catalog.changed.seconds() as i64)?,
        suite = section.suite,
    );
    if let Some(time) = terms.valid_until {
        release += &format!("Valid-Until: {}\n", date(time)?);
    }
    if terms.not_automatic {
        release += "NotAutomatic: yes\n";
    }
    if terms.automatic_upgrades {
        release += "ButAutomaticUpgrades: yes\n";
    }
    release += &format!(
        "Acquire-By-Hash: yes\nArchitectures: {}\nComponents: {}\nSHA256:\n{list}",
        Vec::from_iter(architectures).join(" "),
        Vec::from_iter(components).join(" "),
    );
    for (path, text) in [
        ("InRelease", signer.clearsign(&release, catalog.changed)?),
        (
            "Release.gpg",
            signer.sign(release.as_bytes(), catalog.changed)?,
        ),
        ("Release", release),
    ] {
        files.insert(path.to_owned(), Document::text(text));
    }
    // Every suite serves the empty index, so that reading an unknown suite stores nothing.
    files.insert(
        format!("by-hash/{}", empty.gzipped_sha256),
        empty.document(),
    );
    files.insert(format!("by-hash/{}", empty.sha256), Document::text(""));
    Ok(files)
}

fn date(seconds: i64) -> Result<String> {
    let time = jiff::Timestamp::from_second(seconds).map_err(Error::internal)?;
    (DateTimePrinter::new().timestamp_to_rfc9110_string(&time)).map_err(Error::internal)
}

/// Adds an index under its names and hashes, and returns its lines for `Release`.
fn add_index(files: &mut IndexFiles, path: &str, index: &Index) -> Result<String> {
    let (hash, gzipped_hash) = (&index.sha256, &index.gzipped_sha256);
    let mut forms = vec![(format!("{path}.gz"), gzipped_hash, index.document())];
    if index.size <= MAX_PLAIN_BYTES {
        let text = decompress_to_vec(path, &index.gzipped, MAX_PLAIN_BYTES)?;
        forms.push((
            path.to_owned(),
            hash,
            Document::text(text).etag(hash.clone()),
        ));
    }
    for (path, hash, document) in forms {
        files.insert(format!("by-hash/{hash}"), document.clone().retained());
        files.insert(path, document);
    }
    let (size, gzipped_size) = (index.size, index.gzipped.len());
    Ok(format!(
        " {hash} {size} {path}\n {gzipped_hash} {gzipped_size} {path}.gz\n"
    ))
}

fn write_packages<'a>(catalog: &'a Catalog, suite: &str) -> Result<(Writers<'a>, Terms)> {
    let (mut writers, mut upstream_terms) = (Writers::new(), BTreeSet::new());
    for package in catalog
        .packages
        .iter()
        .filter(|it| names::is_name(&it.name))
    {
        let is_listed = |it: &&Release| !it.is_yanked() && names::is_version(&it.version);
        for release in package.releases.iter().filter(is_listed) {
            for entry in placed(release) {
                let Some(key) = locate(&package.name, release, &entry, suite) else {
                    continue;
                };
                let text = paragraph(&package.name, release, &entry, key.1);
                writers.entry(key).or_default().push(&text)?;
                // A version that was removed upstream has a reason, and the terms of an old index.
                if !package.is_local(release) && release.reason.is_empty() {
                    upstream_terms.insert(release.metadata.as_str());
                }
            }
        }
    }
    let all = Vec::from_iter(upstream_terms.into_iter().map(from_metadata::<Terms>));
    let terms = Terms {
        valid_until: all.iter().filter_map(|it| it.valid_until).min(),
        not_automatic: all.iter().any(|it| it.not_automatic),
        automatic_upgrades: all.iter().any(|it| it.automatic_upgrades),
    };
    Ok((writers, terms))
}

/// Returns the component and architecture of a well-formed entry of the suite.
fn locate<'a>(
    name: &str,
    release: &Release,
    entry: &Placed<'a>,
    suite: &str,
) -> Option<(&'a str, &'a str)> {
    let component = entry.place.strip_prefix(suite)?.strip_prefix('/')?;
    let architecture = names::architecture_of(entry.name)?;
    let is_valid = names::is_segment(component)
        && names::is_architecture(architecture)
        && entry.name == names::file_name(name, &release.version, architecture);
    is_valid.then_some((component, architecture))
}

fn hashes(checksums: &Checksums) -> [&str; 4] {
    [
        &checksums.md5,
        &checksums.sha1,
        &checksums.sha256,
        &checksums.sha512,
    ]
}

fn paragraph(name: &str, release: &Release, entry: &Placed<'_>, architecture: &str) -> String {
    let (metadata, version) = (
        from_metadata::<Metadata>(&entry.file.metadata),
        &release.version,
    );
    let (place, mut text) = (
        entry.place,
        format!("Package: {name}\nVersion: {version}\n"),
    );
    if architecture != SOURCE {
        text += &format!("Architecture: {architecture}\n");
        metadata.fields.write("Architecture", &mut text);
        text += &format!(
            "Filename: pool/{place}/{}\nSize: {}\n",
            entry.name, entry.file.size
        );
        for ((field, _), hash) in HASH_FIELDS.iter().zip(hashes(&entry.file.checksums)) {
            if !hash.is_empty() {
                text += &format!("{field}: {hash}\n");
            }
        }
        return text + "\n";
    }
    metadata.fields.write("Source", &mut text);
    text += &format!("Directory: pool/{place}/{name}/{version}/{SOURCE}\n");
    let others = metadata.files.iter().filter(|it| names::is_segment(it));
    let mut files: Vec<(&str, &ReleaseFile)> = vec![(entry.name, entry.file)];
    files
        .extend(others.filter_map(|name| Some((name.as_str(), content_in(release, name, place)?))));
    for (at, (_, field)) in HASH_FIELDS.iter().enumerate() {
        let line = |(name, file): &(&str, &ReleaseFile)| {
            let hash = hashes(&file.checksums)[at];
            (!hash.is_empty()).then(|| format!(" {hash} {} {name}\n", file.size))
        };
        if let Some(lines) = files.iter().map(line).collect::<Option<String>>() {
            text += &format!("{field}:\n{lines}");
        }
    }
    text + "\n"
}
