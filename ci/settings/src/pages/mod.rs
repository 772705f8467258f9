//! The settings pages, mounted once for each scope.

mod actions;
mod environments;
mod groups;
mod job_api;
mod policy;
mod rules;
mod runners;
mod storage;
mod usage;
mod variables;

use std::ops::Deref;
use std::sync::Arc;

use axum::Router;
use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use ci_engine::Error;
use ci_management::environment_path;
use domain::Unit;
use frontend_core::routing::extension;
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::components::{Button, Heading, Link, breadcrumbs, tabs};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::request::Parts;
use maud::{Markup, html};

use crate::context::{Context, Scope, ScopeKind};
use crate::limits::FORM_BYTES;

const SETTINGS_PATH: &str = "/settings/actions";
const USER_PATH: &str = "/user/settings/actions";
const SITE_PATH: &str = "/-/admin/actions";

type Routes = Router<Arc<AppState>>;
type PageResult = Result<Response, PageError>;
type LongForm<T> = CsrfForm<T, FORM_BYTES>;

pub(crate) fn routes() -> Routes {
    let common = || {
        policy::routes()
            .merge(variables::routes())
            .merge(runners::routes())
            .merge(actions::routes())
            .merge(rules::routes())
    };
    let environment = "/{owner}/{repo}/settings/actions/environments/{environment_name}";
    let scopes = [
        (
            ScopeKind::Site,
            SITE_PATH,
            usage::routes()
                .merge(runners::routes())
                .merge(groups::routes())
                .merge(actions::routes())
                .merge(rules::routes()),
        ),
        (
            ScopeKind::Account,
            "/-/admin/actions/owners/{name}",
            policy::routes(),
        ),
        (ScopeKind::User, USER_PATH, common().merge(groups::routes())),
        (
            ScopeKind::Organization,
            "/org/{org}/settings/actions",
            common().merge(groups::routes()),
        ),
        (
            ScopeKind::Repository,
            "/{owner}/{repo}/settings/actions",
            common()
                .merge(job_api::routes())
                .merge(environments::list_routes()),
        ),
        (
            ScopeKind::Environment,
            environment,
            environments::routes().merge(variables::routes()),
        ),
    ];
    scopes
        .into_iter()
        .fold(Routes::new(), |all, (kind, path, routes)| {
            all.nest(path, routes.layer(extension(kind)))
        })
}

pub(crate) fn navigation() -> Vec<NavigationEntry> {
    let entry = |area, path| {
        NavigationEntry::new(area, "Actions", path)
            .icon(icons::LuCirclePlay)
            .order(54)
    };
    vec![
        entry(NavigationArea::RepositorySettings, SETTINGS_PATH).unit(Unit::Actions),
        entry(NavigationArea::OrganizationSettings, SETTINGS_PATH),
        entry(NavigationArea::UserSettings, USER_PATH),
        entry(NavigationArea::Administration, SITE_PATH),
    ]
}

/// The [`Context`] of a page. A visitor who is not signed in is sent to the sign-in page.
struct PageContext {
    context: Context,
    visitor: Visitor,
}

impl FromRequestParts<Arc<AppState>> for PageContext {
    type Rejection = Response;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, Response> {
        CurrentUser::from_request_parts(parts, state).await?;
        let visitor = Visitor::from_request_parts(parts, state)
            .await
            .map_err(IntoResponse::into_response)?;
        let context = Context::from_request_parts(parts, state)
            .await
            .map_err(IntoResponse::into_response)?;
        Ok(Self { context, visitor })
    }
}

impl Deref for PageContext {
    type Target = Context;

    fn deref(&self) -> &Context {
        &self.context
    }
}

impl PageContext {
    /// Returns a path below the scope's first page.
    fn path(&self, rest: &str) -> String {
        let root = match (&self.scope, self.kind) {
            (Scope::Site, _) => SITE_PATH.to_owned(),
            (Scope::Owner(_), ScopeKind::User) => USER_PATH.to_owned(),
            (Scope::Owner(it), ScopeKind::Account) => {
                format!("{SITE_PATH}/owners/{}", it.owner.name)
            }
            (Scope::Owner(it), _) => format!("/org/{}{SETTINGS_PATH}", it.owner.name),
            (Scope::Repository(it), _) => format!("/{}{SETTINGS_PATH}", it.full_name()),
            (Scope::Environment(repository, it), _) => environment_path(repository, &it.name),
        };
        root + rest
    }

    fn form(&self, rest: &str, errors: &Errors) -> Form {
        Form::post(&self.visitor, self.path(rest)).errors(errors)
    }

    /// Returns the button that deletes the thing whose page is at `rest`.
    fn delete_button(&self, rest: &str, name: &str, consequence: &str) -> Confirm {
        Confirm::new(
            &self.visitor,
            self.path(&format!("{rest}/delete")),
            "Delete",
        )
        .title(format!("Delete “{name}”?"))
        .message(consequence)
        .trigger(
            Button::plain("Delete")
                .danger()
                .small()
                .aria_label(format!("Delete {name}")),
        )
    }

    /// Redirects after a change.
    fn done(&self, rest: &str, message: &str) -> PageResult {
        Ok(redirect(self.path(rest)).success(message).into_response())
    }

    fn header(&self) -> Markup {
        let (secrets, variables) = (("Secrets", "/secrets"), ("Variables", "/variables"));
        let (runners, groups) = (("Runners", "/runners"), ("Runner groups", "/runner-groups"));
        let (general, usage) = (("General", ""), ("Usage", "/usage"));
        let rules = ("Rules", "/rules");
        let (parent, title, entries) = match &self.scope {
            Scope::Site => (
                None,
                "Actions",
                vec![("Minutes", ""), rules, runners, groups, usage],
            ),
            Scope::Owner(it) if self.kind == ScopeKind::Account => (
                Some(Link::new("Actions", SITE_PATH)),
                &*it.owner.name,
                vec![],
            ),
            Scope::Owner(_) => (
                None,
                "Actions",
                vec![general, rules, secrets, variables, runners, groups, usage],
            ),
            Scope::Repository(_) => (
                None,
                "Actions",
                vec![
                    general,
                    rules,
                    secrets,
                    variables,
                    ("Environments", "/environments"),
                    runners,
                    usage,
                ],
            ),
            Scope::Environment(repository, it) => {
                let list = Link::new(
                    "Environments",
                    format!("/{}{SETTINGS_PATH}/environments", repository.full_name()),
                );
                (
                    Some(list),
                    &*it.name,
                    vec![
                        ("Rules", ""),
                        secrets,
                        variables,
                        ("Deployments", "/deployments"),
                    ],
                )
            }
        };
        let current = self
            .visitor
            .path()
            .split('/')
            .nth(self.path("").split('/').count())
            .unwrap_or_default();
        let is_current = |rest: &str| {
            rest.trim_start_matches('/') == current || (rest.is_empty() && current == "limits")
        };
        let links = entries
            .iter()
            .map(|(label, rest)| Link::new(*label, self.path(rest)).current(is_current(rest)));
        html! {
            @if let Some(parent) = parent { (breadcrumbs([parent, Link::new(title, "")])) }
            (Heading::page(html! { span.wrap { (title) } }))
            @if !entries.is_empty() { (tabs("Actions settings", links)) }
        }
    }

    /// Renders a page in the settings of the scope, with the status of its form's errors.
    async fn render(&self, title: &str, content: Markup, errors: &Errors) -> PageResult {
        let (page, visitor) = (
            Page {
                title,
                content: html! { (self.header()) (content) },
            },
            &self.visitor,
        );
        let response = match (&self.scope, self.kind) {
            (Scope::Site, _) | (_, ScopeKind::Account) => page.in_administration(visitor),
            (Scope::Owner(_), ScopeKind::User) => page.in_user_settings(visitor),
            (Scope::Owner(it), _) => page.in_organization_settings(visitor, it),
            (Scope::Repository(it) | Scope::Environment(it, _), _) => {
                page.in_repository_settings(visitor, it).await?
            }
        };
        Ok((errors.status(), response).into_response())
    }
}

/// Returns the lines of a text area that are not blank.
fn lines(text: &str) -> impl Iterator<Item = &str> {
    text.split(['\r', '\n'])
        .map(str::trim)
        .filter(|line| !line.is_empty())
}

/// Parses a field that is empty or a whole number. `noun` starts the error's message.
fn number(noun: &str, text: &str) -> Result<Option<i64>, Error> {
    let number = Some(text.trim())
        .filter(|text| !text.is_empty())
        .map(str::parse)
        .transpose();
    number.map_err(|_| Error::Invalid(format!("{noun} must be a whole number")))
}
