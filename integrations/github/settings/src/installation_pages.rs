//! The pages on which an owner gives an app access.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::response::IntoResponse;
use domain::Slice;
use domain::apps::{App, AppPermissions, Installation, InstallationFilter};
use domain::limits::INSTALLED_REPOSITORIES;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::path_parameters;
use frontend_ui::components::{Button, Heading, Pager, Tone, badge};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use github_core::AppOwner;
use http::request::Parts;
use maud::{Markup, html};
use serde::Deserialize;

use crate::app_pages::{Result, errors_of, render};

/// An app that an owner has installed or can install.
pub(crate) struct Target {
    pub(crate) owner: AppOwner,
    pub(crate) app: App,
    pub(crate) installation: Option<Installation>,
}

#[derive(Deserialize)]
pub(crate) struct AppName {
    app: String,
}

impl Target {
    async fn find(
        state: &AppState,
        owner: AppOwner,
        name: &str,
    ) -> Result<Option<Self>, domain::DbError> {
        let (apps, id) = (state.forge.apps(), owner.0.owner.id);
        let Some(app) = apps.by_slug(name.trim()).await? else {
            return Ok(None);
        };
        let installation = apps
            .installation(InstallationFilter::between(&app, id))
            .await?;
        Ok(
            (app.is_public || app.owner_id == id || installation.is_some()).then_some(Self {
                owner,
                app,
                installation,
            }),
        )
    }

    fn path(&self, rest: &str) -> String {
        self.owner
            .settings_path(&format!("installations/{}{rest}", self.app.slug))
    }
}

impl FromRequestParts<Arc<AppState>> for Target {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let owner = Box::pin(AppOwner::from_request_parts(parts, state)).await?;
        let AppName { app } = path_parameters(parts).await?;
        Self::find(state, owner, &app)
            .await?
            .ok_or_else(ApiError::not_found)
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct InstallForm {
    all: bool,
    repositories: String,
}

/// Returns the part of the overview that lists the installed apps.
pub(crate) async fn list(visitor: &Visitor, owner: &AppOwner) -> Result<Markup> {
    let (pager, path) = (Pager::new(visitor), owner.settings_path("installations"));
    let filter = InstallationFilter {
        owner: Some(owner.0.owner.id),
        ..InstallationFilter::default()
    };
    let page = visitor
        .state()
        .forge
        .apps()
        .installations(filter, pager.slice())
        .await?;
    Ok(html! {
        (Heading::section("Installed"))
        @if page.total > 0 {
            div.card { ul.list { @for row in &page.items {
                li {
                    a.name href={ (path) "/" (row.slug) } { (row.slug) } " "
                    @if row.permissions() != row.requested { (badge(Tone::Warning, "asks for more permissions")) }
                    @if row.suspended.is_some() { (badge(Tone::Neutral, "suspended")) }
                    div.meta { span { "It acts as " (row.login) " in " (if row.all_repositories { "all" } else { "chosen" }) " repositories." } }
                }
            } } }
        }
        (pager.links(page.total))
        (Form::post(visitor, &path).field(Field::text("app", "Name of an app to install").required()).button(Button::submit("Continue")))
    })
}

pub(crate) async fn find(
    visitor: Visitor,
    owner: AppOwner,
    CsrfForm(name): CsrfForm<AppName>,
) -> Result<Redirect> {
    let missing = redirect(owner.settings_path("apps"))
        .error("There is no app with this name that you can install.");
    Ok(Target::find(visitor.state(), owner, &name.app)
        .await?
        .map_or(missing, |it| redirect(it.path(""))))
}

async fn page(visitor: &Visitor, target: &Target, input: &InstallForm, errors: &Errors) -> Result {
    let (app, is_installed) = (&target.app, target.installation.is_some());
    let maker = visitor
        .state()
        .forge
        .apps()
        .owners(&[app.owner_id])
        .await?
        .pop()
        .map(|it| it.name)
        .unwrap_or_default();
    let (title, levels) = (&format!("Access of {}", app.slug), app.permissions.levels());
    let accepted = target
        .installation
        .as_ref()
        .map(|it| it.permissions().levels());
    let form = Form::post(
        visitor,
        target.path(&format!("?shown={}", app.updated.millis())),
    )
    .edit_if(is_installed)
    .errors(errors)
    .field(Field::checkbox(
        "all",
        "All repositories, including future ones",
        input.all,
    ))
    .field(
        Field::textarea("repositories", "Or only these repositories")
            .value(&input.repositories)
            .rows(4)
            .hint("Write one name on each line."),
    )
    .submit(if is_installed {
        "Accept and save"
    } else {
        "Install"
    });
    let content = html! {
        (Heading::page(title).description(html! { "This app belongs to " strong { (maker) } ". " (app.description) }))
        div.card { ul.list { @for (permission, name, _) in AppPermissions::offered() { @if let Some(level) = levels.get(&name) {
            li {
                strong { (name) ": " (level) } " "
                @if accepted.as_ref().is_some_and(|it| it.get(&name) != Some(level)) { (badge(Tone::Warning, "new")) }
                div.meta { span { (permission.description()) } }
            }
        } } } }
        (form)
        @if is_installed {
            (Heading::section("Removal"))
            (Confirm::new(visitor, target.path("/delete"), "Uninstall").message("Its tokens stop working at once."))
        }
    };
    let visitor = visitor.under_tab(target.owner.settings_path("apps"));
    Ok(render(
        &visitor,
        &target.owner,
        Page { title, content },
        errors,
    ))
}

pub(crate) async fn show(visitor: Visitor, _: CurrentUser, target: Target) -> Result {
    let mut input = InstallForm::default();
    match &target.installation {
        Some(it) if !it.all_repositories => {
            let all = Slice {
                limit: INSTALLED_REPOSITORIES as u32,
                offset: 0,
            };
            let chosen = visitor
                .state()
                .forge
                .apps()
                .repositories(it, None, all)
                .await?
                .items;
            input.repositories = Vec::from_iter(chosen.into_iter().map(|it| it.1)).join("\n");
        }
        other => input.all = other.is_some(),
    }
    page(&visitor, &target, &input, &Errors::new()).await
}

pub(crate) async fn save(
    visitor: Visitor,
    target: Target,
    CsrfForm(input): CsrfForm<InstallForm>,
) -> Result {
    if visitor.query("shown").and_then(|it| it.parse().ok()) != Some(target.app.updated.millis()) {
        return page(
            &visitor,
            &target,
            &input,
            &Errors::of("", "the app has changed; check its permissions again"),
        )
        .await;
    }
    let names = Vec::from_iter(
        input
            .repositories
            .replace(',', " ")
            .split_whitespace()
            .map(str::to_owned),
    );
    match visitor
        .state()
        .forge
        .apps()
        .install(
            &target.app,
            &target.owner.0.owner,
            (!input.all).then_some(&names),
        )
        .await
    {
        Ok(_) => Ok(redirect(target.path(""))
            .success("The app has access.")
            .into_response()),
        Err(error) => page(&visitor, &target, &input, &errors_of(&error)).await,
    }
}

pub(crate) async fn delete(visitor: Visitor, target: Target, _: CsrfForm) -> Result<Redirect> {
    visitor
        .state()
        .forge
        .apps()
        .uninstall(target.installation.ok_or_else(PageError::not_found)?)
        .await?;
    Ok(redirect(target.owner.settings_path("apps")).success("The app was uninstalled."))
}
