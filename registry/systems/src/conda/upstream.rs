//! An upstream's `repodata.json`, which can have a million records. They stay compressed in memory,
//! by package, so that a download unpacks only those of its own package.
//!
//! The catalog section `SUBDIR` has all versions without files, each with its remote's id as metadata.
//! `SUBDIR/NAME` has one package with its files. The empty section is that of local channels.

use std::collections::BTreeMap;
use std::io::{BufRead, Read};

use registry_protocol::{
    Checksums, Error, FileSource, FirstListed, LargeIndex, PackageIndex, Release, ReleaseFile,
    Result, Upstream, encode_segment,
};
use runtime::Timestamp;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;

use super::json_stream::JsonStream;
use super::names::{self, FORMATS};

/// The text from which a block of records is compressed.
const BLOCK_BYTES: usize = 1 << 20;

/// The most memory of one parsed index.
const MAX_INDEX_BYTES: usize = 512 << 20;

/// The most text in the records of one package.
const MAX_PACKAGE_BYTES: usize = 128 << 20;

/// Timestamps up to this one, the end of the year 9999, are in seconds instead of milliseconds.
const MAX_SECONDS: f64 = 253_402_300_799.0;

#[derive(Default)]
pub(super) struct Repodata {
    packages: BTreeMap<String, Records>,
    /// The times of all records, in order.
    times: Vec<Timestamp>,
    /// The directory of the files, if they are not beside the index.
    base_url: String,
    bytes: usize,
}

/// The records of one package.
#[derive(Default)]
struct Records {
    /// Each version with the time of its first build.
    versions: BTreeMap<String, Option<Timestamp>>,
    /// For each format, compressed lines of the fields of [`Record`], with their uncompressed size.
    blocks: [Vec<(Box<[u8]>, usize)>; 2],
    text_bytes: usize,
}

/// The entry of one file. Its name needs no escaping in JSON.
pub(super) struct Record<'a> {
    pub(super) file: &'a str,
    pub(super) version: &'a str,
    pub(super) published: Option<Timestamp>,
    digest: &'a str,
    pub(super) json: &'a str,
}

/// The fields that are checked while the index is read.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Summary {
    name: Value,
    timestamp: Value,
    indexed_timestamp: Value,
    sha256: Value,
    md5: Value,
    url: Option<IgnoredAny>,
}

impl Summary {
    /// Returns the SHA-256, or else the MD5, without anything that could separate the fields of a line.
    fn digest(&self) -> String {
        let stated = [&self.sha256, &self.md5].map(|it| it.as_str().unwrap_or_default());
        let digest = stated
            .into_iter()
            .find(|it| !it.is_empty())
            .unwrap_or_default();
        String::from_iter(
            digest
                .to_ascii_lowercase()
                .chars()
                .filter(char::is_ascii_hexdigit),
        )
    }

    fn published(&self) -> Option<Timestamp> {
        let time = self
            .indexed_timestamp
            .as_f64()
            .or(self.timestamp.as_f64())
            .filter(|it| *it > 0.0)?;
        Some(Timestamp(if time > MAX_SECONDS {
            time
        } else {
            time * 1000.0
        } as u64))
    }
}

/// The fields that a download needs.
#[derive(Deserialize)]
struct Content {
    size: Option<u64>,
    sha256: Option<String>,
    md5: Option<String>,
}

impl LargeIndex for Repodata {
    fn parse(input: &mut dyn BufRead) -> Result<Self> {
        let is_zstd = input
            .fill_buf()
            .map_err(Error::internal)?
            .starts_with(&[0x28, 0xb5, 0x2f, 0xfd]);
        let input: Box<dyn Read + '_> = match is_zstd {
            true => Box::new(zstd::Decoder::with_buffer(input).map_err(Error::internal)?),
            false => Box::new(input),
        };
        let (mut stream, mut index) = (JsonStream::new(input)?, Self::default());
        // An empty file stands for an empty channel.
        if stream.peek()?.is_none() {
            return Ok(index);
        }
        stream.object(
            &mut |stream, key| match FORMATS.iter().position(|(_, it)| *it == key) {
                Some(format) if stream.peek()? == Some(b'{') => index.read_records(stream, format),
                _ if key == "info" => {
                    let (info, _) = stream.value::<Value>()?;
                    index.base_url = info["base_url"].as_str().unwrap_or_default().to_owned();
                    Ok(())
                }
                _ => stream.skip(0),
            },
        )?;
        index.times.sort_unstable();
        Ok(index)
    }

    fn bytes(&self) -> usize {
        self.bytes
    }

    fn visit_files(&self, visit: &mut dyn FnMut(&str, &str)) -> Result<()> {
        for name in self.packages.keys() {
            for format in 0..FORMATS.len() {
                self.visit((name, format), None, |record| {
                    visit(record.file, record.digest);
                    Ok(())
                })?;
            }
        }
        Ok(())
    }
}

impl Repodata {
    fn read_records(&mut self, stream: &mut JsonStream<'_>, format: usize) -> Result<()> {
        let (mut current, mut block) = (String::new(), String::new());
        stream.object(&mut |stream, file| {
            let is_object = stream.peek()? == Some(b'{');
            let Some((name, version)) = names::split_file_name(file).filter(|_| is_object) else {
                return stream.skip(0);
            };
            let (summary, json) = stream.value::<Summary>()?;
            // Clients go by the record's name, and the registry's rules by the file's.
            if summary.name != name {
                return Ok(());
            }
            if name != current || block.len() >= BLOCK_BYTES {
                self.add_block(&current, format, &std::mem::take(&mut block))?;
                name.clone_into(&mut current);
            }
            let published = summary.published();
            self.add_version(name, version, published);
            block += &format!(
                "{file} {version} {} {} ",
                published.unwrap_or_default().millis(),
                summary.digest()
            );
            if summary.url.is_some() {
                // A client that followed it would bypass the registry.
                let mut fields: BTreeMap<String, Value> =
                    registry_common::parse::json("a record", json.as_bytes())?;
                fields.remove("url");
                block += &registry_common::parse::to_metadata(&fields)?;
            } else {
                block.extend(json.lines().map(str::trim_ascii));
            }
            block.push('\n');
            Ok(())
        })?;
        self.add_block(&current, format, &block)
    }

    fn add_version(&mut self, name: &str, version: &str, published: Option<Timestamp>) {
        let records = self.packages.entry(name.to_owned()).or_insert_with(|| {
            self.bytes += 768;
            Records::default()
        });
        let first = records
            .versions
            .entry(version.to_owned())
            .or_insert_with(|| {
                self.bytes += 80 + version.len();
                published
            });
        *first = first.iter().copied().chain(published).min();
        self.times.extend(published);
        self.bytes += size_of::<Timestamp>();
    }

    fn add_block(&mut self, name: &str, format: usize, text: &str) -> Result<()> {
        let Some(records) = self.packages.get_mut(name) else {
            return Ok(());
        };
        let compressed = zstd::bulk::compress(text.as_bytes(), 1).map_err(Error::internal)?;
        self.bytes += 64 + compressed.len();
        records.text_bytes += text.len();
        records.blocks[format].push((compressed.as_slice().into(), text.len()));
        if records.text_bytes > MAX_PACKAGE_BYTES {
            return Err(Error::too_large(
                &format!("its index of {name}"),
                MAX_PACKAGE_BYTES as u64,
            ));
        }
        match self.bytes > MAX_INDEX_BYTES {
            true => Err(Error::too_large(
                "its compressed index",
                MAX_INDEX_BYTES as u64,
            )),
            false => Ok(()),
        }
    }

    /// Returns the number of records that were published until `cutoff`.
    pub(super) fn count_until(&self, cutoff: Timestamp) -> usize {
        self.times.partition_point(|time| *time <= cutoff)
    }

    /// Calls `visit` with a package's records of one of the [`FORMATS`].
    pub(super) fn visit(
        &self,
        (name, format): (&str, usize),
        listed: Option<&FirstListed>,
        mut visit: impl FnMut(Record<'_>) -> Result<()>,
    ) -> Result<()> {
        for (block, size) in self
            .packages
            .get(name)
            .into_iter()
            .flat_map(|it| &it.blocks[format])
        {
            let text = zstd::bulk::decompress(block, *size).map_err(Error::internal)?;
            for line in str::from_utf8(&text).map_err(Error::internal)?.lines() {
                let mut fields = line.splitn(5, ' ');
                let [file, version, time, digest, json] =
                    std::array::from_fn(|_| fields.next().unwrap_or_default());
                let stated = time.parse::<u64>().ok().filter(|it| *it > 0).map(Timestamp);
                let published = listed.map_or(stated, |it| it.date(file, digest, stated));
                visit(Record {
                    file,
                    version,
                    published,
                    digest,
                    json,
                })?;
            }
        }
        Ok(())
    }

    /// Returns a package's versions without files, in byte order.
    fn outline(&self, name: &str, metadata: &str) -> PackageIndex {
        let versions = self
            .packages
            .get(name)
            .into_iter()
            .flat_map(|it| &it.versions);
        let releases = versions.map(|(version, published)| Release {
            version: version.clone(),
            published: *published,
            metadata: metadata.to_owned(),
            ..Release::default()
        });
        PackageIndex {
            name: name.to_owned(),
            releases: releases.collect(),
            ..PackageIndex::default()
        }
    }

    fn package(
        &self,
        subdir: &str,
        name: &str,
        listed: Option<&FirstListed>,
    ) -> Result<PackageIndex> {
        let directory = match self.base_url.trim_end_matches('/') {
            "" => subdir.to_owned(),
            url if url.contains("://") || url.starts_with('/') => url.to_owned(),
            path => format!("{subdir}/{path}"),
        };
        let mut package = self.outline(name, "");
        for format in 0..FORMATS.len() {
            self.visit((name, format), listed, |record| {
                let at = package
                    .releases
                    .binary_search_by(|it| it.version.as_str().cmp(record.version));
                if let (Ok(at), Ok(content)) = (at, serde_json::from_str::<Content>(record.json)) {
                    package.releases[at].files.push(ReleaseFile {
                        name: format!("{subdir}/{}", record.file),
                        size: content.size.unwrap_or_default(),
                        checksums: Checksums {
                            sha256: content.sha256.unwrap_or_default().to_ascii_lowercase(),
                            md5: content.md5.unwrap_or_default().to_ascii_lowercase(),
                            ..Checksums::default()
                        },
                        published: record.published,
                        metadata: record.json.to_owned(),
                        source: FileSource::Upstream(format!(
                            "{directory}/{}",
                            encode_segment(record.file)
                        )),
                    });
                }
                Ok(())
            })?;
        }
        Ok(package)
    }
}

/// Returns the places of a subdir's index, the smallest first.
pub(super) fn locations(subdir: &str) -> Vec<String> {
    match subdir {
        "" => Vec::new(),
        _ => [".zst", ""]
            .map(|suffix| format!("{subdir}/repodata.json{suffix}"))
            .into(),
    }
}

pub(super) async fn fetch(upstream: &Upstream, section: &str) -> Result<Vec<PackageIndex>> {
    let (subdir, name) = section.split_once('/').unwrap_or((section, ""));
    let Some(parsed) = upstream
        .large_index::<Repodata>(subdir, &locations(subdir))
        .await?
    else {
        return Ok(Vec::new());
    };
    let (subdir, name, remote) = (
        subdir.to_owned(),
        name.to_owned(),
        upstream.remote_id().to_string(),
    );
    let needs_files = upstream.is_foreign();
    let read = move || {
        let (index, listed) = (&parsed.index, parsed.first_listed.get());
        Ok(match name.as_str() {
            "" if needs_files => index
                .packages
                .keys()
                .map(|name| index.package(&subdir, name, listed))
                .collect::<Result<_>>()?,
            "" => index
                .packages
                .keys()
                .map(|name| index.outline(name, &remote))
                .collect(),
            name => vec![index.package(&subdir, name, listed)?],
        })
    };
    upstream.blocking(read).await
}
