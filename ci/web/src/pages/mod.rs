//! The pages below a repository's Actions tab.
//!
//! The script keeps a page current by requesting it again with the header `X-Known-State`, and
//! replacing the content of the elements that have `data-live`.

mod badge;
mod deployments;
mod forms;
mod frame;
mod graph;
mod job;
mod line;
mod list;
mod log;
mod run;

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use domain::accounts::Owner;
use frontend_core::AppState;
use frontend_core::request::encode_path;
use frontend_core::routing::{get, post};
use frontend_ui::error::PageError;
use frontend_ui::redirect::{Redirect, redirect};
use http::{StatusCode, header};
use maud::{Markup, Render, html};
use runtime::Timestamp;

use crate::context::Context;

type Reply = Result<Response, PageError>;

const NO_STORE: [(header::HeaderName, &str); 1] = [(header::CACHE_CONTROL, "private, no-store")];

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let path = |rest: &str| format!("/{{owner}}/{{repo}}/actions{rest}");
    Router::new()
        .route("/{owner}/{repo}/deployments", get(deployments::show))
        .route(&path(""), get(list::show))
        .route(
            &path("/runs/{run}"),
            get(run::show).merge(post(forms::change)),
        )
        .route(&path("/runs/{run}/attempts/{attempt}"), get(run::show))
        .route(&path("/runs/{run}/review"), post(forms::review))
        .route(&path("/runs/{run}/jobs/{job}"), get(job::show))
        .route(&path("/runs/{run}/jobs/{job}/logs"), get(log::download))
        .route(&path("/runs/{run}/jobs/{job}/logs/rows"), get(log::rows))
        .route(&path("/runs/{run}/jobs/{job}/logs/wait"), get(log::wait))
        .route(&path("/workflows/{file}/badge.svg"), get(badge::show))
        .route(&path("/workflows/{file}"), get(workflow_runs))
}

/// `GET /{owner}/{repo}/actions/workflows/{file}`: GitHub's address of a workflow's runs.
async fn workflow_runs(
    context: Context,
    Path((_, _, file)): Path<(String, String, String)>,
) -> Redirect {
    redirect(format!(
        "{}?workflow={}",
        context.link("actions"),
        encode_path(&file)
    ))
}

/// Returns a short text that changes with the value.
fn fingerprint(value: impl Hash) -> String {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    format!("{:x}", hasher.finish())
}

/// The state of a page, which renders as the element from which the script reads it.
struct Live {
    fingerprint: String,
    /// Whether the page can still change by itself.
    is_active: bool,
}

impl Live {
    /// Returns the response for a script that already has this state.
    fn unchanged(&self, context: &Context) -> Option<Response> {
        let is_known = context
            .known
            .as_ref()
            .is_some_and(|it| *it == self.fingerprint);
        is_known.then(|| (StatusCode::NO_CONTENT, NO_STORE).into_response())
    }
}

impl Render for Live {
    fn render(&self) -> Markup {
        html! { div #ci-live hidden data-state=(self.fingerprint) data-active=(self.is_active) {} }
    }
}

/// The time that something took, or has taken so far. The script keeps the latter counting.
#[derive(Clone, Copy)]
struct Elapsed {
    seconds: Option<u64>,
    is_running: bool,
}

impl Elapsed {
    fn new(now: Timestamp, started: Option<Timestamp>, completed: Option<Timestamp>) -> Self {
        Self {
            seconds: started.map(|started| completed.unwrap_or(now).since(started).as_secs()),
            is_running: completed.is_none(),
        }
    }

    fn counter(self) -> Option<u64> {
        self.seconds.filter(|_| self.is_running)
    }

    fn text(self) -> String {
        match self.seconds {
            None => String::new(),
            Some(seconds @ ..60) => format!("{seconds}s"),
            Some(seconds @ ..3600) => format!("{}m {}s", seconds / 60, seconds % 60),
            Some(seconds) => format!("{}h {}m", seconds / 3600, seconds / 60 % 60),
        }
    }
}

impl Render for Elapsed {
    fn render(&self) -> Markup {
        html! { span.ci-elapsed data-ci-seconds=[self.counter()] { (self.text()) } }
    }
}

/// Renders an account's name, as a link if it has a page.
fn account_link(account: &Owner) -> Markup {
    html! {
        @if account.is_active { a href={ "/" (account.name) } { (account.name) } } @else { (account.name) }
    }
}
