//! GitHub's less used REST routes. Most translate a request into calls of `/api/v1`, which checks permissions and input.

mod account;
mod actions;
mod activity;
mod admin;
mod call;
mod dependencies;
mod notifications;
mod organization;
mod packages;
mod ref_history;
mod repository;
mod rule_suites;
mod rules;
mod statistics;

use std::sync::Arc;

use github_core::Routes;

const REPOSITORY: &str = "/repos/{owner}/{repo}";
const ORGANIZATION: &str = "/orgs/{org}";
/// The site is the one enterprise, under any name.
const ENTERPRISE: &str = "/enterprises/{enterprise}";

/// Returns the routes.
pub fn routes(
    protection: &review_protection::Protection,
    registry: &Arc<registry_core::Registry>,
) -> Routes {
    account::routes()
        .merge(actions::routes())
        .merge(activity::routes())
        .merge(admin::routes())
        .merge(dependencies::routes())
        .merge(notifications::routes())
        .merge(organization::routes())
        .merge(packages::routes().with(Arc::clone(registry)))
        .merge(ref_history::routes())
        .merge(repository::routes())
        .merge(rule_suites::routes())
        .merge(rules::routes().with(protection.clone()))
        .merge(statistics::routes())
}
