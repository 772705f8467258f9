//! Verdaccio's list of packages, and the packuments of any npm registry.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::{File, Item, List, Product, RegistrySource, Repository, Task};
use crate::error::{Result, SourceError};
use crate::json::Fields;
use crate::packages::segment;

/// Verdaccio treats wrong credentials as none, and would list only its public packages.
pub(super) async fn check(source: &RegistrySource) -> Result<()> {
    if !source.has_credentials {
        return source.json("/-/ping").await.map(drop);
    }
    match source.json("/-/whoami").await?.word("/username") {
        "" => Err(SourceError::Unauthorized(String::new())),
        _ => Ok(()),
    }
}

fn package(repository: &Repository, name: &str) -> Item {
    repository.item(
        name,
        Task::List(List::Packument(repository.clone(), name.to_owned())),
    )
}

/// Lists the published packages. Only the web interface's list leaves out those cached from uplinks.
pub(super) async fn packages(source: &RegistrySource) -> Result<Vec<Item>> {
    let mut names = source.selection.only.clone();
    if names.is_empty() {
        let mut all = source.array("/-/verdaccio/data/packages").await;
        if matches!(all, Err(SourceError::NotFound(_))) {
            // For a client with npm's credentials, Verdaccio 6.8 has the list below a doubled prefix.
            all = source.array("/-/verdaccio/-/verdaccio/data/packages").await;
        }
        let all = match all {
            Err(SourceError::NotFound(_)) => {
                let message = "the source does not list its packages; enable Verdaccio's web interface, or select them by name";
                return Err(SourceError::Refused(message.to_owned()));
            }
            all => all?,
        };
        names.extend(all.iter().map(|it| it.text("/name")));
    }
    let repository = Repository::unnamed("npm");
    Ok(names
        .iter()
        .map(|name| package(&repository, name))
        .collect())
}

/// Lists a package's dist-tags and deprecations, and its tarballs if the server lists no files.
pub(super) async fn packument(
    source: &RegistrySource,
    repository: &Repository,
    name: &str,
) -> Result<Vec<Item>> {
    let path = format!(
        "{}/{}",
        source.protocol_path("npm", repository),
        segment(name)
    );
    let (json, mut items) = (source.json(&path).await?, Vec::new());
    let malformed = || SourceError::Malformed(format!("{path} has no versions"));
    for (version, entry) in json["versions"].as_object().ok_or_else(malformed)? {
        let label = format!("{name}@{version}");
        if source.selection.product == Product::Verdaccio {
            let mut file = tarball(repository, name, &entry["dist"]);
            file.created = json["time"][version].time("");
            file.properties
                .insert("npm.version".to_owned(), vec![version.clone()]);
            items.push(repository.item(&label, Task::File(file)));
        }
        let (name, version, message) =
            (name.to_owned(), version.clone(), entry.text("/deprecated"));
        if !message.is_empty() {
            let task = Task::Deprecation {
                name,
                version,
                message,
            };
            items.push(repository.item(&format!("{label} (deprecation)"), task));
        }
    }
    for (tag, version) in json["dist-tags"].as_object().into_iter().flatten() {
        let task = Task::DistTag {
            name: name.to_owned(),
            tag: tag.clone(),
            version: version.text(""),
        };
        items.push(repository.item(&format!("{name}@{tag} (dist-tag)"), task));
    }
    Ok(items)
}

fn tarball(repository: &Repository, name: &str, dist: &Value) -> File {
    let file_name = dist.word("/tarball").rsplit('/').next().unwrap_or_default();
    let file_name = percent_decode_str(file_name).decode_utf8_lossy();
    let mut file = File::new(repository, &format!("{name}/-/{file_name}"));
    let sha512 = dist
        .word("/integrity")
        .split(' ')
        .find_map(|it| STANDARD.decode(it.strip_prefix("sha512-")?).ok());
    file.hashes.sha512 = String::from_iter(sha512.iter().flatten().map(|it| format!("{it:02x}")));
    file.hashes.sha1 = dist.text("/shasum");
    file
}
