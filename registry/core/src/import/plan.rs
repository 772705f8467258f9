//! The batch that writes an imported version. Its number of statements does not depend on the files.

use frontend_core::permission::Write;
use platform_db::{Batch, Guard, SqlBuilder, Statement, ToValue, Value, sql};

use super::{CurrentRows, ImportOptions, VersionRecord};
use crate::limits::INSERT_ROWS;
use crate::release::{write_dependencies, write_details};
use crate::version::with_ids;
use crate::{Authorized, Change, PackageId, Registry, RegistryError, VersionId, similar_key};

impl Registry {
    pub(super) fn plan_import(
        &self,
        target: &Authorized<Write>,
        record: &VersionRecord,
        options: ImportOptions,
        found: &CurrentRows<'_>,
    ) -> Result<Batch, RegistryError> {
        let (db, name) = (&self.db, target.key.name_key());
        let package = (target.package.as_ref()).map_or(PackageId(db.new_id()), |it| it.id);
        let similar = (record.version_key.as_ref()).map_or(name.clone(), |_| similar_key(&name));
        let mut batch =
            Batch::from(self.write_package(target, package, &similar, options.visibility));
        let id = found.old.map_or(VersionId(db.new_id()), |old| old.id);
        let pointee = (record.target.as_ref()).map_or(id, |_| found.children[0].id);
        if !found.children.is_empty() {
            let live = "SELECT id FROM registry_versions WHERE id IN ({ids}) AND deletion IS NULL";
            let live = with_ids(live, found.children.iter().map(|child| child.id));
            batch.push(live.guarded(Guard::Rows(found.children.len() as u64)));
        }
        batch.extend(write_version(
            record,
            found,
            (package, id, pointee),
            target.creator(),
        ));
        if found.old.is_none() {
            // Its download history is elsewhere, so retention counts from its arrival.
            batch.push(sql!(
                "UPDATE registry_versions SET downloaded = $1 WHERE id = $2",
                db.now(),
                id
            ));
        }
        if found.old.is_none() || record.target.is_some() {
            batch.push(sql!("DELETE FROM registry_edges WHERE parent_id = $1", id));
            let edges = found
                .children
                .iter()
                .map(|child| vec![id.into(), child.id.into()]);
            insert_rows(
                &mut batch,
                "registry_edges (parent_id, child_id)",
                edges.collect(),
            );
        }
        if !found.files.is_empty() {
            self.plan_files(&mut batch, record, found, (package, id));
        }
        let adds_metadata =
            !found.files.is_empty() || found.old.is_none_or(|old| old.metadata != record.metadata);
        if adds_metadata && !record.is_checked && record.target.is_none() {
            let mark = "UPDATE registry_versions SET is_unchecked = 1 WHERE id = $1";
            batch.push(sql!(mark, id));
        }
        self.plan_events(&mut batch, target, record, found, package)?;
        Ok(batch)
    }

    fn plan_events(
        &self,
        batch: &mut Batch,
        target: &Authorized<Write>,
        record: &VersionRecord,
        found: &CurrentRows<'_>,
        package: PackageId,
    ) -> Result<(), RegistryError> {
        let event = match &record.promoted_from {
            Some(owner) => target.event("package.promote").detail("from", owner),
            None => target.event("package.import"),
        };
        let name = &record.version;
        batch.push(event.detail("version", name).statement(&self.db));
        let (version, tags, change) = match (found.old, &record.target) {
            // Webhooks and workflows see a promoted tag as they see a pushed one.
            (_, Some(image)) if record.promoted_from.is_some() => {
                (image, vec![name.clone()], Change::Published)
            }
            (Some(old), _) if old.deletion.is_some() => (name, Vec::new(), Change::Restored),
            (None, None) => (name, Vec::new(), Change::Published),
            _ => (name, Vec::new(), Change::Updated),
        };
        let subject = (package, Some(version.as_str()), tags);
        Ok(self.record_tagged_change(batch, &target.viewer, subject, change)?)
    }

    /// Adds the new files, and the dependencies and details that may have come with them.
    fn plan_files(
        &self,
        batch: &mut Batch,
        record: &VersionRecord,
        found: &CurrentRows<'_>,
        (package, id): (PackageId, VersionId),
    ) {
        let db = &self.db;
        let files = found.files.iter().map(|(file, blob)| {
            let columns: [&dyn ToValue; 6] = [
                &db.new_id(),
                &id,
                &file.name,
                blob,
                &file.metadata,
                &file.published,
            ];
            Vec::from(columns.map(|column| column.to_value()))
        });
        // The foreign key on `blob_id` fails the batch if a blob has been collected.
        let table = "registry_files (id, version_id, name, blob_id, metadata, created)";
        insert_rows(batch, table, files.collect());
        batch.push(sql!(
            "UPDATE registry_blobs SET expires = NULL \
                 WHERE id IN (SELECT blob_id FROM registry_files WHERE version_id = $1)",
            id,
        ));
        if !record.dependencies.is_empty() {
            batch.push(sql!(
                "DELETE FROM registry_dependencies WHERE version_id = $1",
                id
            ));
            write_dependencies(batch, id, &record.dependencies);
        }
        if let Some(details) = &record.details {
            write_details(batch, (package, id), &details.cleaned());
        }
    }
}

/// Returns the statements that insert or update the row of a version or tag.
fn write_version(
    record: &VersionRecord,
    found: &CurrentRows<'_>,
    (package, id, pointee): (PackageId, VersionId, VersionId),
    creator: i64,
) -> Vec<Statement> {
    let added: u64 = found.files.iter().map(|(file, _)| file.size).sum();
    let Some(old) = found.old else {
        let parts = found.children.iter().filter(|_| record.target.is_none());
        return vec![sql!(
            "INSERT INTO registry_versions (id, package_id, version, version_key, target_id, state, \
             reason, kind, subject, metadata, size, creator_id, created, changed) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14)",
            id,
            package,
            record.version,
            record.version_key,
            pointee,
            record.state,
            record.reason,
            record.kind,
            record.subject,
            record.metadata,
            parts.map(|part| part.size).fold(added, u64::saturating_add),
            creator,
            record.published,
            record.changed,
        )];
    };
    let extend = "UPDATE registry_versions SET size = size + $1, \
         metadata = CASE metadata WHEN '' THEN $2 ELSE metadata END WHERE id = $3 AND changed = $4";
    let extend = sql!(extend, added, record.metadata, id, old.changed);
    let mut statements = vec![extend.guarded(Guard::Rows(1))];
    if record.changed > old.changed {
        statements.push(sql!(
            "UPDATE registry_versions SET state = $1, reason = $2, changed = $3, target_id = $4, \
             created = CASE WHEN id = target_id THEN created ELSE $5 END, deletion = NULL, \
             purge_after = NULL WHERE id = $6",
            record.state,
            record.reason,
            record.changed,
            pointee,
            record.published,
            id,
        ));
    }
    statements
}

fn insert_rows(batch: &mut Batch, table: &str, rows: Vec<Vec<Value>>) {
    for chunk in rows.chunks(INSERT_ROWS) {
        let mut insert = SqlBuilder::new(sql!(format!("INSERT INTO {table}")));
        batch.push(insert.push_values(chunk).build());
    }
}
