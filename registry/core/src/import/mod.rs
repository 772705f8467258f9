//! Writing versions, tags and aliases that another instance describes, whatever their type.
//!
//! Content never changes. Of two states, or two targets of a tag or alias, the later one wins, so
//! instances that import from each other converge.

mod plan;
mod promote;
mod record;

use std::collections::{BTreeMap, BTreeSet};

use frontend_core::permission::Write;
use platform_db::{Batch, Guard, SqlBuilder, sql};
use runtime::Timestamp;
use serde::Deserialize;

pub use self::record::{AliasRecord, FileRecord, VersionRecord};
use self::record::{check_time, invalid};
use crate::limits::{INDEX_ROWS, MAX_ATTEMPTS};
use crate::publish::check_name;
use crate::{
    Authorized, Change, NewRelease, Registry, RegistryError, VersionId, VersionState,
    VisibilitySetting, search_text,
};

/// The choices of an import.
#[derive(Clone, Copy, Debug, Default)]
pub struct ImportOptions {
    /// The visibility if this creates the package. `None` takes the owner's default.
    pub visibility: Option<VisibilitySetting>,
    /// Whether a name in another case means the same package.
    pub ignores_case: bool,
    /// Whether a deleted version is restored if the record has changed since. An image always is.
    pub restores: bool,
}

/// The result of importing one record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Imported {
    /// It is new.
    Created,
    /// It got more files, or another state or target.
    Updated,
    /// It is identical.
    Unchanged,
    /// Its state or target differs, but was changed here later and stays.
    Outdated,
    /// It differs in the way that the text describes.
    Conflict(String),
    /// The content with these SHA-256 hashes must be added with [`Registry::add_blob`] first.
    Missing(Vec<String>),
}

/// A stored version or tag, live or deleted.
#[derive(Deserialize)]
struct Row {
    id: VersionId,
    version: String,
    target_id: VersionId,
    state: VersionState,
    reason: String,
    metadata: String,
    size: u64,
    changed: Timestamp,
    deletion: Option<i64>,
}

/// The rows that one attempt has read.
struct CurrentRows<'a> {
    old: Option<&'a Row>,
    /// The target or the parts.
    children: Vec<&'a Row>,
    /// The files to add, with the ids of their blobs.
    files: Vec<(&'a FileRecord, String)>,
}

impl Registry {
    /// Writes a version or tag in one batch, after its target or parts. Its metadata is taken as
    /// given, so unless the record `is_checked`, the viewer must administer the owner's packages.
    #[boxed::future]
    pub async fn import_version(
        &self,
        target: &Authorized<Write>,
        record: &VersionRecord,
        options: ImportOptions,
    ) -> Result<Imported, RegistryError> {
        check_name("package name", &target.key.name)?;
        record.validate()?;
        for _ in 0..MAX_ATTEMPTS {
            let target = self.reopen(target).await?;
            if let Some(result) = Box::pin(self.try_import(&target, record, options)).await? {
                return Ok(result);
            }
        }
        Err(RegistryError::Contended)
    }

    /// Returns `None` if the rows have changed and must be read again.
    async fn try_import(
        &self,
        target: &Authorized<Write>,
        record: &VersionRecord,
        options: ImportOptions,
    ) -> Result<Option<Imported>, RegistryError> {
        let select = "SELECT id, version, target_id, state, reason, metadata, size, changed, deletion \
             FROM registry_versions WHERE package_id = $1";
        let package = target.package.as_ref();
        let query = SqlBuilder::new(sql!(select, package.map_or(0, |it| it.id.0)))
            .push_in("AND version", record.children().chain([&record.version]))
            .build();
        let rows: Vec<Row> = self.db.fetch_all(query).await?;
        let find = |name: &String| rows.iter().find(|row| row.version == *name);
        let (old, mut new_files) = (find(&record.version), Vec::from_iter(&record.files));
        if let Some(old) = old {
            let select = "SELECT f.name, b.sha256 FROM registry_files f \
                 JOIN registry_blobs b ON b.id = f.blob_id WHERE f.version_id = $1";
            let stored: Vec<(String, String)> = self.db.fetch_all(sql!(select, old.id)).await?;
            let stored = BTreeMap::from_iter(stored);
            if let Some(difference) = find_difference(old, &stored, record, options) {
                return Ok(Some(Imported::Conflict(difference)));
            }
            new_files.retain(|file| !stored.contains_key(&file.name));
            let pointee = record
                .target
                .as_ref()
                .map(|name| find(name).map(|row| row.id));
            let moves = pointee.is_some_and(|id| id != Some(old.target_id));
            let is_same = !moves && (old.state, &old.reason) == (record.state, &record.reason);
            if new_files.is_empty() && old.deletion.is_none() {
                match (is_same, record.changed > old.changed) {
                    (true, _) => return Ok(Some(Imported::Unchanged)),
                    (false, false) => return Ok(Some(Imported::Outdated)),
                    (false, true) => {}
                }
                if moves && package.is_some_and(|it| it.immutable_tags.matches(&old.version)) {
                    return Err(RegistryError::ImmutableTag(old.version.clone()));
                }
            }
        } else if let Some(key) = &record.version_key {
            let new = NewRelease {
                version: record.version.clone(),
                version_key: key.clone(),
                ignores_case: options.ignores_case,
                ..NewRelease::default()
            };
            self.check_release(target, &new, &[]).await?;
        }
        let files = match self.find_content(target, record, new_files).await? {
            Ok(files) => files,
            Err(missing) => return Ok(Some(Imported::Missing(missing))),
        };
        let mut children = Vec::new();
        for name in BTreeSet::from_iter(record.children()) {
            let child = find(name).filter(|row| row.id == row.target_id && *name != record.version);
            let child = child.ok_or_else(|| RegistryError::MissingContent(name.clone()))?;
            if child.deletion.is_some() {
                return self.restore_version(target, name).await.map(|()| None);
            }
            children.push(child);
        }
        let batch = self.plan_import(
            target,
            record,
            options,
            &CurrentRows {
                old,
                children,
                files,
            },
        )?;
        let result = old.map_or(Imported::Created, |_| Imported::Updated);
        Ok(self.try_execute(batch).await?.then_some(result))
    }

    /// Finds the blobs of files and verifies their hashes, or returns the hashes of absent ones.
    async fn find_content<'a>(
        &self,
        target: &Authorized<Write>,
        record: &VersionRecord,
        files: Vec<&'a FileRecord>,
    ) -> Result<Result<Vec<(&'a FileRecord, String)>, Vec<String>>, RegistryError> {
        let select = "SELECT id AS name, size, sha256, sha512, sha1, md5 FROM registry_blobs \
             WHERE owner_id = $1 AND type = $2 AND name_key = $3";
        let key = &target.key;
        let mut blobs = BTreeMap::new();
        for group in files.chunks(INDEX_ROWS) {
            let digests = group.iter().map(|file| search_text(&file.sha256));
            let query = sql!(select, target.owner.id, key.type_key(), key.name_key());
            let query = SqlBuilder::new(query)
                .push_in("AND sha256", digests)
                .build();
            // The name of each is the id of its row.
            let rows: Vec<FileRecord> = self.db.fetch_all(query).await?;
            blobs.extend(rows.into_iter().map(|blob| (blob.sha256.clone(), blob)));
        }
        let (mut found, mut missing) = (Vec::new(), BTreeSet::new());
        for file in files {
            // A promoted file is not read again, so it has only the hashes that its source has.
            let is_hashed = |blob: &&FileRecord| {
                blob.md5.is_some()
                    || record.promoted_from.is_some()
                        && file.md5.is_none()
                        && (file.sha1.is_none() || blob.sha1.is_some())
                        && (file.sha512.is_none() || blob.sha512.is_some())
            };
            let Some(blob) = blobs.get(&file.sha256).filter(is_hashed) else {
                missing.insert(file.sha256.chars().take(64).collect::<String>());
                continue;
            };
            let hashes = [
                // Large files may get these two on first request.
                (&file.sha512, &blob.sha512.clone().or(file.sha512.clone())),
                (&file.sha1, &blob.sha1.clone().or(file.sha1.clone())),
                (&file.md5, &blob.md5),
            ];
            if file.size != blob.size
                || hashes
                    .iter()
                    .any(|(given, real)| given.is_some() && given != real)
            {
                return invalid(
                    "file",
                    "its size or one of its hashes does not match its content",
                );
            }
            found.push((file, blob.name.clone()));
        }
        Ok(match missing.is_empty() {
            true => Ok(found),
            false => Err(Vec::from_iter(missing)),
        })
    }

    /// Sets or removes an alias unless it was changed here later. Its version must be live.
    #[boxed::future]
    pub async fn import_alias(
        &self,
        target: &Authorized<Write>,
        alias: &AliasRecord,
    ) -> Result<Imported, RegistryError> {
        check_name("tag", &alias.name)?;
        check_time(alias.changed)?;
        let package = target.package()?.id;
        let row = "registry_aliases WHERE package_id = $1 AND name = $2";
        for _ in 0..MAX_ATTEMPTS {
            let select = sql!(
                format!("SELECT version, changed FROM {row}"),
                package,
                alias.name
            );
            let old: Option<(String, Timestamp)> = self.db.fetch_optional(select).await?;
            if old.as_ref().map_or("", |(version, _)| version) == alias.version {
                return Ok(Imported::Unchanged);
            }
            if old
                .as_ref()
                .is_some_and(|(_, changed)| *changed >= alias.changed)
            {
                return Ok(Imported::Outdated);
            }
            if !alias.version.is_empty() {
                self.version(target, &alias.version).await?;
            }
            let later = format!("SELECT name FROM {row} AND changed >= $3");
            let set_time =
                "UPDATE registry_aliases SET changed = $3 WHERE package_id = $1 AND name = $2";
            let event = target
                .event("package.set_alias")
                .detail("alias", &alias.name);
            let mut batch = Batch::from(vec![
                sql!(later, package, alias.name, alias.changed).guarded(Guard::Rows(0)),
                self.write_alias(package, &alias.name, &alias.version)
                    .await?,
                sql!(set_time, package, alias.name, alias.changed),
                event.detail("version", &alias.version).statement(&self.db),
            ]);
            self.record_change(&mut batch, &target.viewer, (package, None), Change::Updated)?;
            if self.try_execute(batch).await? {
                return Ok(Imported::Updated);
            }
        }
        Err(RegistryError::Contended)
    }
}

/// Describes why a record cannot be merged into the row of its name, whose files have these hashes.
fn find_difference(
    old: &Row,
    hashes: &BTreeMap<String, String>,
    record: &VersionRecord,
    options: ImportOptions,
) -> Option<String> {
    let differs = |file: &&FileRecord| {
        hashes
            .get(&file.name)
            .is_some_and(|hash| *hash != file.sha256)
    };
    let restores =
        record.changed > old.changed && (options.restores || record.version_key.is_none());
    if (old.id != old.target_id) != record.target.is_some() {
        Some("one is a tag and the other a version".to_owned())
    } else if let Some(file) = record.files.iter().find(differs) {
        Some(format!("the file {} has other content here", file.name))
    } else if old.metadata != record.metadata
        && !old.metadata.is_empty()
        && !record.metadata.is_empty()
    {
        Some("the version has other metadata here".to_owned())
    } else if old.deletion.is_some() && !restores {
        Some("it was deleted here; restore or purge it first".to_owned())
    } else {
        None
    }
}
