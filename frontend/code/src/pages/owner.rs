use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, Query, State};
use axum::response::Response;
use domain::repositories::Filter;
use frontend_core::AppState;
use frontend_core::request::BaseUrl;
use frontend_ui::error::PageError;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::html;

use crate::pages::listing::{ListQuery, repository_list};

/// `GET /{owner}`: lists an account's repositories.
pub(super) async fn owner(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    Extension(base): Extension<BaseUrl>,
    Path(name): Path<String>,
    Query(query): Query<ListQuery>,
) -> Result<Response, PageError> {
    let user = state
        .forge
        .organizations
        .namespace(&visitor.viewer, &name)
        .await?;
    let user = user.ok_or_else(PageError::not_found)?.owner;
    let filter = Filter {
        owner: Some(user.id),
        ..Filter::default()
    };
    let list = repository_list(&state, &visitor.viewer, &filter, query).await?;
    let is_self = visitor.user().is_some_and(|current| current.id == user.id);
    let content = html! {
        (list)
        @if is_self {
            h2 { "Push a repository" }
            pre.box {
                "git remote add origin " (base.as_str()) "/" (user.name) "/my-project.git\n"
                "git push -u origin main"
            }
        }
    };
    let (title, owner) = (&user.name, (&user).into());
    Page { title, content }.in_owner(&visitor, &owner).await
}
