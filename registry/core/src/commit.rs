//! Commits: versions on a branch that start with the files of their parent.

use std::collections::HashMap;

use chunking::BlobId;
use frontend_core::permission::Write;
use platform_blobs::Blob;
use platform_db::{Batch, Guard, SqlBuilder, Statement, ToValue, sql};
use runtime::Timestamp;
use storage_node_api::DedupDomain;

use crate::content::blob_row_id;
use crate::limits::{INDEX_ROWS, INSERT_ROWS};
use crate::publish::check_name;
use crate::release::{update_size, write_dependencies, write_details};
use crate::{
    Authorized, Change, Dependency, Details, NewRelease, PackageId, Registry, RegistryError,
    VersionId, VisibilitySetting, search_text, similar_key,
};

/// A version that is described by its differences from another.
#[derive(Debug, Default)]
pub struct NewCommit {
    /// The version string.
    pub version: String,
    /// The alias that moves from `parent` to it.
    pub branch: String,
    /// The version whose files it keeps. `None` requires that the alias does not exist.
    pub parent: Option<String>,
    /// Type-specific JSON.
    pub metadata: String,
    /// The description for pages and search.
    pub details: Details,
    /// Other packages that it depends on.
    pub dependencies: Vec<Dependency>,
    /// The time of the version and of its added files. Kept files keep their time.
    pub published: Timestamp,
    /// The widest visibility if this creates the package. The owner's policy can narrow it.
    pub visibility: Option<VisibilitySetting>,
    /// The name, content and metadata of each new or changed file. The caller has found the content
    /// with [`Registry::usable_blobs`] or has added it.
    pub added: Vec<(String, BlobId, String)>,
    /// The names of the parent's files that it lacks.
    pub removed: Vec<String>,
}

/// Returns a guard that an alias points at the live version `expected`, or at no live version.
pub(crate) fn alias_is(package: PackageId, alias: &str, expected: Option<&str>) -> Statement {
    let mut query = SqlBuilder::new(sql!(
        "SELECT v.id FROM registry_aliases a JOIN registry_versions v \
         ON v.package_id = a.package_id AND v.version = a.version \
         WHERE a.package_id = $1 AND a.name = $2 AND v.deletion IS NULL",
        package,
        search_text(alias),
    ));
    if let Some(version) = expected {
        query.push(sql!("AND a.version = $1", version));
    }
    query
        .build()
        .guarded(Guard::Rows(expected.is_some().into()))
}

impl Registry {
    /// Finds the blobs, by hexadecimal SHA-256, that wait for a version of the package or that one of
    /// its versions uses. Those of a deleted package of the same name are not found.
    #[boxed::future]
    pub async fn usable_blobs(
        &self,
        target: &Authorized<Write>,
        digests: &[String],
    ) -> Result<HashMap<String, Blob>, RegistryError> {
        let (key, mut found) = (&target.key, HashMap::new());
        for group in digests.chunks(INDEX_ROWS) {
            let query = SqlBuilder::new(sql!(
                format!(
                    "SELECT b.sha256, b.domain, b.size FROM registry_blobs b \
                     WHERE b.owner_id = $1 AND b.type = $2 AND b.name_key = $3 AND (b.expires + 0 > $4 \
                     OR EXISTS (SELECT 1 FROM registry_files f JOIN registry_versions v ON v.id = f.version_id \
                     WHERE f.blob_id = b.id AND v.package_id + 0 = $5)) AND NOT {}",
                    platform_blobs::is_lost_sql("b")
                ),
                target.owner.id,
                key.type_key(),
                key.name_key(),
                self.db.now(),
                target.package()?.id,
            ))
            .push_in("AND b.sha256", group.iter().map(|it| search_text(it)))
            .build();
            let rows: Vec<(String, DedupDomain, u64)> = self.db.fetch_all(query).await?;
            found.extend(rows.into_iter().filter_map(|(sha256, domain, size)| {
                let blob = Blob::new(domain, sha256.parse().ok()?, size);
                Some((sha256, blob))
            }));
        }
        Ok(found)
    }

    /// Publishes a commit and moves its branch in one batch, creating the package if needed. Returns
    /// `false` if the branch, the package or a blob has changed since the caller read it.
    #[boxed::future]
    pub async fn publish_commit(
        &self,
        target: &Authorized<Write>,
        new: &NewCommit,
    ) -> Result<bool, RegistryError> {
        let release = NewRelease {
            version: new.version.clone(),
            metadata: new.metadata.clone(),
            dependencies: new.dependencies.clone(),
            // An identical version is a concurrent attempt, which the guards detect.
            extends: true,
            ignores_case: true,
            ..NewRelease::default()
        };
        self.check_release(target, &release, &[]).await?;
        let (db, id) = (&self.db, VersionId(self.db.new_id()));
        let package = (target.package.as_ref()).map_or(PackageId(db.new_id()), |it| it.id);
        let similar = similar_key(&target.key.name_key());
        let visibility = self
            .permitted_visibility(target, new.visibility, None)
            .await?;
        let mut batch = Batch::from(vec![
            self.write_package(target, package, &similar, visibility),
            alias_is(package, &new.branch, new.parent.as_deref()),
            sql!(
                "INSERT INTO registry_versions (id, package_id, version, version_key, target_id, \
                 metadata, creator_id, created) VALUES ($1, $2, $3, $3, $1, $4, $5, $6)",
                id,
                package,
                new.version,
                new.metadata,
                target.creator(),
                new.published,
            ),
        ]);
        self.write_commit_files(&mut batch, target, (package, id), new)?;
        write_dependencies(&mut batch, id, &new.dependencies);
        write_details(&mut batch, (package, id), &new.details.cleaned());
        batch.push(self.write_alias(package, &new.branch, &new.version).await?);
        let event = target.event("package.publish");
        batch.push(event.detail("version", &new.version).statement(db));
        let version = (package, Some(new.version.as_str()));
        self.record_change(&mut batch, &target.viewer, version, Change::Published)?;
        self.try_execute(batch).await
    }

    fn write_commit_files(
        &self,
        batch: &mut Batch,
        target: &Authorized<Write>,
        (package, id): (PackageId, VersionId),
        new: &NewCommit,
    ) -> Result<(), RegistryError> {
        let insert =
            "INSERT INTO registry_files (id, version_id, name, blob_id, metadata, created)";
        if let Some(parent) = &new.parent {
            // One random offset gives all copies random ids of 53 bits.
            let copy = format!(
                "{insert} SELECT (f.id + $1) % 9007199254740991 + 1, CAST($2 AS BIGINT), f.name, \
                 f.blob_id, f.metadata, f.created FROM registry_versions v \
                 JOIN registry_files f ON f.version_id = v.id WHERE v.package_id = $3 AND v.version = $4"
            );
            batch.push(sql!(copy, self.db.new_id(), id, package, parent));
        }
        for names in new.removed.chunks(INDEX_ROWS) {
            let delete = sql!("DELETE FROM registry_files WHERE version_id = $1", id);
            batch.push(SqlBuilder::new(delete).push_in("AND name", names).build());
        }
        for files in new.added.chunks(INSERT_ROWS) {
            let mut rows = Vec::new();
            for (name, digest, metadata) in files {
                check_name("file name", name)?;
                let (row, blob) = (self.db.new_id(), blob_row_id(target, *digest));
                let columns: [&dyn ToValue; 6] = [&row, &id, name, &blob, metadata, &new.published];
                rows.push(Vec::from(columns.map(|column| column.to_value())));
            }
            // The foreign key on `blob_id` fails the batch if a blob has been collected.
            let replace = sql!(
                "ON CONFLICT (version_id, name) DO UPDATE SET blob_id = excluded.blob_id, \
                 metadata = excluded.metadata, created = excluded.created"
            );
            let mut statement = SqlBuilder::new(sql!(insert));
            batch.push(statement.push_values(&rows).push(replace).build());
        }
        batch.push(sql!(
            "UPDATE registry_blobs SET expires = NULL WHERE expires + 0 IS NOT NULL \
             AND id IN (SELECT blob_id FROM registry_files WHERE version_id = $1)",
            id,
        ));
        batch.push(update_size(id));
        Ok(())
    }
}
