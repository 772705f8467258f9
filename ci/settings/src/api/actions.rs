//! The operation that lists the actions in use.

use axum::response::Response;
use ci_actions::ActionUsage;
use domain::tokens::{Level, TokenPermission};
use frontend_core::api::ApiError;
use frontend_core::api::lookup::permitted;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::routes;

use super::Routes;
use crate::context::{Context, ScopeKind};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list))
}

/// Lists the actions that jobs have used in the last 30 days, with their security scans.
#[utoipa::path(get, path = "/usage", operation_id = "{scope}ListActionUsage",
    params(PageQuery), responses((status = 200, body = [ActionUsage])))]
async fn list(context: Context, paging: Paging) -> Result<Response, ApiError> {
    // The list names private repositories and their files.
    if context.kind != ScopeKind::Site {
        permitted(&context.viewer, Level::Read, TokenPermission::Actions)?;
    }
    let page = context.action_usage(paging.slice()).await?;
    Ok(paging.respond(&page.items, page.total))
}
