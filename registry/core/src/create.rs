//! The statements with which a publish creates its package and links it to a repository.

use domain::Repository;
use frontend_core::permission::Write;
use platform_db::{Guard, Statement, sql};

use crate::limits::ONE_PUSH_MILLIS;
use crate::package::EXACT_KEY_PREFIX;
use crate::{Authorized, Migration, PackageId, Registry, VisibilitySetting};

impl Registry {
    /// Creates the package, or checks that it is unchanged since it was opened. A package that a CI job
    /// or an import creates is linked to their repository.
    pub(crate) fn write_package(
        &self,
        target: &Authorized<Write>,
        id: PackageId,
        similar_key: &str,
        visibility: Option<VisibilitySetting>,
    ) -> Statement {
        let (key, now) = (&target.key, self.db.now());
        let job = target.viewer.user().and_then(|user| user.job);
        let migration = Migration::current();
        let visibility = migration.as_ref().map(|it| it.visibility).or(visibility);
        let repository = (migration.and_then(|it| it.repository)).or(job.map(|job| job.repository));
        let key_if_held = match key.allows_similar_names() {
            true => format!("{EXACT_KEY_PREFIX}{}", key.name_key()),
            false => similar_key.to_owned(),
        };
        let statement = match &target.package {
            Some(package) => sql!(
                "UPDATE registry_packages SET updated = $1 \
                 WHERE id = $2 AND tombstone = 0 AND immutable_tags = $3",
                now,
                id,
                package.immutable_tags.as_str(),
            ),
            None => sql!(
                "INSERT INTO registry_packages \
                 (id, owner_id, type, name, name_key, created, updated, similar_key, visibility, \
                 repository_id, auto_link) \
                 VALUES ($1, $2, $3, $4, $5, $6, $6, CASE WHEN EXISTS (SELECT 1 FROM registry_packages p \
                 WHERE p.owner_id = $2 AND p.type = $3 AND p.similar_key = $7 AND p.name_key <> $5) \
                 THEN $11 ELSE $7 END, coalesce($8, \
                 (SELECT default_visibility FROM registry_owners WHERE owner_id = $2), 'inherit'), $9, $10)",
                id,
                target.owner.id.0,
                key.package_type,
                key.name,
                key.name_key(),
                now,
                similar_key,
                visibility,
                repository,
                repository.is_none(),
                key_if_held,
            ),
        };
        statement.guarded(Guard::Rows(1))
    }

    /// Links the package to its source. Labels are inherited from base images, so the link makes a
    /// package follow its repository only if it is named after it and nothing was published under
    /// its name before this push. Any other package stays private.
    pub(crate) fn write_link(
        &self,
        target: &Authorized<Write>,
        package: PackageId,
        repository: &Repository,
    ) -> Statement {
        let key = &target.key;
        sql!(
            "UPDATE registry_packages SET repository_id = $1, auto_link = 0, visibility = CASE \
             WHEN visibility = 'inherit' AND ($3 = 0 OR created < $4 \
               OR EXISTS (SELECT 1 FROM registry_versions v WHERE v.package_id = $2 AND v.target_id <> v.id) \
               OR (SELECT count(v.version_key) FROM registry_versions v WHERE v.package_id = $2) > 1 \
               OR EXISTS (SELECT 1 FROM registry_packages p \
                 WHERE p.owner_id = $5 AND p.type = $6 AND p.name_key = $7 AND p.tombstone <> 0)) \
             THEN 'private' ELSE visibility END WHERE id = $2 AND auto_link = 1",
            repository.key.0,
            package,
            key.is_named_after(repository),
            self.db.now().millis().saturating_sub(ONE_PUSH_MILLIS),
            target.owner.id.0,
            key.package_type,
            key.name_key(),
        )
    }
}
