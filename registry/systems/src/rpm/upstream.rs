//! Reading a repository of an upstream, from its signed `repomd.xml` down to each package's hash.

use std::collections::HashMap;
use std::mem::take;
use std::time::Duration;

use registry_common::distro::{Collector, Trust, checksum, placed_name, upstream_location};
use registry_common::parse::{MAX_MANIFEST_BYTES, to_metadata};
use registry_protocol::{
    Fetch, FileSource, OrInvalid, PackageIndex, ReleaseFile, Result, Upstream,
};
use runtime::Timestamp;

use super::advisories;
use super::metadata::{FileEntry, Header, Metadata, RELATIONS, Relation, pack};
use super::names::{self, Evr};
use super::xml::{Element, scan};

/// The most text in `primary.xml`.
const MAX_PRIMARY_BYTES: u64 = 512 << 20;

/// The most text in `filelists.xml`.
const MAX_FILELISTS_BYTES: u64 = 2 << 30;

/// Packed file lists by the hash of their package.
type FileLists = HashMap<String, String>;

/// The parts of a `package` element of `primary.xml` that have been read.
#[derive(Default)]
struct Entry {
    name: String,
    architecture: String,
    version: String,
    hash: String,
    location: String,
    size: u64,
    added: u64,
    header: Header,
    files: Vec<FileEntry>,
}

/// Reads the repository at the path `group` below the upstream's address.
pub(super) async fn fetch_catalog(upstream: &Upstream, group: &str) -> Result<Vec<PackageIndex>> {
    let trust = Trust::of(upstream)?;
    let get = |name: &str| {
        let location = upstream_location(&format!("{group}/repodata/{name}"));
        upstream.get(Fetch::index(location.unwrap_or_default()))
    };
    let Some(repomd) = get("repomd.xml").await? else {
        return Ok(Vec::new());
    };
    let signature = match trust.has_key() {
        true => get("repomd.xml.asc").await?.unwrap_or_default(),
        false => bytes::Bytes::new(),
    };
    let directory = group.to_owned();
    let verify = move || {
        trust.verify("repomd.xml", &repomd, &signature)?;
        read_repomd(&repomd, &directory)
    };
    let mut lists = upstream.blocking(verify).await?;
    let primary = (lists.remove("primary")).or_invalid("repomd.xml names no primary list")?;
    let primary = (upstream.get(primary).await?).or_invalid("its primary list is missing")?;
    let filelists = match lists.remove("filelists") {
        Some(fetch) => Some((upstream.get(fetch).await?).or_invalid("its file lists are missing")?),
        None => None,
    };
    let updates = match lists.remove("updateinfo") {
        Some(fetch) => Some((upstream.get(fetch).await?).or_invalid("its advisories are missing")?),
        None => None,
    };
    let group = group.to_owned();
    let parse = move || {
        let files = filelists.map(|bytes| read_filelists(&bytes)).transpose()?;
        let mut packages = read_primary(&primary, &group, files.unwrap_or_default())?;
        if let Some(bytes) = updates {
            advisories::attach(&bytes, &group, &mut packages)?;
        }
        Ok(packages)
    };
    upstream.blocking(parse).await
}

/// Returns the requests for the lists that are read, by type, each with its signed hash.
fn read_repomd(bytes: &[u8], group: &str) -> Result<HashMap<String, Fetch>> {
    let (mut lists, mut hash, mut path) = (HashMap::new(), String::new(), String::new());
    scan("repomd.xml", bytes, MAX_MANIFEST_BYTES, |_, element| {
        match element.name.as_str() {
            "checksum" => hash = element.text.trim().to_owned(),
            "location" => path = format!("{group}/{}", element.get("href")),
            "data" => {
                let (kind, hash, path) = (element.get("type"), take(&mut hash), take(&mut path));
                if matches!(kind, "primary" | "filelists" | "updateinfo") {
                    let expected =
                        checksum(&hash).or_invalid("repomd.xml has no SHA-256 hashes")?;
                    let path = upstream_location(&path).or_invalid("repomd.xml has a bad path")?;
                    lists.insert(kind.to_owned(), Fetch::file(path, expected));
                }
            }
            _ => {}
        }
        Ok(())
    })?;
    Ok(lists)
}

fn file_entry(element: Element) -> FileEntry {
    let kind = element.get("type").to_owned();
    (element.text, kind)
}

fn read_filelists(bytes: &[u8]) -> Result<FileLists> {
    let (mut lists, mut files) = (FileLists::new(), Vec::new());
    scan("filelists.xml", bytes, MAX_FILELISTS_BYTES, |_, element| {
        if element.name == "file" {
            files.push(file_entry(element));
        } else if element.name == "package" {
            lists.insert(element.get("pkgid").to_owned(), pack(&take(&mut files))?);
        }
        Ok(())
    })?;
    Ok(lists)
}

fn read_primary(bytes: &[u8], group: &str, mut lists: FileLists) -> Result<Vec<PackageIndex>> {
    let (mut packages, mut entry) = (Collector::default(), Entry::default());
    scan(
        "primary.xml",
        bytes,
        MAX_PRIMARY_BYTES,
        |parent, element| {
            if element.name == "package" {
                let entry = take(&mut entry);
                // A malformed entry is skipped.
                if let Some(file) = entry.file(group, lists.remove(&entry.hash)) {
                    packages.add(&entry.name, &entry.version, file);
                }
            } else {
                entry.read(parent, element);
            }
            Ok(())
        },
    )?;
    Ok(packages.finish(""))
}

/// Returns the version in an element's `epoch` and two other attributes.
pub(super) fn version(element: &Element, [version, release]: [&str; 2]) -> String {
    let evr = Evr {
        epoch: element.get("epoch"),
        version: element.get(version),
        release: element.get(release),
    };
    evr.text()
}

impl Entry {
    fn read(&mut self, parent: &str, element: Element) {
        let header = &mut self.header;
        match element.name.as_str() {
            "name" => self.name = element.text,
            "arch" => self.architecture = element.text,
            "version" => self.version = version(&element, ["ver", "rel"]),
            "checksum" => self.hash = element.text.trim().to_owned(),
            "location" => self.location = element.get("href").to_owned(),
            "time" => {
                self.added = element.number("file");
                header.build_time = element.number("build");
            }
            "size" => {
                self.size = element.number("package");
                header.installed_size = element.number("installed");
                header.archive_size = element.number("archive");
            }
            "header-range" => header.range = (element.number("start"), element.number("end")),
            "file" => self.files.push(file_entry(element)),
            "entry" if RELATIONS.contains(&parent) => {
                let list = header.relations.entry(parent.to_owned()).or_default();
                list.push(Relation {
                    name: element.get("name").to_owned(),
                    flags: element.get("flags").to_owned(),
                    version: version(&element, ["ver", "rel"]),
                    pre: element.get("pre") == "1",
                });
            }
            _ if element.text.trim().is_empty() => {}
            _ => drop(header.texts.insert(element.name, element.text)),
        }
    }

    /// Returns the file. Without its full list, only its primary files are known.
    fn file(&self, group: &str, files: Option<String>) -> Option<ReleaseFile> {
        let is_valid = names::is_name(&self.name)
            && names::is_version(&self.version)
            && names::is_architecture(&self.architecture)
            && !self.location.is_empty();
        is_valid.then_some(())?;
        let metadata = Metadata {
            header: pack(&self.header).ok()?,
            files: files.or_else(|| pack(&self.files).ok())?,
            fixes: Vec::new(),
        };
        let name = names::file_name(&self.name, &self.version, &self.architecture);
        let added = Timestamp(0).plus(Duration::from_secs(self.added));
        Some(ReleaseFile {
            name: placed_name(&name, group),
            size: self.size,
            checksums: checksum(&self.hash)?,
            metadata: to_metadata(&metadata).ok()?,
            published: (self.added > 0).then_some(added),
            source: FileSource::Upstream(upstream_location(&format!("{group}/{}", self.location))?),
        })
    }
}
