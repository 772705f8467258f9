//! JSON bodies of the package API.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use domain::AccountId;
use domain::accounts::Owner;
use domain::permissions::may_see_account;
use frontend_core::api::ApiError;
use frontend_core::api::repository::{Repository, describe};
use frontend_core::api::user::User;
use frontend_core::time::rfc3339;
use platform_db::ReadPoint;
use serde::Serialize;
use utoipa::ToSchema;

use crate::api::extract::Api;
use crate::pages::version_path;
use crate::{Authorized, Package, Version, VersionState, Visibility, VisibilitySetting};

/// A version of a package. The fields after `created_at` are additions to Gitea's.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Package)]
pub(super) struct PackageVersion {
    id: i64,
    owner: User,
    repository: Option<Repository>,
    creator: Option<User>,
    #[serde(rename = "type")]
    package_type: String,
    name: String,
    version: String,
    html_url: String,
    created_at: String,
    /// For a tag, the version that it points at.
    target: Option<String>,
    visibility: Visibility,
    state: VersionState,
    /// Why it is deprecated or yanked.
    reason: String,
    /// In bytes.
    size: u64,
    download_count: u64,
    /// For a deleted version, the end of its undelete window.
    restorable_until: Option<String>,
}

/// The settings of a package.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct PackageSettings {
    visibility: VisibilitySetting,
    effective_visibility: Visibility,
    /// Patterns of an image's tags, or another package's versions, that cannot change or be deleted.
    immutable_tags: Vec<String>,
    /// Downloads of all versions.
    download_count: u64,
}

/// A deleted package that can be restored.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct DeletedPackage {
    id: i64,
    #[serde(rename = "type")]
    package_type: String,
    name: String,
    deleted_at: Option<String>,
    restorable_until: Option<String>,
}

impl From<&Package> for PackageSettings {
    fn from(package: &Package) -> Self {
        let patterns = package.immutable_tags.as_str().split_whitespace();
        Self {
            visibility: package.setting,
            effective_visibility: package.visibility,
            immutable_tags: patterns.map(str::to_owned).collect(),
            download_count: package.downloads,
        }
    }
}

impl From<Package> for DeletedPackage {
    fn from(package: Package) -> Self {
        Self {
            id: package.id.0,
            package_type: package.package_type,
            name: package.name,
            deleted_at: package.deleted.map(rfc3339),
            restorable_until: package.purge_after.map(rfc3339),
        }
    }
}

impl Api {
    /// Describes versions of one package.
    pub(super) async fn describe<P>(
        &self,
        access: &Authorized<P>,
        versions: Vec<Version>,
    ) -> Result<Vec<PackageVersion>, ApiError> {
        let package = std::slice::from_ref(access.package()?);
        self.describe_all(access.owner(), package, versions).await
    }

    pub(super) async fn describe_one<P>(
        &self,
        access: &Authorized<P>,
        version: Version,
    ) -> Result<PackageVersion, ApiError> {
        self.describe(access, vec![version])
            .await?
            .pop()
            .ok_or_else(ApiError::not_found)
    }

    /// Describes versions of an owner's packages, reading each repository and creator once.
    pub(super) async fn describe_all(
        &self,
        owner: &Owner,
        packages: &[Package],
        versions: Vec<Version>,
    ) -> Result<Vec<PackageVersion>, ApiError> {
        let (state, base) = (&self.registry.state, &self.base);
        let mut by_id = BTreeMap::new();
        for package in packages {
            let repository = match self.registry.repository(&self.viewer, package).await? {
                Some(row) => Some(describe(state, &row, &self.viewer, base).await?),
                None => None,
            };
            by_id.insert(package.id, (package, repository));
        }
        let mut creators = BTreeMap::from([(owner.id.0, Some(User::owner(owner, base)))]);
        let mut described = Vec::new();
        for version in versions {
            let Some((package, repository)) = by_id.get(&version.package_id) else {
                continue;
            };
            if let Entry::Vacant(entry) = creators.entry(version.creator_id) {
                let id = AccountId(version.creator_id);
                let user = state
                    .forge
                    .accounts
                    .by_id(id, ReadPoint::Linearizable)
                    .await?;
                let user = user.filter(|user| may_see_account(&self.viewer, &user.into()));
                entry.insert(user.map(|user| User::of(&user, &self.viewer, base)));
            }
            described.push(PackageVersion {
                id: version.id.0,
                owner: User::owner(owner, base),
                repository: repository.clone(),
                creator: creators[&version.creator_id].clone(),
                package_type: package.package_type.clone(),
                name: package.name.clone(),
                html_url: format!(
                    "{}{}",
                    base.as_str(),
                    version_path(owner, package, &version.name)
                ),
                created_at: rfc3339(version.created),
                target: version.is_tag().then_some(version.target),
                version: version.name,
                visibility: package.visibility,
                state: version.state,
                reason: version.reason,
                size: version.size,
                download_count: version.downloads,
                restorable_until: version.purge_after.map(rfc3339),
            });
        }
        Ok(described)
    }
}
