//! Publishing for package types whose versions are lists of files, which is all but containers.

use std::collections::BTreeSet;

use domain::Repository;
use frontend_core::permission::Write;
use platform_blobs::{Reference, StagedBlob};
use platform_db::{Batch, Guard, SqlBuilder, ToValue, sql};
use runtime::Timestamp;

use crate::content::REFERENCE_KIND;
use crate::limits::{
    INSERT_ROWS, MAX_ATTEMPTS, MAX_METADATA_BYTES, MAX_NAME_BYTES, MAX_VERSION_ITEMS,
};
use crate::package::similar_key;
use crate::publish::check_name;
use crate::registry::search_text;
use crate::{
    Authorized, Change, Dependency, Details, PackageId, Registry, RegistryError, VersionId,
    VisibilitySetting,
};

/// A version to create or to add files to.
#[derive(Debug, Default)]
pub struct NewRelease {
    /// The version string.
    pub version: String,
    /// The text that all spellings of this version share. Empty means `version` itself.
    pub version_key: String,
    /// Whether the files are added to the version if it exists. Otherwise that is a conflict.
    pub extends: bool,
    /// Whether a name in another case means the same package. Otherwise it is a conflict.
    pub ignores_case: bool,
    /// Type-specific JSON. An existing version keeps its own unless that is empty.
    pub metadata: String,
    /// The description for pages and search. An existing version keeps its own.
    pub details: Option<Details>,
    /// Other packages that it depends on. An existing version keeps its own if it has any.
    pub dependencies: Vec<Dependency>,
    /// Its files. There is at least one.
    pub files: Vec<NewFile>,
    /// Aliases to point at it.
    pub aliases: Vec<String>,
    /// The widest visibility if this creates the package. The owner's policy can narrow it.
    pub visibility: Option<VisibilitySetting>,
    /// The repository to link the package to, from [`Registry::linkable_repository`].
    pub source: Option<Repository>,
    /// The time of publishing if it is not now, as for an imported version.
    pub published: Option<Timestamp>,
}

/// A file to add to a version.
#[derive(Debug)]
pub struct NewFile {
    /// Its name.
    pub name: String,
    /// Its content, stored with [`Registry::write_options`] and with all hashes.
    pub content: StagedBlob,
    /// Type-specific JSON.
    pub metadata: String,
    /// Whether it replaces a file of that name, unless the version is immutable.
    pub replaces: bool,
}

impl NewRelease {
    pub(crate) fn key(&self) -> &str {
        match self.version_key.as_str() {
            "" => &self.version,
            key => key,
        }
    }

    /// Checks everything but the files.
    fn validate_version(&self, package: &str) -> Result<(), RegistryError> {
        let count = RegistryError::check_count;
        check_name("package name", package)?;
        check_name("version", &self.version)?;
        check_name("version", self.key())?;
        count("bytes of metadata", self.metadata.len(), MAX_METADATA_BYTES)?;
        count("dependencies", self.dependencies.len(), MAX_VERSION_ITEMS)
    }

    fn validate(&self, package: &str) -> Result<(), RegistryError> {
        let count = RegistryError::check_count;
        self.validate_version(package)?;
        count("files", self.files.len(), MAX_VERSION_ITEMS)?;
        for file in &self.files {
            check_name("file name", &file.name)?;
            count("bytes of metadata", file.metadata.len(), MAX_METADATA_BYTES)?;
        }
        let names: BTreeSet<_> = self.files.iter().map(|file| &file.name).collect();
        if names.is_empty() || names.len() < self.files.len() {
            let rule = "a version needs at least one, and their names must differ";
            return Err(RegistryError::Invalid {
                field: "files",
                rule,
            });
        }
        Ok(())
    }
}

/// The row of an existing version: id, version string, deletion, and number of dependencies.
type Existing = (VersionId, String, Option<i64>, u64);

impl Registry {
    /// Publishes files, creating their version and package if needed, in one batch.
    #[boxed::future]
    pub async fn publish_release(
        &self,
        mut target: Authorized<Write>,
        new: &NewRelease,
    ) -> Result<(), RegistryError> {
        new.validate(&target.key.name)?;
        for attempt in 0..MAX_ATTEMPTS {
            let names = new.files.iter().filter(|file| !file.replaces);
            let names: Vec<_> = names.map(|file| file.name.as_str()).collect();
            let existing = self.find_conflicts(&target, new, &names).await?;
            if attempt == 0 {
                let bytes = new.files.iter().map(|file| file.content.blob.size).sum();
                self.charge_quota(&target, bytes).await?;
            }
            let batch = self.plan_release(&target, new, existing).await?;
            if self.try_execute(batch).await? {
                return Ok(());
            }
            target = self.open(&target.viewer, target.key.clone()).await?;
        }
        Err(RegistryError::Contended)
    }

    /// Fails if the version is invalid or the named files would conflict. Call it before storing them.
    #[boxed::future]
    pub async fn check_release(
        &self,
        target: &Authorized<Write>,
        new: &NewRelease,
        files: &[&str],
    ) -> Result<(), RegistryError> {
        new.validate_version(&target.key.name)?;
        for name in files {
            check_name("file name", name)?;
        }
        self.find_conflicts(target, new, files).await.map(drop)
    }

    /// Returns the version that the files are added to, if it exists.
    async fn find_conflicts(
        &self,
        target: &Authorized<Write>,
        new: &NewRelease,
        files: &[&str],
    ) -> Result<Option<Existing>, RegistryError> {
        let key = &target.key;
        let Some(package) = &target.package else {
            if key.allows_similar_names() {
                return Ok(None);
            }
            let query = sql!(
                "SELECT name FROM registry_packages WHERE owner_id = $1 AND type = $2 \
                 AND similar_key = $3 AND tombstone = 0 AND name_key <> $4",
                target.owner.id,
                key.package_type,
                similar_key(&key.name_key()),
                key.name_key(),
            );
            let similar: Option<String> = self.db.fetch_optional(query).await?;
            return similar.map_or(Ok(None), |name| Err(RegistryError::SimilarName(name)));
        };
        if package.name != key.name && !new.ignores_case {
            return Err(RegistryError::SimilarName(package.name.clone()));
        }
        let query = sql!(
            "SELECT v.id, v.version, v.deletion, \
             (SELECT count(*) FROM registry_dependencies d WHERE d.version_id = v.id) AS dependencies \
             FROM registry_versions v WHERE v.package_id = $1 AND v.version_key = $2",
            package.id,
            search_text(new.key()),
        );
        let Some(existing) = self.db.fetch_optional::<Existing>(query).await? else {
            return Ok(None);
        };
        let (id, version, deletion, _) = &existing;
        if !new.extends || deletion.is_some() {
            return Err(RegistryError::VersionExists(version.clone()));
        }
        if package.is_immutable(version) && new.files.iter().any(|file| file.replaces) {
            return Err(RegistryError::ImmutableVersion(version.clone()));
        }
        let query = SqlBuilder::new(sql!(
            "SELECT name FROM registry_files WHERE version_id = $1",
            id
        ))
        .push_in("AND name", files.iter().map(|name| search_text(name)))
        .build();
        match self.db.fetch_all(query).await?.pop() {
            Some(name) => Err(RegistryError::FileExists(name)),
            None => Ok(Some(existing)),
        }
    }

    async fn plan_release(
        &self,
        target: &Authorized<Write>,
        new: &NewRelease,
        existing: Option<Existing>,
    ) -> Result<Batch, RegistryError> {
        let (db, mut batch) = (&self.db, Batch::new());
        let created = (new.published.or_else(crate::Migration::published)).unwrap_or(db.now());
        let package = target
            .package
            .as_ref()
            .map_or(PackageId(db.new_id()), |it| it.id);
        let similar = similar_key(&target.key.name_key());
        let visibility = self.permitted_visibility(target, new.visibility, new.source.as_ref());
        batch.push(self.write_package(target, package, &similar, visibility.await?));
        let change = existing
            .as_ref()
            .map_or(Change::Published, |_| Change::Updated);
        let (id, version, dependencies) = match existing {
            Some((id, version, _, dependencies)) => {
                let update = "UPDATE registry_versions SET metadata = CASE metadata WHEN '' THEN $1 \
                     ELSE metadata END WHERE id = $2 AND deletion IS NULL";
                batch.push(sql!(update, new.metadata, id).guarded(Guard::Rows(1)));
                (id, version, dependencies)
            }
            None => {
                let id = VersionId(db.new_id());
                batch.push(sql!(
                    "INSERT INTO registry_versions (id, package_id, version, version_key, target_id, \
                     metadata, creator_id, created) VALUES ($1, $2, $3, $4, $1, $5, $6, $7)",
                    id,
                    package,
                    new.version,
                    new.key(),
                    new.metadata,
                    target.creator(),
                    created,
                ));
                (id, new.version.clone(), 0)
            }
        };
        for file in &new.files {
            self.write_file(&mut batch, target, (id, created), file);
        }
        batch.push(update_size(id));
        if dependencies == 0 {
            write_dependencies(&mut batch, id, &new.dependencies);
        }
        if let Some(details) = &new.details {
            write_details(&mut batch, (package, id), &details.cleaned());
        }
        for alias in &new.aliases {
            batch.push(self.write_alias(package, alias, &version).await?);
        }
        if let Some(repository) = &new.source {
            batch.push(self.write_link(target, package, repository));
        }
        let event = target.event("package.publish").detail("version", &version);
        batch.push(event.statement(db));
        self.record_change(
            &mut batch,
            &target.viewer,
            (package, Some(&version)),
            change,
        )?;
        Ok(batch)
    }

    fn write_file(
        &self,
        batch: &mut Batch,
        target: &Authorized<Write>,
        (version, created): (VersionId, Timestamp),
        file: &NewFile,
    ) {
        if file.replaces {
            batch.extend(remove_file(version, &file.name));
        }
        let (blob_id, insert) = self.insert_blob(target, &file.content.blob, &file.content.hashes);
        batch.push(insert);
        batch.extend(
            file.content
                .attach(&Reference::new(REFERENCE_KIND, &blob_id)),
        );
        batch.push(sql!(
            "INSERT INTO registry_files (id, version_id, name, blob_id, metadata, created) \
             VALUES ($1, $2, $3, $4, $5, $6)",
            self.db.new_id(),
            version,
            file.name,
            blob_id,
            file.metadata,
            created,
        ));
        batch.push(sql!(
            "UPDATE registry_blobs SET expires = NULL WHERE id = $1",
            blob_id
        ));
    }
}

pub(crate) fn update_size(version: VersionId) -> platform_db::Statement {
    sql!(
        "UPDATE registry_versions SET size = (SELECT CAST(coalesce(sum(b.size), 0) AS BIGINT) \
         FROM registry_files f JOIN registry_blobs b ON b.id = f.blob_id WHERE f.version_id = $1) \
         WHERE id = $1",
        version
    )
}

/// Returns statements that remove a file and mark its blob for the purge job's next check.
fn remove_file(version: VersionId, name: &str) -> [platform_db::Statement; 2] {
    let row = "FROM registry_files WHERE version_id = $1 AND name = $2";
    let expire =
        format!("UPDATE registry_blobs SET expires = 0 WHERE id IN (SELECT blob_id {row})");
    [
        sql!(expire, version, name),
        sql!(format!("DELETE {row}"), version, name),
    ]
}

/// Adds a version's dependencies, with each text cut to the longest name.
pub(crate) fn write_dependencies(batch: &mut Batch, version: VersionId, list: &[Dependency]) {
    let cut = |text: &str| search_text(&text[..text.floor_char_boundary(MAX_NAME_BYTES)]);
    let rows = list.iter().enumerate().map(|(position, on)| {
        let key = similar_key(&on.name);
        let texts = [&on.kind, &on.name, &on.requirement, &key].map(|text| cut(text).to_value());
        Vec::from_iter(
            [version.into(), position.to_value()]
                .into_iter()
                .chain(texts),
        )
    });
    for chunk in rows.collect::<Vec<_>>().chunks(INSERT_ROWS) {
        let insert = "INSERT INTO registry_dependencies \
             (version_id, position, kind, name, requirement, similar_key)";
        batch.push(SqlBuilder::new(sql!(insert)).push_values(chunk).build());
    }
}

pub(crate) fn write_details(
    batch: &mut Batch,
    (package, version): (PackageId, VersionId),
    details: &Details,
) {
    batch.push(sql!(
        "INSERT INTO registry_details (version_id, details) VALUES ($1, $2) ON CONFLICT DO NOTHING",
        version,
        serde_json::json!(details).to_string(),
    ));
    if !details.description.is_empty() {
        let describe = "UPDATE registry_packages SET description = $1 WHERE id = $2";
        batch.push(sql!(describe, details.description, package));
    }
}
