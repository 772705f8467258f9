//! REST routes for rules and commit statuses, as in Gitea's API.

mod branches;
mod organizations;
mod statuses;
mod tags;

use frontend_core::routes;
use frontend_core::routing::ApiRouter;

pub use statuses::CommitStatus;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(branches::list, branches::create))
        .routes(routes!(branches::reorder))
        .routes(routes!(branches::get, branches::edit, branches::delete))
        .routes(routes!(tags::list, tags::create))
        .routes(routes!(tags::get, tags::edit, tags::delete))
        .routes(routes!(organizations::inherited))
        .routes(routes!(
            organizations::list_branch_rules,
            organizations::create_branch_rule
        ))
        .routes(routes!(
            organizations::get_branch_rule,
            organizations::edit_branch_rule,
            organizations::delete_branch_rule
        ))
        .routes(routes!(
            organizations::list_tag_rules,
            organizations::create_tag_rule
        ))
        .routes(routes!(
            organizations::get_tag_rule,
            organizations::edit_tag_rule,
            organizations::delete_tag_rule
        ))
        .routes(routes!(statuses::list, statuses::create))
        .routes(routes!(statuses::list_by_ref))
        .routes(routes!(statuses::combined))
}
