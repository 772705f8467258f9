//! Receiving a revision, which a client sends one file at a time.
//!
//! Builds for several platforms upload the same recipe revision, with archives and manifests that
//! differ in their times. That succeeds, but the content of a complete revision never changes.

use std::collections::BTreeMap;
use std::io::Read;

use http::StatusCode;
use registry_common::parse::{self, MAX_MANIFEST_BYTES, from_metadata, to_metadata};
use registry_protocol::{
    Checksums, Context, Dependency, Details, Error, OrInvalid, Package, Publication, PublishedFile,
    Result, Upload,
};
use sha2::{Digest, Sha256};

use super::conanfile;
use super::hosted::{self, FileMetadata, Files};
use super::reference::{MANIFEST, METADATA, Reference};

const RECIPE: &str = "conanfile.py";
const INFO: &str = "conaninfo.txt";

/// The largest `conaninfo.txt`.
const MAX_INFO_BYTES: u64 = 128 << 10;

/// The largest manifest, which lists every file of a binary.
const MAX_FILE_LIST_BYTES: u64 = 32 << 20;

/// The file that a request uploads.
pub(super) struct Target<'a> {
    pub(super) reference: &'a Reference<'a>,
    pub(super) revision: &'a str,
    pub(super) file: &'a str,
}

/// The result of reading an upload.
#[derive(Default)]
struct Parsed {
    metadata: FileMetadata,
    details: Option<Details>,
    dependencies: Vec<Dependency>,
    /// The [stems](stem) of the files that a manifest needs, with their MD5 if it states one.
    needed: BTreeMap<String, String>,
}

/// Returns a name without the extension of an archive's compression.
fn stem(file: &str) -> &str {
    match file.rsplit_once('.') {
        Some((stem, "tgz" | "txz" | "tzst")) if file.starts_with("conan_") => stem,
        _ => file,
    }
}

fn read_text(file: &str, upload: &Upload, limit: u64) -> Result<String> {
    if upload.size() > limit {
        return Err(Error::too_large(file, limit));
    }
    let mut bytes = Vec::new();
    upload
        .reader()
        .read_to_end(&mut bytes)
        .map_err(Error::internal)?;
    parse::decode(file, &bytes)
}

fn read(file: &str, upload: &Upload, is_binary: bool) -> Result<Parsed> {
    let mut parsed = Parsed::default();
    match file {
        MANIFEST => {
            return read_manifest(&read_text(file, upload, MAX_FILE_LIST_BYTES)?, is_binary);
        }
        INFO => parsed.metadata.info = read_text(file, upload, MAX_INFO_BYTES)?,
        RECIPE => {
            let text = read_text(file, upload, MAX_MANIFEST_BYTES)?;
            parsed.details = Some(conanfile::details(&text));
            parsed.dependencies = conanfile::dependencies(&text);
        }
        _ => {}
    }
    Ok(parsed)
}

fn read_manifest(text: &str, is_binary: bool) -> Result<Parsed> {
    let (time, entries) = text.split_once('\n').unwrap_or((text, ""));
    time.parse::<u64>()
        .or_invalid("conanmanifest.txt does not start with a time")?;
    let mut parsed = Parsed::default();
    parsed.metadata.entries = hex::encode(Sha256::digest(entries.as_bytes()));
    for line in entries.lines().filter(|line| !line.is_empty()) {
        let entry = line.rsplit_once(": ");
        let (path, md5) = entry.or_invalid("a line of conanmanifest.txt is not PATH: MD5")?;
        let (file, md5) = match (path, is_binary) {
            (RECIPE, false) | (INFO, true) => (path, md5),
            (_, true) => continue,
            _ if path.starts_with("export_source/") => ("conan_sources", ""),
            _ => ("conan_export", ""),
        };
        parsed.needed.insert(file.to_owned(), md5.to_owned());
    }
    if is_binary {
        parsed
            .needed
            .insert("conan_package".to_owned(), String::new());
    }
    Ok(parsed)
}

/// Checks a manifest against the stored files. A client sends it even if another file has failed.
fn check_complete(manifest: &Parsed, files: &Files<'_>) -> Result<()> {
    for (needed, md5) in &manifest.needed {
        let cause = match files.iter().find(|(name, _)| stem(name) == needed) {
            Some((_, file)) if md5.is_empty() || *md5 == file.checksums.md5 => continue,
            Some(_) => "has another checksum",
            None => "was not uploaded",
        };
        return Err(Error::invalid(format!(
            "{MANIFEST} needs {needed}, which {cause}; upload the revision again"
        )));
    }
    Ok(())
}

impl Target<'_> {
    pub(super) async fn receive(&self, context: &Context) -> Result<()> {
        let (name, is_binary) = (&self.reference.name, self.reference.binary.is_some());
        context.check_write(name).await?;
        self.check_file_name()?;
        if context.header("x-checksum-deploy").is_some() {
            return Err(Error::not_found("send the file, and not only its checksum"));
        }
        let upload = context.upload().await?;
        upload.verify(&Checksums {
            sha1: context.header("x-checksum-sha1").unwrap_or("").to_owned(),
            ..Checksums::default()
        })?;
        let (file, content) = (self.file.to_owned(), upload.clone());
        let parsed = context
            .blocking(move || read(&file, &content, is_binary))
            .await?;
        if !self.is_addition() {
            context
                .rename_deleted_version(name, &self.version())
                .await?;
        }
        match self.store(context, &upload, &parsed).await {
            // Another client may have sent the file at the same time.
            Err(error) if error.status == StatusCode::CONFLICT => {
                self.store(context, &upload, &parsed).await
            }
            result => result,
        }
    }

    fn version(&self) -> String {
        self.reference.stored_version(self.revision)
    }

    /// Whether the file is added to a complete recipe revision.
    fn is_addition(&self) -> bool {
        self.reference.binary.is_some() || self.file.starts_with(METADATA)
    }

    fn check_file_name(&self) -> Result<()> {
        let (plain, archives) = match self.reference.binary {
            Some(_) => (INFO, &["conan_package"][..]),
            None => (RECIPE, &["conan_export", "conan_sources"][..]),
        };
        let file = self.file;
        let is_archive = stem(file) != file && archives.contains(&stem(file));
        match is_archive || [plain, MANIFEST].contains(&file) || file.starts_with(METADATA) {
            true => Ok(()),
            false => Err(Error::invalid(format!(
                "{file:?} is not a file of a Conan revision; put other files below {METADATA}"
            ))),
        }
    }

    /// Refuses an addition to a recipe that is not local. It would hide an upstream's package.
    fn check_recipe(&self, package: Option<&Package>) -> Result<()> {
        let manifest = package.and_then(|it| it.release(&self.version())?.file(MANIFEST));
        match self.is_addition() && manifest.is_none() {
            true => Err(Error::invalid(format!(
                "the recipe of {} is not published here; upload it first, with --force if it \
                 comes from an upstream",
                self.reference
            ))),
            false => Ok(()),
        }
    }

    async fn store(&self, context: &Context, upload: &Upload, parsed: &Parsed) -> Result<()> {
        let (reference, name) = (self.reference, &self.reference.name);
        let package = context.writable_package(name).await?;
        self.check_recipe(package.as_ref())?;
        let files = package
            .as_ref()
            .map(|it| hosted::files(it, reference, self.revision));
        let files = files.unwrap_or_default();
        let old = files.iter().find(|(name, _)| stem(name) == stem(self.file));
        let is_same = old.is_some_and(|(_, it)| it.checksums.sha256 == upload.checksums().sha256);
        let is_metadata = self.file.starts_with(METADATA);
        if let Some(manifest) = files.get(MANIFEST).filter(|_| !is_metadata) {
            let stored: FileMetadata = from_metadata(&manifest.metadata);
            let is_equivalent = match self.file {
                MANIFEST => stored.entries == parsed.metadata.entries,
                RECIPE | INFO => is_same,
                _ => return Ok(()),
            };
            if !is_equivalent {
                return Err(Error::conflict(format!(
                    "{reference}#{} already exists with other content; remove it first",
                    self.revision
                )));
            }
        }
        check_complete(parsed, &files)?;
        let Some((old_name, old)) = old else {
            return self.publish(context, upload, parsed, false).await;
        };
        // Storing a manifest again makes its revision the latest, as `upload --force` expects.
        if is_same && self.file != MANIFEST
            || !is_metadata && context.is_immutable_tag(name, &self.version()).await?
        {
            return Ok(());
        }
        self.publish(context, upload, parsed, true).await?;
        // Clients refuse a revision that has one archive in two compressions.
        let other = Vec::from_iter((*old_name != self.file).then(|| old.name.clone()));
        hosted::remove_files(context, name, &self.version(), other).await
    }

    async fn publish(
        &self,
        context: &Context,
        upload: &Upload,
        parsed: &Parsed,
        replaces: bool,
    ) -> Result<()> {
        let name = self.reference.stored_file(self.revision, self.file);
        let file =
            PublishedFile::new(name, upload.clone()).metadata(to_metadata(&parsed.metadata)?);
        let publication = Publication {
            name: self.reference.name.clone(),
            version: self.version(),
            extends: true,
            details: parsed.details.clone(),
            dependencies: parsed.dependencies.clone(),
            files: vec![PublishedFile { replaces, ..file }],
            ..Publication::default()
        };
        context.publish(publication).await
    }
}
