//! The files below `repodata/`: `repomd.xml`, its signature, and the lists that it names.

use registry_common::distro::{Index, IndexWriter, placed};
use registry_common::parse::{escape_xml, from_metadata};
use registry_protocol::{Catalog, Document, IndexFiles, Release, ReleaseFile, Result, Signer};

use super::advisories;
use super::metadata::{FileEntry, Header, Metadata, RELATIONS, is_primary, unpack};
use super::names::{self, Evr};

pub(super) const DECLARATION: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";
const NAMESPACES: &str = "http://linux.duke.edu/metadata";

/// Each list's type, root element and namespace.
const LISTS: [(&str, &str, &str); 3] = [
    ("primary", "metadata", "common"),
    ("filelists", "filelists", "filelists"),
    ("other", "otherdata", "other"),
];

/// One RPM file. Its name, version and architecture are valid, so they need no escaping.
struct Entry<'a> {
    name: &'a str,
    version: &'a str,
    architecture: &'a str,
    file: &'a ReleaseFile,
}

/// Renders the repository of a group.
pub(super) fn render(catalog: &Catalog, group: &str, signer: &Signer) -> Result<IndexFiles> {
    let (entries, time) = (entries(catalog, group), catalog.changed.seconds());
    let mut repomd = format!(
        "{DECLARATION}<repomd xmlns=\"{NAMESPACES}/repo\" xmlns:rpm=\"{NAMESPACES}/rpm\">\n\
         <revision>{time}</revision>\n"
    );
    let mut files = IndexFiles::new();
    let name = |kind: &str, index: &Index| format!("{}-{kind}.xml.gz", index.gzipped_sha256);
    let lists = LISTS.iter().map(|it| it.0).zip(write_lists(&entries)?);
    let updates = advisories::write(catalog, group)?.map(|index| ("updateinfo", index));
    for (kind, index) in lists.chain(updates) {
        repomd += &format!(
            "<data type=\"{kind}\">\n<checksum type=\"sha256\">{}</checksum>\n\
             <open-checksum type=\"sha256\">{}</open-checksum>\n<location href=\"repodata/{}\"/>\n\
             <timestamp>{time}</timestamp>\n<size>{}</size>\n<open-size>{}</open-size>\n</data>\n",
            index.gzipped_sha256,
            index.sha256,
            name(kind, &index),
            index.gzipped.len(),
            index.size,
        );
        files.insert(name(kind, &index), index.document().retained());
    }
    repomd += "</repomd>\n";
    // Every group serves the empty lists, so that reading an unknown group stores nothing.
    for ((kind, ..), index) in LISTS.iter().zip(write_lists(&[])?) {
        files.insert(name(kind, &index), index.document());
    }
    let signature = signer.sign(repomd.as_bytes(), catalog.changed)?;
    for (path, document) in [
        ("repomd.xml.asc", Document::text(signature)),
        ("repomd.xml", Document::new("application/xml", repomd)),
    ] {
        files.insert(path.to_owned(), document);
    }
    Ok(files)
}

fn entries<'a>(catalog: &'a Catalog, group: &str) -> Vec<Entry<'a>> {
    let mut entries = Vec::new();
    for package in catalog
        .packages
        .iter()
        .filter(|it| names::is_name(&it.name))
    {
        let is_listed = |it: &&Release| !it.is_yanked() && names::is_version(&it.version);
        for release in package.releases.iter().filter(is_listed) {
            let (name, version) = (package.name.as_str(), release.version.as_str());
            for found in placed(release).filter(|it| it.place == group) {
                if let Some(architecture) = names::architecture_of(found.name)
                    && names::is_architecture(architecture)
                    && found.name == names::file_name(name, version, architecture)
                {
                    entries.push(Entry {
                        name,
                        version,
                        architecture,
                        file: found.file,
                    });
                }
            }
        }
    }
    entries
}

fn write_lists(entries: &[Entry<'_>]) -> Result<Vec<Index>> {
    let mut writers = LISTS.map(|_| IndexWriter::default());
    for (writer, (_, root, namespace)) in writers.iter_mut().zip(LISTS) {
        writer.push(&format!(
            "{DECLARATION}<{root} xmlns=\"{NAMESPACES}/{namespace}\" \
             xmlns:rpm=\"{NAMESPACES}/rpm\" packages=\"{}\">\n",
            entries.len()
        ))?;
    }
    for entry in entries {
        let metadata: Metadata = from_metadata(&entry.file.metadata);
        let header: Header = unpack(&metadata.header).unwrap_or_default();
        let files: Vec<FileEntry> = unpack(&metadata.files).unwrap_or_default();
        let start = format!(
            "<package pkgid=\"{}\" name=\"{}\" arch=\"{}\">\n<version{}/>\n",
            entry.checksum().1,
            entry.name,
            entry.architecture,
            version_attributes(entry.version),
        );
        let paths = String::from_iter(files.iter().map(file_element));
        let changes = String::from_iter(header.changelog.iter().map(|(time, author, text)| {
            let (author, text) = (escape_xml(author.trim_end()), escape_xml(text));
            format!("<changelog author=\"{author}\" date=\"{time}\">{text}</changelog>\n")
        }));
        writers[0].push(&entry.primary(&header, &files))?;
        writers[1].push(&format!("{start}{paths}</package>\n"))?;
        writers[2].push(&format!("{start}{changes}</package>\n"))?;
    }
    let mut indexes = Vec::new();
    for (mut writer, (_, root, _)) in writers.into_iter().zip(LISTS) {
        writer.push(&format!("</{root}>\n"))?;
        indexes.push(writer.finish()?);
    }
    Ok(indexes)
}

impl Entry<'_> {
    fn checksum(&self) -> (&'static str, &str) {
        match self.file.checksums.sha256.as_str() {
            "" => ("sha512", &self.file.checksums.sha512),
            hash => ("sha256", hash),
        }
    }

    fn primary(&self, header: &Header, files: &[FileEntry]) -> String {
        let (name, version, architecture) = (self.name, self.version, self.architecture);
        let texts = |prefix: &str, names: &[&str]| {
            String::from_iter(names.iter().map(|name| {
                let text = escape_xml(header.texts.get(*name).map_or("", String::as_str));
                format!("<{prefix}{name}>{text}</{prefix}{name}>\n")
            }))
        };
        let (algorithm, hash) = self.checksum();
        let mut xml = format!(
            "<package type=\"rpm\">\n<name>{name}</name>\n<arch>{architecture}</arch>\n<version{}/>\n\
             <checksum type=\"{algorithm}\" pkgid=\"YES\">{hash}</checksum>\n{}\
             <time file=\"{}\" build=\"{}\"/>\n<size package=\"{}\" installed=\"{}\" archive=\"{}\"/>\n\
             <location href=\"package/{name}/{version}/{architecture}/{}\"/>\n<format>\n{}\
             <rpm:header-range start=\"{}\" end=\"{}\"/>\n",
            version_attributes(version),
            texts("", &["summary", "description", "packager", "url"]),
            self.file.published.unwrap_or_default().seconds(),
            header.build_time,
            self.file.size,
            header.installed_size,
            header.archive_size,
            names::file_name(name, version, architecture),
            texts(
                "rpm:",
                &["license", "vendor", "group", "buildhost", "sourcerpm"]
            ),
            header.range.0,
            header.range.1,
        );
        for kind in RELATIONS {
            let Some(list) = header.relations.get(kind).filter(|it| !it.is_empty()) else {
                continue;
            };
            xml += &format!("<rpm:{kind}>\n");
            for relation in list {
                xml += &format!("<rpm:entry name=\"{}\"", escape_xml(&relation.name));
                if !relation.flags.is_empty() {
                    xml += &format!(" flags=\"{}\"", escape_xml(&relation.flags));
                    xml += &version_attributes(&relation.version);
                }
                xml += if relation.pre {
                    " pre=\"1\"/>\n"
                } else {
                    "/>\n"
                };
            }
            xml += &format!("</rpm:{kind}>\n");
        }
        xml.extend(
            files
                .iter()
                .filter(|it| is_primary(&it.0))
                .map(file_element),
        );
        xml + "</format>\n</package>\n"
    }
}

fn version_attributes(version: &str) -> String {
    let evr = Evr::parse(version);
    let mut text = format!(
        " epoch=\"{}\" ver=\"{}\"",
        evr.epoch,
        escape_xml(evr.version)
    );
    if !evr.release.is_empty() {
        text += &format!(" rel=\"{}\"", escape_xml(evr.release));
    }
    text
}

fn file_element((path, kind): &FileEntry) -> String {
    match kind.as_str() {
        "dir" | "ghost" => format!("<file type=\"{kind}\">{}</file>\n", escape_xml(path)),
        _ => format!("<file>{}</file>\n", escape_xml(path)),
    }
}
