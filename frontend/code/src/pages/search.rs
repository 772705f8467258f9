use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, Query, State};
use axum::response::Response;
use domain::Repository;
use frontend_core::AppState;
use frontend_core::permission::{Read, Repo};
use frontend_ui::error::PageError;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use git_services::{Found, FoundLine, SearchError, SearchOptions, Services as _};
use git_store::View;
use http::StatusCode;
use maud::{Markup, html};
use serde::Deserialize;

use crate::limits::{MAX_SEARCH_MATCHES, SEARCH_TIMEOUT};
use crate::pages::location::Location;
use crate::pages::repository::heading;

#[derive(Debug, Deserialize)]
pub(super) struct SearchQuery {
    #[serde(default)]
    q: String,
}

/// `GET /{owner}/{repo}/search/{kind}/{ref}`: shows the lines that contain a text, ignoring case.
pub(super) async fn show(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    Path((_, _, rest)): Path<(String, String, String)>,
    Query(query): Query<SearchQuery>,
    repo: Repo<Read>,
) -> Result<Response, PageError> {
    let view = View::open(&state.git, &repo).await?;
    let location = Location::find(&view, &rest).await?;
    let text = query.q.trim().to_owned();
    let results = match text.is_empty() {
        true => Found::default(),
        false => run_search(&view, &location, text.clone()).await?,
    };
    let content = html! {
        (heading(&repo))
        div.tools { (form(&repo, &location, &text)) }
        @if results.is_cut { p.notice { "There is more than is shown: search for something longer." } }
        @for lines in results.lines.chunk_by(|one, next| one.path == next.path) {
            (file(&repo, &location, lines))
        }
        @if results.lines.is_empty() && !text.is_empty() { p.lead { "Nothing was found." } }
    };
    let title = format!("{text} · {}", repo.full_name());
    Ok(Page {
        title: &title,
        content,
    }
    .render(&visitor))
}

async fn run_search(view: &View, location: &Location, text: String) -> Result<Found, PageError> {
    let options = SearchOptions {
        pattern: text,
        is_regex: false,
        ignore_case: true,
        path: location.path.clone().into_bytes(),
        limit: MAX_SEARCH_MATCHES,
    };
    let tip = location.tip;
    let work = view.run_with_timeout(SEARCH_TIMEOUT, move |services| {
        let Some(commit) = services.objects.commit(&tip)? else {
            return Ok(None);
        };
        match services.search(&commit.tree, &options) {
            Err(SearchError::Read(error)) => Err(error),
            results => Ok(Some(results)),
        }
    });
    let results = work.await?.ok_or_else(PageError::not_found)?;
    results.map_err(|error| PageError::new(StatusCode::UNPROCESSABLE_ENTITY, error.to_string()))
}

/// Renders the search box.
pub(super) fn form(repo: &Repository, location: &Location, text: &str) -> Markup {
    let url = format!("/{}/{}", repo.full_name(), location.url("search", ""));
    html! {
        form.search role="search" action=(url) {
            input type="search" name="q" value=(text) placeholder="Find in files" aria-label="Find in files";
        }
    }
}

fn file(repo: &Repository, location: &Location, lines: &[FoundLine]) -> Markup {
    let path = lines.first().map_or(&[][..], |line| &line.path);
    let path = String::from_utf8_lossy(path);
    let url = format!("/{}/{}", repo.full_name(), location.url("src", &path));
    html! {
        section.card {
            header { a href=(url) { strong { (path) } } }
            div.code {
                table {
                    @for line in lines {
                        tr {
                            td { a href={ (url) "#L" (line.line) } { (line.line) } }
                            td { (String::from_utf8_lossy(&line.text)) }
                        }
                    }
                }
            }
        }
    }
}
