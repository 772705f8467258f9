//! Reading a `.gem`: a tar archive of the specification, the files, and checksums of both.

use std::collections::BTreeMap;
use std::io::Read;

use registry_common::file_names::{MAX_VERSION_BYTES, check_name};
use registry_common::parse::{self, Links, MAX_MANIFEST_BYTES};
use registry_protocol::{
    Dependency, Details, DigestSet, Error, OrInvalid, Publication, PublishedFile, Result, Upload,
};
use serde::Deserialize;
use serde_json::Value;

use super::spec::{GemDependency, Spec};
use super::version;

const METADATA: &str = "metadata.gz";
const DATA: &str = "data.tar.gz";
const CHECKSUMS: &str = "checksums.yaml.gz";

/// The length at which the description is cut in indexes.
const MAX_DESCRIPTION_BYTES: usize = 16 << 10;

/// The specification as YAML. A `Value` has different types in different versions of RubyGems.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Manifest {
    name: Option<String>,
    version: Option<GemVersion>,
    platform: Value,
    dependencies: Option<Vec<ManifestDependency>>,
    required_ruby_version: Option<Requirement>,
    required_rubygems_version: Option<Requirement>,
    summary: Option<String>,
    description: Option<String>,
    authors: Value,
    email: Value,
    homepage: Option<String>,
    licenses: Value,
    metadata: Option<BTreeMap<String, Option<String>>>,
    date: Option<String>,
    rubygems_version: Option<String>,
}

#[derive(Deserialize)]
struct GemVersion {
    version: String,
}

#[derive(Deserialize)]
struct Requirement {
    requirements: Vec<(String, GemVersion)>,
}

#[derive(Deserialize)]
struct ManifestDependency {
    name: String,
    requirement: Option<Requirement>,
    /// The earlier name of `requirement`.
    version_requirements: Option<Requirement>,
    #[serde(rename = "type")]
    kind: Option<String>,
}

fn constraints(requirement: Option<Requirement>) -> Vec<String> {
    let pairs = requirement.into_iter().flat_map(|it| it.requirements);
    Vec::from_iter(pairs.map(|(operator, it)| format!("{operator} {}", it.version)))
}

/// Returns the non-empty strings of a value that is a string or a list.
fn texts(value: &Value) -> Vec<String> {
    match value {
        Value::Array(items) => items.iter().flat_map(texts).collect(),
        Value::String(text) if !text.is_empty() => vec![text.clone()],
        _ => Vec::new(),
    }
}

impl Manifest {
    /// Returns the stored version.
    fn version(&self) -> Result<String> {
        let number = self.version.as_ref().or_invalid("the gem has no version")?;
        let platform = match &self.platform {
            Value::Object(_) => ["cpu", "os", "version"]
                .map(|part| texts(&self.platform[part]))
                .concat(),
            other => texts(other),
        };
        let joined = version::join(&number.version, &platform.join("-"));
        match version::is_number(&number.version) && version::is_valid(&joined) {
            true => Ok(joined),
            false => Err(Error::invalid(format!(
                "the version {joined:?} is invalid: use a number such as 1.2.0 or 1.2.0.rc1 and a \
                 platform such as x86_64-linux, of at most {MAX_VERSION_BYTES} characters in all"
            ))),
        }
    }

    fn into_spec(self) -> Spec {
        let dependency = |it: ManifestDependency| GemDependency {
            name: it.name,
            constraints: constraints(it.requirement.or(it.version_requirements)),
            is_development: it.kind.is_some_and(|kind| kind.ends_with("development")),
        };
        let mut description = self.description.unwrap_or_default();
        description.truncate(description.floor_char_boundary(MAX_DESCRIPTION_BYTES));
        let metadata = self.metadata.into_iter().flatten();
        Spec {
            dependencies: self
                .dependencies
                .into_iter()
                .flatten()
                .map(dependency)
                .collect(),
            ruby: constraints(self.required_ruby_version),
            rubygems: constraints(self.required_rubygems_version),
            position: 0,
            summary: self.summary.unwrap_or_default(),
            description,
            authors: texts(&self.authors),
            email: texts(&self.email),
            homepage: self.homepage.unwrap_or_default(),
            licenses: texts(&self.licenses),
            metadata: metadata
                .filter_map(|(key, value)| Some((key, value?)))
                .collect(),
            date: self.date.unwrap_or_default(),
            built_with: self.rubygems_version.unwrap_or_default(),
        }
    }
}

/// The entries of the outer archive by name.
struct Members(BTreeMap<String, Upload>);

impl Members {
    fn read(gem: &Upload) -> Result<Self> {
        const DAMAGED: &str = "the file is not a gem, which is an uncompressed tar archive";
        let (mut archive, mut members) = (tar::Archive::new(gem.reader()), BTreeMap::new());
        for entry in archive.entries_with_seek().or_invalid(DAMAGED)?.raw(true) {
            let entry = entry.ok().or_invalid(DAMAGED)?;
            let name = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
            let signed = name.strip_suffix(".sig").unwrap_or(&name);
            if ![METADATA, DATA, CHECKSUMS].contains(&signed)
                || !entry.header().entry_type().is_file()
                || members.contains_key(&name)
            {
                let message = format!("the gem has an unexpected or repeated entry {name:?}");
                return Err(Error::invalid(message));
            }
            let kinds = DigestSet::SHA1 | DigestSet::SHA256 | DigestSet::SHA512;
            let content = gem.slice(entry.raw_file_position(), entry.size(), kinds);
            members.insert(name, content.ok().or_invalid("the gem is cut short")?);
        }
        Ok(Self(members))
    }

    /// Returns a member that is compressed with gzip, the only method that clients read.
    fn gzipped(&self, name: &str) -> Result<&Upload> {
        let member = (self.0.get(name)).or_invalid(&format!("the gem has no {name}"))?;
        let mut magic = [0; 2];
        let is_gzip = member.reader().read_exact(&mut magic).is_ok() && magic == [0x1f, 0x8b];
        (is_gzip.then_some(member)).or_invalid(&format!("{name} is not compressed with gzip"))
    }

    fn yaml<T: serde::de::DeserializeOwned>(&self, name: &str) -> Result<T> {
        let (mut reader, mut bytes) = (
            self.gzipped(name)?.reader().take(MAX_MANIFEST_BYTES),
            Vec::new(),
        );
        reader.read_to_end(&mut bytes).map_err(Error::internal)?;
        let text = parse::decode(
            name,
            &parse::decompress_to_vec(name, &bytes, MAX_MANIFEST_BYTES)?,
        )?;
        // Ruby 1.9 wrote some strings in Base64 with a tag of its own. They need not be UTF-8.
        let standard = text
            .contains("!binary ")
            .then(|| text.replace("!binary ", "!!binary "));
        match standard.map(|text| parse::yaml(name, text.as_bytes())) {
            Some(Ok(parsed)) => Ok(parsed),
            _ => parse::yaml(name, text.as_bytes()),
        }
    }

    /// Verifies the checksums file, which gems built before RubyGems 2 do not have.
    fn verify(&self) -> Result<()> {
        if !self.0.contains_key(CHECKSUMS) {
            return Ok(());
        }
        let listed: BTreeMap<String, BTreeMap<String, String>> = self.yaml(CHECKSUMS)?;
        for (algorithm, files) in &listed {
            for (name, expected) in files {
                let absent = format!("{CHECKSUMS} lists {name}, which the gem does not have");
                let sums = self.0.get(name).or_invalid(&absent)?.checksums();
                let actual = match algorithm.as_str() {
                    "SHA1" => Some(sums.sha1),
                    "SHA256" => Some(sums.sha256),
                    "SHA512" => Some(sums.sha512),
                    _ => None,
                };
                if actual.or_invalid(&format!(
                    "{CHECKSUMS} has the unknown algorithm {algorithm}"
                ))? != *expected
                {
                    return Err(Error::invalid(format!(
                        "the {algorithm} checksum of {name} differs from the one in {CHECKSUMS}"
                    )));
                }
            }
        }
        Ok(())
    }
}

/// Checks the gem's files and returns its description for pages.
fn details(data: &Upload, spec: &Spec) -> Result<Details> {
    let is_readme = |path: &str| {
        let path = path.to_ascii_lowercase();
        matches!(
            path.strip_prefix("readme"),
            Some("" | ".md" | ".markdown" | ".rdoc" | ".txt")
        )
    };
    let limit = parse::unpack_limit(data.size());
    let readmes = parse::read_tar(data.reader(), limit, Links::Inside, is_readme)?;
    let readme =
        (readmes.iter()).find_map(|(path, bytes)| Some((path, parse::decode(path, bytes).ok()?)));
    Ok(Details {
        description: spec.summary.clone(),
        license: spec.licenses.join(", "),
        homepage: spec.homepage.clone(),
        repository_url: spec
            .metadata
            .get("source_code_uri")
            .unwrap_or(&spec.homepage)
            .clone(),
        keywords: Vec::new(),
        authors: spec.authors.clone(),
        readme_is_markdown: (readme.as_ref())
            .is_some_and(|(path, _)| path.to_ascii_lowercase().contains(".m")),
        readme: readme.map_or_else(|| spec.description.clone(), |(_, text)| text),
        properties: Vec::new(),
    })
}

/// Checks a gem and returns what to publish.
pub(super) fn read(gem: Upload) -> Result<Publication> {
    let members = Members::read(&gem)?;
    members.verify()?;
    let manifest: Manifest = members.yaml(METADATA)?;
    let name = check_name(manifest.name.as_deref().or_invalid("the gem has no name")?)?;
    let (version, spec) = (manifest.version()?, manifest.into_spec());
    spec.check()?;
    let dependency = |it: &GemDependency| Dependency {
        kind: it.kind().to_owned(),
        name: it.name.clone(),
        requirement: it.constraints.join(", "),
    };
    Ok(Publication {
        version_key: version::key(&version),
        metadata: parse::to_metadata(&spec)?,
        details: Some(details(members.gzipped(DATA)?, &spec)?),
        dependencies: spec.dependencies.iter().map(dependency).collect(),
        files: vec![PublishedFile::new(format!("{name}-{version}.gem"), gem)],
        name,
        version,
        ..Publication::default()
    })
}

/// Returns the licences that a gem states.
pub(super) fn licenses(gem: &Upload) -> Result<Vec<String>> {
    let manifest: Manifest = Members::read(gem)?.yaml(METADATA)?;
    Ok(texts(&manifest.licenses))
}
