//! The settings pages for rulesets, branch rules, tag rules and pull requests.

mod branches;
mod form;
mod presets;
mod pulls;
mod rulesets;
mod tags;

use std::sync::Arc;

use axum::Router;
use axum::response::{IntoResponse, Response};
use domain::Unit;
use frontend_core::routing::{get, post};
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::components::{Button, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, Errors};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use crate::Rule;
use crate::scope::Scope;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    const REPOSITORY: &str = "/{owner}/{repo}/settings";
    rule_routes(REPOSITORY)
        .route(
            &format!("{REPOSITORY}/pulls"),
            get(pulls::show).merge(post(pulls::save)),
        )
        .merge(rule_routes("/org/{org}/settings"))
        .merge(rulesets::routes())
}

/// Returns the pages that repositories and organisations share.
fn rule_routes(settings: &str) -> Router<Arc<AppState>> {
    let path = |rest: &str| format!("{settings}/{rest}");
    Router::new()
        .route(&path("branches"), get(branches::list))
        .route(
            &path("branches/new"),
            get(branches::show).merge(post(branches::save)),
        )
        .route(
            &path("branches/{id}"),
            get(branches::show).merge(post(branches::save)),
        )
        .route(&path("branches/{id}/delete"), post(branches::delete))
        .route(&path("tags"), get(tags::show).merge(post(tags::save)))
        .route(&path("tags/{id}"), get(tags::show).merge(post(tags::save)))
        .route(&path("tags/{id}/delete"), post(tags::delete))
}

pub(crate) fn navigation() -> Vec<NavigationEntry> {
    let entry = |label, path, icon, order| {
        let entry = NavigationEntry::new(NavigationArea::RepositorySettings, label, path);
        entry.icon(icon).order(order)
    };
    let of_organization = |label, path, icon, order| {
        NavigationEntry::new(NavigationArea::OrganizationSettings, label, path)
            .icon(icon)
            .order(order)
    };
    let mut entries = vec![
        of_organization("Branch rules", "/settings/branches", icons::LuGitBranch, 33),
        of_organization("Tag rules", "/settings/tags", icons::LuTag, 34),
        entry("Branches", "/settings/branches", icons::LuGitBranch, 30),
        entry("Tags", "/settings/tags", icons::LuTag, 31),
        entry(
            "Pull requests",
            "/settings/pulls",
            icons::LuGitPullRequest,
            32,
        )
        .unit(Unit::Pulls),
    ];
    entries.extend(rulesets::navigation());
    entries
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

pub(crate) fn url(scope: &Scope, page: &str) -> String {
    match scope {
        Scope::Repository(repo) => format!("/{}/settings/{page}", repo.full_name()),
        Scope::Organization(org) => format!("/org/{}/settings/{page}", org.owner.name),
        Scope::Site => format!("/-/admin/{page}"),
    }
}

pub(crate) async fn render(
    visitor: &Visitor,
    scope: &Scope,
    (title, content): (&str, Markup),
    errors: &Errors,
) -> Result<Response, PageError> {
    let page = match scope {
        Scope::Repository(repo) => {
            let title = &format!("{title} · {}", repo.full_name());
            Page { title, content }
                .in_repository_settings(visitor, repo)
                .await?
        }
        Scope::Organization(org) => {
            let title = &format!("{title} · {}", org.owner.name);
            Page { title, content }.in_organization_settings(visitor, org)
        }
        Scope::Site => Page { title, content }.in_administration(visitor),
    };
    Ok((errors.status(), page).into_response())
}

fn owner_name(scope: &Scope) -> &str {
    scope.owner().map_or("the site", |it| it.name.as_str())
}

/// Renders the organisation's rules on a repository's page; nothing if there are none.
fn inherited_list<S>(scope: &Scope, rules: &[Rule<S>], summary: impl Fn(&S) -> String) -> Markup {
    let title = format!("Rules of {}", owner_name(scope));
    html! {
        @if !rules.is_empty() {
            (Heading::section(title.as_str()).description("They apply in addition to this repository's rules. Only the organisation's owners can change them."))
            div.card { ul.list {
                @for rule in rules {
                    li.row { div.grow { span.name.mono { (rule.pattern) } p { (summary(&rule.settings)) } } }
                }
            } }
        }
    }
}

/// Renders a rule as a row of the list at `list`.
fn row<S>(visitor: &Visitor, list: &str, rule: &Rule<S>, summary: &str) -> Markup {
    let (url, pattern) = (format!("{list}/{}", rule.id), &rule.pattern);
    let trigger = Button::plain("Delete").danger().small();
    let delete = Confirm::new(visitor, format!("{url}/delete"), "Delete rule")
        .message(html! { "What matches " code { (pattern) } " will no longer be protected by this rule." })
        .trigger(trigger.aria_label(format!("Delete the rule {pattern}")));
    html! {
        li.row {
            div.grow {
                a.name.mono href=(url) { (pattern) }
                @if let Some(selection) = &rule.selection { p.wrap { (selection.summary()) } }
                p { (summary) }
            }
            (Button::link("Edit", &url).small().aria_label(format!("Edit the rule {pattern}")))
            (delete)
        }
    }
}
