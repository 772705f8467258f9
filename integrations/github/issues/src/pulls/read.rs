//! Listing pull requests, and reading one with its commits and files.

use axum::extract::Path;
use domain::{Action, Repository, Unit};
use frontend_content::{PatchFormat, resolve_commit};
use git_store::View;
use github_core::{Direction, Error, Media, Paging, Query, Result, Routes, Time, ok};
use github_models::commit::Commit;
use github_models::diff::DiffEntry;
use github_models::issues::{PullRequest, parse_sort};
use http::StatusCode;
use review_pulls::{PullError, conditions};
use serde::Deserialize;
use tracker_core::{Condition, IssueFilter, Measure};

use super::{InPull, InRepository, pull_json};
use crate::api::Api;
use crate::input::StateFilter;

/// A long-running pull request is older than this, and was active within it.
const MONTH_SECONDS: i64 = 30 * 24 * 3600;

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/pulls", list)
        .get("/repos/{owner}/{repo}/pulls/{pull_number}", get)
        .get("/repos/{owner}/{repo}/pulls/{pull_number}/commits", commits)
        .get("/repos/{owner}/{repo}/pulls/{pull_number}/files", files)
        .get(
            "/repos/{owner}/{repo}/commits/{*commit_sha}/pulls",
            of_commit,
        )
}

#[derive(Clone, Copy, Default, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Order {
    #[default]
    Created,
    Updated,
    Popularity,
    LongRunning,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ListQuery {
    state: StateFilter,
    head: String,
    base: String,
    sort: Order,
    direction: Option<Direction>,
}

#[derive(Deserialize)]
struct CommitPath {
    commit_sha: String,
}

fn short_name(branch: &str) -> &str {
    branch.strip_prefix("refs/heads/").unwrap_or(branch)
}

impl ListQuery {
    fn filter(&self, api: &Api, repo: &Repository) -> IssueFilter {
        let mut all = Vec::new();
        if !self.base.is_empty() {
            all.push(conditions::base(short_name(&self.base)));
        }
        if !self.head.is_empty() {
            let (source, branch) = self.head.split_once(':').unwrap_or(("", &self.head));
            let (owner, name) = source.split_once('/').unwrap_or((source, ""));
            all.push(conditions::head(Some(repo.key), short_name(branch)));
            all.extend((!source.is_empty()).then(|| conditions::head_owner(api.viewer(), owner)));
            all.extend((!name.is_empty()).then(|| conditions::head_repository_name(name)));
        }
        if self.sort == Order::LongRunning {
            let month_ago = Some(Time::from(api.tracker().db.now()).0 - MONTH_SECONDS);
            all.push(Condition::within(Measure::Created, None, month_ago));
            all.push(Condition::within(Measure::Updated, month_ago, None));
        }
        let order = match self.sort {
            Order::Created | Order::LongRunning => "created",
            Order::Updated => "updated",
            Order::Popularity => "comments",
        };
        let is_descending = self
            .direction
            .map_or(self.sort == Order::Created, |it| it == Direction::Desc);
        IssueFilter {
            state: self.state.state(),
            conditions: all,
            sort: parse_sort(order, is_descending).unwrap_or_default(),
            ..IssueFilter::default()
        }
    }
}

async fn list(
    InRepository { api, repo }: InRepository,
    Query(query): Query<ListQuery>,
    paging: Paging,
) -> Result {
    let filter = query.filter(&api, &repo);
    let page = api
        .pulls()
        .list(api.viewer(), &repo, filter, paging.slice())
        .await?;
    let models = PullRequest::load_all(&api.cx, api.pulls(), &repo, &page.items).await?;
    Ok(paging.respond(&api.present(&repo, &models).await?, page.total))
}

async fn of_commit(
    InRepository { api, repo }: InRepository,
    Path(CommitPath { commit_sha }): Path<CommitPath>,
    paging: Paging,
) -> Result {
    let unknown = || Error::unprocessable(format!("No commit found for SHA: {commit_sha}"));
    let commit = match commit_sha.parse() {
        Ok(commit) => commit,
        // Resolving a name would reveal the branches.
        Err(_) if !repo.allows(api.viewer(), Action::Read, Unit::Code) => return Err(unknown()),
        Err(_) => {
            let view = View::open(&api.cx.state.git, &repo).await?;
            match resolve_commit(&view, &commit_sha).await {
                Err(error) if error.status() == StatusCode::NOT_FOUND => return Err(unknown()),
                commit => commit?,
            }
        }
    };
    let (page, total) = paging.cut(api.pulls().with_commit(api.viewer(), &repo, commit).await?);
    let models = PullRequest::load_all(&api.cx, api.pulls(), &repo, &page).await?;
    Ok(paging.respond(&api.present(&repo, &models).await?, total))
}

async fn get(InPull { api, repo, pull }: InPull) -> Result {
    let format = match api.media {
        Media::Diff => PatchFormat::Diff,
        Media::Patch => PatchFormat::Mail,
        _ => return Ok(ok(&pull_json(&api, &repo, &pull).await?)),
    };
    match api.pulls().patch(&repo, &pull, format).await {
        Err(error @ PullError::TooLarge) => {
            Err(Error::new(StatusCode::NOT_ACCEPTABLE, error.to_string()))
        }
        text => Ok(api.media.respond(text?)),
    }
}

async fn commits(InPull { api, repo, pull }: InPull, paging: Paging) -> Result {
    let view = View::open(&api.cx.state.git, &repo).await?;
    let mut ids = view
        .run(move |services| pull.analysis.commit_ids(services))
        .await?;
    ids.reverse();
    let (ids, total) = paging.cut(ids);
    Ok(paging.respond(&Commit::load(&api.cx, &repo, &view, ids).await?, total))
}

async fn files(InPull { api, repo, pull }: InPull, paging: Paging) -> Result {
    let view = View::open(&api.cx.state.git, &repo).await?;
    let (base, head) = (Some(pull.analysis.merge_base), pull.head());
    let page = DiffEntry::load(&api.cx, &repo, &view, base, head, paging.slice()).await?;
    Ok(paging.respond(&page.items, page.total))
}
