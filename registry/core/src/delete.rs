//! Deleting and restoring versions. A live version never lacks a version that it needs.

use std::collections::BTreeSet;

use frontend_core::permission::{Administer, Write};
use platform_db::{Batch, Guard, SqlBuilder, Statement, sql};
use platform_jobs::Job;

use crate::change::stamp;
use crate::limits::{MAX_ATTEMPTS, MAX_VERSIONS_PER_CHANGE};
use crate::purge::Purge;
use crate::version::{select_versions, with_ids};
use crate::{Authorized, Change, Package, Registry, RegistryError, Version, VersionId};

/// How far a deletion extends. The tags of a deleted version are always deleted with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cascade {
    /// Only the named version or tag.
    No,
    /// Also the target, parts and signatures that no other live version needs.
    Unused,
}

const PARENTS: &str = "v.id IN (SELECT parent_id FROM registry_edges WHERE child_id IN ({ids}))";

/// The deleted children of a set of versions, and the signatures that were deleted with them.
const DELETED_PARTS: &str = "v.id IN (SELECT child_id FROM registry_edges WHERE parent_id IN ({ids}) \
     UNION SELECT a.id FROM registry_versions s JOIN registry_versions a \
     ON a.package_id = s.package_id AND a.subject = s.version \
     WHERE s.id IN ({ids}) AND a.deletion + 0 = s.deletion) AND v.deletion + 0 IS NOT NULL";

/// The live children and signatures of a set of versions that nothing outside the set needs.
const UNUSED: &str = "v.id IN (SELECT child_id FROM registry_edges WHERE parent_id IN ({ids}) \
     UNION SELECT a.id FROM registry_versions s JOIN registry_versions a \
     ON a.package_id = s.package_id AND a.subject = s.version WHERE s.id IN ({ids})) \
     AND v.deletion IS NULL AND NOT EXISTS (SELECT 1 FROM registry_edges e \
     JOIN registry_versions parent ON parent.id = e.parent_id \
     WHERE e.child_id = v.id AND parent.deletion IS NULL AND parent.id NOT IN ({ids}))";

/// A guard that fails if a live parent has a deleted child, for edges whose `end` is in `ids`.
fn no_broken_edges(end: &str, ids: &BTreeSet<VersionId>) -> Statement {
    let broken = format!(
        "SELECT e.parent_id FROM registry_edges e \
         JOIN registry_versions parent ON parent.id = e.parent_id \
         JOIN registry_versions child ON child.id = e.child_id \
         WHERE e.{end} IN ({{ids}}) AND parent.deletion IS NULL AND child.deletion + 0 IS NOT NULL"
    );
    with_ids(&broken, ids.iter().copied()).guarded(Guard::Rows(0))
}

impl Registry {
    /// Deletes a version or tag. It can be restored until the undelete window ends.
    #[boxed::future]
    pub async fn delete_version(
        &self,
        target: Authorized<Write>,
        name: &str,
        cascade: Cascade,
    ) -> Result<(), RegistryError> {
        self.delete_version_in_run(target, name, cascade, None)
            .await
    }

    /// Like [`delete_version`](Self::delete_version), and marks all that goes with the id of a retention run.
    #[boxed::future]
    pub async fn delete_version_in_run(
        &self,
        mut target: Authorized<Write>,
        name: &str,
        cascade: Cascade,
        run: Option<i64>,
    ) -> Result<(), RegistryError> {
        RegistryError::require(crate::permission::authorize_deletion(&target.viewer))?;
        for _ in 0..MAX_ATTEMPTS {
            let version = self.version(&target, name).await?;
            let mut batch = self
                .plan_delete(target.package()?, version, cascade, run)
                .await?;
            let event = target
                .event("package.delete_version")
                .detail("version", name);
            batch.push(event.statement(&self.db));
            let deleted = (target.package()?.id, Some(name));
            self.record_change(&mut batch, &target.viewer, deleted, Change::Deleted)?;
            if self.try_execute(batch).await? {
                self.note_usage_change(target.owner.id).await;
                return Ok(());
            }
            target = self.reopen(&target).await?;
        }
        Err(RegistryError::Contended)
    }

    async fn plan_delete(
        &self,
        package: &Package,
        root: Version,
        cascade: Cascade,
        run: Option<i64>,
    ) -> Result<Batch, RegistryError> {
        let is_immutable =
            |version: &Version| version.is_tag() && package.immutable_tags.matches(&version.name);
        let live_parents = format!("{PARENTS} AND v.deletion IS NULL");
        let mut versions = self
            .related(&live_parents, &BTreeSet::from([root.id]))
            .await?;
        if let Some(parent) = versions.iter().find(|parent| !parent.is_tag()) {
            return Err(RegistryError::InUse(parent.name.clone()));
        }
        if !root.is_tag() && package.is_immutable(&root.name) {
            return Err(RegistryError::ImmutableVersion(root.name));
        }
        let root_target = root.target_id;
        versions.push(root);
        if let Some(tag) = versions.iter().find(|version| is_immutable(version)) {
            return Err(RegistryError::ImmutableTag(tag.name.clone()));
        }
        if cascade == Cascade::Unused {
            self.expand(&mut versions, UNUSED, |version| !is_immutable(version))
                .await?;
        }
        let ids = ids_of(&versions)?;
        let unchanged = sql!(
            "SELECT id FROM registry_packages WHERE id = $1 AND tombstone = 0 AND immutable_tags = $2",
            package.id,
            package.immutable_tags.as_str(),
        );
        let mut batch = Batch::from(unchanged.guarded(Guard::Rows(1)));
        // A tag that has moved since it was read belongs to a newer push.
        let unmoved = "OR target_id IN ({ids})) AND id IN ({ids})";
        let mark = SqlBuilder::new(sql!(
            format!(
                "UPDATE registry_versions SET deletion = $1, purge_after = $2, retention_run = $5, {} \
                 WHERE deletion IS NULL AND (target_id = $3",
                stamp("changed", "$4")
            ),
            self.db.new_id(),
            self.db.now().plus(self.config.undelete_window),
            root_target,
            self.db.now(),
            run,
        ))
        .push(with_ids(unmoved, ids.iter().copied()))
        .build();
        batch.push(mark.guarded(Guard::Rows(ids.len() as u64)));
        batch.push(no_broken_edges("child_id", &ids));
        Ok(batch)
    }

    /// Restores a deleted version with everything that was deleted with it or that it needs.
    #[boxed::future]
    pub async fn restore_version(
        &self,
        target: &Authorized<Write>,
        name: &str,
    ) -> Result<(), RegistryError> {
        for _ in 0..MAX_ATTEMPTS {
            let root = self.deleted_version(target, name).await?;
            let mut versions = self.deleted_together(&root).await?;
            self.expand(&mut versions, DELETED_PARTS, |_| true).await?;
            let ids = ids_of(&versions)?;
            let set = stamp("changed", "$1");
            let revive =
                format!("UPDATE registry_versions SET deletion = NULL, purge_after = NULL, {set}");
            let revive = SqlBuilder::new(sql!(revive, self.db.now()))
                .push_in("WHERE id", &ids)
                .build();
            let event = target
                .event("package.restore_version")
                .detail("version", name);
            let mut batch = Batch::from(vec![
                self.still_restorable(&root),
                revive.guarded(Guard::Rows(ids.len() as u64)),
                no_broken_edges("parent_id", &ids),
                event.statement(&self.db),
            ]);
            let restored = (root.package_id, Some(name));
            self.record_change(&mut batch, &target.viewer, restored, Change::Restored)?;
            if self.try_execute(batch).await? {
                self.note_usage_change(target.owner.id).await;
                return Ok(());
            }
        }
        Err(RegistryError::Contended)
    }

    /// Ends the undelete window of a deleted version, of those deleted with it, and of the deleted
    /// versions that need it.
    #[boxed::future]
    pub async fn purge_version(
        &self,
        target: &Authorized<Administer>,
        name: &str,
    ) -> Result<(), RegistryError> {
        let root = self.deleted_version(target, name).await?;
        let mut versions = vec![root.clone()];
        self.expand(&mut versions, PARENTS, |_| true).await?;
        versions.extend(self.deleted_together(&root).await?);
        let expire = "UPDATE registry_versions SET purge_after = 0 WHERE id IN ({ids}) AND deletion + 0 IS NOT NULL";
        let mut batch = Batch::from(vec![
            self.still_restorable(&root),
            with_ids(expire, ids_of(&versions)?),
        ]);
        let event = target
            .event("package.purge_version")
            .detail("version", name);
        batch.push(event.statement(&self.db));
        Purge.enqueue(&self.db, &mut batch)?;
        match self.try_execute(batch).await? {
            true => Ok(()),
            false => Err(RegistryError::VersionNotFound),
        }
    }

    async fn deleted_version<P>(
        &self,
        target: &Authorized<P>,
        name: &str,
    ) -> Result<Version, RegistryError> {
        let found = self
            .versions_by_name(target.package()?.id, &[name.to_owned()])
            .await?
            .pop();
        let restorable = found.filter(|version| version.purge_after > Some(self.db.now()));
        restorable.ok_or(RegistryError::VersionNotFound)
    }

    fn still_restorable(&self, version: &Version) -> Statement {
        let check =
            "SELECT id FROM registry_versions WHERE id = $1 AND deletion = $2 AND purge_after > $3";
        sql!(check, version.id, version.deletion, self.db.now()).guarded(Guard::Rows(1))
    }

    /// Returns `root` and the restorable versions of the same deletion.
    async fn deleted_together(&self, root: &Version) -> Result<Vec<Version>, RegistryError> {
        let filter = "WHERE v.deletion = $1 AND v.id <> $2 AND v.purge_after > $3";
        let query = SqlBuilder::new(select_versions())
            .push(sql!(filter, root.deletion, root.id, self.db.now()))
            .build();
        let mut versions: Vec<Version> = self.db.fetch_all(query).await?;
        versions.push(root.clone());
        Ok(versions)
    }

    /// Adds the versions that match `condition` and `accept` to the set until there are no more.
    async fn expand(
        &self,
        versions: &mut Vec<Version>,
        condition: &str,
        accept: impl Fn(&Version) -> bool,
    ) -> Result<(), RegistryError> {
        loop {
            let mut found = self.related(condition, &ids_of(versions)?).await?;
            found.retain(&accept);
            if found.is_empty() {
                return Ok(());
            }
            versions.extend(found);
        }
    }

    /// Returns the versions outside `ids` that match `condition`.
    async fn related(
        &self,
        condition: &str,
        ids: &BTreeSet<VersionId>,
    ) -> Result<Vec<Version>, RegistryError> {
        let limit = MAX_VERSIONS_PER_CHANGE + 1;
        let filter =
            format!("WHERE {condition} AND v.id NOT IN ({{ids}}) ORDER BY v.id LIMIT {limit}");
        let query = SqlBuilder::new(select_versions())
            .push(with_ids(&filter, ids.iter().copied()))
            .build();
        Ok(self.db.fetch_all(query).await?)
    }
}

fn ids_of(versions: &[Version]) -> Result<BTreeSet<VersionId>, RegistryError> {
    let ids: BTreeSet<_> = versions.iter().map(|version| version.id).collect();
    RegistryError::check_count(
        "tags, parts and signatures in one change",
        ids.len(),
        MAX_VERSIONS_PER_CHANGE,
    )?;
    Ok(ids)
}
