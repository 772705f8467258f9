//! A team's members and repositories.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use domain::organizations::{Admission, Team};
use domain::permissions::Audience;
use domain::repositories::Filter;
use domain::{Namespace, Organizations, Repository, Slice};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Members, Org, OrgAudience, Owners, path_parameters};
use frontend_ui::components::{
    EmptyState, Heading, Link, Pager, account_row, repository_row, tabs,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::request::Parts;
use maud::{Markup, html};
use serde::Deserialize;

use crate::pages::components::{
    NameForm, actions, add_form, form_errors, level_badge, remove_button, report, team_path,
    unknown_user, user_field, with_status,
};
use crate::pages::invitations;
use crate::rules::{admission, find_candidate};

/// The most repository names that the form for adding one suggests.
const SUGGESTIONS: u32 = 200;

/// The team named by the path parameters `org` and `team`, for a viewer in the audience `A`.
pub(super) struct NamedTeam<A> {
    pub(super) org: Org<A>,
    pub(super) team: Team,
}

#[derive(Deserialize)]
struct TeamPath {
    team: String,
}

impl<A: OrgAudience> FromRequestParts<Arc<AppState>> for NamedTeam<A> {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let org = Org::<A>::from_request_parts(parts, state).await?;
        let TeamPath { team } = path_parameters(parts).await?;
        let team = state
            .forge
            .organizations
            .team_by_name(org.owner.id, &team)
            .await?;
        let team = team.ok_or_else(ApiError::not_found)?;
        Ok(Self { org, team })
    }
}

impl<A> NamedTeam<A> {
    pub(super) fn path(&self, rest: &str) -> String {
        format!("{}{rest}", team_path(&self.org.owner, &self.team))
    }
}

/// The sections of a team's pages.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Tab {
    Members,
    Repositories,
    Settings,
}

fn organizations(visitor: &Visitor) -> &Organizations {
    &visitor.state().forge.organizations
}

/// Renders content below a team's name and tabs.
pub(super) async fn frame(
    visitor: &Visitor,
    (org, team): (&Namespace, &Team),
    current: Tab,
    content: Markup,
) -> Result<Response, PageError> {
    let parent = match team.settings.parent {
        Some(parent) => organizations(visitor).team(parent).await?,
        None => None,
    };
    let path = team_path(&org.owner, team);
    let link = |tab, label: &str, rest: &str| {
        Link::new(label, format!("{path}{rest}")).current(tab == current)
    };
    let mut links = vec![
        link(Tab::Members, "Members", "").count(team.member_count),
        link(Tab::Repositories, "Repositories", "/repositories"),
    ];
    if org.includes(&visitor.viewer, Audience::Owners) {
        links.push(link(Tab::Settings, "Settings", "/edit"));
    }
    let description = html! {
        (team.settings.description) " "
        @if team.is_owners { "Its members have the owner role: every right in the organisation." }
        @if let Some(parent) = &parent {
            "Its members also have the access of " a href=(team_path(&org.owner, parent)) { (parent.settings.name) } "."
        }
    };
    let heading = Heading::section(html! { (team.settings.name) " " (level_badge(team)) });
    let content = html! { (heading.description(description)) (tabs("Team", links)) (content) };
    let title = &format!("{}/{}", org.owner.name, team.settings.name);
    Page { title, content }.in_owner(visitor, &org.owner).await
}

/// `GET /org/{org}/teams/{team}`.
pub(super) async fn members(
    visitor: Visitor,
    _: CurrentUser,
    named: NamedTeam<Members>,
) -> Result<Response, PageError> {
    members_page(
        &visitor,
        (&named.org, &named.team),
        &NameForm::default(),
        &Errors::new(),
    )
    .await
}

async fn members_page(
    visitor: &Visitor,
    (org, team): (&Namespace, &Team),
    form: &NameForm,
    errors: &Errors,
) -> Result<Response, PageError> {
    let (path, pager) = (team_path(&org.owner, team), Pager::new(visitor));
    let is_owner = org.includes(&visitor.viewer, Audience::Owners);
    let page = organizations(visitor)
        .team_members(team.id, pager.slice())
        .await?;
    let consequence = "They lose this team’s access, and stay in the organisation.";
    let content = html! {
        @if is_owner { (add_form(Form::post(visitor, &path).errors(errors).field(user_field(form)), "Add member")) }
        div.card {
            @if page.items.is_empty() {
                (EmptyState::new(icons::LuUser, "No members yet", "An owner adds them by user name. They join the organisation too."))
            } @else {
                ul.list {
                    @for user in &page.items {
                        (account_row(&user.into(), html! {
                            @if is_owner { (actions(remove_button(visitor, format!("{path}/remove"), &user.name, consequence))) }
                        }))
                    }
                }
            }
        }
        (pager.links(page.total))
    };
    Ok(with_status(
        errors,
        frame(visitor, (org, team), Tab::Members, content).await?,
    ))
}

/// `POST /org/{org}/teams/{team}`.
pub(super) async fn add_member(
    visitor: Visitor,
    CurrentUser(caller): CurrentUser,
    named: NamedTeam<Owners>,
    CsrfForm(form): CsrfForm<NameForm>,
) -> Result<Response, PageError> {
    let (owner, team) = (&named.org.owner, &named.team);
    let errors = match find_candidate(visitor.state(), &visitor.viewer, owner, &form.name).await? {
        None => unknown_user(),
        Some(user) => {
            let request = Admission {
                teams: std::slice::from_ref(team),
                ..admission(visitor.state(), owner, &user, &caller).await
            };
            match organizations(&visitor).admit(request).await {
                Ok(invitation) => {
                    let message = match invitation {
                        Some(_) => invitations::invited_message(&user),
                        None => format!("{} was added to the team.", user.name),
                    };
                    return Ok(redirect(named.path("")).success(message).into_response());
                }
                Err(error) => form_errors(&error, "name"),
            }
        }
    };
    members_page(&visitor, (&named.org, team), &form, &errors).await
}

/// `POST /org/{org}/teams/{team}/remove`.
pub(super) async fn remove_member(
    visitor: Visitor,
    _: CurrentUser,
    named: NamedTeam<Owners>,
    CsrfForm(form): CsrfForm<NameForm>,
) -> Result<Redirect, PageError> {
    let owner = &named.org.owner;
    let user = find_candidate(visitor.state(), &visitor.viewer, owner, &form.name).await?;
    let user = user.ok_or_else(PageError::not_found)?;
    let result = organizations(&visitor)
        .remove_team_member(owner, &named.team, &user)
        .await;
    Ok(report(
        &named.path(""),
        result,
        format!("{} was removed from the team.", user.name),
    ))
}

/// `GET /org/{org}/teams/{team}/repositories`.
pub(super) async fn repositories(
    visitor: Visitor,
    _: CurrentUser,
    named: NamedTeam<Members>,
) -> Result<Response, PageError> {
    repositories_page(
        &visitor,
        (&named.org, &named.team),
        &NameForm::default(),
        &Errors::new(),
    )
    .await
}

async fn repositories_page(
    visitor: &Visitor,
    (org, team): (&Namespace, &Team),
    form: &NameForm,
    errors: &Errors,
) -> Result<Response, PageError> {
    let (viewer, repositories) = (&visitor.viewer, &visitor.state().forge.repositories);
    let (path, pager) = (
        format!("{}/repositories", team_path(&org.owner, team)),
        Pager::new(visitor),
    );
    let all = Filter {
        owner: Some(org.owner.id),
        ..Filter::default()
    };
    let filter = Filter {
        team: Some(team.id),
        ..all.clone()
    };
    let mut page = repositories.list(viewer, &filter, pager.slice()).await?;
    let social = visitor.state().forge.social();
    page.items = social.with_visible_counts(viewer, &page.items).await?;
    let may_change = org.includes(viewer, Audience::Owners) && !team.settings.all_repositories;
    let mut names = Vec::new();
    if may_change {
        let first = Slice {
            limit: SUGGESTIONS,
            offset: 0,
        };
        names.extend(
            repositories
                .list(viewer, &all, first)
                .await?
                .items
                .into_iter()
                .map(|it| it.name),
        );
    }
    let field = Field::text("name", "Repository name")
        .value(&form.name)
        .suggestions(names);
    let consequence =
        "The members of this team and of its child teams lose the access that it gives.";
    let content = html! {
        @if may_change {
            (add_form(Form::post(visitor, &path).errors(errors).field(field.autocomplete("off").required()), "Add repository"))
        } @else if team.settings.all_repositories {
            p.faint { "This team has every repository of the organisation, also future ones." }
        }
        div.card {
            @if page.items.is_empty() {
                (EmptyState::new(icons::LuBookMarked, "No repositories yet", "An owner adds the organisation’s repositories by name."))
            } @else {
                ul.list {
                    @for repository in &page.items {
                        (repository_row(visitor, repository, &[], html! {
                            @if may_change { (actions(remove_button(visitor, format!("{path}/remove"), &repository.name, consequence))) }
                        }))
                    }
                }
            }
        }
        (pager.links(page.total))
    };
    Ok(with_status(
        errors,
        frame(visitor, (org, team), Tab::Repositories, content).await?,
    ))
}

/// Finds a repository of the organisation by `name` or `owner/name`.
async fn find_repository(
    visitor: &Visitor,
    org: &Org<Owners>,
    name: &str,
) -> Result<Option<Repository>, PageError> {
    let (owner, name) = name
        .trim()
        .split_once('/')
        .unwrap_or((&org.owner.name, name.trim()));
    let found = visitor
        .state()
        .forge
        .repositories
        .find_as(&visitor.viewer, owner, name)
        .await?;
    Ok(found.filter(|found| found.owner.id == org.owner.id))
}

/// `POST /org/{org}/teams/{team}/repositories`.
pub(super) async fn add_repository(
    visitor: Visitor,
    _: CurrentUser,
    named: NamedTeam<Owners>,
    CsrfForm(form): CsrfForm<NameForm>,
) -> Result<Response, PageError> {
    let errors = match find_repository(&visitor, &named.org, &form.name).await? {
        None => Errors::of("name", "the organisation has no repository with this name"),
        Some(repository) => match organizations(&visitor)
            .add_team_repository(&named.team, &repository)
            .await
        {
            Ok(()) => {
                let message = format!("The team now has access to {}.", repository.name);
                return Ok(redirect(named.path("/repositories"))
                    .success(message)
                    .into_response());
            }
            Err(error) => form_errors(&error, "name"),
        },
    };
    repositories_page(&visitor, (&named.org, &named.team), &form, &errors).await
}

/// `POST /org/{org}/teams/{team}/repositories/remove`.
pub(super) async fn remove_repository(
    visitor: Visitor,
    _: CurrentUser,
    named: NamedTeam<Owners>,
    CsrfForm(form): CsrfForm<NameForm>,
) -> Result<Redirect, PageError> {
    let repository = find_repository(&visitor, &named.org, &form.name).await?;
    let repository = repository.ok_or_else(PageError::not_found)?;
    let result = organizations(&visitor)
        .remove_team_repository(&named.team, &repository)
        .await;
    let message = format!("{} was removed from the team.", repository.name);
    Ok(report(&named.path("/repositories"), result, message))
}
