//! A team's members and repositories.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use domain::organizations::Team;
use domain::permissions::Audience;
use domain::permissions::RepositoryRole;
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

use super::components::{ROLES, level_form, put_team_role};
use crate::Caller;
use crate::pages::components::{
    NameForm, actions, add_form, form_errors, level_badge, remove_button, report, team_path,
    unknown_user, user_field, with_status,
};
use crate::pages::invitations;
use crate::rules::find_candidate;

/// The most repository names that the form for adding one suggests.
const SUGGESTIONS: u32 = 200;
const MEMBER_ROLES: [(&str, &str); 2] = [("member", "Member"), ("maintainer", "Maintainer")];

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
            .team_by_name_as(
                parts.extensions.get().unwrap_or(&domain::Viewer::Anonymous),
                org.owner.id,
                &team,
            )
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

#[expect(clippy::needless_pass_by_value, reason = "it is passed to `map_err`")]
fn page_error(error: ApiError) -> PageError {
    PageError::new(error.status(), error.message())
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
    let heading = Heading::section(html! { (team.settings.title()) " " (level_badge(team)) });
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
    let is_manager = Caller::new(visitor.state(), &visitor.viewer)
        .manages_team(org, team)
        .await
        .map_err(page_error)?;
    let page = organizations(visitor)
        .team_members(team.id, pager.slice())
        .await?;
    let maintainers = organizations(visitor)
        .maintainers_among(team.id, &Vec::from_iter(page.items.iter().map(|it| it.id)))
        .await?;
    let consequence = "They lose this team’s access, and stay in the organisation.";
    let content = html! {
        @if is_manager { (add_form(Form::post(visitor, &path).errors(errors).field(user_field(form)), "Add member")) }
        div.card {
            @if page.items.is_empty() {
                (EmptyState::new(icons::LuUser, "No members yet", "An owner adds them by user name. They join the organisation too."))
            } @else {
                ul.list {
                    @for user in &page.items {
                        (account_row(&user.into(), html! {
                            @let role = MEMBER_ROLES[usize::from(maintainers.contains(&user.id))];
                            @if is_manager {
                                (actions(html! {
                                    @if !team.is_owners { (level_form(visitor, &path, &user.name, &MEMBER_ROLES, role.0)) }
                                    (remove_button(visitor, format!("{path}/remove"), &user.name, consequence))
                                }))
                            } @else { span.faint { (role.1) } }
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

/// Returns the name and the role of a user who is in the team.
async fn present_member(
    visitor: &Visitor,
    named: &NamedTeam<Members>,
    name: &str,
) -> Result<Option<(String, &'static str)>, PageError> {
    let (organizations, team) = (organizations(visitor), named.team.id);
    let user = find_candidate(visitor.state(), &visitor.viewer, &named.org.owner, name).await?;
    let Some(user) = user else {
        return Ok(None);
    };
    if !organizations.team_has_member(team, user.id).await? {
        return Ok(None);
    }
    let maintainers = organizations.maintainers_among(team, &[user.id]).await?;
    let (role, _) = MEMBER_ROLES[usize::from(!maintainers.is_empty())];
    Ok(Some((user.name, role)))
}

/// `POST /org/{org}/teams/{team}`.
pub(super) async fn add_member(
    visitor: Visitor,
    _: CurrentUser,
    named: NamedTeam<Members>,
    CsrfForm(form): CsrfForm<NameForm>,
) -> Result<Response, PageError> {
    let (caller, team) = (Caller::new(visitor.state(), &visitor.viewer), &named.team);
    caller
        .require_team_manager(&named.org, team)
        .await
        .map_err(page_error)?;
    if !form.change
        && let Some((user, role)) = present_member(&visitor, &named, &form.name).await?
    {
        let refusal = format!("{user} is already in the team, with the role {role}");
        let errors = Errors::of("name", refusal);
        return members_page(&visitor, (&named.org, team), &form, &errors).await;
    }
    let is_maintainer = (!form.level.is_empty()).then(|| form.level == "maintainer");
    let errors = match caller
        .add_team_member(&named.org, team, &form.name, is_maintainer)
        .await
    {
        Ok((user, invitation)) => {
            let message = match invitation {
                Some(_) => invitations::invited_message(&user),
                None if form.change => {
                    format!("The role of {} was changed.", user.name)
                }
                None => format!("{} was added to the team.", user.name),
            };
            return Ok(redirect(named.path("")).success(message).into_response());
        }
        Err(error) if error.status() == http::StatusCode::NOT_FOUND => unknown_user(),
        Err(error) if error.status().is_client_error() => Errors::of("name", error.message()),
        Err(error) => return Err(page_error(error)),
    };
    members_page(&visitor, (&named.org, team), &form, &errors).await
}

/// `POST /org/{org}/teams/{team}/remove`.
pub(super) async fn remove_member(
    visitor: Visitor,
    _: CurrentUser,
    named: NamedTeam<Members>,
    CsrfForm(form): CsrfForm<NameForm>,
) -> Result<Redirect, PageError> {
    Caller::new(visitor.state(), &visitor.viewer)
        .require_team_manager(&named.org, &named.team)
        .await
        .map_err(page_error)?;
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
    let may_set_roles = org.includes(viewer, Audience::Owners) && !team.is_owners;
    let may_change = may_set_roles && !team.settings.all_repositories;
    let names = if may_change {
        suggestions(visitor, &all).await?
    } else {
        Vec::new()
    };
    let keys = Vec::from_iter(page.items.iter().map(|it| it.key));
    let roles = organizations(visitor)
        .team_roles(Some(team.id), &keys)
        .await?;
    let field = Field::text("name", "Repository name")
        .value(&form.name)
        .suggestions(names);
    let consequence =
        "The members of this team and of its child teams lose the access that it gives.";
    let content = html! {
        @if may_change {
            (add_form(Form::post(visitor, &path).errors(errors).field(field.autocomplete("off").required()).field(Field::select("level", "Role", ROLES)), "Add repository"))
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
                            @let role = roles.own(team, repository.key).map_or("", RepositoryRole::as_str);
                            @if may_set_roles {
                                (actions(html! {
                                    (level_form(visitor, &path, &repository.name, &ROLES, role))
                                    @if may_change { (remove_button(visitor, format!("{path}/remove"), &repository.name, consequence)) }
                                }))
                            } @else { span.faint { (role) } }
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

async fn suggestions(visitor: &Visitor, filter: &Filter<'_>) -> Result<Vec<String>, PageError> {
    let first = Slice {
        limit: SUGGESTIONS,
        offset: 0,
    };
    let page = visitor
        .state()
        .forge
        .repositories
        .list(&visitor.viewer, filter, first)
        .await?;
    Ok(page.items.into_iter().map(|it| it.name).collect())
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
        Some(repository) => match put_team_role(
            &visitor,
            &named.team,
            &repository,
            form.role()?,
            form.change,
        )
        .await
        {
            Ok(message) => {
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
