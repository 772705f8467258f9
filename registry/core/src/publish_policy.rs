//! An owner's policy for the visibility of new packages, and what a publish may choose within it.

use domain::Repository;
use domain::accounts::{Owner, Visibility as AccountVisibility};
use domain::audit::Event;
use frontend_core::permission::{Administer, Write};
use platform_db::sql;
use serde::{Deserialize, Serialize};

use crate::{Authorized, OwnerAccess, Registry, RegistryError, VisibilitySetting};

/// An owner's settings for packages.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, utoipa::ToSchema)]
#[schema(as = PackageOwnerSettings)]
pub struct PublishPolicy {
    /// The visibility that new packages get.
    pub default_visibility: VisibilitySetting,
    /// Whether a publish may make its new package public although the default is narrower.
    pub allow_public_publish: bool,
    /// Whether an image index may list platforms that were not pushed.
    pub allow_partial_indexes: bool,
}

/// Changes to an owner's settings for packages.
#[derive(Debug, Default, PartialEq, Eq, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = EditPackageOwnerSettings)]
pub(crate) struct PolicyChange {
    /// The visibility that new packages get.
    pub(crate) default_visibility: Option<VisibilitySetting>,
    /// Whether a publish may make its new package public although the default is narrower.
    pub(crate) allow_public_publish: Option<bool>,
    /// Whether an image index may list platforms that were not pushed.
    pub(crate) allow_partial_indexes: Option<bool>,
}

impl Registry {
    /// Returns an owner's policy.
    #[boxed::future]
    pub async fn publish_policy(&self, owner: &Owner) -> Result<PublishPolicy, RegistryError> {
        let query = "SELECT default_visibility, allow_public_publish, allow_partial_indexes \
             FROM registry_owners WHERE owner_id = $1";
        let stored = self.db.fetch_optional(sql!(query, owner.id)).await?;
        Ok(stored.unwrap_or(PublishPolicy {
            default_visibility: VisibilitySetting::Inherit,
            allow_public_publish: false,
            allow_partial_indexes: false,
        }))
    }

    /// Changes the given parts of an owner's policy.
    #[boxed::future]
    pub(crate) async fn set_publish_policy(
        &self,
        access: &OwnerAccess<Administer>,
        change: PolicyChange,
    ) -> Result<(), RegistryError> {
        let owner = &access.owner;
        let insert = "INSERT INTO registry_owners (owner_id, default_visibility) \
             VALUES ($1, 'inherit') ON CONFLICT DO NOTHING";
        let mut batch = vec![sql!(insert, owner.id)];
        let mut event = Event::new("package.set_default_visibility", &owner.name).owner(owner.id);
        if let Some(visibility) = change.default_visibility {
            let update = "UPDATE registry_owners SET default_visibility = $1 WHERE owner_id = $2";
            batch.push(sql!(update, visibility, owner.id));
            event = event.detail("visibility", visibility.as_str());
        }
        for (column, value) in [
            ("allow_public_publish", change.allow_public_publish),
            ("allow_partial_indexes", change.allow_partial_indexes),
        ] {
            let Some(is_allowed) = value else { continue };
            let update = format!("UPDATE registry_owners SET {column} = $1 WHERE owner_id = $2");
            batch.push(sql!(update, is_allowed, owner.id));
            event = event.detail(column, is_allowed.to_string());
        }
        batch.push(event.statement(&self.db));
        self.db.execute(batch).await?;
        Ok(())
    }

    /// Returns the setting of a new package whose publish asks for at most `wanted`. `None` stands
    /// for the owner's default. `source` is the repository that its manifest names.
    pub(crate) async fn permitted_visibility(
        &self,
        target: &Authorized<Write>,
        wanted: Option<VisibilitySetting>,
        source: Option<&Repository>,
    ) -> Result<Option<VisibilitySetting>, RegistryError> {
        use VisibilitySetting::{Inherit, Internal, Private, Public};
        let Some(wanted) = wanted.filter(|_| target.package.is_none()) else {
            return Ok(None);
        };
        let policy = self.publish_policy(&target.owner).await?;
        let is_limited = target.owner.visibility == AccountVisibility::Limited;
        Ok(match (wanted, policy.default_visibility) {
            (Public, _) if policy.allow_public_publish => Some(Public),
            (Public | Inherit, _) => None,
            (Internal, Internal) => Some(Internal),
            (Internal, Public) if is_limited => Some(Internal),
            // `inherit` would make the package public together with its repository.
            (Internal, Inherit) if self.inherits_internal(target, source).await? => Some(Internal),
            (Internal | Private, _) => Some(Private),
        })
    }

    /// Whether the repository that a new package would follow is internal.
    async fn inherits_internal(
        &self,
        target: &Authorized<Write>,
        source: Option<&Repository>,
    ) -> Result<bool, RegistryError> {
        if let Some(job) = target.viewer.user().and_then(|user| user.job) {
            let repository = self.state.forge.repositories.by_key(job.repository).await?;
            return Ok(repository.is_some_and(|it| it.visibility.is_internal()));
        }
        Ok(source.is_some_and(|it| it.visibility.is_internal() && target.key.is_named_after(it)))
    }
}
