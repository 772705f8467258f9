//! The settings pages for branch rules, tag rules and pull requests.

mod branches;
mod form;
mod pulls;
mod tags;

use std::sync::Arc;

use axum::Router;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use domain::{Repository, Unit};
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::components::Button;
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, Errors};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use crate::Rule;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let path = |rest: &str| format!("/{{owner}}/{{repo}}/settings/{rest}");
    Router::new()
        .route(&path("branches"), get(branches::list))
        .route(
            &path("branches/new"),
            get(branches::show).post(branches::save),
        )
        .route(
            &path("branches/{id}"),
            get(branches::show).post(branches::save),
        )
        .route(&path("branches/{id}/raise"), post(branches::raise))
        .route(&path("branches/{id}/delete"), post(branches::delete))
        .route(&path("tags"), get(tags::show).post(tags::save))
        .route(&path("tags/{id}"), get(tags::show).post(tags::save))
        .route(&path("tags/{id}/delete"), post(tags::delete))
        .route(&path("pulls"), get(pulls::show).post(pulls::save))
}

pub(crate) fn navigation() -> Vec<NavigationEntry> {
    let entry = |label, path, icon, order| {
        let entry = NavigationEntry::new(NavigationArea::RepositorySettings, label, path);
        entry.icon(icon).order(order)
    };
    vec![
        entry("Branches", "/settings/branches", icons::LuGitBranch, 30),
        entry("Tags", "/settings/tags", icons::LuTag, 31),
        entry(
            "Pull requests",
            "/settings/pulls",
            icons::LuGitPullRequest,
            32,
        )
        .unit(Unit::Pulls),
    ]
}

/// The rule that a path names; none on the page for a new one.
#[derive(serde::Deserialize)]
struct RulePath {
    id: Option<i64>,
}

impl RulePath {
    fn find<'a, S>(&self, rules: &'a [Rule<S>]) -> Result<Option<&'a Rule<S>>, PageError> {
        let found = self
            .id
            .map(|id| crate::edit::by_id(rules, crate::RuleId(id)));
        Ok(found.transpose()?)
    }
}

fn url(repo: &Repository, page: &str) -> String {
    format!("/{}/settings/{page}", repo.full_name())
}

async fn render(
    visitor: &Visitor,
    repo: &Repository,
    (title, content): (&str, Markup),
    errors: &Errors,
) -> Result<Response, PageError> {
    let title = &format!("{title} · {}", repo.full_name());
    let page = Page { title, content }.in_repository_settings(visitor, repo);
    Ok((errors.status(), page.await?).into_response())
}

/// Renders a rule as a row of the list at `list`.
fn row<S>(visitor: &Visitor, list: &str, rule: &Rule<S>, summary: &str, tools: &Markup) -> Markup {
    let (url, pattern) = (format!("{list}/{}", rule.id), &rule.pattern);
    let trigger = Button::plain("Delete").danger().small();
    let delete = Confirm::new(visitor, format!("{url}/delete"), "Delete rule")
        .message(html! { "What matches " code { (pattern) } " will no longer be protected by this rule." })
        .trigger(trigger.aria_label(format!("Delete the rule {pattern}")));
    html! {
        li.row {
            div.grow { a.name.mono href=(url) { (pattern) } p { (summary) } }
            (tools)
            (Button::link("Edit", &url).small().aria_label(format!("Edit the rule {pattern}")))
            (delete)
        }
    }
}
