use std::sync::Arc;

use axum::Extension;
use axum::extract::{Query, State};
use axum::response::Response;
use domain::repositories::{Filter, Sort};
use frontend_core::AppState;
use frontend_ui::error::PageError;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::html;

use crate::pages::listing::{ListQuery, repository_list};

/// `GET /`: lists the repositories that the visitor may see, newest first.
pub(super) async fn home(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    Query(query): Query<ListQuery>,
) -> Result<Response, PageError> {
    let filter = Filter {
        sort: Sort::Created,
        descending: true,
        ..Filter::default()
    };
    let list = repository_list(&state, &visitor.viewer, &filter, query).await?;
    let content = html! {
        h1 { "Repositories" }
        @if let Some(user) = visitor.user() {
            p.lead {
                "Push to a repository of your own that does not exist yet, and it is made: "
                a href={ "/" (user.name) } { "your repositories" } "."
            }
        } @else {
            p.lead { "Public repositories. Sign in to see your own." }
        }
        (list)
    };
    Ok(Page {
        title: "Repositories",
        content,
    }
    .render(&visitor))
}
