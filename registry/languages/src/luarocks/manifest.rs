//! Manifests: rendering them, and reading an upstream's.
//!
//! A section is a directory with manifests: the top, `dev/` or `manifests/NAMESPACE/`. A version's
//! metadata holds its constraints on the version of Lua.

use std::collections::{BTreeMap, HashSet};
use std::io::{Cursor, Write};

use registry_common::file_names::is_name;
use registry_common::parse;
use registry_protocol::{
    Catalog, Document, Error, FileSource, IndexFiles, OrInvalid, PackageIndex, Release,
    ReleaseFile, Result, Upstream,
};
use serde_json::json;
use zip::write::SimpleFileOptions;

use super::lua::{Tables, VARIABLES, Value};
use super::rock::FileName;
use super::version;

/// The versions of Lua that have a manifest of their own.
pub(super) const LUA_VERSIONS: [&str; 5] = ["5.1", "5.2", "5.3", "5.4", "5.5"];

/// The section of development versions.
pub(super) const DEVELOPMENT: &str = "dev/";

/// The largest manifest of an upstream.
const MAX_MANIFEST_BYTES: usize = 32 << 20;

/// The most memory of such a manifest's values.
const MAX_MANIFEST_MEMORY: usize = 128 << 20;

/// Renders the manifest `name` as Lua, zipped and as JSON. `lua` leaves out what it cannot run.
pub(super) fn render(
    catalog: &Catalog,
    section: &str,
    name: &str,
    lua: Option<&str>,
) -> Result<IndexFiles> {
    let mut text = "commands = {}\nmodules = {}\nrepository = {\n".to_owned();
    let mut repository = BTreeMap::<_, BTreeMap<_, _>>::new();
    for package in &catalog.packages {
        let mut lines = String::new();
        for release in package.releases.iter().filter(|it| !it.is_yanked()) {
            let constraints: String = parse::from_metadata(&release.metadata);
            let is_elsewhere = package.is_local(release)
                && version::is_development(&release.version) != (section == DEVELOPMENT);
            if is_elsewhere || lua.is_some_and(|lua| !version::satisfies(lua, &constraints)) {
                continue;
            }
            // These names need no escapes.
            let files = release.files.iter();
            let files = Vec::from_iter(files.filter_map(|it| FileName::parse(&it.name)));
            let Some(first) = files.first() else { continue };
            let entries = files
                .iter()
                .map(|it| format!("{{arch = \"{}\"}},", it.arch));
            let entries = String::from_iter(entries);
            lines += &format!("    [\"{}\"] = {{{entries}}},\n", first.version);
            let entries =
                Vec::from_iter(files.iter().map(|it| BTreeMap::from([("arch", it.arch)])));
            let versions = repository.entry(&package.name).or_default();
            versions.insert(first.version, entries);
        }
        if !lines.is_empty() {
            text += &format!("  [\"{}\"] = {{\n{lines}  }},\n", package.name);
        }
    }
    text += "}\n";
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let options = SimpleFileOptions::DEFAULT.compression_method(zip::CompressionMethod::Deflated);
    zip.start_file(name, options).map_err(Error::internal)?;
    zip.write_all(text.as_bytes()).map_err(Error::internal)?;
    let zip = zip.finish().map_err(Error::internal)?.into_inner();
    let json = json!({"commands": {}, "modules": {}, "repository": repository});
    Ok(IndexFiles::from([
        (format!("{name}.json"), Document::json(&json)?),
        (format!("{name}.zip"), Document::new("application/zip", zip)),
        (name.to_owned(), Document::text(text)),
    ]))
}

/// Reads all manifests of a section, so that each version is first seen at one time for all of them.
pub(super) async fn fetch(upstream: &Upstream, section: &str) -> Result<Vec<PackageIndex>> {
    let get = async |suffix: &str| {
        let path = format!("{section}manifest{suffix}");
        upstream.get(upstream.root_index(path)).await
    };
    let all = match get("").await? {
        None if !section.is_empty() => return Ok(Vec::new()),
        found => found.or_invalid("it has no manifest")?,
    };
    let directory = section.to_owned();
    let read = move || packages(&parse_manifest(&all)?, &directory);
    let mut packages = upstream.blocking(read).await?;
    for lua in LUA_VERSIONS {
        let Some(bytes) = get(&format!("-{lua}")).await? else {
            continue;
        };
        let exclude = move || exclude_missing(packages, &parse_manifest(&bytes)?, lua);
        packages = upstream.blocking(exclude).await?;
    }
    Ok(packages)
}

fn parse_manifest(bytes: &[u8]) -> Result<Tables> {
    if bytes.len() > MAX_MANIFEST_BYTES {
        return Err(Error::too_large("its manifest", MAX_MANIFEST_BYTES as u64));
    }
    let text = String::from_utf8_lossy(bytes);
    Tables::parse("its manifest", &text, MAX_MANIFEST_MEMORY)
}

fn packages(tables: &Tables, directory: &str) -> Result<Vec<PackageIndex>> {
    let repository = tables.get(VARIABLES, "repository");
    // A manifest that uses a table twice could list far more than its own size.
    let mut seen = HashSet::new();
    let mut is_new = |value: &Value| matches!(value, Value::Table(id) if seen.insert(*id));
    (is_new(repository).then_some(())).or_invalid("its manifest has no repository")?;
    let mut packages = Vec::new();
    for (name, versions) in tables.fields(repository) {
        if !is_name(name) || !is_new(versions) {
            continue;
        }
        let (name, mut releases) = (name.to_ascii_lowercase(), Vec::new());
        for (version, entries) in tables.fields(versions) {
            if !version::is_valid(version) || !is_new(entries) {
                continue;
            }
            let archs = tables.items(entries).iter();
            let archs = archs.filter_map(|it| tables.get(it, "arch").text());
            let files = archs
                .filter(|it| is_name(it) && !it.contains('.'))
                .map(|arch| {
                    let name = FileName {
                        name: &name,
                        version,
                        arch,
                    }
                    .text();
                    ReleaseFile {
                        source: FileSource::Upstream(format!("{directory}{name}")),
                        name,
                        ..ReleaseFile::default()
                    }
                });
            releases.push(Release {
                version: version.to_owned(),
                files: files.collect(),
                ..Release::default()
            });
        }
        packages.push(PackageIndex {
            name,
            releases,
            ..PackageIndex::default()
        });
    }
    Ok(packages)
}

/// Adds a constraint against a version of Lua to the versions that its manifest does not list.
fn exclude_missing(
    mut packages: Vec<PackageIndex>,
    tables: &Tables,
    lua: &str,
) -> Result<Vec<PackageIndex>> {
    for package in &mut packages {
        let listed = tables.get(tables.get(VARIABLES, "repository"), &package.name);
        for release in &mut package.releases {
            if !matches!(tables.get(listed, &release.version), Value::Table(_)) {
                let others: String = parse::from_metadata(&release.metadata);
                release.metadata = parse::to_metadata(&format!("{others} ~= {lua}"))?;
            }
        }
    }
    Ok(packages)
}
