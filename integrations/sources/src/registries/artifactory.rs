//! Artifactory's storage API. Folders are read one at a time, because the deep list needs a paid
//! licence and has no pages, and AQL cuts its results off for users who are not administrators.

use super::{File, Item, List, RegistrySource, Repository, Task, required_list};
use crate::error::{Result, SourceError};
use crate::json::Fields;
use crate::packages::{path, segment};

pub(super) const REPOSITORIES: &str = "/api/repositories";

pub(super) async fn repositories(source: &RegistrySource) -> Result<Vec<Item>> {
    let all = source.array(REPOSITORIES).await?;
    let all = all
        .iter()
        .map(|json| ["/key", "/packageType", "/type"].map(|it| json.text(it)));
    source.repositories(&Vec::from_iter(all), List::Folder)
}

fn storage_path(repository: &Repository, item: &str) -> String {
    format!("/api/storage/{}/{}", segment(&repository.name), path(item))
}

pub(super) async fn folder(
    source: &RegistrySource,
    repository: &Repository,
    folder: &str,
) -> Result<Vec<Item>> {
    let (json, mut items) = (
        source.json(&storage_path(repository, folder)).await?,
        Vec::new(),
    );
    for child in required_list(&json, "/children")? {
        let path = format!("{folder}{}", child.word("/uri"));
        let path = path.trim_start_matches('/');
        // The documentation shows a string, and servers send a boolean.
        if !(child.flag("/folder") || child.word("/folder") == "true") {
            items.extend(File::new(repository, path).into_items());
        } else if repository.kind == "generic" || !path.starts_with('.') {
            let list = List::Folder(repository.clone(), path.to_owned());
            items.push(repository.item(path, Task::List(list)));
        }
    }
    Ok(items)
}

pub(super) async fn describe(source: &RegistrySource, file: &mut File) -> Result<()> {
    let path = storage_path(&file.repository, &file.path);
    let json = source.json(&path).await?;
    file.hashes.sha1 = json.text("/checksums/sha1");
    file.hashes.sha256 = json.text("/checksums/sha256");
    file.created = json.time("/created");
    if matches!(
        file.repository.kind.as_str(),
        "debian" | "composer" | "vagrant"
    ) {
        file.properties = match source.json(&format!("{path}?properties")).await {
            // This is the response for a file without properties.
            Err(SourceError::NotFound(_)) => return Ok(()),
            json => serde_json::from_value(json?.at("/properties").clone()).unwrap_or_default(),
        };
    }
    Ok(())
}
