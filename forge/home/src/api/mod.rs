//! Gitea's REST routes for stars, watching, following, blocking and activity.

mod activity;
mod blocks;
mod call;
mod feeds;
mod follows;
mod marks;

use frontend_core::routes;
use frontend_core::routing::ApiRouter;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(marks::own_starred))
        .routes(routes!(marks::starred))
        .routes(routes!(marks::own_watched))
        .routes(routes!(marks::watched))
        .routes(routes!(marks::stargazers))
        .routes(routes!(marks::subscribers))
        .routes(routes!(marks::check_star, marks::star, marks::unstar))
        .routes(routes!(marks::check_watch, marks::watch, marks::unwatch))
        .routes(routes!(follows::own_followers))
        .routes(routes!(follows::followers))
        .routes(routes!(follows::own_following))
        .routes(routes!(follows::following))
        .routes(routes!(follows::check))
        .routes(routes!(
            follows::check_own,
            follows::follow,
            follows::unfollow
        ))
        .routes(routes!(blocks::list))
        .routes(routes!(blocks::check, blocks::block, blocks::unblock))
        .routes(routes!(blocks::list_for_org))
        .routes(routes!(
            blocks::check_for_org,
            blocks::block_for_org,
            blocks::unblock_for_org
        ))
        .routes(routes!(feeds::of_user))
        .routes(routes!(feeds::of_organization))
        .routes(routes!(feeds::of_team))
        .routes(routes!(feeds::of_repository))
        .routes(routes!(feeds::heatmap))
}
