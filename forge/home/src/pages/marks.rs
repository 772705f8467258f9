//! Starring and watching a repository, and the lists of those who do.

use axum::extract::Path;
use axum::response::Response;
use domain::Repository;
use domain::social::Mark;
use frontend_core::permission::{AnyUnit, Read, Repo};
use frontend_ui::components::{EmptyState, Heading, Pager};
use frontend_ui::error::PageError;
use frontend_ui::form::CsrfForm;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect_back};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;

use crate::pages::lists;

/// `POST /{owner}/{repo}/action/{action}`: stars, unstars, watches or unwatches.
pub(super) async fn change(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    repo: Repo<Read, AnyUnit>,
    Path((_, _, action)): Path<(String, String, String)>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let (mark, is_set) = match action.as_str() {
        "star" => (Mark::Star, true),
        "unstar" => (Mark::Star, false),
        "watch" => (Mark::Watch, true),
        "unwatch" => (Mark::Watch, false),
        _ => return Err(PageError::not_found()),
    };
    let social = visitor.state().forge.social();
    social.set_mark(mark, user.id, &repo, is_set).await?;
    Ok(redirect_back(&visitor, format!("/{}", repo.full_name())))
}

/// `GET /{owner}/{repo}/stars`.
pub(super) async fn stargazers(
    visitor: Visitor,
    repo: Repo<Read, AnyUnit>,
) -> Result<Response, PageError> {
    let empty = EmptyState::new(
        icons::LuStar,
        "No stars yet",
        "Star this repository to find it again on your profile.",
    );
    list(&visitor, &repo, Mark::Star, "Stargazers", empty).await
}

/// `GET /{owner}/{repo}/watchers`.
pub(super) async fn watchers(
    visitor: Visitor,
    repo: Repo<Read, AnyUnit>,
) -> Result<Response, PageError> {
    let empty = EmptyState::new(
        icons::LuEye,
        "No watchers yet",
        "Watch this repository to see its activity on your dashboard.",
    );
    list(&visitor, &repo, Mark::Watch, "Watchers", empty).await
}

async fn list(
    visitor: &Visitor,
    repository: &Repository,
    mark: Mark,
    heading: &str,
    empty: EmptyState,
) -> Result<Response, PageError> {
    let (social, slice) = (visitor.state().forge.social(), Pager::new(visitor).slice());
    let page = social
        .marked_by(&visitor.viewer, mark, repository.key, slice)
        .await?;
    let content = html! { (Heading::page(heading)) (lists::accounts(visitor, &page, empty)) };
    let title = &format!("{heading} · {}", repository.full_name());
    Page { title, content }
        .in_repository(visitor, repository)
        .await
}
