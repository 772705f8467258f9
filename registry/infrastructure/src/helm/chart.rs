//! Reading a packaged chart and its provenance file.

use std::collections::BTreeMap;
use std::io::{BufRead, Read};

use registry_common::file_names::{MAX_VERSION_BYTES, check_name};
use registry_common::parse::{self, Links};
use registry_protocol::{
    Dependency, Details, Error, OrInvalid, Publication, PublishedFile, Result, Upload,
};
use serde::Deserialize;
use serde_json::Value;

use super::metadata::{self, Metadata, list, text};
use super::version;

/// The largest provenance file.
const MAX_PROVENANCE_BYTES: u64 = 1 << 20;

const MANIFEST: &str = "Chart.yaml";
const README: &str = "README.md";
/// The file in which charts of `apiVersion: v1` list their dependencies.
const REQUIREMENTS: &str = "requirements.yaml";

/// The fields of a manifest that are kept as written, even if they look like the number `1.10`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Identity {
    name: Option<String>,
    version: Option<String>,
    app_version: Option<String>,
}

impl Identity {
    /// Returns the checked name and version.
    fn check(&self) -> Result<(String, String)> {
        let name = check_name(self.name.as_deref().or_invalid("the chart has no name")?)?;
        match self
            .version
            .as_deref()
            .or_invalid("the chart has no version")?
        {
            valid if version::is_valid(valid) => Ok((name, valid.to_owned())),
            other => Err(Error::invalid(format!(
                "the version {other:?} is invalid: use Semantic Versioning, such as 1.2.0, and at \
                 most {MAX_VERSION_BYTES} characters"
            ))),
        }
    }
}

/// Returns the name of a version's archive. Its provenance file adds `.prov`.
pub(super) fn file_name(name: &str, version: &str) -> String {
    format!("{name}-{version}.tgz")
}

/// Checks the archive and returns the files of interest in its top directory, by name.
fn read_files(archive: &Upload) -> Result<parse::Files> {
    let mut reader = archive.reader();
    if !reader
        .fill_buf()
        .is_ok_and(|start| start.starts_with(&[0x1f, 0x8b]))
    {
        return Err(Error::invalid(
            "the file is not a chart archive; make one with `helm package`",
        ));
    }
    let is_wanted = |path: &str| {
        matches!(
            path.split_once('/'),
            Some((_, MANIFEST | README | REQUIREMENTS))
        )
    };
    let limit = parse::unpack_limit(archive.size());
    let mut files = parse::Files::new();
    // Helm ignores the name of the top directory, so it would mix the files of several.
    for (path, content) in parse::read_tar(reader, limit, Links::Refuse, is_wanted)? {
        let (_, name) = path.split_once('/').unwrap_or_default();
        if files.insert(name.to_owned(), content).is_some() {
            return Err(Error::invalid(format!(
                "the archive has more than one {name}"
            )));
        }
    }
    Ok(files)
}

fn string(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn details(chart: &Metadata, readme: Option<&Vec<u8>>) -> Details {
    let annotation = |key: &str| chart.get("annotations")?.get(key);
    let license = annotation("artifacthub.io/license").or_else(|| annotation("licenses"));
    Details {
        description: text(chart, "description").to_owned(),
        license: license.map(string).unwrap_or_default(),
        homepage: text(chart, "home").to_owned(),
        repository_url: list(chart, "sources")
            .first()
            .map(string)
            .unwrap_or_default(),
        keywords: list(chart, "keywords").iter().map(string).collect(),
        authors: list(chart, "maintainers")
            .iter()
            .map(|it| string(&it["name"]))
            .collect(),
        readme: readme
            .and_then(|bytes| parse::decode(README, bytes).ok())
            .unwrap_or_default(),
        readme_is_markdown: true,
        properties: Vec::new(),
    }
}

/// Checks a chart archive and returns what to publish.
pub(super) fn read(archive: Upload) -> Result<Publication> {
    let files = read_files(&archive)?;
    let manifest =
        (files.get(MANIFEST)).or_invalid("the archive has no Chart.yaml in its top directory")?;
    let identity: Identity = parse::yaml(MANIFEST, manifest)?;
    let (name, version) = identity.check()?;
    let mut chart: Metadata = parse::yaml(MANIFEST, manifest)?;
    chart.insert("name".to_owned(), name.clone().into());
    chart.insert("version".to_owned(), version.clone().into());
    chart.insert("appVersion".to_owned(), identity.app_version.into());
    if let Some(bytes) = files.get(REQUIREMENTS) {
        let requirements: Option<Metadata> = parse::yaml(REQUIREMENTS, bytes)?;
        chart.extend(requirements.and_then(|mut it| it.remove_entry("dependencies")));
    }
    let chart = metadata::clean(chart)?;
    let dependency = |it: &Value| Dependency {
        kind: "runtime".to_owned(),
        name: string(&it["name"]),
        requirement: string(&it["version"]),
    };
    let dependencies = Vec::from_iter(list(&chart, "dependencies").iter().map(dependency));
    if dependencies.iter().any(|it| it.name.is_empty()) {
        return Err(Error::invalid("a dependency of the chart has no name"));
    }
    Ok(Publication {
        version_key: version_key(&version),
        metadata: parse::to_metadata(&chart)?,
        details: Some(details(&chart, files.get(README))),
        dependencies,
        files: vec![PublishedFile::new(file_name(&name, &version), archive)],
        name,
        version,
        ..Publication::default()
    })
}

pub(super) fn version_key(version: &str) -> String {
    version::parse(version)
        .map(|it| it.to_string())
        .unwrap_or_default()
}

/// A provenance file: a chart's manifest and checksum, signed. Clients verify the signature.
pub(super) struct Provenance {
    pub(super) name: String,
    pub(super) version: String,
    checksums: BTreeMap<String, String>,
    upload: Upload,
}

#[derive(Deserialize)]
struct SignedFiles {
    files: BTreeMap<String, String>,
}

impl Provenance {
    pub(super) fn read(upload: Upload) -> Result<Self> {
        const WHAT: &str = "the provenance file";
        if upload.size() > MAX_PROVENANCE_BYTES {
            return Err(Error::too_large(WHAT, MAX_PROVENANCE_BYTES));
        }
        let mut bytes = Vec::new();
        upload
            .reader()
            .read_to_end(&mut bytes)
            .map_err(Error::internal)?;
        let message = signed_message(&parse::decode(WHAT, &bytes)?).unwrap_or_default();
        let (manifest, files) = (message.split_once("\n...\n"))
            .or_invalid("the file is not a provenance file; make one with `helm package --sign`")?;
        let (name, version) = parse::yaml::<Identity>(WHAT, manifest.as_bytes())?.check()?;
        let checksums = parse::yaml::<SignedFiles>(WHAT, files.as_bytes())?.files;
        Ok(Self {
            name,
            version,
            checksums,
            upload,
        })
    }

    /// Returns the file to publish, if it is for the archive of that name and SHA-256.
    pub(super) fn into_file(self, archive: &str, sha256: &str) -> Result<PublishedFile> {
        match self.checksums.get(archive) == Some(&format!("sha256:{sha256}")) {
            true => Ok(PublishedFile::new(format!("{archive}.prov"), self.upload)),
            false => Err(Error::invalid(format!(
                "the provenance file does not list the checksum of {archive}, which is sha256:{sha256}"
            ))),
        }
    }

    /// Returns what adds the file to the published version whose archive has that SHA-256.
    pub(super) fn into_publication(self, sha256: &str) -> Result<Publication> {
        let (name, version) = (self.name.clone(), self.version.clone());
        Ok(Publication {
            version_key: version_key(&version),
            extends: true,
            files: vec![self.into_file(&file_name(&name, &version), sha256)?],
            name,
            version,
            ..Publication::default()
        })
    }
}

/// Returns the text within an OpenPGP cleartext signature.
fn signed_message(text: &str) -> Option<String> {
    let (_, after_start) = text.split_once("-----BEGIN PGP SIGNED MESSAGE-----")?;
    let (_headers, rest) = after_start.split_once("\n\n")?;
    let (message, _) = rest.split_once("\n-----BEGIN PGP SIGNATURE-----")?;
    Some(message.replace("\n- ", "\n"))
}
