//! The settings page for a repository's collaborators and teams.

use axum::response::{IntoResponse, Response};
use domain::Repository;
use domain::automations::Place;
use domain::organizations::{Team, TeamFilter};
use domain::permissions::RepositoryRole;
use domain::permissions::Rights;
use frontend_core::permission::{Administer, Repo};
use frontend_ui::components::{EmptyState, Heading, Pager, account_row};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::StatusCode;
use maud::{Markup, html};

use super::components::ROLES;
use crate::automations::pages::Dependents;
use crate::pages::components::{
    NameForm, actions, add_form, form_errors, level_form, remove_button, report, team_entry_as,
    unknown_user, user_field, with_status,
};
use crate::rules::{all_teams, find_collaborator_candidate, may_change_teams, rights};

fn path(repository: &Repository) -> String {
    format!("/{}/settings/collaboration", repository.full_name())
}

/// `GET /{owner}/{repo}/settings/collaboration`.
pub(super) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    repo: Repo<Administer>,
) -> Result<Response, PageError> {
    let form = NameForm {
        level: "write".to_owned(),
        ..NameForm::default()
    };
    page(&visitor, &repo, &form, &Errors::new()).await
}

async fn page(
    visitor: &Visitor,
    repo: &Repository,
    form: &NameForm,
    errors: &Errors,
) -> Result<Response, PageError> {
    let (path, pager) = (path(repo), Pager::new(visitor));
    let page = visitor
        .state()
        .forge
        .repositories
        .collaborators(repo.key, pager.slice())
        .await?;
    let users = Vec::from_iter(page.items.iter().map(|it| it.user.id));
    let root = format!("/{}", repo.full_name());
    let dependents = Dependents::load(visitor, Place::Repository(repo.key), &root, &users).await?;
    let teams = teams(visitor, repo).await?;
    let level = Field::select("level", "Permission", ROLES.into_iter().skip(1)).value(&form.level);
    let content = html! {
        (Heading::page("Collaborators").description("Read is for cloning, triage for managing issues, write for pushing, maintain for the description and merge settings, and admin for all settings. Only owners delete and transfer."))
        (add_form(Form::post(visitor, &path).errors(errors).field(user_field(form)).field(level), "Add collaborator"))
        div.card {
            @if page.items.is_empty() {
                (EmptyState::new(icons::LuUserPlus, "No collaborators yet", "Add someone by user name to work on this repository together."))
            } @else {
                ul.list {
                    @for collaborator in &page.items {
                        @let name = &collaborator.user.name;
                        (account_row(&(&collaborator.user).into(), actions(html! {
                            (level_form(visitor, &path, name, &ROLES[1..], collaborator.role.as_str()))
                            (remove_button(visitor, format!("{path}/delete"), name, dependents.explain(&collaborator.user, "They lose the access that they have as a collaborator.")))
                        })))
                    }
                }
            }
        }
        (pager.links(page.total))
        (teams)
    };
    let title = &format!("Access to {}", repo.full_name());
    Ok(with_status(
        errors,
        Page { title, content }
            .in_repository_settings(visitor, repo)
            .await?,
    ))
}

/// Renders the repository's teams, for members of its organisation.
async fn teams(visitor: &Visitor, repo: &Repository) -> Result<Markup, PageError> {
    let (state, owner, rights) = (visitor.state(), &repo.owner, rights(&visitor.viewer, repo));
    if !owner.is_organization || !rights.contains(Rights::MEMBER) {
        return Ok(html! {});
    }
    let filter = TeamFilter {
        viewer: Some(&visitor.viewer),
        repository: Some(repo.key),
        ..TeamFilter::default()
    };
    let present = all_teams(state, owner, filter).await?;
    let may_change = may_change_teams(state, owner, rights).await?;
    let mut others = all_teams(
        state,
        owner,
        TeamFilter {
            repository: None,
            ..filter
        },
    )
    .await?;
    let roles = state
        .forge
        .organizations
        .team_roles(None, &[repo.key])
        .await?;
    others.retain(|team| may_change && !present.iter().any(|it| it.id == team.id));
    let choices = others
        .iter()
        .map(|team| (&team.settings.name, &team.settings.name));
    let action = format!("{}/team", path(repo));
    let consequence = "Its members and those of its child teams lose the access that it gives.";
    Ok(html! {
        (Heading::section("Teams").description("Child teams inherit the access of these teams."))
        @if !others.is_empty() {
            (add_form(Form::post(visitor, &action).field(Field::select("name", "Team", choices)).field(Field::select("level", "Role", ROLES)), "Add team"))
        }
        div.card {
            ul.list {
                @for team in &present {
                    li {
                        (team_entry_as(owner, team, roles.own(team, repo.key), html! {
                            @let role = roles.own(team, repo.key).map_or("", RepositoryRole::as_str);
                    @if may_change && !team.settings.all_repositories {
                        (actions(html! {
                            (level_form(visitor, &action, &team.settings.name, &ROLES, role))
                            (remove_button(visitor, format!("{action}/delete"), &team.settings.name, consequence))
                        }))
                    } @else if !role.is_empty() { span.faint { (role) " in this repository" } }
                }))
                    }
                }
            }
        }
    })
}

/// `POST /{owner}/{repo}/settings/collaboration`: adds a collaborator or changes the level.
pub(super) async fn put(
    visitor: Visitor,
    _: CurrentUser,
    repo: Repo<Administer>,
    CsrfForm(form): CsrfForm<NameForm>,
) -> Result<Response, PageError> {
    let (state, Some(level)) = (visitor.state(), RepositoryRole::parse(&form.level)) else {
        return page(
            &visitor,
            &repo,
            &form,
            &Errors::of("level", "choose one of the listed roles"),
        )
        .await;
    };
    let errors =
        match find_collaborator_candidate(state, &visitor.viewer, &repo, &form.name).await? {
            None => unknown_user(),
            Some(user) => match state
                .forge
                .repositories
                .set_collaborator_role(&repo, &user, level)
                .await
            {
                Ok(()) => {
                    let message = format!("{} now has {} access.", user.name, level.as_str());
                    return Ok(redirect(path(&repo)).success(message).into_response());
                }
                Err(error) => form_errors(&error, "name"),
            },
        };
    page(&visitor, &repo, &form, &errors).await
}

/// `POST /{owner}/{repo}/settings/collaboration/delete`.
pub(super) async fn remove(
    visitor: Visitor,
    CurrentUser(current): CurrentUser,
    repo: Repo<Administer>,
    CsrfForm(form): CsrfForm<NameForm>,
) -> Result<Redirect, PageError> {
    let state = visitor.state();
    let user = find_collaborator_candidate(state, &visitor.viewer, &repo, &form.name).await?;
    let user = user.ok_or_else(PageError::not_found)?;
    let result = state
        .forge
        .repositories
        .remove_collaborator(&repo, &user)
        .await;
    let next = if user.id == current.id {
        "/".to_owned()
    } else {
        path(&repo)
    };
    Ok(report(
        &next,
        result,
        format!("{} is no longer a collaborator.", user.name),
    ))
}

/// Finds a team that the visitor may add to the repository or remove from it.
async fn changeable_team(
    visitor: &Visitor,
    repo: &Repository,
    name: &str,
) -> Result<Team, PageError> {
    let state = visitor.state();
    if !may_change_teams(state, &repo.owner, rights(&visitor.viewer, repo)).await? {
        let message = "Only the organisation’s owners may change this repository’s teams.";
        return Err(PageError::new(StatusCode::FORBIDDEN, message));
    }
    let team = state
        .forge
        .organizations
        .team_by_name_as(&visitor.viewer, repo.owner.id, name.trim())
        .await?;
    team.ok_or_else(PageError::not_found)
}

/// `POST /{owner}/{repo}/settings/collaboration/team`.
pub(super) async fn add_team(
    visitor: Visitor,
    _: CurrentUser,
    repo: Repo<Administer>,
    CsrfForm(form): CsrfForm<NameForm>,
) -> Result<Redirect, PageError> {
    let team = changeable_team(&visitor, &repo, &form.name).await?;
    let result = visitor
        .state()
        .forge
        .organizations
        .set_team_role(&team, &repo, form.role()?)
        .await;
    Ok(report(
        &path(&repo),
        result,
        format!("The team {} now has access.", team.settings.name),
    ))
}

/// `POST /{owner}/{repo}/settings/collaboration/team/delete`.
pub(super) async fn remove_team(
    visitor: Visitor,
    _: CurrentUser,
    repo: Repo<Administer>,
    CsrfForm(form): CsrfForm<NameForm>,
) -> Result<Redirect, PageError> {
    let team = changeable_team(&visitor, &repo, &form.name).await?;
    let result = visitor
        .state()
        .forge
        .organizations
        .remove_team_repository(&team, &repo)
        .await;
    Ok(report(
        &path(&repo),
        result,
        format!("The team {} was removed.", team.settings.name),
    ))
}
