//! The REST routes of rules, bundles and signing keys, and those that promote a version or list its builds.

mod bundles;
mod keys;
mod replication;
mod retention;
mod versions;

use std::sync::Arc;

use axum::Extension;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::rfc3339;
use serde::{Deserialize, Serialize};

use crate::module::Lifecycle;
use crate::rules::{RuleId, Status};

type Service = Extension<Arc<Lifecycle>>;

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
struct RulePath {
    /// The id of a rule.
    #[param(value_type = i64)]
    id: RuleId,
}

/// The results of a rule's runs.
#[derive(Serialize, utoipa::ToSchema)]
struct PackageRuleStatus {
    /// The time at which it last did its work.
    last_success_at: Option<String>,
    /// The last error. It stays after a success.
    last_error: Option<String>,
    /// The time of that error.
    last_error_at: Option<String>,
    /// The attempts that have failed since the last success.
    failures: u32,
}

impl From<Status> for PackageRuleStatus {
    fn from(status: Status) -> Self {
        let (time, last_error) = status.last_error.unzip();
        Self {
            last_success_at: status.last_success.map(rfc3339),
            last_error,
            last_error_at: time.map(rfc3339),
            failures: status.failures,
        }
    }
}

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(retention::list, retention::create))
        .routes(routes!(
            retention::get,
            retention::replace,
            retention::delete
        ))
        .routes(routes!(retention::preview))
        .routes(routes!(retention::preview_unsaved))
        .routes(routes!(retention::run))
        .routes(routes!(replication::list, replication::create))
        .routes(routes!(
            replication::get,
            replication::replace,
            replication::delete
        ))
        .routes(routes!(replication::problems))
        .routes(routes!(replication::run))
        .routes(routes!(versions::promote))
        .routes(routes!(versions::list_builds))
        .routes(routes!(versions::delete_build))
        .routes(routes!(keys::list))
        .routes(routes!(keys::rotate))
        .routes(routes!(bundles::export))
        .routes(routes!(bundles::import))
        .routes(routes!(bundles::upload))
}
