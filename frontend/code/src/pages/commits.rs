use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, Query, State};
use axum::response::Response;
use frontend_core::AppState;
use frontend_core::limits::PAGE_DEFAULT;
use frontend_core::permission::{Read, Repo};
use frontend_core::time::day;
use frontend_ui::error::PageError;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{LogOptions, Services};
use git_store::View;
use maud::html;
use serde::Deserialize;

use crate::pages::browse::CommitSummary;
use crate::pages::location::Location;
use crate::pages::repository::{breadcrumbs, commit_link, heading};

#[derive(Debug, Deserialize)]
pub(super) struct HistoryQuery {
    page: Option<usize>,
}

/// `GET /{owner}/{repo}/commits/{kind}/{ref}/{path}`: lists the commits that changed a path, newest
/// first.
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    Path((_, _, rest)): Path<(String, String, String)>,
    Query(query): Query<HistoryQuery>,
    repo: Repo<Read>,
) -> Result<Response, PageError> {
    let view = View::open(&state.git, &repo).await?;
    let location = Location::find(&view, &rest).await?;
    let page = query.page.unwrap_or(1).max(1);
    let options = LogOptions {
        path: location.path.clone().into_bytes(),
        skip: (page - 1).saturating_mul(PAGE_DEFAULT as usize),
        limit: PAGE_DEFAULT as usize,
        ..LogOptions::default()
    };
    let tip = location.tip;
    let read = view.run(move |services| read_page(services, &tip, &options));
    let (commits, has_more) = read.await?;
    if commits.is_empty() {
        return Err(PageError::not_found());
    }
    let url = format!(
        "/{}/{}",
        repo.full_name(),
        location.url("commits", &location.path)
    );
    let content = html! {
        (heading(&repo))
        h2 { "History of " (location.name) }
        @if !location.path.is_empty() { (breadcrumbs(&repo, &location)) }
        section.card {
            ul.list {
                @for commit in &commits {
                    li {
                        (commit_link(&repo, commit))
                        div.faint {
                            (commit.author) " on "
                            time datetime=(day(commit.time)) { (day(commit.time)) }
                            " " code { (commit.id.to_string()[..10]) }
                        }
                    }
                }
            }
        }
        nav.pages aria-label="Pages" {
            @if page > 1 { a rel="prev" href={ (url) "?page=" (page - 1) } { "Newer" } }
            @else { span {} }
            @if has_more { a rel="next" href={ (url) "?page=" (page + 1) } { "Older" } }
        }
    };
    let title = format!("History · {}", repo.full_name());
    Ok(Page {
        title: &title,
        content,
    }
    .render(&visitor))
}

fn read_page(
    services: &dyn Services,
    tip: &ObjectId,
    options: &LogOptions,
) -> Result<(Vec<CommitSummary>, bool), ReadError> {
    let page = services.log(tip, options)?;
    let mut commits = Vec::with_capacity(page.commits.len());
    for id in page.commits {
        if let Some(commit) = services.objects().commit(&id)? {
            commits.push(CommitSummary::new(id, &commit));
        }
    }
    Ok((commits, page.more))
}
