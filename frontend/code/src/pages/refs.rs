use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use axum::response::Response;
use maud::html;

use crate::limits::SHOWN_ENTRIES;
use crate::pages::lookup::{RefKind, repository};
use crate::pages::repository::heading;
use frontend_core::AppState;
use frontend_core::request::encode_path;
use frontend_ui::error::PageError;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use git_store::View;

/// How many branches and tags there are.
pub(super) fn counts(view: &View) -> (usize, usize) {
    let refs = || view.refs().refs().iter();
    let branches = refs()
        .filter(|entry| entry.name.as_branch().is_some())
        .count();
    (
        branches,
        refs().filter(|entry| entry.name.as_tag().is_some()).count(),
    )
}

/// `GET /{owner}/{name}/branches`.
pub(super) async fn branches(
    state: State<Arc<AppState>>,
    visitor: Extension<Visitor>,
    path: Path<(String, String)>,
) -> Result<Response, PageError> {
    list(state, visitor, path, RefKind::Branch).await
}

/// `GET /{owner}/{name}/tags`.
pub(super) async fn tags(
    state: State<Arc<AppState>>,
    visitor: Extension<Visitor>,
    path: Path<(String, String)>,
) -> Result<Response, PageError> {
    list(state, visitor, path, RefKind::Tag).await
}

async fn list(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    Path((owner, name)): Path<(String, String)>,
    kind: RefKind,
) -> Result<Response, PageError> {
    let row = repository(&state, &visitor, &owner, &name).await?;
    let view = View::open(&state.git, &row).await?;
    let names: Vec<&str> = view
        .refs()
        .refs()
        .iter()
        .filter_map(|entry| match kind {
            RefKind::Branch => entry.name.as_branch(),
            RefKind::Tag => entry.name.as_tag(),
            RefKind::Commit => None,
        })
        .collect();
    let title = match kind {
        RefKind::Branch => "Branches",
        RefKind::Tag => "Tags",
        RefKind::Commit => "Commits",
    };
    let address = format!("/{}/src/{}", row.full_name(), kind.as_str());
    let more = names.len().saturating_sub(SHOWN_ENTRIES);
    let content = html! {
        (heading(&row))
        h2 { (title) }
        div.card {
            @if names.is_empty() { div.inside.faint { "There are none." } }
            ul.list {
                @for name in names.iter().take(SHOWN_ENTRIES) {
                    li { a.name href={ (address) "/" (encode_path(name)) } { (name) } }
                }
            }
            @if more > 0 { div.inside.faint { "and " (more) " more, which are not shown" } }
        }
    };
    Ok(Page { title, content }.render(&visitor))
}
