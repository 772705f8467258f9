//! Finds out what users know a lost blob as.

use std::collections::BTreeSet;

use backup::LostBlob;
use chunking::BlobId;
use domain::Forge;
use platform_db::{Db, DbError, ToValue, Value, sql};
use storage_node_api::{BlobOwner, DedupDomain, RepositoryId};

/// The joins from a row `x` to its repository `r` and that one's owner `u`.
const IN_REPOSITORY: &str =
    "JOIN repositories r ON r.id = x.repository_id JOIN users u ON u.id = r.owner_id";

/// Lost blobs, as far as anything needs them.
#[derive(Debug, Default)]
pub struct Losses {
    /// Each blob that is in use, with the repositories, packages and files that need it.
    pub blobs: Vec<(LostBlob, BTreeSet<String>)>,
    /// All packs and files that cannot be read, converted ones included.
    pub(super) digests: BTreeSet<(DedupDomain, BlobId)>,
}

impl Losses {
    /// Names lost blobs.
    #[boxed::future]
    pub async fn of(forge: &Forge, lost: &[LostBlob]) -> Result<Self, DbError> {
        let mut losses = Self::default();
        for blob in lost {
            let (key, mut names) = ((blob.domain, blob.blob), BTreeSet::new());
            match blob.owner {
                BlobOwner::Repository(id) => {
                    losses.digests.insert(key);
                    names.insert(name_repository(forge, id).await?);
                }
                BlobOwner::Named(owner) => {
                    // The first release stored LFS objects with an owner record alone.
                    names.extend(look_up(&forge.db, "lfs", &owner.to_string()).await?);
                    losses.digests.extend(names.first().map(|_| key));
                    for used in forge.blobs.uses(key, owner).await? {
                        losses.digests.extend([key, (blob.domain, used.digest)]);
                        if let Some((kind, holder)) = &used.reference {
                            names.extend(name_reference(&forge.db, kind, holder).await?);
                        }
                    }
                }
            }
            if !names.is_empty() {
                losses.blobs.push((blob.clone(), names));
            }
        }
        Ok(losses)
    }

    /// Returns the names of everything that is affected.
    pub fn names(&self) -> BTreeSet<&str> {
        let names = self.blobs.iter().flat_map(|(_, names)| names);
        names.map(String::as_str).collect()
    }
}

async fn name_repository(forge: &Forge, id: RepositoryId) -> Result<String, DbError> {
    if let Some(repository) = forge.repositories.by_storage(id).await? {
        return Ok(format!("repository {}", repository.full_name()));
    }
    Ok(match forge.repositories.wiki_by_storage(id).await? {
        Some(repository) => format!("wiki of {}", repository.full_name()),
        None => format!("deleted repository {id}"),
    })
}

async fn name_reference(db: &Db, kind: &str, holder: &str) -> Result<Vec<String>, DbError> {
    let names = look_up(db, kind, holder).await?;
    if !names.is_empty() {
        return Ok(names);
    }
    let what = match kind {
        "ci.action" => "cached action",
        "ci.archive_block" | "upload" => "unfinished upload",
        "code-index" => "copy of the code search index",
        "coverage" => "coverage report",
        "pending_objects" => "git objects that wait for a ref in repository",
        "sarif" => "SARIF upload",
        "sbom" => "SBOM upload",
        other => other,
    };
    Ok(vec![format!("{what} {holder}")])
}

/// Returns the names of a reference's holder, if its kind has a table with names.
async fn look_up(db: &Db, kind: &str, holder: &str) -> Result<Vec<String>, DbError> {
    // Some holders are an id followed by a part's name.
    let id = holder
        .split('/')
        .next()
        .and_then(|it| it.parse::<i64>().ok());
    let (id, text) = (Value::Integer(id.unwrap_or(0)), holder.to_value());
    let in_repository = |what: &str, from: &str, key: &str| {
        format!(
            "SELECT {what} || ' of ' || u.name || '/' || r.name AS name FROM {from} {IN_REPOSITORY} WHERE x.{key} = $1"
        )
    };
    let (select, key) = match kind {
        "lfs" => (in_repository("'LFS object ' || x.oid", "lfs_objects x", "owner"), text),
        "release_asset" => (
            in_repository(
                "'asset ' || x.name || ' of release ' || l.tag",
                "release_assets x JOIN releases l ON l.id = x.release_id",
                "id",
            ),
            id,
        ),
        "issue_attachment" => (in_repository("'attachment ' || x.name", "issue_attachments x", "id"), id),
        "ci.archive" => (in_repository("'CI ' || x.kind || ' ' || x.name", "ci_archives x", "id"), id),
        "ci.log" => (in_repository("'log of CI job ' || CAST(x.id AS TEXT)", "ci_jobs x", "id"), id),
        "package" => (
            "SELECT b.type || ' package ' || u.name || '/' || b.name_key \
             || coalesce(' ' || v.version || ', file ' || f.name, ', upload ' || b.sha256) AS name \
             FROM registry_blobs b JOIN users u ON u.id = b.owner_id LEFT JOIN registry_files f ON f.blob_id = b.id \
             LEFT JOIN registry_versions v ON v.id = f.version_id WHERE b.id = $1"
                .to_owned(),
            text,
        ),
        "registry_cache" => (
            "SELECT 'cached upstream file ' || c.sha256 || ' of ' || u.name AS name \
             FROM registry_cache c JOIN users u ON u.id = c.owner_id WHERE c.id = $1"
                .to_owned(),
            text,
        ),
        "account_avatar" => ("SELECT 'avatar of ' || name AS name FROM users WHERE id = $1".to_owned(), id),
        "repository_avatar" => (
            "SELECT 'avatar of ' || u.name || '/' || r.name AS name FROM repositories r \
             JOIN users u ON u.id = r.owner_id WHERE r.id = $1"
                .to_owned(),
            id,
        ),
        _ => return Ok(Vec::new()),
    };
    db.fetch_all(sql!(format!("{select} LIMIT 100"), key)).await
}
