//! The routes that start, change and roll back rollouts. The package types apply them.

mod health;

use std::sync::Arc;

use axum::extract::Path;
use axum::{Extension, Json};
use domain::audit::Event;
use frontend_core::Module;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::{Read, Write};
use frontend_core::routes;
use frontend_core::routing::{ApiRouter, extension};
use http::StatusCode;
use platform_db::{Batch, Schema, SqlBuilder, sql};
use platform_jobs::Progress;
use registry_core::query::select_packages;
use registry_core::{
    Authorized, Package, PackageChanged, PackageKey, Registry, RegistryError, Rollout, Version,
    VersionState, search_text,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use self::health::RolloutHealth;
use crate::error::{DONE, JobResult};
use crate::limits::{ATTEMPTS, ROLLOUTS};

/// The routes of rollouts. It needs the registry's module, and none of the platform's services.
#[derive(Debug)]
pub struct RolloutsModule(Arc<Registry>);

impl RolloutsModule {
    /// Creates the module.
    pub fn new(registry: &Arc<Registry>) -> Self {
        Self(Arc::clone(registry))
    }
}

impl Module for RolloutsModule {
    fn schema(&self) -> Option<Schema> {
        Some(health::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        ApiRouter::new()
            .routes(routes!(list))
            .routes(routes!(set, roll_back))
            .routes(routes!(health::report))
            .layer(extension(Arc::clone(&self.0)))
    }

    fn register_jobs(&self, registry: &mut platform_jobs::Registry) {
        registry.subscribe("rollouts", Arc::clone(&self.0), end_finished);
    }
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
struct TagPath {
    /// A dist-tag or an image's tag.
    tag: String,
}

/// A rollout to start or change.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct SetPackageRolloutOption {
    /// The new version. For an image, a digest or another tag, which is resolved now.
    version: String,
    /// The share of clients that get it.
    #[schema(maximum = 100)]
    percent: u32,
    /// Whether signed-in clients are identified by address instead of by account. Without it, the
    /// setting stays as it is.
    by_address: Option<bool>,
    /// The share of reported errors above which it is rolled back, from 0 to 100. Without it, the
    /// setting stays as it is; at first it is 100, which never rolls back.
    max_error_percent: Option<f64>,
    /// The reported requests before which it is not rolled back; at first 100.
    min_requests: Option<u32>,
}

/// A tag that sends a share of its clients to a new version.
#[derive(Serialize, ToSchema)]
struct PackageRollout {
    tag: String,
    /// The tag's own version.
    from: String,
    /// The new version.
    version: String,
    percent: u8,
    by_address: bool,
    /// All downloads of the tag's own version.
    from_downloads: u64,
    /// All downloads of the new version.
    version_downloads: u64,
    health: RolloutHealth,
}

/// Returns the version at which a dist-tag or an image's tag points.
async fn tagged<P>(
    registry: &Registry,
    access: &Authorized<P>,
    tag: &str,
) -> Result<Option<Version>, RegistryError> {
    let package = access.package()?;
    if package.package_type == "container" {
        let found = registry.find_versions(access, &[tag.to_owned()]).await?;
        return Ok(found.into_iter().find(Version::is_tag));
    }
    let query = "SELECT version FROM registry_aliases WHERE package_id = $1 AND name = $2";
    let version: Option<String> = registry
        .db
        .fetch_optional(sql!(query, package.id, search_text(tag)))
        .await?;
    Ok(registry
        .find_versions(access, &[version.unwrap_or_default()])
        .await?
        .pop())
}

/// Describes a rollout, unless its tag has moved or its version is no longer offered.
async fn describe<P>(
    registry: &Registry,
    access: &Authorized<P>,
    rollout: Rollout,
) -> Result<Option<PackageRollout>, RegistryError> {
    let from = tagged(registry, access, &rollout.tag).await?;
    let new = registry
        .find_versions(access, std::slice::from_ref(&rollout.version))
        .await?
        .pop();
    let from = from.filter(|it| it.target == rollout.from);
    let both = from.zip(new.filter(|it| it.state != VersionState::Yanked));
    let health = health::read(&registry.db, access.package()?.id, &rollout).await?;
    Ok(both.map(|(from, new)| PackageRollout {
        tag: rollout.tag,
        from: rollout.from,
        version: rollout.version,
        percent: rollout.percent,
        by_address: rollout.by_address,
        from_downloads: from.downloads,
        version_downloads: new.downloads,
        health,
    }))
}

/// Removes the rollouts that no longer apply, so that moving a tag back does not revive one.
async fn end_finished(registry: Arc<Registry>, event: PackageChanged) -> JobResult {
    let stored = registry.rollouts(event.package).await?;
    let (all, mut kept) = (stored.list(), Vec::new());
    if all.is_empty() {
        // A purged package has no rollouts either.
        health::forget_package(&registry.db, event.package).await?;
        return DONE;
    }
    let query = SqlBuilder::new(select_packages())
        .push(sql!("WHERE p.id = $1 AND p.tombstone = 0", event.package))
        .build();
    let Some(package) = registry.db.fetch_optional::<Package>(query).await? else {
        return DONE;
    };
    let target = registry.open_for_job(package.key()).await?;
    for rollout in &all {
        if describe(&registry, &target, rollout.clone())
            .await?
            .is_some()
        {
            kept.push(rollout.clone());
        }
    }
    let is_done = kept == all
        || registry
            .replace_rollouts(&target, &stored, &kept, Batch::new())
            .await?;
    Ok(Progress::more_if(!is_done))
}

fn audit(
    action: &'static str,
    target: &Authorized<Write>,
    tag: &str,
) -> Result<Event, RegistryError> {
    let package = target.package()?;
    let event = Event::new(action, format!("{}/{}", package.owner, package.name));
    Ok(event
        .owner(target.owner().id)
        .detail("type", &package.package_type)
        .detail("tag", tag))
}

/// List the rollouts of a package
#[utoipa::path(
    get,
    path = "/packages/{owner}/{type}/{name}/-/rollouts",
    operation_id = "listPackageRollouts",
    tag = "package",
    params(PackageKey),
    responses((status = 200, body = Vec<PackageRollout>)),
)]
async fn list(
    Extension(registry): Extension<Arc<Registry>>,
    access: Authorized<Read>,
) -> Result<Json<Vec<PackageRollout>>, ApiError> {
    let mut rollouts = Vec::new();
    for rollout in registry.rollouts(access.package()?.id).await?.list() {
        rollouts.extend(describe(&registry, &access, rollout).await?);
    }
    Ok(Json(rollouts))
}

/// Checks a request, and returns its rollout.
async fn check(
    registry: &Registry,
    target: &Authorized<Write>,
    tag: String,
    option: &SetPackageRolloutOption,
) -> Result<Rollout, ApiError> {
    let package = target.package()?;
    if !["npm", "container"].contains(&package.package_type.as_str()) {
        return Err(ApiError::invalid(
            "only npm packages and container images have rollouts",
        ));
    }
    if option
        .max_error_percent
        .is_some_and(|it| !(0.0..=100.0).contains(&it))
    {
        return Err(ApiError::invalid(
            "`max_error_percent` must be from 0 to 100",
        ));
    }
    let percent = u8::try_from(option.percent).ok().filter(|it| *it <= 100);
    let percent = percent.ok_or_else(|| ApiError::invalid("`percent` must be from 0 to 100"))?;
    let Some(from) = tagged(registry, target, &tag).await? else {
        return Err(ApiError::new(
            StatusCode::NOT_FOUND,
            format!("the package has no tag {tag:.100}"),
        ));
    };
    if from.is_tag() && package.immutable_tags.matches(&tag) {
        return Err(RegistryError::ImmutableTag(tag).into());
    }
    let name = option.version.trim();
    let Some(new) = registry
        .find_versions(target, &[name.to_owned()])
        .await?
        .pop()
    else {
        return Err(ApiError::invalid(format!(
            "the package has no version {name:.100}"
        )));
    };
    let version = registry.version(target, &new.target).await?;
    if [new.state, version.state].contains(&VersionState::Yanked) {
        return Err(ApiError::invalid(format!("the version {name} is yanked")));
    }
    if version.name == from.target {
        return Err(ApiError::invalid(format!(
            "the tag {tag} points at {name} already"
        )));
    }
    Ok(Rollout {
        tag,
        from: from.target,
        version: version.name,
        percent,
        by_address: false,
    })
}

/// Send a share of a tag's clients to another version
#[utoipa::path(
    put,
    path = "/packages/{owner}/{type}/{name}/-/rollouts/{tag}",
    operation_id = "setPackageRollout",
    tag = "package",
    params(PackageKey, TagPath),
    request_body = SetPackageRolloutOption,
    responses((status = 200, body = PackageRollout), (status = 409, description = "The tag is immutable")),
)]
async fn set(
    Extension(registry): Extension<Arc<Registry>>,
    target: Authorized<Write>,
    Path(TagPath { tag }): Path<TagPath>,
    Body(option): Body<SetPackageRolloutOption>,
) -> Result<Json<PackageRollout>, ApiError> {
    let mut rollout = Box::pin(check(&registry, &target, tag, &option)).await?;
    for _ in 0..ATTEMPTS {
        let stored = registry.rollouts(target.package()?.id).await?;
        let (old, mut all): (Vec<_>, Vec<_>) = stored
            .list()
            .into_iter()
            .partition(|it| it.tag == rollout.tag);
        if all.len() >= ROLLOUTS {
            let (items, limit) = ("rollouts", ROLLOUTS);
            return Err(RegistryError::TooMany { items, limit }.into());
        }
        rollout.by_address = option
            .by_address
            .unwrap_or(old.iter().any(|it| it.by_address));
        all.push(rollout.clone());
        let event = audit("package.set_rollout", &target, &rollout.tag)?;
        let event = event
            .detail("version", &rollout.version)
            .detail("percent", rollout.percent);
        let mut batch = Batch::from(event.statement(&registry.db));
        let is_new = !old
            .iter()
            .any(|it| (&it.from, &it.version) == (&rollout.from, &rollout.version));
        batch.extend(health::configure(
            target.package()?.id,
            &rollout,
            &option,
            is_new,
        ));
        if registry
            .replace_rollouts(&target, &stored, &all, batch)
            .await?
        {
            let described = describe(&registry, &target, rollout).await?;
            return Ok(Json(described.ok_or(RegistryError::Contended)?));
        }
    }
    Err(RegistryError::Contended.into())
}

/// Roll back a rollout, so that every client gets the tag's own version
#[utoipa::path(
    delete,
    path = "/packages/{owner}/{type}/{name}/-/rollouts/{tag}",
    operation_id = "deletePackageRollout",
    tag = "package",
    params(PackageKey, TagPath),
    responses((status = 204)),
)]
async fn roll_back(
    Extension(registry): Extension<Arc<Registry>>,
    target: Authorized<Write>,
    Path(TagPath { tag }): Path<TagPath>,
) -> Result<StatusCode, ApiError> {
    for _ in 0..ATTEMPTS {
        let stored = registry.rollouts(target.package()?.id).await?;
        let (old, kept): (Vec<_>, Vec<_>) = stored.list().into_iter().partition(|it| it.tag == tag);
        // Once the tag has moved, removing its rollout would roll nothing back.
        let from = tagged(&registry, &target, &tag).await?.map(|it| it.target);
        if !old.iter().any(|it| Some(&it.from) == from.as_ref()) {
            return Err(ApiError::new(
                StatusCode::NOT_FOUND,
                format!("the tag {tag:.100} has no rollout"),
            ));
        }
        let batch = Batch::from(audit("package.roll_back", &target, &tag)?.statement(&registry.db));
        if registry
            .replace_rollouts(&target, &stored, &kept, batch)
            .await?
        {
            return Ok(StatusCode::NO_CONTENT);
        }
    }
    Err(RegistryError::Contended.into())
}
