//! Reading the manifest of a tarball. Clients resolve dependencies from the registry's copy of it,
//! so that copy comes from the tarball and not from the request.

use std::collections::BTreeMap;

use registry_common::parse::{self, Links};
use registry_protocol::{Dependency, Details, Error, Result, Upload};
use serde_json::Value;

use super::json::Object;
use super::names::unscoped;

/// The fields that list dependencies, with their kinds.
const DEPENDENCIES: [(&str, &str); 4] = [
    ("dependencies", "runtime"),
    ("peerDependencies", "peer"),
    ("optionalDependencies", "optional"),
    ("devDependencies", "dev"),
];

/// The most bytes of file names that are searched for the commands of `directories.bin`.
const MAX_PATH_BYTES: usize = 32 << 20;

/// The content of a tarball that the registry uses.
pub(super) struct Contents {
    pub(super) manifest: Object,
    pub(super) details: Details,
    pub(super) dependencies: Vec<Dependency>,
}

/// Returns a path without its first directory, which has any name.
fn in_package(path: &str) -> &str {
    path.split_once('/').map_or("", |(_, rest)| rest)
}

fn is_manifest(path: &str) -> bool {
    in_package(path).eq_ignore_ascii_case("package.json")
}

fn is_readme(path: &str) -> bool {
    let name = in_package(path).to_ascii_lowercase();
    ["readme", "readme.md", "readme.markdown", "readme.txt"].contains(&name.as_str())
}

/// Checks a tarball and reads it.
pub(super) fn read(tarball: &Upload) -> Result<Contents> {
    let (mut paths, mut path_bytes) = (Vec::new(), 0);
    let limit = parse::unpack_limit(tarball.size());
    let files = parse::read_tar(tarball.reader(), limit, Links::InsideTop, |path| {
        path_bytes += path.len();
        if path_bytes <= MAX_PATH_BYTES {
            paths.push(in_package(path).to_owned());
        }
        is_manifest(path) || is_readme(path)
    })?;
    if path_bytes > MAX_PATH_BYTES {
        let what = "the tarball's list of files";
        return Err(Error::too_large(what, MAX_PATH_BYTES as u64));
    }
    let manifests = Vec::from_iter(files.iter().filter(|(path, _)| is_manifest(path)));
    let [(_, bytes)] = manifests[..] else {
        return Err(Error::invalid(
            "the tarball must have exactly one package.json in its top directory",
        ));
    };
    let mut manifest: Object = parse::json("package.json", bytes)?;
    normalize(&mut manifest, &paths)?;
    let mut details = details(&manifest);
    let readmes = files.iter().filter(|(path, _)| is_readme(path));
    let is_markdown = |path: &str| path.to_ascii_lowercase().contains("/readme.m");
    if let Some((path, bytes)) = readmes.max_by_key(|(path, _)| is_markdown(path)) {
        details.readme = parse::decode(path, bytes).unwrap_or_default();
        details.readme_is_markdown = is_markdown(path);
    }
    Ok(Contents {
        dependencies: dependencies(&manifest),
        manifest,
        details,
    })
}

/// Removes the fields that only a registry sets, and adds those that npm derives from the files.
fn normalize(manifest: &mut Object, paths: &[String]) -> Result<()> {
    let is_own = |key: &str| key.starts_with('_') || ["dist", "readme"].contains(&key);
    manifest.0.retain(|key, _| !is_own(key));
    let has_file = |name: &str| paths.iter().any(|path| path == name);
    manifest.set("_hasShrinkwrap", has_file("npm-shrinkwrap.json"))?;

    let mut scripts: Object = manifest.get("scripts");
    let is_built = has_file("binding.gyp") && manifest.get::<Value>("gypfile") != false;
    if is_built && !scripts.has("install") && !scripts.has("preinstall") {
        scripts.set("install", "node-gyp rebuild")?;
        manifest.set("scripts", scripts)?;
        manifest.set("gypfile", true)?;
    }
    if let Some(bundled) = manifest.0.remove("bundledDependencies") {
        let key = "bundleDependencies".to_owned();
        manifest.0.entry(key).or_insert(bundled);
    }
    if manifest.get::<bool>("bundleDependencies") {
        let all = manifest.get::<Object>("dependencies").0;
        manifest.set("bundleDependencies", Vec::from_iter(all.keys()))?;
    }
    let (command, name) = (manifest.text("bin"), manifest.text("name"));
    let directory = manifest.get::<Object>("directories").text("bin");
    let directory = directory.trim_start_matches("./").trim_end_matches('/');
    if !command.is_empty() {
        manifest.set("bin", BTreeMap::from([(unscoped(&name), command)]))?;
    } else if !manifest.has("bin") && !directory.is_empty() {
        let prefix = format!("{directory}/");
        let commands = (paths.iter())
            .filter(|path| path.starts_with(&prefix) && !path.contains("/."))
            .map(|path| (unscoped(path), path));
        manifest.set("bin", BTreeMap::from_iter(commands))?;
    }
    Ok(())
}

/// Returns a string, or one field of an object.
fn text_or_field(value: &Value, key: &str) -> String {
    let text = value.as_str().or(value[key].as_str());
    text.unwrap_or_default().to_owned()
}

fn details(manifest: &Object) -> Details {
    let people = [manifest.get::<Value>("author")].into_iter();
    let people = people.chain(manifest.get::<Vec<Value>>("contributors"));
    let authors = people.map(|person| text_or_field(&person, "name"));
    let repository = text_or_field(&manifest.get("repository"), "url");
    Details {
        description: manifest.text("description"),
        license: text_or_field(&manifest.get("license"), "type"),
        homepage: manifest.text("homepage"),
        repository_url: repository.trim_start_matches("git+").to_owned(),
        keywords: manifest.get("keywords"),
        authors: authors.filter(|name| !name.is_empty()).collect(),
        ..Details::default()
    }
}

fn dependencies(manifest: &Object) -> Vec<Dependency> {
    let mut all = Vec::new();
    for (field, kind) in DEPENDENCIES {
        let listed: Object = manifest.get(field);
        all.extend(listed.0.keys().map(|name| Dependency {
            kind: kind.to_owned(),
            name: name.clone(),
            requirement: listed.text(name),
        }));
    }
    all
}
