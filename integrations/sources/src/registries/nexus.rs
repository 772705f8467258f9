//! The REST API of Nexus Repository 3.

use super::{File, Hashes, Item, List, RegistrySource, Repository, Task, required_list};
use crate::error::{Result, SourceError};
use crate::json::Fields;
use crate::packages::segment;

pub(super) const REPOSITORIES: &str = "/service/rest/v1/repositories";

pub(super) async fn repositories(source: &RegistrySource) -> Result<Vec<Item>> {
    let all = source.array(REPOSITORIES).await?;
    let all = all
        .iter()
        .map(|json| ["/name", "/format", "/type"].map(|it| json.text(it)));
    source.repositories(&Vec::from_iter(all), List::Assets)
}

/// Reads a page of assets. The search API would stop at 10,000, and components omit some files.
pub(super) async fn assets(
    source: &RegistrySource,
    repository: &Repository,
    token: &str,
) -> Result<Vec<Item>> {
    let mut path = format!(
        "/service/rest/v1/assets?repository={}",
        segment(&repository.name)
    );
    if !token.is_empty() {
        path += &format!("&continuationToken={}", segment(token));
    }
    let (page, mut items) = match (source.json(&path).await, repository.catalog()) {
        // The right to pull images does not include this list.
        (Err(error), Some(catalog)) if !error.is_temporary() && token.is_empty() => {
            return Ok(vec![catalog, repository.without_file_list()]);
        }
        (page, _) => (page?, Vec::new()),
    };
    for asset in required_list(&page, "/items")? {
        let hash = |name| asset["checksum"].text(name);
        let file = File {
            hashes: Hashes {
                sha1: hash("/sha1"),
                sha256: hash("/sha256"),
                sha512: hash("/sha512"),
            },
            modified: asset.text("/lastModified"),
            created: asset.time("/blobCreated").or(asset.time("/lastModified")),
            ..File::new(repository, asset.word("/path"))
        };
        items.extend(file.into_item());
    }
    match page.word("/continuationToken") {
        "" => items.extend(repository.catalog()),
        next if next == token => {
            return Err(SourceError::Malformed("a page links to itself".to_owned()));
        }
        next => {
            let list = List::Assets(repository.clone(), next.to_owned());
            items.push(repository.item("(further files)", Task::List(list)));
        }
    }
    Ok(items)
}

/// Adds the suite of a Debian package, which is a setting of its repository.
pub(super) async fn describe(source: &RegistrySource, file: &mut File) -> Result<()> {
    if file.repository.kind == "debian" {
        let path = format!(
            "{REPOSITORIES}/apt/hosted/{}",
            segment(&file.repository.name)
        );
        let suite = source.json(&path).await?.text("/apt/distribution");
        file.properties
            .insert("deb.distribution".to_owned(), vec![suite]);
        file.properties
            .insert("deb.component".to_owned(), vec!["main".to_owned()]);
    }
    Ok(())
}
