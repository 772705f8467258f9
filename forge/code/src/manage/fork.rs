//! The pages for forking a repository and for listing its forks.

use axum::response::{IntoResponse, Response};
use domain::Repository;
use domain::repositories::Filter;
use frontend_core::Committer;
use frontend_core::permission::{Read, Repo};
use frontend_repositories::{FieldError, authorize_owner};
use frontend_ui::components::{Button, EmptyState, Heading, Pager, repository_row};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use serde::Deserialize;

use crate::manage::fields::{find_owner, name_field, owner_field};

#[derive(Debug, Deserialize)]
pub(super) struct ForkForm {
    owner: String,
    name: String,
}

/// `GET /{owner}/{repo}/fork`
pub(super) async fn show(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    repo: Repo<Read>,
) -> Result<Response, PageError> {
    let form = ForkForm {
        owner: user.name,
        name: repo.name.clone(),
    };
    page(&visitor, &repo, &form, &Errors::new()).await
}

/// `POST /{owner}/{repo}/fork`
pub(super) async fn submit(
    visitor: Visitor,
    _: CurrentUser,
    committer: Committer,
    repo: Repo<Read>,
    CsrfForm(form): CsrfForm<ForkForm>,
) -> Result<Response, PageError> {
    let fork = async {
        let namespace = find_owner(&visitor, &form.owner).await?;
        authorize_owner(&committer, &namespace)?;
        let quotas = &visitor.state().forge.quotas;
        let charged = quotas.charge_repository(&namespace.owner, &repo).await;
        charged.map_err(|error| FieldError::of(Some("owner"), error))?;
        let repositories = &visitor.state().forge.repositories;
        Ok::<_, FieldError>(
            repositories
                .fork(&repo, namespace, Some(form.name.trim()))
                .await?,
        )
    };
    match fork.await {
        Ok(fork) => Ok(redirect(format!("/{}", fork.full_name())).into_response()),
        Err(error) => page(&visitor, &repo, &form, &error.into()).await,
    }
}

async fn page(
    visitor: &Visitor,
    repo: &Repository,
    input: &ForkForm,
    errors: &Errors,
) -> Result<Response, PageError> {
    let name = repo.full_name();
    let form = Form::post(visitor, format!("/{name}/fork"))
        .errors(errors)
        .field(owner_field(visitor, &input.owner).await?)
        .field(name_field(&input.name))
        .submit("Create fork")
        .cancel(format!("/{name}"));
    let heading = Heading::page("Create a fork").description(html! {
        "A fork is your own copy of all branches and tags. It cannot be more visible than the original. "
        a href={ "/" (name) "/forks" } { "See existing forks" } "."
    });
    let (title, content) = (
        &format!("Fork {name}"),
        html! { div.medium { (heading) (form) } },
    );
    let page = Page { title, content }.in_repository(visitor, repo).await?;
    Ok((errors.status(), page).into_response())
}

/// `GET /{owner}/{repo}/forks`
pub(super) async fn list(visitor: Visitor, repo: Repo<Read>) -> Result<Response, PageError> {
    let (pager, name) = (Pager::new(&visitor), repo.full_name());
    let filter = Filter {
        fork_of: Some(repo.key),
        ..Filter::default()
    };
    let repositories = &visitor.state().forge.repositories;
    let mut forks = repositories
        .list(&visitor.viewer, &filter, pager.slice())
        .await?;
    let social = visitor.state().forge.social();
    forks.items = social
        .with_visible_counts(&visitor.viewer, &forks.items)
        .await?;
    let button = Button::link("Create a fork", format!("/{name}/fork")).icon(icons::LuGitFork);
    let content = html! {
        (Heading::page("Forks").action(&button))
        @if forks.items.is_empty() {
            (EmptyState::new(icons::LuGitFork, "No forks yet", "Fork this repository to work on a copy of your own."))
        } @else {
            div.card { ul.list { @for fork in &forks.items { (repository_row(&visitor, fork, &[], "")) } } }
        }
        (pager.links(forks.total))
    };
    let title = &format!("Forks · {name}");
    Page { title, content }.in_repository(&visitor, &repo).await
}
