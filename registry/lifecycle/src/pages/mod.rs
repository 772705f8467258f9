//! The pages at `/{owner}/-/package-rules`: rules, signing keys, bundles, promotion and builds.

mod builds;
mod bundles;
mod keys;
mod overview;
mod promotion;
mod replication;
mod retention;
mod rule;

use std::sync::Arc;

use axum::response::Response;
use axum::{Extension, Router};
use domain::accounts::Owner;
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Tone, badge, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::Field;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use registry_core::PackageKey;
use serde::Deserialize;

use self::rule::Values;
use crate::limits::MAX_TEXT_BYTES;
use crate::module::Lifecycle;
use crate::replication::Replication;
use crate::retention::Retention;
use crate::rules::{Access, Rule, Settings};
use crate::selection::CONTAINER;

type Service = Extension<Arc<Lifecycle>>;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/{owner}/-/package-rules", get(overview::show))
        .route(
            "/{owner}/-/package-rules/export",
            get(bundles::export_packages),
        )
        .route(
            "/{owner}/-/package-rules/export-caches",
            post(bundles::export_caches),
        )
        .route("/{owner}/-/package-rules/import", post(bundles::import))
        .route("/{owner}/-/package-rules/keys", post(keys::submit))
        .route(
            "/{owner}/-/package-rules/promote",
            get(promotion::show).merge(post(promotion::submit)),
        )
        .route(
            "/{owner}/-/package-rules/builds",
            get(builds::show).merge(post(builds::delete)),
        )
        .route(
            "/{owner}/-/package-rules/retention/{id}",
            get(rule::show::<Retention>).merge(post(rule::submit::<Retention>)),
        )
        .route(
            "/{owner}/-/package-rules/replication/{id}",
            get(rule::show::<Replication>).merge(post(rule::submit::<Replication>)),
        )
}

/// The version that a page is about. See [`registry_core::pages::action_path`].
#[derive(Deserialize)]
struct VersionQuery {
    #[serde(rename = "type")]
    package_type: String,
    name: String,
    version: String,
}

impl VersionQuery {
    fn key(&self, owner: String) -> PackageKey {
        PackageKey {
            owner,
            package_type: self.package_type.clone(),
            name: self.name.clone(),
        }
    }
}

fn overview_path(access: &Access) -> String {
    format!("/{}/-/package-rules", access.owner().name)
}

/// Renders a page in the owner's frame, under the tab of the packages.
async fn frame(page: Page<'_>, visitor: &Visitor, owner: &Owner) -> Result<Response, PageError> {
    let visitor = visitor.under_tab(format!("/{}/-/packages", owner.name));
    page.in_owner(&visitor, owner).await
}

/// Returns the fields that choose packages.
fn selection_fields(service: &Lifecycle, values: &Values) -> [Field; 2] {
    let formats = service
        .server
        .formats
        .iter()
        .map(|it| (it.name(), it.title()));
    let types = [("", "All types"), (CONTAINER, "Container images")];
    let types = Field::select("type", "Package type", types.into_iter().chain(formats));
    let hint =
        "Patterns separated by spaces, in which * matches any text. Empty means all packages.";
    [
        types.value(values.get("type")),
        values.text("name", "Package names").hint(hint),
    ]
}

impl Values {
    fn text(&self, name: &str, label: &str) -> Field {
        Field::text(name, label)
            .value(self.get(name))
            .max_length(MAX_TEXT_BYTES)
    }

    fn checkbox(&self, name: &str, label: &str) -> Field {
        Field::checkbox(name, label, self.get(name) == "true")
    }
}

/// Describes chosen packages, as in "npm packages named web-*".
fn describe_selection(package_type: &str, name: &str) -> String {
    let kind = match package_type {
        "" => "All packages".to_owned(),
        package_type => format!("All {package_type} packages"),
    };
    match name.trim() {
        "" => kind,
        name => format!("{kind} named {name}"),
    }
}

fn state_badge<S: Settings>(rule: &Rule<S>) -> Markup {
    html! {
        @if rule.settings.is_paused() { (badge(Tone::Neutral, "Paused")) }
        @else if rule.pause.is_some() { (badge(Tone::Warning, "Paused")) }
        @else if rule.status.failures > 0 { (badge(Tone::Danger, "Failing")) }
        @else if rule.status.cursor.is_some() { (badge(Tone::Info, "Running")) }
    }
}

fn last_error<S>(visitor: &Visitor, rule: &Rule<S>) -> Markup {
    html! {
        @if let Some(pause) = rule.pause {
            div.small.wrap { strong { "Not running: " } (pause.refusal("rule")) "." }
        }
        @if let Some((time, message)) = &rule.status.last_error {
            div.small.wrap { strong { "Last error " (relative_time(visitor, *time)) ": " } (message) }
        }
    }
}
