//! The administration pages for accounts, repositories, jobs and the cluster.

mod bound_names;
mod cluster;
mod jobs;
mod load;
mod new_user;
mod organizations;
mod overview;
pub(crate) mod repositories;
mod reserved_names;
mod user;
mod users;

use std::sync::Arc;

use axum::Router;
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::visitor::Visitor;
pub use overview::SiteCheck;
pub(crate) use overview::Warnings;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/-/admin", get(overview::show))
        .route("/-/admin/users", get(users::list))
        .route(
            "/-/admin/users/new",
            get(new_user::show).merge(post(new_user::create)),
        )
        .route("/-/admin/users/{name}", get(user::show))
        .route(
            "/-/admin/users/{name}/edit",
            get(user::show).merge(post(user::edit)),
        )
        .route("/-/admin/users/{name}/password", post(user::reset_password))
        .route(
            "/-/admin/users/{name}/two_factor",
            post(user::reset_two_factor),
        )
        .route("/-/admin/users/{name}/delete", post(user::delete))
        .route("/-/admin/orgs", get(organizations::list))
        .route(organizations::POLICY, post(organizations::set_policy))
        .route(
            reserved_names::PATH,
            get(reserved_names::list).merge(post(reserved_names::free)),
        )
        .route(
            bound_names::PATH,
            get(bound_names::list).merge(post(bound_names::free)),
        )
        .route("/-/admin/repos", get(repositories::list))
        .route("/-/admin/jobs", get(jobs::show))
        .route("/-/admin/jobs/run", post(jobs::run))
        .route("/-/admin/jobs/retry", post(jobs::retry))
        .route("/-/admin/jobs/discard", post(jobs::discard))
        .route("/-/admin/load", get(load::show))
        .route("/-/admin/cluster", get(cluster::show))
}

/// Returns the text of the page's search box.
fn search_text(visitor: &Visitor) -> String {
    visitor.query("q").unwrap_or_default().trim().to_owned()
}
