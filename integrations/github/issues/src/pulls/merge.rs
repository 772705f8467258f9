//! Merging a pull request.

use axum::extract::Path;
use domain::repositories::MergeMethod;
use frontend_core::permission::{Repo, Write};
use github_core::{Body, Error, Result, Routes, json, no_content};
use github_models::issues::merge_error;
use http::StatusCode;
use review_merge::{MergeOptions, MergeRequest, Outcome};
use serde::{Deserialize, Serialize};

use super::{InPull, parse_commit};
use crate::api::Api;

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/pulls/{pull_number}/merge", is_merged)
        .put("/repos/{owner}/{repo}/pulls/{pull_number}/merge", merge)
}

#[derive(Deserialize)]
struct MergePath {
    pull_number: u64,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct MergeInput {
    commit_title: Option<String>,
    commit_message: Option<String>,
    sha: String,
    merge_method: Option<MergeMethod>,
}

#[derive(Serialize)]
struct MergeResult {
    sha: Option<String>,
    merged: bool,
    message: &'static str,
}

async fn is_merged(InPull { pull, .. }: InPull) -> Result {
    pull.merge
        .map(|_| no_content())
        .ok_or_else(Error::not_found)
}

async fn merge(
    api: Api,
    repo: Repo<Write>,
    Path(MergePath { pull_number }): Path<MergePath>,
    Body(input): Body<MergeInput>,
) -> Result {
    let (merger, viewer) = (&api.merger, api.viewer());
    let default = Some(MergeMethod::Merge).filter(|it| repo.merge_settings.allows(*it));
    let request = MergeRequest {
        options: MergeOptions {
            method: input.merge_method.or(default),
            title: input.commit_title,
            message: input.commit_message,
            keeps_blank_message: true,
            ..MergeOptions::default()
        },
        head: parse_commit("sha", &input.sha)?,
        refuses_queue: true,
        ..MergeRequest::default()
    };
    let outcome = merger.merge(viewer, &repo, pull_number, request).await;
    let (status, sha, message) = match outcome.map_err(merge_error)? {
        Outcome::Merged(commit) => (
            StatusCode::OK,
            Some(commit.to_string()),
            "Pull Request successfully merged",
        ),
        Outcome::Scheduled | Outcome::Queued => (StatusCode::ACCEPTED, None, "Pull Request queued"),
    };
    Ok(json(
        status,
        &MergeResult {
            merged: sha.is_some(),
            sha,
            message,
        },
    ))
}
