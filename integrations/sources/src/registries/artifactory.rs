//! Artifactory's storage API.
//!
//! One deep list covers a folder. It needs a paid licence and has no pages, so if it fails, the folder's children are
//! read one by one. AQL is not used, because it cuts its results off for users who are not administrators.

use std::sync::atomic::Ordering::Relaxed;

use platform_outbound::HttpError;

use super::{File, Hashes, Item, List, RegistrySource, Repository, Task, required_list};
use crate::client::RESPONSE_BYTES;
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

/// Lists all files below a folder, or returns `None` if the server will not.
async fn deep_list(
    source: &RegistrySource,
    repository: &Repository,
    folder: &str,
) -> Result<Option<Vec<Item>>> {
    if source.lacks_deep_lists.load(Relaxed) {
        return Ok(None);
    }
    let json = match source
        .json(&format!(
            "{}?list&deep=1&mdTimestamps=1",
            storage_path(repository, folder)
        ))
        .await
    {
        Ok(json) if json["files"].is_array() => json,
        Err(error @ SourceError::RateLimited(_)) => return Err(error),
        // A smaller folder may still fit the limits of time and size.
        Err(error)
            if error.is_temporary() || error == HttpError::TooLarge(RESPONSE_BYTES).into() =>
        {
            return Ok(None);
        }
        _ => {
            source.lacks_deep_lists.store(true, Relaxed);
            return Ok(None);
        }
    };
    let files = json
        .list("/files")
        .iter()
        .filter(|it| !is_folder(it))
        .map(|it| File {
            hashes: Hashes {
                sha1: it.text("/sha1"),
                sha256: it.text("/sha2"),
                ..Hashes::default()
            },
            created: it.time("/lastModified"),
            modified: it.text("/lastModified") + it.word("/mdTimestamps/properties"),
            ..File::new(repository, &format!("{folder}{}", it.word("/uri")))
        });
    Ok(Some(files.filter_map(File::into_item).collect()))
}

/// The documentation shows a string, and servers send a boolean.
fn is_folder(entry: &serde_json::Value) -> bool {
    entry.flag("/folder") || entry.word("/folder") == "true"
}

pub(super) async fn folder(
    source: &RegistrySource,
    repository: &Repository,
    folder: &str,
) -> Result<Vec<Item>> {
    if let Some(items) = deep_list(source, repository, folder).await? {
        return Ok(items.into_iter().chain(repository.catalog()).collect());
    } else if let Some(catalog) = repository.catalog() {
        return Ok(vec![catalog, repository.without_file_list()]);
    }
    let (json, mut items) = (
        source.json(&storage_path(repository, folder)).await?,
        Vec::new(),
    );
    for child in required_list(&json, "/children")? {
        let path = format!("{folder}{}", child.word("/uri"));
        let path = path.trim_start_matches('/');
        if !is_folder(child) {
            items.extend(File::new(repository, path).into_item());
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
