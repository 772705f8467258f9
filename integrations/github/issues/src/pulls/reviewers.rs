//! Requests for reviews.

use github_core::{Body, Error, Result, Routes, created, ok};
use github_models::issues::ReviewRequests;
use serde::Deserialize;

use super::{InPull, pull_json};

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get(
            "/repos/{owner}/{repo}/pulls/{pull_number}/requested_reviewers",
            list,
        )
        .post(
            "/repos/{owner}/{repo}/pulls/{pull_number}/requested_reviewers",
            request,
        )
        .delete(
            "/repos/{owner}/{repo}/pulls/{pull_number}/requested_reviewers",
            remove,
        )
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Reviewers {
    reviewers: Vec<String>,
    team_reviewers: Vec<String>,
}

async fn list(InPull { api, repo, pull }: InPull) -> Result {
    let id = pull.issue.id;
    let mut requests = ReviewRequests::load(&api.cx, api.pulls(), &repo, &[id]).await?;
    Ok(ok(&requests.remove(&id).unwrap_or_default()))
}

async fn request(InPull { api, repo, pull }: InPull, Body(input): Body<Reviewers>) -> Result {
    let (users, teams) = (&input.reviewers, &input.team_reviewers);
    let requested = api
        .pulls()
        .request_reviews(api.viewer(), &repo, &pull, users, teams);
    requested.await.map_err(|error| match error.field() {
        Some(_) => Error::unprocessable(format!("Review cannot be requested: {error}")),
        None => error.into(),
    })?;
    Ok(created(&pull_json(&api, &repo, &pull).await?))
}

async fn remove(InPull { api, repo, pull }: InPull, Body(input): Body<Reviewers>) -> Result {
    let (users, teams) = (&input.reviewers, &input.team_reviewers);
    api.pulls()
        .remove_review_requests(api.viewer(), &repo, &pull, users, teams)
        .await?;
    Ok(ok(&pull_json(&api, &repo, &pull).await?))
}
