//! The body of `cargo publish`. The index is built from the `Cargo.toml` inside the crate.

use std::collections::BTreeMap;
use std::io::{BufRead, Read};

use registry_common::parse::{self, Links, MAX_MANIFEST_BYTES};
use registry_protocol::{
    Dependency, Details, DigestSet, Error, OrInvalid, Publication, PublishedFile, Result, Site,
    Upload,
};
use serde::Deserialize;
use serde_json::{Map, Value};

use super::index::{CRATES_IO, Features, IndexDependency, Metadata};
use super::{check_name, version_key};

/// The JSON that precedes the crate.
#[derive(Deserialize)]
struct Announcement {
    name: String,
    vers: String,
    #[serde(default)]
    deps: Vec<AnnouncedDependency>,
    readme: Option<String>,
    readme_file: Option<String>,
}

#[derive(Deserialize)]
struct AnnouncedDependency {
    name: String,
    explicit_name_in_toml: Option<String>,
    /// `None` for the registry that cargo is publishing to, under whatever address it uses.
    registry: Option<String>,
}

#[derive(Deserialize)]
struct Manifest {
    #[serde(alias = "project")]
    package: PackageTable,
    #[serde(default)]
    features: Features,
    #[serde(default)]
    target: BTreeMap<String, DependencyTables>,
    #[serde(flatten)]
    tables: DependencyTables,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct PackageTable {
    name: String,
    version: String,
    links: Option<String>,
    rust_version: Option<String>,
    description: String,
    license: String,
    homepage: String,
    repository: String,
    keywords: Vec<String>,
    authors: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct DependencyTables {
    dependencies: toml::Table,
    #[serde(alias = "build_dependencies")]
    build_dependencies: toml::Table,
    #[serde(alias = "dev_dependencies")]
    dev_dependencies: toml::Table,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct DependencyTable {
    version: String,
    features: Vec<String>,
    optional: bool,
    #[serde(alias = "default_features")]
    default_features: Option<bool>,
    package: Option<String>,
    registry_index: Option<String>,
    public: Option<bool>,
    registry: Option<String>,
    artifact: Option<toml::Value>,
}

/// Checks the body of a publish to `site`.
pub(super) fn parse_publish(body: &Upload, site: &Site) -> Result<Publication> {
    let (announced, archive) = split(body)?;
    let (name, version) = (announced.name.clone(), announced.vers.clone());
    check_name(&name)?;
    semver::Version::parse(&version).or_invalid(&format!("invalid version {version:?}"))?;
    let manifest = read_manifest(&archive, &format!("{name}-{version}"))?;
    let package = manifest.package;
    if package.name != name || package.version != version {
        return Err(Error::invalid(format!(
            "the request is for {name} {version}, but Cargo.toml describes {} {}",
            package.name, package.version
        )));
    }
    let targets = (manifest.target.into_iter()).map(|(target, tables)| (Some(target), tables));
    let mut deps = Vec::new();
    for (target, tables) in [(None, manifest.tables)].into_iter().chain(targets) {
        for (kind, table) in [
            ("normal", tables.dependencies),
            ("build", tables.build_dependencies),
            ("dev", tables.dev_dependencies),
        ] {
            for (key, value) in table {
                let mut dependency = parse_dependency(key, value)?;
                dependency.registry = stored_registry(&dependency, &announced, site);
                (dependency.kind, dependency.target) = (Some(kind.to_owned()), target.clone());
                deps.push(dependency);
            }
        }
    }
    let is_new_syntax = |value: &String| value.starts_with("dep:") || value.contains("?/");
    let (features2, features): (Features, Features) =
        (manifest.features.into_iter()).partition(|(_, values)| values.iter().any(is_new_syntax));
    let metadata = Metadata {
        deps,
        features,
        v: (!features2.is_empty()).then_some(2),
        features2: (!features2.is_empty()).then_some(features2),
        links: package.links,
        rust_version: package.rust_version,
    };
    let readme_file = announced.readme_file.map(|file| file.to_lowercase());
    Ok(Publication {
        version_key: version_key(&version).to_owned(),
        metadata: parse::to_metadata(&metadata)?,
        details: Some(Details {
            description: package.description,
            license: package.license,
            homepage: package.homepage,
            repository_url: package.repository,
            keywords: package.keywords,
            authors: package.authors,
            readme: announced.readme.unwrap_or_default(),
            readme_is_markdown: readme_file
                .is_none_or(|it| it.ends_with(".md") || it.ends_with(".markdown")),
            properties: Vec::new(),
        }),
        dependencies: metadata.deps.iter().map(listed_dependency).collect(),
        files: vec![PublishedFile::new(
            format!("{name}-{version}.crate"),
            archive,
        )],
        name,
        version,
        ..Publication::default()
    })
}

/// Splits the body into its JSON and its crate. Each follows its length of 32 bits.
fn split(body: &Upload) -> Result<(Announcement, Upload)> {
    const SHORT: &str = "the request body is shorter than its own length fields say";
    let read_length = |reader: &mut dyn Read| {
        let mut bytes = [0; 4];
        reader.read_exact(&mut bytes).ok().or_invalid(SHORT)?;
        Ok::<_, Error>(u64::from(u32::from_le_bytes(bytes)))
    };
    let mut reader = body.reader();
    let json_length = read_length(&mut reader)?;
    if json_length > MAX_MANIFEST_BYTES {
        return Err(Error::too_large("the crate's metadata", MAX_MANIFEST_BYTES));
    }
    let mut json = vec![0; json_length as usize];
    reader.read_exact(&mut json).ok().or_invalid(SHORT)?;
    let archive = body.slice(
        json_length + 8,
        read_length(&mut reader)?,
        DigestSet::SHA256,
    )?;
    if json_length + 8 + archive.size() < body.size() {
        return Err(Error::invalid("the request body continues after the crate"));
    }
    Ok((parse::json("the crate's metadata", &json)?, archive))
}

/// Checks that cargo can unpack the archive into the directory `root`, and reads its manifest.
fn read_manifest(archive: &Upload, root: &str) -> Result<Manifest> {
    let mut reader = archive.reader();
    if !(reader.fill_buf()).is_ok_and(|start| start.starts_with(&[0x1f, 0x8b])) {
        return Err(Error::invalid("the crate is not a gzipped tar archive"));
    }
    let (wanted, mut stray) = (format!("{root}/Cargo.toml"), None);
    let limit = parse::unpack_limit(archive.size());
    let files = parse::read_tar(reader, limit, Links::Refuse, |path| {
        if path.split_once('/').is_none_or(|(top, _)| top != root) {
            stray = Some(path.to_owned());
        }
        path.eq_ignore_ascii_case(&wanted)
    })?;
    if let Some(path) = stray {
        return Err(Error::invalid(format!(
            "the crate's file {path} is not in the directory {root}"
        )));
    }
    // On a file system that ignores case, a second spelling would replace the manifest.
    let bytes = files.get(&wanted).filter(|_| files.len() == 1);
    let bytes = bytes.or_invalid(&format!("the crate needs exactly one {wanted}"))?;
    toml::from_str(&parse::decode("Cargo.toml", bytes)?).or_invalid("Cargo.toml is invalid")
}

fn parse_dependency(name: String, value: toml::Value) -> Result<IndexDependency> {
    let context = format!("the dependency {name} is invalid");
    let table = match value {
        toml::Value::String(version) => DependencyTable {
            version,
            ..DependencyTable::default()
        },
        value => value.try_into::<DependencyTable>().or_invalid(&context)?,
    };
    check_name(table.package.as_ref().unwrap_or(&name))?;
    let refuse = |cause| Err(Error::invalid(format!("{context}: {cause}")));
    if table.version.is_empty() {
        return refuse("it has no version");
    } else if table.artifact.is_some() {
        return refuse("artifact dependencies are not supported");
    } else if table.registry.is_some_and(|it| it != "crates-io") {
        return refuse("it names a registry without its address; pack the crate with cargo");
    }
    if let Some(index) = &table.registry_index {
        url::Url::parse(index).or_invalid(&context)?;
    }
    let requirement = semver::VersionReq::parse(&table.version).or_invalid(&context)?;
    Ok(IndexDependency {
        name,
        req: requirement.to_string(),
        features: table.features,
        optional: table.optional,
        default_features: table.default_features.unwrap_or(true),
        registry: table.registry_index,
        package: table.package,
        other: Map::from_iter((table.public).map(|it| ("public".to_owned(), Value::Bool(it)))),
        ..IndexDependency::default()
    })
}

/// Converts a dependency's `registry-index` to the form of [`IndexDependency::registry`].
fn stored_registry(
    dependency: &IndexDependency,
    announced: &Announcement,
    site: &Site,
) -> Option<String> {
    let Some(index) = &dependency.registry else {
        return Some(CRATES_IO.to_owned());
    };
    let is_here = announced.deps.iter().any(|it| {
        it.registry.is_none()
            && *it.explicit_name_in_toml.as_ref().unwrap_or(&it.name) == dependency.name
    });
    let here = format!("sparse+{}/", site.url);
    let index = if is_here { &here } else { index };
    let Some(path) = index.strip_prefix(&format!("sparse+{}/", site.base_url)) else {
        return Some(index.clone());
    };
    // A registry that serves a crate also serves the other crates of its owner. That does not hold
    // for a dependency from a virtual registry, which may be an upstream's.
    let own = format!("api/packages/{}/cargo/", site.owner);
    let is_own = site
        .url
        .starts_with(&format!("{}/api/packages/", site.base_url))
        && path.to_ascii_lowercase().starts_with(&own);
    (!is_own).then(|| format!("/{path}"))
}

fn listed_dependency(dependency: &IndexDependency) -> Dependency {
    let kind = match dependency.kind.as_deref() {
        Some(kind @ ("dev" | "build")) => kind,
        _ if dependency.optional => "optional",
        _ => "runtime",
    };
    Dependency {
        kind: kind.to_owned(),
        name: (dependency.package.as_ref().unwrap_or(&dependency.name)).clone(),
        requirement: dependency.req.clone(),
    }
}
