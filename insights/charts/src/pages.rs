//! The "Insights" tabs.

use std::sync::Arc;

use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{AnyUnit, Anyone, Org, Read, Repo};
use frontend_core::routing::get;
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::components::{Alert, Button, Heading, Link, tabs};
use frontend_ui::format::number;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use crate::limits::MAX_REPOSITORIES;
use crate::period::{Interval, PeriodQuery};
use crate::report::Report;
use crate::{InsightsModule, api, charts};

const PERIODS: [(&str, &str); 4] = [
    ("7", "7 days"),
    ("30", "30 days"),
    ("91", "13 weeks"),
    ("364", "52 weeks"),
];

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/{owner}/{repo}/insights", get(of_repository))
        .route("/{owner}/{repo}/insights.json", get(api::of_repository))
        .route("/org/{org}/insights", get(of_organization))
        .route("/org/{org}/insights.json", get(api::of_organization))
}

pub(crate) fn navigation() -> Vec<NavigationEntry> {
    let tab = |area, path| {
        NavigationEntry::new(area, "Insights", path)
            .icon(icons::LuChartLine)
            .order(68)
    };
    vec![
        tab(NavigationArea::Repository, "/insights"),
        tab(NavigationArea::Owner, "/org/{owner}/insights").visible_if(|it| it.is_organization()),
    ]
}

async fn of_repository(
    Extension(module): Extension<InsightsModule>,
    visitor: Visitor,
    repo: Repo<Read, AnyUnit>,
    Query(query): Query<PeriodQuery>,
) -> Result<Response, ApiError> {
    let report = module.of_repository(&visitor.viewer, &repo, &query).await?;
    let path = format!("/{}/insights", repo.full_name());
    let content = render(&visitor, Heading::page("Insights"), &path, &report);
    let title = &format!("Insights · {}", repo.full_name());
    Ok(Page { title, content }
        .in_repository(&visitor, &repo)
        .await
        .into_response())
}

async fn of_organization(
    Extension(module): Extension<InsightsModule>,
    visitor: Visitor,
    org: Org<Anyone>,
    Query(query): Query<PeriodQuery>,
) -> Result<Response, ApiError> {
    let report = module
        .of_organization(&visitor.viewer, &org, &query)
        .await?;
    let path = format!("/org/{}/insights", org.owner.name);
    // The frame of an owner has its own `h1`.
    let content = render(&visitor, Heading::section("Insights"), &path, &report);
    let title = &format!("Insights · {}", org.owner.name);
    Ok(Page { title, content }
        .in_owner(&visitor, &org.owner)
        .await
        .into_response())
}

fn render(visitor: &Visitor, heading: Heading, path: &str, report: &Report) -> Markup {
    let days = visitor
        .query("days")
        .and_then(|days| days.parse::<u64>().ok());
    let days = days.map_or_else(|| "30".to_owned(), |days| days.to_string());
    let periods = PERIODS.map(|(value, label)| {
        Link::new(label, format!("{path}?days={value}")).current(value == days)
    });
    let interval = match report.interval {
        Interval::Day => "day",
        Interval::Week => "week",
    };
    let json = format!("{path}.json?days={days}&interval={interval}");
    let heading = heading
        .description(format!(
            "From {} to {}, by {interval} in UTC.",
            report.since, report.until
        ))
        .action(Button::link("Export JSON", json).icon(icons::LuDownload));
    let code = report.code.as_ref();
    html! { div.insights {
        (heading)
        (tabs("Period", periods))
        @if report.truncated {
            (Alert::warning(format!("Only the {} repositories with the latest pushes count.", number(MAX_REPOSITORIES))))
        }
        @if code.is_some_and(|it| it.pending) {
            (Alert::info("The latest commits are still being counted. Reload the page later to include them."))
        }
        @if code.is_some_and(|it| it.partial) {
            (Alert::warning("Commits or complexity are incomplete: a repository has too many commits or source files."))
        }
        (charts::render(report))
    } }
}
