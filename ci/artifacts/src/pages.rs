//! The download and deletion of an artifact, and the page of a repository's caches.

use std::sync::Arc;

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Router};
use domain::{Action, Repository, Unit};
use frontend_core::AppState;
use frontend_core::permission::{Actions, Downloadable, Read, Repo, Write};
use frontend_core::routing::{get, post};
use frontend_ui::components::{
    Button, EmptyState, Heading, Link, Pager, breadcrumbs, relative_time, search_form,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm};
use frontend_ui::format::{byte_size, plural};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect, redirect_back};
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::request::Parts;
use maud::{Markup, html};
use platform_db::sql;

use crate::Artifacts;
use crate::archive::{Archive, Kind, Result, finished, without_nul};
use crate::caches::key_starts_with;
use crate::limits::{CACHE_RETENTION, DAY};

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let path = |rest: &str| format!("/{{owner}}/{{repo}}/actions/{rest}");
    Router::new()
        .route(&path("artifacts/{id}"), get(download))
        .route(&path("artifacts/{id}/delete"), post(delete_artifact))
        .route(&path("caches"), get(caches))
        .route(&path("caches/{id}/delete"), post(delete_cache))
}

async fn download(
    repo: Downloadable<Actions>,
    Extension(store): Extension<Artifacts>,
    Path((_, _, id)): Path<(String, String, i64)>,
    request: Parts,
) -> Result<Response> {
    let artifact = store.get(repo.key, Kind::Artifact, id).await?;
    store.serve(&artifact, &request).await
}

async fn delete_artifact(
    _: CurrentUser,
    repo: Repo<Write, Actions>,
    Extension(store): Extension<Artifacts>,
    Path((_, _, id)): Path<(String, String, i64)>,
    _: CsrfForm,
) -> Result<Redirect> {
    let artifact = store.get(repo.key, Kind::Artifact, id).await?;
    let run = format!("/{}/actions/runs/{}", repo.full_name(), artifact.run_id);
    store.delete(&[artifact]).await?;
    Ok(redirect(run).success("The artifact was deleted."))
}

async fn delete_cache(
    _: CurrentUser,
    repo: Repo<Write, Actions>,
    visitor: Visitor,
    Extension(store): Extension<Artifacts>,
    Path((_, _, id)): Path<(String, String, i64)>,
    _: CsrfForm,
) -> Result<Redirect> {
    let cache = store.get(repo.key, Kind::Cache, id).await?;
    store.delete(&[cache]).await?;
    let list = format!("/{}/actions/caches", repo.full_name());
    Ok(redirect_back(&visitor, list).success("The cache was deleted."))
}

async fn caches(
    repo: Repo<Read, Actions>,
    visitor: Visitor,
    Extension(store): Extension<Artifacts>,
) -> Result<Response, PageError> {
    let (pager, prefix) = (Pager::new(&visitor), visitor.query("q").unwrap_or_default());
    let query = finished(repo.key, Kind::Cache)
        .push(key_starts_with(&without_nul(prefix.trim())))
        .push(sql!("ORDER BY expires DESC, id"))
        .build();
    let page = store.db.fetch_page::<Archive>(query, pager.slice()).await?;
    let (count, bytes) = store.cache_usage(repo.key).await?;
    let actions = format!("/{}/actions", repo.full_name());
    let description = format!(
        "{}, {} of {}. A cache is removed after {} days without use, and the least recently used go first when space runs out.",
        plural(count, "cache", "caches"),
        byte_size(bytes),
        byte_size(store.max_size(Kind::Cache)),
        CACHE_RETENTION.as_secs() / DAY.as_secs()
    );
    let content = html! {
        (breadcrumbs([Link::new("Actions", &actions), Link::new("Caches", visitor.path())]))
        (Heading::page("Caches").description(description))
        @if count == 0 {
            (EmptyState::new(icons::LuDatabase, "No caches", html! {
                "Add a step with " code { "uses: actions/cache@v5" } " to a workflow to keep dependencies between runs."
            }))
        } @else {
            div.tools { (search_form(&visitor, "Start of a key")) }
            @if page.items.is_empty() {
                (EmptyState::new(icons::LuSearch, "No matching caches", "Try a shorter start of the key."))
            } @else {
                div.card { ul.list { @for cache in &page.items { (row(&visitor, &repo, cache)) } } }
            }
            (pager.links(page.total))
        }
    };
    Page {
        title: "Caches",
        content,
    }
    .in_repository(&visitor, &repo)
    .await
}

fn row(visitor: &Visitor, repository: &Repository, cache: &Archive) -> Markup {
    let action = format!(
        "/{}/actions/caches/{}/delete",
        repository.full_name(),
        cache.id
    );
    let delete = Confirm::new(visitor, action, "Delete cache")
        .message(html! { "The next job that needs " span.mono.wrap { (cache.name) } " will run without it." })
        .trigger(Button::plain("Delete").small().aria_label(format!("Delete {}", cache.name)));
    html! {
        li.entry {
            div.grow {
                div.mono.wrap { (cache.name) }
                div.meta {
                    span.wrap { (cache.scope.strip_prefix("refs/heads/").unwrap_or(&cache.scope)) }
                    span { (byte_size(cache.size)) }
                    span { "saved " (relative_time(visitor, cache.created)) }
                    span { "used " (relative_time(visitor, cache.last_used())) }
                }
            }
            @if repository.allows(&visitor.viewer, Action::Write, Unit::Actions) { (delete) }
        }
    }
}
