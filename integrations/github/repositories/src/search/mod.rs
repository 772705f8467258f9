//! Searching repositories, topics, code and commits.

mod code;
mod commits;

use axum::response::Response;
use domain::permissions::authorize_browsing;
use domain::tokens::Category;
use domain::{Access, Action, Repository, authorize};
use github_core::search::{Term, parse};
use github_core::{Context, Direction, Error, Paging, Query, Result, Routes, Time, models};
use github_models::repository_search::RepositorySearch;
use serde::{Deserialize, Serialize};
use serde_json::json;

pub use self::code::code_search_routes;
use crate::limits::MAX_SEARCHED_REPOSITORIES;
use crate::repositories::load_page;

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/search/repositories", repositories)
        .get("/search/topics", topics)
        .get("/search/commits", commits::search)
}

#[derive(Deserialize)]
struct SearchQuery {
    q: String,
    sort: Option<String>,
    order: Option<Direction>,
}

impl SearchQuery {
    fn is_descending(&self) -> bool {
        !matches!(self.order, Some(Direction::Asc))
    }
}

/// A result. As on GitHub, every score is 1.
#[derive(Serialize)]
struct Hit<T> {
    #[serde(flatten)]
    item: T,
    #[serde(skip_serializing_if = "Option::is_none")]
    repository: Option<models::Repository>,
    score: f32,
}

impl<T> Hit<T> {
    fn new(item: T, repository: Option<&models::Repository>) -> Self {
        Self {
            item,
            repository: repository.cloned(),
            score: 1.0,
        }
    }
}

fn respond<T: Serialize>(
    paging: &Paging,
    items: &[Hit<T>],
    total: u64,
    is_incomplete: bool,
) -> Response {
    let body = json!({ "total_count": total, "incomplete_results": is_incomplete, "items": items });
    paging.respond(&body, total)
}

async fn repositories(cx: Context, Query(query): Query<SearchQuery>, paging: Paging) -> Result {
    let mut search = RepositorySearch::parse(&cx, &query.q)?;
    if let Some(key) = &query.sort {
        search.sort_by(key, query.is_descending())?;
    }
    let page = load_page(&cx, &search.filter(), paging.slice()).await?;
    let hits = Vec::from_iter(page.items.into_iter().map(|item| Hit::new(item, None)));
    Ok(respond(&paging, &hits, page.total, false))
}

async fn topics(cx: Context, Query(query): Query<SearchQuery>, paging: Paging) -> Result {
    Error::require(authorize_browsing(&cx.viewer, Category::Repository))?;
    let terms = parse(&query.q)?;
    let unsupported = terms
        .iter()
        .find(|term| term.is_negated || term.qualifier.is_some());
    if let Some(term) = unsupported.or(terms.get(1)) {
        return Err(term.unsupported());
    }
    let text = terms.first().map_or("", |term| &term.value);
    let page = cx
        .state
        .forge
        .repositories
        .search_topics(&cx.viewer, text, paging.slice())
        .await?;
    let hits = page.items.iter().map(|topic| {
        let mut item = json!({
            "name": topic.name, "repository_count": topic.repositories, "featured": false, "curated": false,
            "created_at": Time::from(topic.created), "updated_at": Time::from(topic.updated),
        });
        for field in ["display_name", "short_description", "description", "created_by", "released"] {
            item[field] = json!(null);
        }
        Hit::new(item, None)
    });
    Ok(respond(&paging, &Vec::from_iter(hits), page.total, false))
}

/// Returns the repositories that a query names, whose code the viewer may read, and its other terms.
#[boxed::future]
async fn split_scope(cx: &Context, query: &str) -> Result<(Vec<Repository>, Vec<Term>)> {
    Error::require(authorize_browsing(&cx.viewer, Category::Repository))?;
    let (named, others): (Vec<_>, Vec<_>) = parse(query)?.into_iter().partition(is_repository_term);
    if !(1..=MAX_SEARCHED_REPOSITORIES).contains(&named.len()) {
        let message = format!(
            "name from 1 to {MAX_SEARCHED_REPOSITORIES} repositories with `repo:OWNER/NAME`"
        );
        return Err(Error::invalid("Search", "q", message));
    }
    Ok((find_named(cx, named).await?, others))
}

fn is_repository_term(term: &Term) -> bool {
    !term.is_negated && term.qualifier.as_deref() == Some("repo")
}

/// Returns the repositories that `repo:` qualifiers name. The viewer must be able to read their code.
#[boxed::future]
async fn find_named(cx: &Context, named: Vec<Term>) -> Result<Vec<Repository>> {
    Error::require(authorize_browsing(&cx.viewer, Category::Repository))?;
    let mut repositories = Vec::new();
    for term in named {
        let (owner, name) = term
            .value
            .split_once('/')
            .ok_or_else(|| term.unsupported())?;
        let found = cx
            .state
            .forge
            .repositories
            .find_as(&cx.viewer, owner, name)
            .await?;
        if authorize(&cx.viewer, Action::Read, found.as_ref()) != Access::Granted {
            return Err(Error::invalid(
                "Search",
                "q",
                "a named repository does not exist, or you may not read its code",
            ));
        }
        let new = found.filter(|found| !repositories.contains(found));
        repositories.extend(new);
    }
    Ok(repositories)
}
