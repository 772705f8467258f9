//! Creating a team, its settings, and deleting it.

use axum::response::{IntoResponse, Response};
use domain::limits::{ORGANIZATION_TEXT, TEAM_NAME};
use domain::organizations::{Team, TeamFilter, TeamSettings};
use domain::permissions::RepositoryRole;
use domain::permissions::{AccessLevel, Rights};
use domain::{Namespace, TeamId, Unit};
use frontend_core::error::public_message;
use frontend_core::permission::{Org, Owners};
use frontend_ui::components::{DangerZone, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{Choice, Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use crate::pages::components::{form_errors, team_path, unit_label, with_status};
use crate::pages::team::{NamedTeam, Tab, frame};
use crate::rules::all_teams;

/// The choice of a team's permission.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Preset {
    #[default]
    Read,
    Write,
    Admin,
    /// A level for each unit.
    Custom,
    Triage,
    Maintain,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct TeamForm {
    name: String,
    description: String,
    /// The parent's id, or 0.
    parent: i64,
    permission: Preset,
    /// For each unit a value such as `code:write`.
    unit: Vec<String>,
    all_repositories: bool,
    can_create_repositories: bool,
    display_name: String,
    secret: bool,
}

fn unit_value(unit: Unit, level: AccessLevel) -> String {
    format!("{}:{}", unit.as_str(), level.as_str())
}

impl TeamForm {
    fn into_settings(self) -> TeamSettings {
        let chosen = |unit: Unit| {
            let levels = [AccessLevel::Write, AccessLevel::Read].into_iter();
            let mut levels = levels.filter(|level| self.unit.contains(&unit_value(unit, *level)));
            Rights::of_unit(unit, levels.next().unwrap_or_default())
        };
        TeamSettings {
            name: self.name.trim().to_owned(),
            display_name: self.display_name.trim().to_owned(),
            is_secret: self.secret,
            description: self.description.trim().to_owned(),
            parent: (self.parent != 0).then_some(TeamId(self.parent)),
            rights: match self.permission {
                Preset::Read => Rights::of(AccessLevel::Read),
                Preset::Write => Rights::of(AccessLevel::Write),
                Preset::Triage => RepositoryRole::Triage.rights(),
                Preset::Maintain => RepositoryRole::Maintain.rights(),
                Preset::Admin => Rights::of(AccessLevel::Admin),
                Preset::Custom => Unit::ALL.into_iter().map(chosen).collect(),
            },
            all_repositories: self.all_repositories,
            can_create_repositories: self.can_create_repositories,
        }
    }
}

fn permission_fields(form: Form, rights: Rights) -> Form {
    let is_uniform = Unit::ALL
        .iter()
        .all(|unit| rights.level_on(*unit) == rights.level());
    let preset = match rights.role() {
        Some(role) if is_uniform => role.as_str(),
        _ => "custom",
    };
    let presets = [
        ("read", "Read", "View and clone."),
        ("triage", "Triage", "Also label, assign and close issues."),
        ("write", "Write", "Push, and publish releases and packages."),
        (
            "maintain",
            "Maintain",
            "Also change descriptions and merge settings.",
        ),
        (
            "admin",
            "Admin",
            "Also change settings and collaborators, but not delete or transfer.",
        ),
        (
            "custom",
            "Per unit",
            "Choose a level for each part of a repository.",
        ),
    ];
    let presets = presets.map(|(value, label, text)| Choice::new(value, label).description(text));
    let levels = [
        (AccessLevel::None, "No access"),
        (AccessLevel::Read, "Read"),
        (AccessLevel::Write, "Write"),
    ];
    form.field(Field::radios("permission", "Permission", presets).value(preset)).markup(html! {
        fieldset.field.orgs-units {
            legend { "Levels per unit" }
            div.grid {
                @for unit in Unit::ALL {
                    @let (id, present) = (format!("unit-{}", unit.as_str()), rights.level_on(unit).min(AccessLevel::Write));
                    div.field {
                        label for=(id) { (unit_label(unit)) }
                        select id=(id) name="unit" {
                            @for (level, label) in levels {
                                option value=(unit_value(unit, level)) selected[level == present] { (label) }
                            }
                        }
                    }
                }
            }
        }
    })
}

async fn parent_field(
    visitor: &Visitor,
    (org, team): (&Namespace, Option<&Team>),
    settings: &TeamSettings,
) -> Result<Field, PageError> {
    let others = all_teams(visitor.state(), &org.owner, TeamFilter::default()).await?;
    let others = others
        .into_iter()
        .filter(|it| !it.is_owners && team.is_none_or(|team| team.id != it.id));
    let none = ("0".to_owned(), "None".to_owned());
    let parents = [none]
        .into_iter()
        .chain(others.map(|it| (it.id.to_string(), it.settings.name)));
    let parent = Field::select("parent", "Parent team", parents)
        .value(settings.parent.map_or(0, |parent| parent.0).to_string())
        .hint("The members of this team also get the access of its parent.");
    Ok(parent)
}

/// Renders the form for a new team, or for `team`.
async fn form(
    visitor: &Visitor,
    (org, team): (&Namespace, Option<&Team>),
    settings: &TeamSettings,
    errors: &Errors,
) -> Result<Markup, PageError> {
    let teams_path = format!("/org/{}/teams", org.owner.name);
    let action = team.map_or(format!("{teams_path}/new"), |team| {
        team_path(&org.owner, team) + "/edit"
    });
    let description = Field::text("description", "Description").value(&settings.description);
    let description = description.max_length(ORGANIZATION_TEXT);
    let form = Form::post(visitor, action)
        .edit_if(team.is_some())
        .linked(&["permission", "unit"])
        .errors(errors);
    if team.is_some_and(|team| team.is_owners) {
        return Ok(html! { (form.field(description).submit("Save")) });
    }
    let parent = parent_field(visitor, (org, team), settings).await?;
    let secret = Field::checkbox("secret", "Secret", settings.is_secret);
    let name = Field::text("name", "Name")
        .value(&settings.name)
        .max_length(TEAM_NAME)
        .required();
    let form = form
        .field(name.hint("Letters, digits, “-”, “_” and “.”."))
        .field(Field::text("display_name", "Display name").value(&settings.display_name))
        .field(description)
        .field(parent)
        .field(secret.hint("Only its members and the owners see it."));
    let all = Field::checkbox(
        "all_repositories",
        "All repositories",
        settings.all_repositories,
    );
    let create = Field::checkbox(
        "can_create_repositories",
        "May create repositories",
        settings.can_create_repositories,
    );
    let form = permission_fields(form, settings.rights)
        .field(all.hint("Also future ones. Otherwise you choose them on the team’s page. Its roles on single repositories stay either way."))
        .field(create.hint("Members administer the repositories that they create."));
    Ok(html! {
        @if team.is_some() { (form.submit("Save")) } @else { (form.submit("Create team").cancel(teams_path)) }
    })
}

/// `GET /org/{org}/teams/new`.
pub(super) async fn new(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
) -> Result<Response, PageError> {
    new_page(
        &visitor,
        &org,
        &TeamForm::default().into_settings(),
        &Errors::new(),
    )
    .await
}

async fn new_page(
    visitor: &Visitor,
    org: &Namespace,
    settings: &TeamSettings,
    errors: &Errors,
) -> Result<Response, PageError> {
    let title = "New team";
    let form = form(visitor, (org, None), settings, errors).await?;
    let content = html! { (Heading::section(title)) (form) };
    Ok(with_status(
        errors,
        Page { title, content }
            .in_owner(visitor, &org.owner)
            .await?,
    ))
}

/// `POST /org/{org}/teams/new`.
pub(super) async fn create(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
    CsrfForm(form): CsrfForm<TeamForm>,
) -> Result<Response, PageError> {
    let settings = form.into_settings();
    match visitor
        .state()
        .forge
        .organizations
        .create_team(&org.owner, settings.clone())
        .await
    {
        Ok(team) => {
            let message = "The team was created. Add its members and repositories.";
            Ok(redirect(team_path(&org.owner, &team))
                .success(message)
                .into_response())
        }
        Err(error) => new_page(&visitor, &org, &settings, &form_errors(&error, "")).await,
    }
}

/// `GET /org/{org}/teams/{team}/edit`.
pub(super) async fn edit(
    visitor: Visitor,
    _: CurrentUser,
    named: NamedTeam<Owners>,
) -> Result<Response, PageError> {
    edit_page(&visitor, &named, &named.team.settings, &Errors::new()).await
}

async fn edit_page(
    visitor: &Visitor,
    named: &NamedTeam<Owners>,
    settings: &TeamSettings,
    errors: &Errors,
) -> Result<Response, PageError> {
    let (org, team): (&Namespace, _) = (&named.org, &named.team);
    let form = form(visitor, (org, Some(team)), settings, errors).await?;
    let delete = Confirm::new(visitor, named.path("/delete"), "Delete team")
        .title(format!("Delete {}?", team.settings.name))
        .message("Its members lose the access that it gives. This cannot be undone.");
    let content = html! {
        (form)
        @if !team.is_owners { (DangerZone::new().row("Delete this team", "Its members stay in the organisation.", delete)) }
    };
    Ok(with_status(
        errors,
        frame(visitor, (org, team), Tab::Settings, content).await?,
    ))
}

/// `POST /org/{org}/teams/{team}/edit`.
pub(super) async fn save(
    visitor: Visitor,
    _: CurrentUser,
    named: NamedTeam<Owners>,
    CsrfForm(form): CsrfForm<TeamForm>,
) -> Result<Response, PageError> {
    let (owner, team, mut settings) = (&named.org.owner, &named.team, form.into_settings());
    // The form cannot show every combination of levels that the API sets.
    if ["permission", "unit"]
        .iter()
        .all(|name| visitor.if_edited(name, ()).is_none())
    {
        settings.rights = team.settings.rights;
    }
    if team.is_owners {
        settings = TeamSettings {
            description: settings.description,
            ..team.settings.clone()
        };
    }
    match visitor
        .state()
        .forge
        .organizations
        .edit_team(owner, team, settings.clone())
        .await
    {
        Ok(team) => {
            let next = redirect(team_path(owner, &team) + "/edit");
            Ok(next.success("The team was saved.").into_response())
        }
        Err(error) => edit_page(&visitor, &named, &settings, &form_errors(&error, "")).await,
    }
}

/// `POST /org/{org}/teams/{team}/delete`.
pub(super) async fn delete(
    visitor: Visitor,
    _: CurrentUser,
    named: NamedTeam<Owners>,
    _: CsrfForm,
) -> Redirect {
    let owner = &named.org.owner;
    match visitor
        .state()
        .forge
        .organizations
        .delete_team(owner, &named.team)
        .await
    {
        Ok(()) => redirect(format!("/org/{}/teams", owner.name)).success("The team was deleted."),
        Err(error) => redirect(named.path("/edit")).error(public_message(&error)),
    }
}
