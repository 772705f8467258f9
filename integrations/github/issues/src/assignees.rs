//! The assignees of an issue, and the users who can be assigned.

use axum::extract::Path;
use domain::{AccountId, Repository};
use frontend_core::permission::Read;
use github_core::models::SimpleUser;
use github_core::{Body, Error, Paging, Result, Routes, created, no_content, ok};
use serde::Deserialize;
use tracker_api::Triage;
use tracker_api::{Context, Target};
use tracker_core::{IssueEdit, Kind, SetEdit, Tracker};

use crate::api::Api;
use crate::input::Name;
use crate::media::Json;

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/assignees", list)
        .get(
            "/repos/{owner}/{repo}/assignees/{assignee}",
            check_repository,
        )
        .get(
            "/repos/{owner}/{repo}/issues/{issue_number}/assignees/{assignee}",
            check_issue,
        )
        .post("/repos/{owner}/{repo}/issues/{issue_number}/assignees", add)
        .delete(
            "/repos/{owner}/{repo}/issues/{issue_number}/assignees",
            remove,
        )
}

#[derive(Deserialize)]
struct AssigneePath {
    assignee: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct AssigneesInput {
    assignees: Vec<Name>,
}

async fn list(api: Api, Context { repo, .. }: Context<Read>, paging: Paging) -> Result {
    let page = api
        .tracker()
        .visible_assignable(api.viewer(), &repo, paging.slice())
        .await?;
    let users = page
        .items
        .iter()
        .map(|it| SimpleUser::new(it, &api.cx.urls));
    Ok(paging.respond(&Vec::from_iter(users), page.total))
}

async fn check(api: &Api, repo: &Repository, login: &str, kinds: &[Kind]) -> Result {
    let (tracker, viewer) = (api.tracker(), api.viewer());
    Tracker::authorize_assignable(viewer, repo)?;
    let user = tracker.find_user(viewer, Some(repo), login).await?;
    let user = user.ok_or_else(Error::not_found)?;
    for kind in kinds {
        if tracker.is_assignable(repo, *kind, user).await? {
            return Ok(no_content());
        }
    }
    Err(Error::not_found())
}

async fn check_repository(
    api: Api,
    Context { repo, .. }: Context<Read>,
    Path(path): Path<AssigneePath>,
) -> Result {
    check(&api, &repo, &path.assignee, &Kind::ALL).await
}

async fn check_issue(api: Api, target: Target<Read>, Path(path): Path<AssigneePath>) -> Result {
    check(&api, &target.repo, &path.assignee, &[target.issue().kind()]).await
}

async fn change(api: &Api, target: &Target<Triage>, change: SetEdit<AccountId>) -> Result<Json> {
    let edit = IssueEdit {
        assignees: Some(change),
        ..IssueEdit::default()
    };
    let issue = api.edit_issue(&target.repo, target.issue(), edit).await?;
    api.issue_json(&target.repo, issue).await
}

async fn add(api: Api, target: Target<Triage>, Body(input): Body<AssigneesInput>) -> Result {
    let ids = api.assignee_ids(&target.repo, &input.assignees).await?;
    Ok(created(&change(&api, &target, SetEdit::Add(ids)).await?))
}

async fn remove(api: Api, target: Target<Triage>, Body(input): Body<AssigneesInput>) -> Result {
    let ids = api.assignee_ids(&target.repo, &input.assignees).await?;
    Ok(ok(&change(&api, &target, SetEdit::Remove(ids)).await?))
}
