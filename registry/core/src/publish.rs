//! Publishing: content becomes durable first, then one batch makes the whole version visible.

use std::collections::BTreeSet;

use bytes::Bytes;
use chunking::DigestSet;
use domain::Repository;
use frontend_core::permission::Write;
use platform_blobs::{Expected, Reference, StagedBlob, WriteOptions};
use platform_db::{Batch, Guard, SqlBuilder, ToValue, Value, sql};

use crate::change::stamp;
use crate::content::REFERENCE_KIND;
use crate::limits::{
    INSERT_ROWS, MAX_ATTEMPTS, MAX_METADATA_BYTES, MAX_NAME_BYTES, MAX_TAGS_PER_PUBLISH,
    MAX_VERSION_ITEMS,
};
use crate::release::write_dependencies;
use crate::version::with_ids;
use crate::{
    Authorized, Change, Dependency, PackageBlob, PackageId, Registry, RegistryError, TagPatterns,
    Version, VersionId,
};

/// A version to publish. See [`Version`] for the fields that both have.
#[derive(Debug, Default)]
pub struct NewVersion {
    /// The version string.
    pub name: String,
    /// Whether `name` is a digest of the content. Publishing it again then succeeds, and restores
    /// the version if it is deleted.
    pub content_addressed: bool,
    /// A type-specific class.
    pub kind: String,
    /// The version that this one describes. It need not exist.
    pub subject: Option<String>,
    /// Type-specific data.
    pub metadata: String,
    /// Its files, with distinct names.
    pub files: Vec<(String, FileContent)>,
    /// Versions of the same package that it needs, such as the manifests of an index.
    pub parts: Vec<String>,
    /// Versions that it lists and the package lacks. Each becomes a part when it is published.
    pub absent_parts: BTreeSet<String>,
    /// Other packages that it depends on.
    pub dependencies: Vec<Dependency>,
    /// Tags to create or move.
    pub tags: Vec<NewTag>,
    /// The repository to link the package to, from [`Registry::linkable_repository`].
    pub source: Option<Repository>,
}

/// The content of a new file.
#[derive(Debug)]
pub enum FileContent {
    /// A blob from [`Registry::claimable_blobs`].
    Stored(PackageBlob),
    /// A small file, which is stored with all its hashes once the version has passed its checks.
    Inline(Bytes),
}

/// A tag to point at the new version.
#[derive(Debug)]
pub struct NewTag {
    /// The tag.
    pub name: String,
    /// The version that the tagged content describes.
    pub subject: Option<String>,
}

/// Checks a package name, version, tag or file name.
pub(crate) fn check_name(field: &'static str, name: &str) -> Result<(), RegistryError> {
    if !(1..=MAX_NAME_BYTES).contains(&name.len()) || name.contains(char::is_control) {
        let rule = "use 1 to 255 bytes and no control characters";
        return Err(RegistryError::Invalid { field, rule });
    }
    Ok(())
}

impl NewVersion {
    fn validate(&self, package: &str) -> Result<(), RegistryError> {
        let invalid = |field, rule| Err(RegistryError::Invalid { field, rule });
        let names = [("package name", package), ("version", &self.name)]
            .into_iter()
            .chain(
                self.files
                    .iter()
                    .map(|(name, _)| ("file name", name.as_str())),
            )
            .chain(self.tags.iter().map(|tag| ("tag", tag.name.as_str())));
        for (field, name) in names {
            check_name(field, name)?;
        }
        let distinct: BTreeSet<_> = self.files.iter().map(|(name, _)| name).collect();
        if distinct.len() < self.files.len() {
            return invalid("file name", "a version cannot have two files of one name");
        }
        if self.tags.iter().any(|tag| tag.name == self.name) {
            return invalid("tag", "it cannot be the name of a version");
        }
        RegistryError::check_count("bytes of metadata", self.metadata.len(), MAX_METADATA_BYTES)?;
        RegistryError::check_count("files", self.files.len(), MAX_VERSION_ITEMS)?;
        let parts = self.parts.len() + self.absent_parts.len();
        RegistryError::check_count("parts", parts, MAX_VERSION_ITEMS)?;
        RegistryError::check_count("dependencies", self.dependencies.len(), MAX_VERSION_ITEMS)?;
        RegistryError::check_count("tags", self.tags.len(), MAX_TAGS_PER_PUBLISH)
    }
}

/// One attempt to publish. Its guards fail if anything that it read has changed.
struct Attempt<'a> {
    registry: &'a Registry,
    target: &'a Authorized<Write>,
    new: &'a NewVersion,
    /// The rows, live or deleted, named like the new version, its parts or its tags.
    known: Vec<Version>,
    immutable_tags: TagPatterns,
    package_id: PackageId,
    version_id: VersionId,
    batch: Batch,
}

impl Registry {
    /// Publishes a version and moves its tags, creating the package if needed.
    #[boxed::future]
    pub async fn publish(
        &self,
        mut target: Authorized<Write>,
        new: &NewVersion,
    ) -> Result<(), RegistryError> {
        new.validate(&target.key.name)?;
        let mut staged = Vec::new();
        for _ in 0..MAX_ATTEMPTS {
            let mut attempt = Attempt::read(self, &target, new).await?;
            attempt.check()?;
            let lacks_files = match attempt.find(&new.name) {
                Some(old) => self.has_lost_files(old.id).await?,
                None => true,
            };
            if lacks_files && staged.is_empty() {
                staged = self.store_inline_files(&target, new).await?;
            }
            let (package, key) = (attempt.package_id, target.key.name_key());
            attempt
                .batch
                .push(self.write_package(&target, package, &key, None));
            attempt.write_version(&staged);
            attempt.write_late_edges();
            if let Some(repository) = &new.source {
                attempt
                    .batch
                    .push(self.write_link(&target, package, repository));
            }
            new.tags.iter().for_each(|tag| attempt.write_tag(tag));
            attempt.write_event();
            let tags = new.tags.iter().map(|tag| tag.name.clone()).collect();
            let version = (package, Some(new.name.as_str()), tags);
            self.record_tagged_change(
                &mut attempt.batch,
                &target.viewer,
                version,
                Change::Published,
            )?;
            if self.try_execute(attempt.batch).await? {
                return Ok(());
            }
            self.check_blobs_exist(new).await?;
            target = self.open(&target.viewer, target.key.clone()).await?;
        }
        Err(RegistryError::Contended)
    }

    async fn store_inline_files(
        &self,
        target: &Authorized<Write>,
        new: &NewVersion,
    ) -> Result<Vec<(String, StagedBlob)>, RegistryError> {
        let options = WriteOptions {
            digests: DigestSet::CHECKSUMS,
            ..self.write_options(target)
        };
        let mut staged = Vec::new();
        for (name, content) in &new.files {
            if let FileContent::Inline(bytes) = content {
                self.charge_quota(target, bytes.len() as u64).await?;
                let expected = Expected::default();
                let blob = self
                    .blobs
                    .put_bytes(&options, &expected, bytes.clone())
                    .await?;
                staged.push((name.clone(), blob));
            }
        }
        Ok(staged)
    }

    /// Fails if a claimed blob has expired or was deleted since it was looked up.
    async fn check_blobs_exist(&self, new: &NewVersion) -> Result<(), RegistryError> {
        let query = SqlBuilder::new(sql!("SELECT id FROM registry_blobs"))
            .push_in("WHERE id", stored_files(new).map(|(_, blob)| &blob.id))
            .build();
        let present: Vec<String> = self.db.fetch_all(query).await?;
        match stored_files(new).find(|(_, blob)| !present.contains(&blob.id)) {
            Some((name, _)) => Err(RegistryError::MissingContent(name.clone())),
            None => Ok(()),
        }
    }
}

fn stored_files(new: &NewVersion) -> impl Iterator<Item = (&String, &PackageBlob)> {
    new.files
        .iter()
        .filter_map(|(name, content)| match content {
            FileContent::Stored(blob) => Some((name, blob)),
            FileContent::Inline(_) => None,
        })
}

impl<'a> Attempt<'a> {
    async fn read(
        registry: &'a Registry,
        target: &'a Authorized<Write>,
        new: &'a NewVersion,
    ) -> Result<Self, RegistryError> {
        let mut attempt = Self {
            registry,
            target,
            new,
            known: Vec::new(),
            immutable_tags: TagPatterns::default(),
            package_id: PackageId(registry.db.new_id()),
            version_id: VersionId(registry.db.new_id()),
            batch: Batch::new(),
        };
        if let Some(package) = &target.package {
            let mut names = vec![new.name.clone()];
            names.extend(new.parts.iter().cloned());
            names.extend(new.tags.iter().map(|tag| tag.name.clone()));
            attempt.known = registry.versions_by_name(package.id, &names).await?;
            attempt.immutable_tags = package.immutable_tags.clone();
            attempt.package_id = package.id;
            attempt.version_id = attempt.find(&new.name).map_or(attempt.version_id, |v| v.id);
        }
        Ok(attempt)
    }

    fn find(&self, name: &str) -> Option<&Version> {
        self.known.iter().find(|version| version.name == name)
    }

    fn check(&self) -> Result<(), RegistryError> {
        let new = self.new;
        if self
            .find(&new.name)
            .is_some_and(|old| old.is_tag() || !new.content_addressed)
        {
            return Err(RegistryError::VersionExists(new.name.clone()));
        }
        for part in &new.parts {
            if !self
                .find(part)
                .is_some_and(|part| part.is_live() && !part.is_tag())
            {
                return Err(RegistryError::MissingContent(part.clone()));
            }
        }
        for old in new.tags.iter().filter_map(|tag| self.find(&tag.name)) {
            if !old.is_tag() {
                return Err(RegistryError::VersionExists(old.name.clone()));
            }
            let moves = old.is_live() && old.target_id != self.version_id;
            if moves && self.immutable_tags.matches(&old.name) {
                return Err(RegistryError::ImmutableTag(old.name.clone()));
            }
        }
        Ok(())
    }

    fn write_event(&mut self) {
        let tags: Vec<_> = self.new.tags.iter().map(|tag| tag.name.as_str()).collect();
        let event = self.target.event("package.publish");
        let event = event
            .detail("version", &self.new.name)
            .detail("tags", tags.join(" "));
        self.batch.push(event.statement(&self.registry.db));
    }

    fn write_version(&mut self, staged: &[(String, StagedBlob)]) {
        let id = self.version_id;
        let parts: Vec<_> = (self.known.iter())
            .filter(|version| self.new.parts.contains(&version.name))
            .map(|part| (part.id, part.size))
            .collect();
        if !parts.is_empty() {
            let live = "SELECT id FROM registry_versions WHERE id IN ({ids}) AND deletion IS NULL";
            let live = with_ids(live, parts.iter().map(|(id, _)| *id));
            self.batch
                .push(live.guarded(Guard::Rows(parts.len() as u64)));
        }
        if self.find(&self.new.name).is_some() {
            let revive = format!(
                "UPDATE registry_versions SET deletion = NULL, purge_after = NULL, \
                 state = CASE WHEN deletion IS NULL THEN state ELSE 'active' END, \
                 reason = CASE WHEN deletion IS NULL THEN reason ELSE '' END, {} WHERE id = $1",
                stamp("changed", "$2")
            );
            self.batch
                .push(sql!(revive, id, self.registry.db.now()).guarded(Guard::Rows(1)));
        } else {
            self.insert_version(staged, &parts);
        }
        self.batch.push(sql!(
            "UPDATE registry_blobs SET expires = NULL \
             WHERE id IN (SELECT blob_id FROM registry_files WHERE version_id = $1)",
            id,
        ));
    }

    /// Connects versions with the parts that were published after them.
    fn write_late_edges(&mut self) {
        const INSERT: &str = "INSERT INTO registry_edges (parent_id, child_id)";
        let (new, package, id) = (self.new, self.package_id, self.version_id);
        let to_parents = format!(
            "{INSERT} SELECT a.parent_id, CAST($1 AS BIGINT) FROM registry_absent_parts a \
             JOIN registry_versions parent ON parent.id = a.parent_id \
             WHERE a.package_id = $2 AND a.version = $3 ON CONFLICT DO NOTHING"
        );
        self.batch.push(sql!(to_parents, id, package, new.name));
        let absent = Vec::from_iter(&new.absent_parts);
        for names in absent.chunks(INSERT_ROWS) {
            let rows = (names.iter()).map(|name| [package.to_value(), name.to_value(), id.into()]);
            let insert = "INSERT INTO registry_absent_parts (package_id, version, parent_id)";
            let insert = SqlBuilder::new(sql!(insert))
                .push_values(rows)
                .push(sql!("ON CONFLICT DO NOTHING"))
                .build();
            self.batch.push(insert);
        }
        // An absent part may have arrived since it was looked up, and any part since the version's first publish.
        let is_repeated = self.find(&new.name).is_some();
        let mut names = absent;
        names.extend(new.parts.iter().filter(|_| is_repeated));
        if !names.is_empty() {
            let to_parts = format!(
                "{INSERT} SELECT CAST($1 AS BIGINT), id FROM registry_versions \
                 WHERE package_id = $2 AND deletion IS NULL AND id = target_id"
            );
            let to_parts = SqlBuilder::new(sql!(to_parts, id, package))
                .push_in("AND version", names)
                .push(sql!("ON CONFLICT DO NOTHING"))
                .build();
            self.batch.push(to_parts);
        }
    }

    fn insert_version(&mut self, staged: &[(String, StagedBlob)], parts: &[(VersionId, u64)]) {
        let (new, id, db) = (self.new, self.version_id, &self.registry.db);
        let mut files: Vec<_> = stored_files(new)
            .map(|(name, blob)| (name, blob.id.clone(), blob.blob().size))
            .collect();
        for (name, staged) in staged {
            let (blob_id, insert) =
                self.registry
                    .insert_blob(self.target, &staged.blob, &staged.hashes);
            self.batch.push(insert);
            self.batch
                .extend(staged.attach(&Reference::new(REFERENCE_KIND, &blob_id)));
            files.push((name, blob_id, staged.blob.size));
        }
        let sizes = files
            .iter()
            .map(|file| file.2)
            .chain(parts.iter().map(|part| part.1));
        self.batch.push(sql!(
            "INSERT INTO registry_versions \
             (id, package_id, version, target_id, kind, subject, metadata, size, creator_id, created) \
             VALUES ($1, $2, $3, $1, $4, $5, $6, $7, $8, $9)",
            id,
            self.package_id,
            new.name,
            new.kind,
            new.subject,
            new.metadata,
            sizes.fold(0, u64::saturating_add),
            self.target.creator(),
            crate::Migration::published().unwrap_or(db.now()),
        ));
        // The foreign key on `blob_id` fails the batch if a blob has been collected.
        let files = files.into_iter().map(|(name, blob_id, _)| {
            vec![
                db.new_id().into(),
                id.into(),
                name.to_value(),
                blob_id.into(),
            ]
        });
        self.insert_rows("registry_files (id, version_id, name, blob_id)", files);
        let edges = parts
            .iter()
            .map(|(part, _)| vec![id.into(), part.to_value()]);
        self.insert_rows("registry_edges (parent_id, child_id)", edges);
        write_dependencies(&mut self.batch, id, &new.dependencies);
    }

    fn insert_rows(&mut self, table: &str, rows: impl Iterator<Item = Vec<Value>>) {
        for chunk in rows.collect::<Vec<_>>().chunks(INSERT_ROWS) {
            let mut insert = SqlBuilder::new(sql!(format!("INSERT INTO {table}")));
            self.batch.push(insert.push_values(chunk).build());
        }
    }

    /// Deletes what a signature tag pointed at before. Signing again replaces the whole list of
    /// signatures, and the old list would look like an image of its own.
    fn delete_superseded(&mut self, tag: &NewTag) {
        let old = self.find(&tag.name).filter(|old| old.is_live());
        let Some(old) = old
            .filter(|_| tag.subject.is_some())
            .map(|old| old.target_id)
        else {
            return;
        };
        let db = &self.registry.db;
        self.batch.push(sql!(
            format!(
                "UPDATE registry_versions SET deletion = $1, purge_after = $2, retention_run = NULL, {} \
             WHERE id = $3 AND deletion IS NULL AND NOT EXISTS (SELECT 1 FROM registry_edges e \
             JOIN registry_versions parent ON parent.id = e.parent_id \
             WHERE e.child_id = $3 AND parent.deletion IS NULL)",
                stamp("changed", "$4")
            ),
            db.new_id(),
            db.now().plus(self.registry.config.undelete_window),
            old,
            db.now(),
        ));
    }

    fn write_tag(&mut self, tag: &NewTag) {
        let (package, target, db) = (self.package_id, self.version_id, &self.registry.db);
        let unchanged = "old.deletion IS NULL AND old.target_id = excluded.target_id";
        let changed = stamp("old.changed", "excluded.changed");
        let upsert = sql!(
            format!(
                "INSERT INTO registry_versions AS old \
                 (id, package_id, version, target_id, subject, creator_id, created, changed) \
                 VALUES ($1, $2, $3, $4, $5, $6, $9, $7) ON CONFLICT (package_id, version) DO UPDATE SET \
                 target_id = excluded.target_id, deletion = NULL, purge_after = NULL, \
                 creator_id = excluded.creator_id, created = excluded.created, {changed}, \
                 state = CASE WHEN {unchanged} THEN old.state ELSE 'active' END, \
                 reason = CASE WHEN {unchanged} THEN old.reason ELSE '' END \
                 WHERE old.target_id <> old.id \
                 AND ($8 = 0 OR old.deletion IS NOT NULL OR old.target_id = excluded.target_id)"
            ),
            db.new_id(),
            package,
            tag.name,
            target,
            tag.subject,
            self.target.creator(),
            db.now(),
            self.immutable_tags.matches(&tag.name),
            crate::Migration::published().unwrap_or(db.now())
        );
        let row = "FROM registry_versions WHERE package_id = $1 AND version = $2";
        let unlink = format!("DELETE FROM registry_edges WHERE parent_id = (SELECT id {row})");
        let link =
            format!("INSERT INTO registry_edges (parent_id, child_id) SELECT id, target_id {row}");
        self.batch.extend([
            upsert.guarded(Guard::Rows(1)),
            sql!(unlink, package, tag.name),
            sql!(link, package, tag.name),
        ]);
        self.delete_superseded(tag);
    }
}
