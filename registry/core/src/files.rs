//! Removing single files from a version.

use frontend_core::permission::Write;
use platform_db::{Batch, Guard, SqlBuilder, Statement, sql};

use crate::limits::{MAX_ATTEMPTS, MAX_VERSION_ITEMS};
use crate::publish::check_name;
use crate::release::update_size;
use crate::{Authorized, Cascade, Change, Registry, RegistryError, Version, search_text};

impl Registry {
    /// Removes files from a version for good. If they are all its files, it deletes the version
    /// instead, which can be undone.
    #[boxed::future]
    pub async fn delete_files(
        &self,
        target: Authorized<Write>,
        version: &str,
        files: &[String],
    ) -> Result<(), RegistryError> {
        RegistryError::require(crate::permission::authorize_deletion(&target.viewer))?;
        RegistryError::check_count("files", files.len(), MAX_VERSION_ITEMS)?;
        for _ in 0..MAX_ATTEMPTS {
            let found = self.mutable_version(&target, version).await?;
            let on_files = |verb: &str| {
                let rows = format!("{verb} FROM registry_files WHERE version_id = $1");
                SqlBuilder::new(sql!(rows, found.id))
                    .push_in("AND name", files.iter().map(|name| search_text(name)))
                    .build()
            };
            let names: Vec<String> = self.db.fetch_all(on_files("SELECT name")).await?;
            if let Some(missing) = files.iter().find(|file| !names.contains(file)) {
                return Err(RegistryError::FileNotFound(missing.clone()));
            }
            let count = "SELECT count(*) FROM registry_files WHERE version_id = $1";
            if self.db.fetch_one::<u64>(sql!(count, found.id)).await? == names.len() as u64 {
                return self.delete_version(target, version, Cascade::No).await;
            }
            let remaining = "SELECT id FROM registry_files WHERE version_id = $1 LIMIT 1";
            let statements = vec![
                SqlBuilder::new(sql!("UPDATE registry_blobs SET expires = 0 WHERE id IN"))
                    .push_subquery(on_files("SELECT blob_id"))
                    .build(),
                on_files("DELETE").guarded(Guard::Rows(names.len() as u64)),
                sql!(remaining, found.id).guarded(Guard::Rows(1)),
                update_size(found.id),
            ];
            let batch = self.plan_removal(&target, &found, &files.join(" "), statements)?;
            if self.try_execute(batch).await? {
                return Ok(());
            }
        }
        Err(RegistryError::Contended)
    }

    /// Removes a file's name from a version, and keeps its content under the name `tombstone`.
    #[boxed::future]
    pub async fn retire_file(
        &self,
        target: &Authorized<Write>,
        version: &str,
        file: &str,
        tombstone: &str,
    ) -> Result<(), RegistryError> {
        RegistryError::require(crate::permission::authorize_deletion(&target.viewer))?;
        check_name("file name", tombstone)?;
        let found = self.mutable_version(target, version).await?;
        let rename = "UPDATE registry_files SET name = $1 WHERE version_id = $2 AND name = $3";
        let rename = sql!(rename, tombstone, found.id, search_text(file)).guarded(Guard::Rows(1));
        let batch = self.plan_removal(target, &found, file, vec![rename])?;
        match self.try_execute(batch).await? {
            true => Ok(()),
            false => Err(RegistryError::FileNotFound(file.to_owned())),
        }
    }

    async fn mutable_version(
        &self,
        target: &Authorized<Write>,
        version: &str,
    ) -> Result<Version, RegistryError> {
        let (package, found) = (target.package()?, self.version(target, version).await?);
        match package.is_immutable(version) {
            true => Err(RegistryError::ImmutableVersion(found.name)),
            false => Ok(found),
        }
    }

    /// Adds the audit event and the record of the change to the statements that remove `files`.
    fn plan_removal(
        &self,
        target: &Authorized<Write>,
        version: &Version,
        files: &str,
        statements: Vec<Statement>,
    ) -> Result<Batch, RegistryError> {
        let (mut batch, event) = (
            Batch::from(statements),
            target.event("package.delete_files"),
        );
        let event = event
            .detail("version", &version.name)
            .detail("files", files);
        batch.push(event.statement(&self.db));
        let changed = (version.package_id, Some(version.name.as_str()));
        self.record_change(&mut batch, &target.viewer, changed, Change::Updated)?;
        Ok(batch)
    }
}
