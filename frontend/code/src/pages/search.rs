use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, Query, State};
use axum::response::Response;
use domain::Repository;
use git_services::{Found, FoundLine, SearchError, SearchOptions, Services as _};
use http::StatusCode;
use maud::{Markup, html};
use serde::Deserialize;

use crate::limits::{FOUND_LINES, LONGEST_SEARCH};
use crate::pages::lookup::{Place, RefKind, repository};
use crate::pages::repository::heading;
use frontend_core::AppState;
use frontend_ui::error::PageError;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use git_store::View;

#[derive(Debug, Deserialize)]
pub(super) struct Asked {
    #[serde(default)]
    q: String,
}

/// `GET /{owner}/{name}/search/{kind}/{ref}`: lines that have a text, whatever its case.
pub(super) async fn show(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    Path((owner, name, kind, rest)): Path<(String, String, String, String)>,
    Query(asked): Query<Asked>,
) -> Result<Response, PageError> {
    let row = repository(&state, &visitor, &owner, &name).await?;
    let view = View::open(&state.git, &row).await?;
    let kind = RefKind::parse(&kind).ok_or_else(PageError::not_found)?;
    let place = Place::find(&view, kind, &rest).ok_or_else(PageError::not_found)?;
    let text = asked.q.trim().to_owned();
    let found = match text.is_empty() {
        true => Found::default(),
        false => find(&view, &place, text.clone()).await?,
    };
    let content = html! {
        (heading(&row))
        div.tools { (form(&row, &place, &text)) }
        @if found.is_cut { p.notice { "There is more than is shown: search for something longer." } }
        @for lines in found.lines.chunk_by(|one, next| one.path == next.path) {
            (file(&row, &place, lines))
        }
        @if found.lines.is_empty() && !text.is_empty() { p.lead { "Nothing was found." } }
    };
    let title = format!("{text} · {}", row.full_name());
    Ok(Page {
        title: &title,
        content,
    }
    .render(&visitor))
}

async fn find(view: &View, place: &Place, text: String) -> Result<Found, PageError> {
    let options = SearchOptions {
        pattern: text,
        is_regex: false,
        ignore_case: true,
        path: place.path.clone().into_bytes(),
        limit: FOUND_LINES,
    };
    let tip = place.tip;
    let work = view.work_for(LONGEST_SEARCH, move |services| {
        let Some(commit) = services.objects.commit(&tip)? else {
            return Ok(None);
        };
        match services.search(&commit.tree, &options) {
            Err(SearchError::Read(error)) => Err(error),
            found => Ok(Some(found)),
        }
    });
    let found = work.await?.ok_or_else(PageError::not_found)?;
    found.map_err(|error| PageError::new(StatusCode::UNPROCESSABLE_ENTITY, error.to_string()))
}

/// Where people say what they look for.
pub(super) fn form(row: &Repository, place: &Place, text: &str) -> Markup {
    let address = format!("/{}/{}", row.full_name(), place.address("search", ""));
    html! {
        form.search role="search" action=(address) {
            input type="search" name="q" value=(text) placeholder="Find in files" aria-label="Find in files";
        }
    }
}

fn file(row: &Repository, place: &Place, lines: &[FoundLine]) -> Markup {
    let path = lines.first().map_or(&[][..], |line| &line.path);
    let path = String::from_utf8_lossy(path);
    let address = format!("/{}/{}", row.full_name(), place.address("src", &path));
    html! {
        section.card {
            header { a href=(address) { strong { (path) } } }
            div.code {
                table {
                    @for line in lines {
                        tr {
                            td { a href={ (address) "#L" (line.line) } { (line.line) } }
                            td { (String::from_utf8_lossy(&line.text)) }
                        }
                    }
                }
            }
        }
    }
}
