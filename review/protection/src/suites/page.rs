//! The page "Rule insights" of a repository, an organisation and the site.

use std::sync::Arc;

use axum::Router;
use axum::response::Response;
use frontend_core::api::Query;
use frontend_core::routing::get;
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::components::{Button, EmptyState, Heading, Pager, Tone, badge, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{Errors, Field};
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::visitor::{AdminUser, CurrentUser, Visitor};
use maud::{Markup, html};

use super::limits::RETENTION;
use super::list::Period;
use super::{RuleOutcome, RuleSuite, RuleSuites, SuiteFilter};
use crate::edit::Editor;
use crate::pages::{render, url};
use crate::{RuleResult, RulesetSource};

const TITLE: &str = "Rule insights";
const SITE_PATH: &str = "/-/admin/rule-insights";

pub(crate) fn page_routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/{owner}/{repo}/settings/rule-insights", get(show))
        .route("/org/{org}/settings/rule-insights", get(show))
        .route(SITE_PATH, get(show_site))
}

pub(crate) fn navigation() -> [NavigationEntry; 3] {
    let entries = [
        (
            NavigationArea::RepositorySettings,
            "/settings/rule-insights",
            32,
        ),
        (
            NavigationArea::OrganizationSettings,
            "/settings/rule-insights",
            35,
        ),
        (NavigationArea::Administration, SITE_PATH, 35),
    ];
    entries.map(|(area, path, order)| {
        NavigationEntry::new(area, TITLE, path)
            .icon(icons::LuListChecks)
            .order(order)
    })
}

/// `GET /{owner}/{repo}/settings/rule-insights` and `/org/{org}/settings/rule-insights`
async fn show(
    visitor: Visitor,
    _: CurrentUser,
    suites: RuleSuites,
    Query(filter): Query<SuiteFilter>,
) -> Result<Response, PageError> {
    list(&visitor, &suites, filter).await
}

/// `GET /-/admin/rule-insights`
async fn show_site(
    visitor: Visitor,
    _: AdminUser,
    suites: RuleSuites,
    Query(filter): Query<SuiteFilter>,
) -> Result<Response, PageError> {
    list(&visitor, &suites, filter).await
}

#[boxed::future]
async fn list(
    visitor: &Visitor,
    suites: &RuleSuites,
    mut filter: SuiteFilter,
) -> Result<Response, PageError> {
    filter.time_period = filter.time_period.or(Some(Period::Month));
    let (editor, pager) = (&suites.0, Pager::new(visitor));
    let (found, has_more) = suites.list(&filter, pager.slice()).await?;
    let inherited = editor.inherited().await?;
    let mut rulesets = vec![(String::new(), "Any".to_owned())];
    rulesets.extend(
        editor
            .rules
            .all()
            .chain(inherited.all())
            .map(|it| (it.id.to_string(), it.name.clone())),
    );
    let days = RETENTION.as_secs() / (24 * 3600);
    let description =
        format!("What the rules said about the pushes and merges of the last {days} days.");
    let has_repositories = editor.scope.repository().is_none();
    let content = html! {
        (Heading::page(TITLE).description(description))
        (filter_form(visitor, editor, rulesets))
        @if found.is_empty() {
            (EmptyState::new(icons::LuListChecks, "No evaluations found", "Try fewer filters. A push to a ref that a rule covers appears here within seconds."))
        } @else {
            div.card { ul.list { @for suite in &found { (row(visitor, suite, has_repositories)) } } }
        }
        (pager.steps(has_more))
    };
    render(visitor, &editor.scope, (TITLE, content), &Errors::new()).await
}

fn filter_form(visitor: &Visitor, editor: &Editor, rulesets: Vec<(String, String)>) -> Markup {
    let given = |name: &str| visitor.query(name).unwrap_or_default();
    let text = |name: &str, label: &str| Field::text(name, label).value(given(name));
    let select = |name: &str, label: &str, choices: &[(&str, &str)]| {
        Field::select(name, label, choices.iter().copied()).value(given(name))
    };
    let results = [
        ("", "Any"),
        ("pass", "Passed"),
        ("fail", "Failed"),
        ("bypass", "Bypassed"),
    ];
    let modes = [("", "Any"), ("active", "Active"), ("evaluate", "Evaluate")];
    let periods = [
        ("", "Last month"),
        ("week", "Last week"),
        ("day", "Last day"),
        ("hour", "Last hour"),
    ];
    html! {
        div.card {
            form.inside.rule-filters method="get" aria-label="Filters" {
                @if editor.scope.repository().is_none() { (text("repository_name", "Repository")) }
                (text("ref", "Branch or tag"))
                (text("actor_name", "Person"))
                (Field::select("ruleset", "Ruleset", rulesets).value(given("ruleset")))
                (select("evaluate_status", "Enforcement", &modes))
                (select("rule_suite_result", "Result", &results))
                (select("time_period", "Period", &periods))
                div.row { (Button::submit("Apply").primary()) (Button::link("Clear", url(&editor.scope, "rule-insights"))) }
            }
        }
    }
}

/// Renders the result of rules that were enforced, or only tried.
pub(super) fn result_badge(result: RuleResult, is_enforced: bool) -> Markup {
    match (result, is_enforced) {
        (RuleResult::Pass, true) => badge(Tone::Success, "Passed"),
        (RuleResult::Pass, false) => badge(Tone::Neutral, "Would pass"),
        (RuleResult::Bypass, true) => badge(Tone::Warning, "Bypassed"),
        (RuleResult::Bypass, false) => badge(Tone::Info, "Would be bypassed"),
        (RuleResult::Fail, true) => badge(Tone::Danger, "Failed"),
        (RuleResult::Fail, false) => badge(Tone::Warning, "Would fail"),
    }
}

/// Describes a ref update by its two object ids, which are zeros if the ref does not exist.
pub(super) fn describe_update(before: &str, after: &str) -> String {
    let is_absent = |id: &str| id.bytes().all(|it| it == b'0');
    match (is_absent(before), is_absent(after)) {
        (_, true) => "deletion".to_owned(),
        (true, false) => format!("creation at {after:.10}"),
        (false, false) => format!("{before:.10} to {after:.10}"),
    }
}

fn row(visitor: &Visitor, suite: &RuleSuite, has_repository: bool) -> Markup {
    let repository = format!("{}/{}", suite.owner_name, suite.repository_name);
    let (passed, violated): (Vec<&RuleOutcome>, Vec<&RuleOutcome>) = suite
        .outcomes
        .iter()
        .partition(|it| it.result == RuleResult::Pass);
    let actor = match (&suite.actor_name, suite.actor_id) {
        (Some(name), _) => name.as_str(),
        (None, Some(_)) => "a deleted account",
        (None, None) => "a deploy key",
    };
    html! {
        li.rule-suite {
            div.row {
                span.name.mono.wrap.grow { (suite.ref_name) }
                (result_badge(suite.result, true))
                @if let Some(result) = suite.evaluation_result.filter(|it| *it != suite.result) { (result_badge(result, false)) }
            }
            div.meta {
                @if has_repository { a href={ "/" (repository) } { (repository) } }
                @if let Some(number) = suite.pull_number {
                    a href={ "/" (repository) "/pulls/" (number) } { "merge of #" (number) }
                }
                span { (describe_update(&suite.before_sha, &suite.after_sha)) }
                span { "by " (actor) }
                (relative_time(visitor, suite.created))
            }
            @if suite.omitted_count > 0 {
                p { "Not listed: " (plural(suite.omitted_count, "more ref", "more refs")) " of this push with the same result." }
            }
            @for it in &violated { (outcome(it)) }
            @if !passed.is_empty() {
                details {
                    summary { (plural(passed.len() as u64, "rule", "rules")) " passed" }
                    @for it in &passed { (outcome(it)) }
                }
            }
        }
    }
}

fn outcome(it: &RuleOutcome) -> Markup {
    let holder = match it.source {
        RulesetSource::Site => " (site)",
        RulesetSource::Organization(_) => " (organisation)",
        RulesetSource::Repository(_) => "",
    };
    html! {
        p.wrap {
            (result_badge(it.result, it.is_active())) " " code { (it.rule_type) } " of " strong { (it.name) } (holder)
            @if !it.details.is_empty() { ": " (it.details) }
        }
    }
}
