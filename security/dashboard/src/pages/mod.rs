//! The routes and frames of the pages.

mod finding;
mod list;
mod overview;
mod secret_rules;
mod settings;

use std::sync::Arc;

use axum::Router;
use axum::response::{IntoResponse, Response};
use domain::permissions::Audience;
use domain::{Action, Unit};
use frontend_core::routing::{get, post};
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::components::Heading;
use frontend_ui::form::Errors;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use review_findings::may_read;
use review_findings_ui::{frame, sections};

use crate::context::Context;
use crate::report;

/// The path of the settings, below a repository, an organisation or `/user`.
const SETTINGS_PATH: &str = "/settings/security_analysis";
const USER_SETTINGS_PATH: &str = "/user/settings/security_analysis";

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let shared = Router::new()
        .route("/", get(overview::show))
        .route("/findings", get(list::show))
        .route("/report.csv", get(report::export));
    let of_repository = (shared.clone())
        .route("/findings", post(list::dismiss))
        .route("/scan", post(overview::scan))
        .route("/unchecked/accept", post(overview::accept_unchecked))
        .route("/findings/{id}", get(finding::show))
        .route("/findings/{id}/dismiss", post(finding::dismiss))
        .route("/findings/{id}/update", post(crate::update::submit))
        .route("/findings/{id}/reopen", post(finding::reopen));
    let mut routes = Router::new()
        .nest("/{owner}/{repo}/security", of_repository)
        .nest("/{owner}/-/security", shared);
    for root in ["/{owner}/{repo}", "/org/{org}", "/user"] {
        let methods = get(settings::show).merge(post(settings::save));
        routes = routes.route(&format!("{root}{SETTINGS_PATH}"), methods);
    }
    routes
}

pub(crate) fn navigation() -> Vec<NavigationEntry> {
    let tab = |area, path| NavigationEntry::new(area, "Security", path).order(65);
    let settings = |area, path| NavigationEntry::new(area, "Code security", path).order(55);
    let entries = [
        tab(NavigationArea::Repository, "/security")
            .visible_if(|it| it.repository.is_some_and(|repo| may_read(it.viewer, repo))),
        tab(NavigationArea::Owner, "/-/security").audience(Audience::Members),
        settings(NavigationArea::RepositorySettings, SETTINGS_PATH).unit(Unit::Code),
        settings(NavigationArea::OrganizationSettings, SETTINGS_PATH),
        settings(NavigationArea::UserSettings, USER_SETTINGS_PATH),
    ];
    entries.map(|it| it.icon(icons::LuShieldCheck)).into()
}

fn commit_link(repository: &str, commit: &str) -> Markup {
    html! { a.mono href={ "/" (repository) "/commit/" (commit) } { (commit.get(..10).unwrap_or(commit)) } }
}

impl Context {
    /// Returns a path below the "Security" tab.
    fn path(&self, rest: &str) -> String {
        let name = self.repository.as_ref().map_or("-", |it| &it.name);
        format!("/{}/{name}/security{rest}", self.namespace.owner.name)
    }

    pub(crate) fn allows(&self, action: Action) -> bool {
        let repository = self.repository.as_ref();
        repository.is_some_and(|it| it.allows(&self.viewer, action, Unit::Code))
    }

    /// Creates the title of a page. The frame of an owner has its own `h1`.
    fn heading(&self, title: &str) -> Heading {
        match self.repository {
            Some(_) => Heading::page(title),
            None => Heading::section(title),
        }
    }

    /// Renders a page of the "Security" tab, with the status of its form's errors.
    async fn render(&self, visitor: &Visitor, page: Page<'_>, errors: &Errors) -> Response {
        let Page { title, content } = page;
        let response = match &self.repository {
            Some(repository) => frame(visitor, repository, title, content).await,
            None => {
                let content = html! { (sections(visitor, &self.path(""), 2)) (content) };
                Page { title, content }
                    .in_owner(visitor, &self.namespace.owner)
                    .await
            }
        };
        response.map(|it| (errors.status(), it)).into_response()
    }
}
