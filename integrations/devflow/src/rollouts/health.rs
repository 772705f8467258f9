//! Reports of requests and errors by version, and the rollback when a new version has too many errors.

use std::sync::Arc;

use axum::extract::Path;
use axum::{Extension, Json};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::Write;
use http::StatusCode;
use platform_db::{Batch, Db, DbError, Schema, Statement, sql};
use registry_core::{Authorized, PackageId, PackageKey, Registry, RegistryError, Rollout};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{SetPackageRolloutOption, TagPath, audit, describe};
use crate::limits::ATTEMPTS;

/// `max_error_ppm` is in millionths. A row outlives its rollout until the package has none.
pub(super) const SCHEMA: Schema = Schema {
    module: "rollouts",
    migrations: &[(
        "health",
        "
CREATE TABLE rollout_health (
    package_id BIGINT NOT NULL,
    tag TEXT NOT NULL,
    max_error_ppm BIGINT NOT NULL DEFAULT 1000000,
    min_requests BIGINT NOT NULL DEFAULT 100,
    requests BIGINT NOT NULL DEFAULT 0,
    errors BIGINT NOT NULL DEFAULT 0,
    from_requests BIGINT NOT NULL DEFAULT 0,
    from_errors BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY (package_id, tag)
)
",
    )],
};

const PPM_PER_PERCENT: f64 = 10_000.0;

const SAME: &str = "WHERE package_id = $1 AND tag = $2";

/// The limit on a rollout's errors, and the sums of the reports since it started.
#[derive(Serialize, ToSchema)]
#[schema(as = PackageRolloutHealth)]
pub(super) struct RolloutHealth {
    max_error_percent: f64,
    min_requests: u64,
    version_requests: u64,
    version_errors: u64,
    from_requests: u64,
    from_errors: u64,
}

impl RolloutHealth {
    fn is_failing(&self) -> bool {
        let (requests, errors) = (self.version_requests as f64, self.version_errors as f64);
        self.version_requests >= self.min_requests
            && errors * 100.0 > self.max_error_percent * requests
    }
}

pub(super) async fn read(
    db: &Db,
    package: PackageId,
    rollout: &Rollout,
) -> Result<RolloutHealth, DbError> {
    let query = format!(
        "SELECT max_error_ppm, min_requests, requests, errors, from_requests, from_errors FROM rollout_health {SAME}"
    );
    let row: Option<(u32, u64, u64, u64, u64, u64)> =
        db.fetch_optional(sql!(query, package, rollout.tag)).await?;
    let row = row.unwrap_or((1_000_000, 100, 0, 0, 0, 0));
    Ok(RolloutHealth {
        max_error_percent: f64::from(row.0) / PPM_PER_PERCENT,
        min_requests: row.1,
        version_requests: row.2,
        version_errors: row.3,
        from_requests: row.4,
        from_errors: row.5,
    })
}

fn create(package: PackageId, tag: &str) -> Statement {
    let insert =
        "INSERT INTO rollout_health (package_id, tag) VALUES ($1, $2) ON CONFLICT DO NOTHING";
    sql!(insert, package, tag)
}

/// Returns the statements that store a request's limits. A new rollout starts from the defaults.
pub(super) fn configure(
    package: PackageId,
    rollout: &Rollout,
    option: &SetPackageRolloutOption,
    is_new: bool,
) -> Vec<Statement> {
    let reset = sql!(
        format!("DELETE FROM rollout_health {SAME}"),
        package,
        rollout.tag
    );
    let ppm = option
        .max_error_percent
        .map(|it| (it * PPM_PER_PERCENT).round() as u32);
    let update = format!(
        "UPDATE rollout_health SET max_error_ppm = COALESCE($3, max_error_ppm), \
         min_requests = COALESCE($4, min_requests) {SAME}"
    );
    let update = sql!(update, package, rollout.tag, ppm, option.min_requests);
    let reset = is_new.then_some(reset).into_iter();
    reset
        .chain([create(package, &rollout.tag), update])
        .collect()
}

/// Deletes the rows of a package without rollouts. It writes nothing if there are none.
pub(super) async fn forget_package(db: &Db, package: PackageId) -> Result<(), DbError> {
    let rows = "FROM rollout_health WHERE package_id = $1 \
                AND NOT EXISTS (SELECT 1 FROM registry_packages WHERE id = $1 AND rollouts <> '')";
    let tags: Vec<String> = db
        .fetch_all(sql!(format!("SELECT tag {rows} LIMIT 1"), package))
        .await?;
    if !tags.is_empty() {
        db.execute(sql!(format!("DELETE {rows}"), package)).await?;
    }
    Ok(())
}

/// The requests that one version has served since the reporter's last report.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PackageRolloutReport {
    /// The rollout's `version` or `from`.
    version: String,
    requests: u32,
    /// Those of the requests that failed.
    errors: u32,
}

/// The state of a rollout after a report.
#[derive(Serialize, ToSchema)]
pub(super) struct PackageRolloutOutcome {
    rolled_back: bool,
    health: RolloutHealth,
}

async fn roll_back(
    registry: &Registry,
    target: &Authorized<Write>,
    rollout: &Rollout,
    health: &RolloutHealth,
) -> Result<(), RegistryError> {
    for _ in 0..ATTEMPTS {
        let stored = registry.rollouts(target.package()?.id).await?;
        let is_same = |it: &Rollout| (&it.tag, &it.version) == (&rollout.tag, &rollout.version);
        let (failing, kept): (Vec<_>, Vec<_>) = stored.list().into_iter().partition(is_same);
        let event = audit("package.roll_back", target, &rollout.tag)?
            .detail("errors", health.version_errors)
            .detail("requests", health.version_requests);
        let batch = Batch::from(event.statement(&registry.db));
        if failing.is_empty()
            || registry
                .replace_rollouts(target, &stored, &kept, batch)
                .await?
        {
            return Ok(());
        }
    }
    Err(RegistryError::Contended)
}

/// Report requests and errors of a version in a rollout
#[utoipa::path(
    post,
    path = "/packages/{owner}/{type}/{name}/-/rollouts/{tag}/reports",
    operation_id = "reportPackageRollout",
    tag = "package",
    params(PackageKey, TagPath),
    request_body = PackageRolloutReport,
    responses((status = 200, body = PackageRolloutOutcome)),
)]
pub(super) async fn report(
    Extension(registry): Extension<Arc<Registry>>,
    target: Authorized<Write>,
    Path(TagPath { tag }): Path<TagPath>,
    Body(report): Body<PackageRolloutReport>,
) -> Result<Json<PackageRolloutOutcome>, ApiError> {
    let (db, package) = (&registry.db, target.package()?.id);
    let missing = || {
        ApiError::new(
            StatusCode::NOT_FOUND,
            format!("the tag {tag:.100} has no rollout"),
        )
    };
    let all = registry.rollouts(package).await?.list();
    let rollout = all
        .into_iter()
        .find(|it| it.tag == tag)
        .ok_or_else(missing)?;
    describe(&registry, &target, rollout.clone())
        .await?
        .ok_or_else(missing)?;
    let prefix = match report.version.trim() {
        version if version == rollout.version => "",
        version if version == rollout.from => "from_",
        _ => {
            return Err(ApiError::invalid(format!(
                "`version` must be {} or {}",
                rollout.version, rollout.from
            )));
        }
    };
    if report.errors > report.requests {
        return Err(ApiError::invalid("`errors` must not exceed `requests`"));
    }
    let add = format!(
        "UPDATE rollout_health SET {prefix}requests = {prefix}requests + $3, {prefix}errors = {prefix}errors + $4 {SAME}"
    );
    let add = sql!(add, package, tag, report.requests, report.errors);
    db.execute(vec![create(package, &tag), add]).await?;
    let health = read(db, package, &rollout).await?;
    let rolled_back = health.is_failing();
    if rolled_back {
        roll_back(&registry, &target, &rollout, &health).await?;
    }
    Ok(Json(PackageRolloutOutcome {
        rolled_back,
        health,
    }))
}
