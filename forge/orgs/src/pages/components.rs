//! Parts that several pages share.

use axum::response::{IntoResponse, Response};
use domain::accounts::Owner;
use domain::organizations::{OrganizationError, Team};
use domain::permissions::AccessLevel;
use domain::permissions::{RepositoryRole, Rights};
use domain::{Repository, Unit};
use frontend_core::error::public_message;
use frontend_ui::components::{Button, Tone, badge, icon};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, Errors, Field, Form};
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::Visitor;
use maud::{Markup, Render, html};
use serde::Deserialize;

/// The form that names a user, a team or a repository, and perhaps a role or a level for it.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct NameForm {
    pub(super) name: String,
    pub(super) level: String,
    /// Whether it is the form in a row, which changes a role. Any other only adds.
    pub(super) change: bool,
}

pub(super) fn team_path(organization: &Owner, team: &Team) -> String {
    format!("/org/{}/teams/{}", organization.name, team.settings.name)
}

/// Puts an error beside the field that it is about, or else beside `fallback`.
pub(super) fn form_errors(error: &OrganizationError, fallback: &str) -> Errors {
    Errors::from_failure(error.field().unwrap_or(fallback), error)
}

pub(super) fn unknown_user() -> Errors {
    Errors::of("name", "there is no user with this name")
}

/// Gives a page the status of its form.
pub(super) fn with_status(errors: &Errors, page: Response) -> Response {
    (errors.status(), page).into_response()
}

/// Redirects to a page that shows the outcome of a button.
pub(super) fn report(
    path: &str,
    result: Result<(), OrganizationError>,
    success: String,
) -> Redirect {
    match result {
        Ok(()) => redirect(path).success(success),
        Err(error) => redirect(path).error(public_message(&error)),
    }
}

/// Renders a form with its fields in one line, above a list.
pub(super) fn add_form(form: Form, label: &str) -> Markup {
    html! { div.orgs-add { (form.button(Button::submit(label).primary().icon(icons::LuPlus))) } }
}

pub(super) fn user_field(form: &NameForm) -> Field {
    Field::text("name", "User name")
        .pick_users()
        .value(&form.name)
        .autocomplete("off")
        .required()
}

/// Renders the controls at the end of a row.
pub(super) fn actions(content: impl Render) -> Markup {
    html! { div.row.orgs-actions { (content) } }
}

/// The choices of a team's role on a repository. Collaborators have all but the first.
pub(super) const ROLES: [(&str, &str); 6] = [
    ("", "Team’s permission"),
    ("read", "Read"),
    ("triage", "Triage"),
    ("write", "Write"),
    ("maintain", "Maintain"),
    ("admin", "Admin"),
];

impl NameForm {
    /// Returns the chosen role, or `None` for the team's permission.
    pub(super) fn role(&self) -> Result<Option<RepositoryRole>, PageError> {
        let unknown = || {
            PageError::new(
                http::StatusCode::UNPROCESSABLE_ENTITY,
                "Choose one of the listed roles.",
            )
        };
        (!self.level.is_empty())
            .then(|| RepositoryRole::parse(&self.level).ok_or_else(unknown))
            .transpose()
    }
}

/// Adds a repository to a team or changes the role there, and returns the message for that.
pub(super) async fn put_team_role(
    visitor: &Visitor,
    team: &Team,
    repository: &Repository,
    role: Option<RepositoryRole>,
    is_change: bool,
) -> Result<String, OrganizationError> {
    let organizations = &visitor.state().forge.organizations;
    match is_change {
        true => organizations.set_team_role(team, repository, role).await?,
        false => organizations.add_team_role(team, repository, role).await?,
    }
    Ok(format!(
        "The team {} now has access to {}: {}.",
        team.settings.name,
        repository.name,
        describe_rights(role.map_or(team.settings.rights, RepositoryRole::rights))
    ))
}

/// Names rights by their role, or unit by unit if they differ between units.
pub(super) fn describe_rights(rights: Rights) -> String {
    let level = rights.level();
    match (level, rights.role()) {
        (AccessLevel::None, _) => return "no access".to_owned(),
        (AccessLevel::Owner, _) => return level.as_str().to_owned(),
        (_, Some(role)) if Unit::ALL.iter().all(|it| rights.level_on(*it) == level) => {
            return role.as_str().to_owned();
        }
        _ => {}
    }
    let on_units = |level: AccessLevel| {
        let units = Unit::ALL
            .into_iter()
            .filter(|it| rights.level_on(*it) == level);
        let units = Vec::from_iter(units.map(|it| unit_label(it).to_lowercase()));
        (!units.is_empty()).then(|| format!("{} on {}", level.as_str(), units.join(", ")))
    };
    let parts = [AccessLevel::Write, AccessLevel::Read].map(on_units);
    Vec::from_iter(parts.into_iter().flatten()).join("; ")
}

/// Renders a small form in a row that changes the role or the level of `name`.
pub(super) fn level_form(
    visitor: &Visitor,
    action: &str,
    name: &str,
    choices: &[(&str, &str)],
    present: &str,
) -> Markup {
    Form::post(visitor, action)
        .edit_on(visitor.address())
        .subject(name)
        .hidden("name", name)
        .hidden("change", true)
        .inline(html! {
            select name="level" aria-label={ "Access of " (name) } {
                @for (value, label) in choices {
                    option value=(value) selected[*value == present] { (label) }
                }
            }
            (Button::submit("Change").small().aria_label(format!("Change the access of {name}")))
        })
}

/// Renders a small button in a row that removes `name` after a confirmation.
pub(super) fn remove_button(
    visitor: &Visitor,
    action: String,
    name: &str,
    consequence: impl Render,
) -> Confirm {
    Confirm::new(visitor, action, "Remove")
        .title(format!("Remove {name}?"))
        .message(consequence)
        .hidden("name", name)
        .trigger(
            Button::plain("Remove")
                .danger()
                .small()
                .aria_label(format!("Remove {name}")),
        )
}

pub(super) fn unit_label(unit: Unit) -> &'static str {
    match unit {
        Unit::Code => "Code",
        Unit::Issues => "Issues",
        Unit::Pulls => "Pull requests",
        Unit::Releases => "Releases",
        Unit::Packages => "Packages",
        Unit::Actions => "Actions",
        Unit::Wiki => "Wiki",
        Unit::Projects => "Projects",
    }
}

/// Renders a team's level, and whether it differs between units.
pub(super) fn level_badge(team: &Team) -> Markup {
    let rights = team.settings.rights;
    let is_uniform = Unit::ALL
        .iter()
        .all(|unit| rights.level_on(*unit) == rights.level());
    match rights.level() {
        AccessLevel::None => badge(Tone::Neutral, "no access"),
        level @ (AccessLevel::Admin | AccessLevel::Owner) => badge(Tone::Warning, level.as_str()),
        level if is_uniform => badge(
            Tone::Info,
            rights.role().map_or(level.as_str(), RepositoryRole::as_str),
        ),
        level => badge(Tone::Info, format!("up to {}", level.as_str())),
    }
}

/// Renders a team's name, level and counts, with `action` on the right.
pub(super) fn team_entry(organization: &Owner, team: &Team, action: impl Render) -> Markup {
    team_entry_as(organization, team, None, action)
}

/// Like [`team_entry`], with the team's role on one repository in place of its level.
pub(super) fn team_entry_as(
    organization: &Owner,
    team: &Team,
    role: Option<RepositoryRole>,
    action: impl Render,
) -> Markup {
    let level = role.map_or_else(|| level_badge(team), |it| badge(Tone::Neutral, it.as_str()));
    html! {
        div.entry {
            span.entry-icon { (icon(icons::LuUsers)) }
            div.grow {
                div.row {
                    a.name href=(team_path(organization, team)) { (team.settings.title()) } (level) @if team.settings.is_secret { (badge(Tone::Neutral, "secret")) }
                }
                @if !team.settings.description.is_empty() { p { (team.settings.description) } }
                div.meta {
                    span { (plural(team.member_count, "member", "members")) }
                    @if team.settings.all_repositories {
                        span { "All repositories" }
                    } @else {
                        span { (plural(team.repository_count, "repository", "repositories")) }
                    }
                }
            }
            (action)
        }
    }
}
