use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::response::Response;
use frontend_core::AppState;
use frontend_core::permission::{Read, Repo};
use frontend_core::request::encode_path;
use frontend_ui::error::PageError;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use git_store::View;
use maud::html;

use crate::content::{RefKind, tags_newest_first};
use crate::limits::MAX_DISPLAYED_ENTRIES;
use crate::pages::repository::heading;

/// Counts the branches and the tags.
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

/// `GET /{owner}/{repo}/branches`: lists branches.
pub(super) async fn branches(
    state: State<Arc<AppState>>,
    visitor: Extension<Visitor>,
    repo: Repo<Read>,
) -> Result<Response, PageError> {
    list(state, visitor, repo, RefKind::Branch).await
}

/// `GET /{owner}/{repo}/tags`: lists tags, newest first.
pub(super) async fn tags(
    state: State<Arc<AppState>>,
    visitor: Extension<Visitor>,
    repo: Repo<Read>,
) -> Result<Response, PageError> {
    list(state, visitor, repo, RefKind::Tag).await
}

async fn list(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    repo: Repo<Read>,
    kind: RefKind,
) -> Result<Response, PageError> {
    let view = View::open(&state.git, &repo).await?;
    let (title, refs) = match kind {
        RefKind::Tag => ("Tags", tags_newest_first(&view).await?),
        _ => (
            "Branches",
            view.refs().beginning_with("refs/heads/").to_vec(),
        ),
    };
    let names = refs.iter().map(|entry| &entry.name);
    let names: Vec<&str> = names
        .filter_map(|name| name.as_tag().or(name.as_branch()))
        .collect();
    let url = format!("/{}/src/{}", repo.full_name(), kind.as_str());
    let omitted = names.len().saturating_sub(MAX_DISPLAYED_ENTRIES);
    let content = html! {
        (heading(&repo))
        h2 { (title) }
        div.card {
            @if names.is_empty() { div.inside.faint { "There are none." } }
            ul.list {
                @for name in names.iter().take(MAX_DISPLAYED_ENTRIES) {
                    li { a.name href={ (url) "/" (encode_path(name)) } { (name) } }
                }
            }
            @if omitted > 0 { div.inside.faint { "and " (omitted) " more, which are not shown" } }
        }
    };
    Ok(Page { title, content }.render(&visitor))
}
