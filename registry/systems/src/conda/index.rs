//! Rendering `repodata.json`. It is compressed as it is written, and never in memory as a whole.

use std::collections::{BTreeMap, HashMap};
use std::io::{BufWriter, Write};
use std::sync::Arc;

use bytes::Bytes;
use registry_common::parse;
use registry_protocol::{
    Catalog, Document, Error, FileSource, IndexFiles, Package, ParsedIndex, Result,
};
use runtime::Timestamp;
use serde_json::Value;

use super::names::FORMATS;
use super::upstream::Repodata;

/// The index of one platform of a channel.
pub(super) struct Subdir {
    /// The start of the stored names of the channel's packages.
    pub(super) prefix: String,
    pub(super) name: String,
    /// The remotes' ids and indexes.
    pub(super) upstreams: Vec<(i64, Arc<ParsedIndex<Repodata>>)>,
    /// The latest time of an upstream's build that is old enough. The catalog dates only versions.
    pub(super) cutoff: Option<Timestamp>,
    pub(super) is_exempt: Box<dyn Fn(&str) -> bool + Send>,
}

struct Output<'a> {
    writer: BufWriter<&'a mut dyn Write>,
    size: u64,
    separator: &'static str,
}

impl Output<'_> {
    fn write(&mut self, texts: &[&str]) -> Result<()> {
        for text in texts {
            self.size += text.len() as u64;
            self.writer
                .write_all(text.as_bytes())
                .map_err(Error::internal)?;
        }
        Ok(())
    }

    fn record(&mut self, file: &str, json: &str) -> Result<()> {
        let separator = std::mem::replace(&mut self.separator, ",");
        self.write(&[separator, "\"", file, "\":", json])
    }
}

impl Subdir {
    /// Returns a text that covers everything that the index depends on besides the catalog.
    pub(super) fn variant(&self) -> String {
        let upstreams = self.upstreams.iter().map(|(_, it)| {
            (
                it.digest.as_bytes(),
                self.cutoff.map(|time| it.index.count_until(time)),
                self.cutoff
                    .zip(it.first_listed.get())
                    .map(|(time, it)| it.count_until(time)),
            )
        });
        format!(
            "{}{} {:?}",
            self.prefix,
            self.name,
            Vec::from_iter(upstreams)
        )
    }

    /// Renders `repodata.json` and its `.zst` form.
    pub(super) fn render(&self, catalog: &Catalog) -> Result<IndexFiles> {
        let mut encoder = zstd::Encoder::new(Vec::new(), 1).map_err(Error::internal)?;
        let size = self.write(catalog, &mut encoder)?;
        let body = Bytes::from(
            encoder
                .finish()
                .map_err(Error::internal)?
                .into_boxed_slice(),
        );
        Ok(IndexFiles::from([
            (
                "repodata.json".to_owned(),
                Document::from_zstd("application/json", body.clone(), size),
            ),
            (
                "repodata.json.zst".to_owned(),
                Document::new("application/zstd", body),
            ),
        ]))
    }

    /// Renders `repodata.json.bz2`, which takes much longer.
    pub(super) fn render_bzip2(&self, catalog: &Catalog) -> Result<IndexFiles> {
        let mut encoder = bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::fast());
        self.write(catalog, &mut encoder)?;
        let document = Document::new(
            "application/x-bzip2",
            encoder.finish().map_err(Error::internal)?,
        );
        Ok(IndexFiles::from([(
            "repodata.json.bz2".to_owned(),
            document,
        )]))
    }

    fn write(&self, catalog: &Catalog, writer: &mut dyn Write) -> Result<u64> {
        let mut output = Output {
            writer: BufWriter::new(writer),
            size: 0,
            separator: "",
        };
        output.write(&["{\"info\":{\"subdir\":\"", &self.name, "\"}"])?;
        for (format, (extension, key)) in FORMATS.into_iter().enumerate() {
            output.write(&[",\"", key, "\":{"])?;
            output.separator = "";
            for package in &catalog.packages {
                if package
                    .name
                    .strip_prefix(&self.prefix)
                    .is_some_and(|it| !it.contains('/'))
                {
                    self.write_files(&mut output, package, extension)?;
                    self.write_upstream(&mut output, package, format)?;
                }
            }
            output.write(&["}"])?;
        }
        output.write(&[",\"removed\":[],\"repodata_version\":1}\n"])?;
        output.writer.flush().map_err(Error::internal)?;
        Ok(output.size)
    }

    /// Writes the local files, and the cached ones of versions that their upstream has removed.
    fn write_files(
        &self,
        output: &mut Output<'_>,
        package: &Package,
        extension: &str,
    ) -> Result<()> {
        for (release, file) in package.files() {
            let (subdir, name) = file.name.split_once('/').unwrap_or_default();
            let is_listed =
                subdir == self.name && name.ends_with(extension) && !release.is_yanked();
            // An imported bundle can have any file name.
            if !is_listed || super::names::split_file_name(name).is_none() {
                continue;
            }
            if let FileSource::Upstream(_) = file.source {
                output.record(name, &file.metadata)?;
                continue;
            }
            let mut record: BTreeMap<String, Value> = parse::from_metadata(&file.metadata);
            for (key, value) in [
                ("md5", Value::from(file.checksums.md5.as_str())),
                ("sha256", file.checksums.sha256.as_str().into()),
                ("size", file.size.into()),
                (
                    "indexed_timestamp",
                    file.published.unwrap_or_default().millis().into(),
                ),
            ] {
                record.insert(key.to_owned(), value);
            }
            output.record(name, &parse::to_metadata(&record)?)?;
        }
        Ok(())
    }

    /// Copies the records of the versions that the catalog takes from each remote.
    fn write_upstream(
        &self,
        output: &mut Output<'_>,
        package: &Package,
        format: usize,
    ) -> Result<()> {
        let offered = package
            .releases
            .iter()
            .filter(|it| it.files.is_empty() && !it.is_yanked());
        let remotes: HashMap<&str, i64> = offered
            .filter_map(|it| Some((it.version.as_str(), it.metadata.parse().ok()?)))
            .collect();
        let cutoff = self.cutoff.filter(|_| !(self.is_exempt)(&package.name));
        for (remote, parsed) in &self.upstreams {
            parsed.index.visit(
                (&package.name, format),
                parsed.first_listed.get(),
                |record| {
                    let is_old_enough = cutoff.is_none() || record.published <= cutoff;
                    match is_old_enough && remotes.get(record.version) == Some(remote) {
                        true => output.record(record.file, record.json),
                        false => Ok(()),
                    }
                },
            )?;
        }
        Ok(())
    }
}
