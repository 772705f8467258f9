//! Stars and watches.

use axum::http::Method;
use domain::permissions::authorize_browsing;
use domain::repositories::{Filter, Sort};
use domain::social::Mark;
use domain::tokens::{Category, Level};
use domain::{AccountId, Repository, RepositoryKey};
use frontend_core::api::lookup::{browsing, namespace, signed_in};
use frontend_core::permission::{AnyUnit, Read, Repo};
use github_core::models::{self, SimpleUser};
use github_core::{
    Body, Context, Direction, Error, Media, Paging, Query, Result, Routes, Time, Unsupported,
    no_content, ok,
};
use serde::Deserialize;
use serde_json::json;

use super::load_page;
use crate::request::Param;

pub(super) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/stargazers", stargazers)
        .get("/user/starred", starred)
        .get("/users/{username}/starred", starred)
        .get("/user/starred/{owner}/{repo}", check_star)
        .put("/user/starred/{owner}/{repo}", set_star)
        .delete("/user/starred/{owner}/{repo}", set_star)
        .get("/repos/{owner}/{repo}/subscribers", subscribers)
        .get("/user/subscriptions", watched)
        .get("/users/{username}/subscriptions", watched)
        .get("/repos/{owner}/{repo}/subscription", check_watch)
        .put("/repos/{owner}/{repo}/subscription", watch)
        .delete("/repos/{owner}/{repo}/subscription", unwatch)
}

/// Returns the named account, or the viewer's own if the route has no name.
async fn account(cx: &Context, name: &str) -> Result<AccountId> {
    if name.is_empty() {
        return Ok(browsing(&cx.viewer, Category::User)?.id);
    }
    Error::require(authorize_browsing(&cx.viewer, Category::User))?;
    Ok(namespace(&cx.state, &cx.viewer, name).await?.owner.id)
}

/// Returns when an account set a mark, or fails with 404.
async fn marked_at(
    cx: &Context,
    mark: Mark,
    account: AccountId,
    repo: &Repository,
) -> Result<Time> {
    let marks = cx.state.forge.social().marks(account, repo.key).await?;
    let found = marks.into_iter().find(|(found, _)| *found == mark);
    Ok(found.ok_or_else(Error::not_found)?.1.into())
}

async fn stargazers(
    cx: Context,
    repo: Repo<Read, AnyUnit>,
    paging: Paging,
    media: Media,
) -> Result {
    let social = cx.state.forge.social();
    let page = social
        .marked_by(&cx.viewer, Mark::Star, repo.key, paging.slice())
        .await?;
    let users = Vec::from_iter(page.items.iter().map(|it| SimpleUser::new(it, &cx.urls)));
    if media != Media::Star {
        return Ok(paging.respond(&users, page.total));
    }
    let ids = Vec::from_iter(page.items.iter().map(|it| it.id));
    let times = social.mark_times(Mark::Star, &ids, &[repo.key]).await?;
    let dated = ids.into_iter().zip(users).filter_map(|(id, user)| {
        let time = Time::from(*times.get(&(id, repo.key))?);
        Some(json!({ "starred_at": time, "user": user }))
    });
    Ok(paging.respond(&Vec::from_iter(dated), page.total))
}

#[derive(Deserialize)]
struct StarredQuery {
    sort: Option<String>,
    direction: Option<Direction>,
}

async fn starred(
    cx: Context,
    Param(name): Param,
    Query(query): Query<StarredQuery>,
    paging: Paging,
    media: Media,
) -> Result {
    let account = account(&cx, &name).await?;
    let filter = Filter {
        starred_by: Some(account),
        sort: match query.sort.as_deref() {
            None | Some("created") => Sort::Starred,
            Some("updated") => Sort::Pushed,
            Some(_) => return Err(Error::unsupported("sort")),
        },
        descending: !matches!(query.direction, Some(Direction::Asc)),
        ..Filter::default()
    };
    let page = load_page(&cx, &filter, paging.slice()).await?;
    if media != Media::Star {
        return Ok(paging.respond(&page.items, page.total));
    }
    let keys = Vec::from_iter(page.items.iter().map(|it| RepositoryKey(it.id)));
    let times = cx
        .state
        .forge
        .social()
        .mark_times(Mark::Star, &[account], &keys)
        .await?;
    let dated = keys.into_iter().zip(page.items).filter_map(|(key, repo)| {
        let time = Time::from(*times.get(&(account, key))?);
        Some(json!({ "starred_at": time, "repo": repo }))
    });
    Ok(paging.respond(&Vec::from_iter(dated), page.total))
}

async fn check_star(cx: Context, repo: Repo<Read, AnyUnit>) -> Result {
    let user = browsing(&cx.viewer, Category::User)?;
    marked_at(&cx, Mark::Star, user.id, &repo).await?;
    Ok(no_content())
}

async fn set_star(cx: Context, repo: Repo<Read, AnyUnit>, method: Method) -> Result {
    let user = signed_in(&cx.viewer, Level::Write, Category::User)?;
    cx.state
        .forge
        .social()
        .set_mark(Mark::Star, user.id, &repo, method == Method::PUT)
        .await?;
    Ok(no_content())
}

async fn subscribers(cx: Context, repo: Repo<Read, AnyUnit>, paging: Paging) -> Result {
    let page = cx
        .state
        .forge
        .social()
        .marked_by(&cx.viewer, Mark::Watch, repo.key, paging.slice())
        .await?;
    let users = Vec::from_iter(page.items.iter().map(|it| SimpleUser::new(it, &cx.urls)));
    Ok(paging.respond(&users, page.total))
}

async fn watched(cx: Context, Param(name): Param, paging: Paging) -> Result {
    let account = account(&cx, &name).await?;
    Error::require(authorize_browsing(&cx.viewer, Category::Repository))?;
    let page = cx
        .state
        .forge
        .social()
        .marked(&cx.viewer, Mark::Watch, account, paging.slice())
        .await?;
    Ok(paging.respond(
        &models::Repository::load_all(&cx, &page.items).await?,
        page.total,
    ))
}

async fn check_watch(cx: Context, repo: Repo<Read, AnyUnit>) -> Result {
    let user = browsing(&cx.viewer, Category::Repository)?;
    let since = marked_at(&cx, Mark::Watch, user.id, &repo).await?;
    Ok(ok(&json!({
        "subscribed": true, "ignored": false, "reason": null, "created_at": since,
        "url": cx.urls.repo_api(&repo, "/subscription"), "repository_url": cx.urls.repo_api(&repo, ""),
    })))
}

#[derive(Deserialize)]
struct Subscription {
    subscribed: Option<bool>,
    #[serde(default, rename = "ignored")]
    _ignored: Unsupported,
}

async fn watch(cx: Context, repo: Repo<Read, AnyUnit>, Body(body): Body<Subscription>) -> Result {
    let user = signed_in(&cx.viewer, Level::Write, Category::Repository)?.id;
    if body.subscribed == Some(false) {
        return Err(Error::invalid(
            "Subscription",
            "subscribed",
            "delete the subscription to stop watching",
        ));
    }
    cx.state
        .forge
        .social()
        .set_mark(Mark::Watch, user, &repo, true)
        .await?;
    check_watch(cx, repo).await
}

async fn unwatch(cx: Context, repo: Repo<Read, AnyUnit>) -> Result {
    let user = signed_in(&cx.viewer, Level::Write, Category::Repository)?;
    cx.state
        .forge
        .social()
        .set_mark(Mark::Watch, user.id, &repo, false)
        .await?;
    Ok(no_content())
}
