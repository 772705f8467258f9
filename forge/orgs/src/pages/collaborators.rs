//! The settings page for access to a repository: its collaborators and teams.

use axum::response::{IntoResponse, Response};
use domain::Repository;
use domain::automations::Place;
use domain::organizations::{Team, TeamFilter};
use domain::permissions::RepositoryRole;
use domain::permissions::Rights;
use frontend_core::error::public_message;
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

use super::components::{ROLES, put_team_role};
use super::people;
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
    let present = visible_teams(visitor, repo).await?;
    let general = people::general(visitor, repo).await?;
    let people = people::list(visitor, repo, &present).await?;
    let teams = teams(visitor, repo, &present).await?;
    let level = Field::select("level", "Permission", ROLES.into_iter().skip(1)).value(&form.level);
    let content = html! {
        (Heading::page("Access"))
        (general)
        (Heading::section("Collaborators").description("Read is for cloning, triage for managing issues, write for pushing, maintain for the description and merge settings, and admin for all settings. Only owners delete and transfer."))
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
        (people)
    };
    let title = &format!("Access to {}", repo.full_name());
    Ok(with_status(
        errors,
        Page { title, content }
            .in_repository_settings(visitor, repo)
            .await?,
    ))
}

/// Returns the repository's teams that the visitor may know of. Only members of its organisation see any.
async fn visible_teams(visitor: &Visitor, repo: &Repository) -> Result<Vec<Team>, PageError> {
    if !repo.owner.is_organization || !rights(&visitor.viewer, repo).contains(Rights::MEMBER) {
        return Ok(Vec::new());
    }
    let filter = TeamFilter {
        viewer: Some(&visitor.viewer),
        repository: Some(repo.key),
        ..TeamFilter::default()
    };
    Ok(all_teams(visitor.state(), &repo.owner, filter).await?)
}

/// Renders the repository's teams, for members of its organisation.
async fn teams(
    visitor: &Visitor,
    repo: &Repository,
    present: &[Team],
) -> Result<Markup, PageError> {
    let (state, owner, rights) = (visitor.state(), &repo.owner, rights(&visitor.viewer, repo));
    if !owner.is_organization || !rights.contains(Rights::MEMBER) {
        return Ok(html! {});
    }
    let may_change = may_change_teams(state, owner, rights).await?;
    let filter = TeamFilter {
        viewer: Some(&visitor.viewer),
        ..TeamFilter::default()
    };
    let mut others = all_teams(state, owner, filter).await?;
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
                @for team in present {
                    li {
                        (team_entry_as(owner, team, roles.own(team, repo.key), html! {
                            @let role = roles.own(team, repo.key).map_or("", RepositoryRole::as_str);
                    @if may_change && !team.is_owners {
                        (actions(html! {
                            (level_form(visitor, &action, &team.settings.name, &ROLES, role))
                            @if !team.settings.all_repositories { (remove_button(visitor, format!("{action}/delete"), &team.settings.name, consequence)) }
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
    let user = find_collaborator_candidate(state, &visitor.viewer, &repo, &form.name).await?;
    let Some(user) = user else {
        return page(&visitor, &repo, &form, &unknown_user()).await;
    };
    let repositories = &state.forge.repositories;
    let result = match form.change {
        true => {
            repositories
                .set_collaborator_role(&repo, &user, level)
                .await
        }
        false => repositories.add_collaborator(&repo, &user, level).await,
    };
    if let Err(error) = result {
        return page(&visitor, &repo, &form, &form_errors(&error, "name")).await;
    }
    let teams = visible_teams(&visitor, &repo).await?;
    let message = people::outcome(&visitor, &repo, &user, &teams).await?;
    Ok(redirect(path(&repo)).success(message).into_response())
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
    let teams = visible_teams(&visitor, &repo).await?;
    let outcome = people::outcome(&visitor, &repo, &user, &teams).await?;
    Ok(report(
        &next,
        result,
        format!("{} is no longer a collaborator. {outcome}", user.name),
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
    let result = put_team_role(&visitor, &team, &repo, form.role()?, form.change).await;
    Ok(match result {
        Ok(message) => redirect(path(&repo)).success(message),
        Err(error) => redirect(path(&repo)).error(public_message(&error)),
    })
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
