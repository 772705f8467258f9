//! Changes to a package as a whole: visibility, link, tag rules, version states, deletion.

use domain::Repository;
use domain::audit::Event;
use domain::permissions::{AccessLevel, Reason};
use domain::published::AudienceWidened;
use frontend_core::permission::{Administer, Write};
use platform_db::{Batch, Guard, SqlBuilder, Statement, sql};
use platform_jobs::{Event as _, Job};

use crate::change::stamp;
use crate::limits::MAX_REASON_BYTES;
use crate::package::select_packages;
use crate::publish_policy::PolicyChange;
use crate::purge::Purge;
use crate::registry::search_text;
use crate::{
    Authorized, Change, OwnerAccess, Package, PackageId, Registry, RegistryError, TagPatterns,
    VersionState, Visibility, VisibilitySetting,
};

impl Registry {
    /// Changes the given settings and returns the package.
    #[boxed::future]
    pub async fn configure(
        &self,
        target: &Authorized<Administer>,
        visibility: Option<VisibilitySetting>,
        immutable_tags: Option<&TagPatterns>,
    ) -> Result<Package, RegistryError> {
        let id = target.package()?.id;
        let update = sql!(
            "UPDATE registry_packages SET visibility = coalesce($1, visibility), \
             immutable_tags = coalesce($2, immutable_tags) WHERE id = $3 AND tombstone = 0",
            visibility,
            immutable_tags.map(TagPatterns::as_str),
            id,
        );
        let select = SqlBuilder::new(select_packages())
            .push(sql!("WHERE p.id = $1 AND p.tombstone = 0", id))
            .build();
        let mut event = target.event("package.update");
        if let Some(visibility) = visibility {
            event = event.detail("visibility", visibility.as_str());
        }
        if let Some(patterns) = immutable_tags {
            event = event.detail("immutable_tags", patterns.as_str());
        }
        self.update_audience(id, update, event).await?;
        let changed = self.db.fetch_optional(select).await?;
        changed.ok_or(RegistryError::PackageNotFound)
    }

    /// Finds a repository of the package's owner that the viewer's account administers. The token
    /// needs no repository scope, because nothing in the repository is read or changed.
    ///
    /// A link gives the repository's administrators control of the package, so only an administrator
    /// of an existing package finds any.
    #[boxed::future]
    pub async fn linkable_repository(
        &self,
        target: &Authorized<Write>,
        name: &str,
    ) -> Result<Option<Repository>, RegistryError> {
        let Some(account) = target.viewer.signed_in() else {
            return Ok(None);
        };
        if target.package.is_some() && !target.is_administrator() {
            return Ok(None);
        }
        let repositories = &self.state.forge.repositories;
        let found = repositories.find_as(&target.viewer, &target.owner.name, name);
        Ok(found.await?.filter(|repository| {
            repository.owner.id == target.owner.id
                && repository.rights_of(&account.user).level() >= AccessLevel::Admin
                && (repository.is_public() || !account.scopes.public_only())
        }))
    }

    /// Links the package to the named repository of its owner, or unlinks it. A caller who may not
    /// change the visibility cannot reveal the package this way.
    #[boxed::future]
    pub async fn link(
        &self,
        target: &Authorized<Write>,
        repository: Option<&str>,
    ) -> Result<(), RegistryError> {
        if !target.is_administrator() {
            return Err(RegistryError::Forbidden(Reason::NotPermitted));
        }
        let id = match repository {
            Some(name) => {
                let found = self.linkable_repository(target, name).await?;
                Some(found.ok_or(RegistryError::RepositoryNotFound)?.key.0)
            }
            None => None,
        };
        let package = target.package()?;
        let stays_private =
            id.is_some() && package.visibility == Visibility::Private && !target.may_administer();
        let link = "UPDATE registry_packages SET repository_id = $1, auto_link = 0, \
             visibility = CASE WHEN $3 = 1 THEN 'private' ELSE visibility END \
             WHERE id = $2 AND tombstone = 0";
        let event = match repository {
            Some(name) => target.event("package.link").detail("repository", name),
            None => target.event("package.unlink"),
        };
        self.update_audience(package.id, sql!(link, id, package.id, stays_private), event)
            .await
    }

    /// Marks a version or tag as active, deprecated or yanked.
    #[boxed::future]
    pub async fn set_state(
        &self,
        target: &Authorized<Write>,
        version: &str,
        state: VersionState,
        reason: &str,
    ) -> Result<(), RegistryError> {
        let invalid = |field, rule| Err(RegistryError::Invalid { field, rule });
        if state == VersionState::Deleted {
            return invalid(
                "state",
                "use active, deprecated or yanked; DELETE deletes a version",
            );
        }
        if state == VersionState::Active && !reason.is_empty() {
            return invalid("reason", "an active version has none");
        }
        if reason.len() > MAX_REASON_BYTES || reason.contains(char::is_control) {
            return invalid("reason", "use one line of at most 1000 bytes");
        }
        let update = sql!(
            format!(
                "UPDATE registry_versions SET state = $1, reason = $2, {} \
                 WHERE package_id = $3 AND version = $4 AND deletion IS NULL",
                stamp("changed", "$5")
            ),
            state,
            reason,
            target.package()?.id,
            search_text(version),
            self.db.now(),
        );
        let event = target.event("package.set_state").detail("version", version);
        let mut batch = self.update_batch(update, event.detail("state", state.as_str()));
        let changed = (target.package()?.id, Some(version));
        self.record_change(&mut batch, &target.viewer, changed, Change::Updated)?;
        match self.try_execute(batch).await? {
            true => Ok(()),
            false => Err(RegistryError::VersionNotFound),
        }
    }

    /// Deletes a package and frees its name. It can be restored until the undelete window ends.
    #[boxed::future]
    pub async fn delete_package(&self, target: &Authorized<Write>) -> Result<(), RegistryError> {
        RegistryError::require(crate::permission::authorize_deletion(&target.viewer))?;
        let package = target.package()?;
        if !package.immutable_tags.as_str().is_empty() {
            return Err(RegistryError::ImmutablePackage);
        }
        let delete = sql!(
            "UPDATE registry_packages SET tombstone = id, deleted = $1, purge_after = $2 \
             WHERE id = $3 AND tombstone = 0 AND immutable_tags = ''",
            self.db.now(),
            self.db.now().plus(self.config.undelete_window),
            package.id,
        );
        let mut batch = self.update_batch(delete, target.event("package.delete"));
        self.record_change(
            &mut batch,
            &target.viewer,
            (package.id, None),
            Change::Deleted,
        )?;
        self.execute_on_package(batch).await?;
        self.note_usage_change(target.owner.id).await;
        Ok(())
    }

    /// Restores a deleted package under its old name.
    #[boxed::future]
    pub async fn restore_package(
        &self,
        owner: &OwnerAccess<Write>,
        id: PackageId,
    ) -> Result<(), RegistryError> {
        let set = "tombstone = 0, deleted = NULL, purge_after = NULL";
        let event = self.deleted_event("package.restore", owner, id).await?;
        let mut batch = Batch::from(vec![self.update_deleted(set, owner, id), event]);
        self.record_change(&mut batch, &owner.viewer, (id, None), Change::Restored)?;
        match self.db.execute(batch).await {
            Ok(_) => {
                self.note_usage_change(owner.owner.id).await;
                Ok(())
            }
            Err(error) if error.failed_constraint().is_some() => Err(RegistryError::NameTaken),
            Err(error) if error.failed_guard().is_some() => Err(RegistryError::PackageNotFound),
            Err(error) => Err(error.into()),
        }
    }

    /// Ends the undelete window of a deleted package.
    #[boxed::future]
    pub async fn purge_package(
        &self,
        owner: &OwnerAccess<Administer>,
        id: PackageId,
    ) -> Result<(), RegistryError> {
        let mut batch = Batch::from(self.update_deleted("purge_after = 0", owner, id));
        batch.push(self.deleted_event("package.purge", owner, id).await?);
        Purge.enqueue(&self.db, &mut batch)?;
        self.execute_on_package(batch).await
    }

    /// Returns the visibility that an owner's new packages get.
    pub async fn default_visibility<P>(
        &self,
        access: &OwnerAccess<P>,
    ) -> Result<VisibilitySetting, RegistryError> {
        Ok(self.publish_policy(&access.owner).await?.default_visibility)
    }

    /// Sets the visibility that an owner's new packages get.
    #[boxed::future]
    pub async fn set_default_visibility(
        &self,
        access: &OwnerAccess<Administer>,
        visibility: VisibilitySetting,
    ) -> Result<(), RegistryError> {
        let change = PolicyChange {
            default_visibility: Some(visibility),
            ..PolicyChange::default()
        };
        self.set_publish_policy(access, change).await
    }

    fn update_deleted<P>(&self, set: &str, owner: &OwnerAccess<P>, id: PackageId) -> Statement {
        let update = format!(
            "UPDATE registry_packages SET {set} WHERE id = $1 AND owner_id = $2 AND purge_after > $3"
        );
        sql!(update, id, owner.owner.id.0, self.db.now()).guarded(Guard::Rows(1))
    }

    /// Returns the statement that records an operation on a deleted package.
    async fn deleted_event<P>(
        &self,
        action: &'static str,
        access: &OwnerAccess<P>,
        id: PackageId,
    ) -> Result<Statement, RegistryError> {
        let select = sql!("SELECT type, name FROM registry_packages WHERE id = $1", id);
        let found: Option<(String, String)> = self.db.fetch_optional(select).await?;
        let (package_type, name) = found.ok_or(RegistryError::PackageNotFound)?;
        let event = Event::new(action, format!("{}/{name}", access.owner.name));
        let event = event.owner(access.owner.id).detail("type", package_type);
        Ok(event.statement(&self.db))
    }

    /// Commits a change that may give a package more readers.
    async fn update_audience(
        &self,
        package: PackageId,
        update: Statement,
        event: Event,
    ) -> Result<(), RegistryError> {
        let mut batch = self.update_batch(update, event);
        AudienceWidened::Package(package.0).publish(&self.db, &mut batch)?;
        self.execute_on_package(batch).await
    }

    async fn execute_on_package(&self, batch: Batch) -> Result<(), RegistryError> {
        match self.try_execute(batch).await? {
            true => Ok(()),
            false => Err(RegistryError::PackageNotFound),
        }
    }

    /// Returns a batch that updates one row and records the event. It fails if there is no such row.
    fn update_batch(&self, update: Statement, event: Event) -> Batch {
        vec![update.guarded(Guard::Rows(1)), event.statement(&self.db)].into()
    }
}
