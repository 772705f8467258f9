//! Opening and editing a pull request, and updating its branch.

use github_core::{Body, Error, Patch, Result, Routes, Unsupported, created, json, ok};
use github_models::issues::pull_error;
use http::StatusCode;
use review_pulls::{NewPull, PullEdit, UpdateStyle};
use serde::{Deserialize, Serialize};
use tracker_core::{IssueEdit, NewIssue, State};

use super::{InPull, InRepository, parse_commit, pull_json};

pub(crate) fn routes() -> Routes {
    Routes::new()
        .post("/repos/{owner}/{repo}/pulls", create)
        .patch("/repos/{owner}/{repo}/pulls/{pull_number}", edit)
        .put(
            "/repos/{owner}/{repo}/pulls/{pull_number}/update-branch",
            update_branch,
        )
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct CreateInput {
    title: String,
    body: String,
    head: String,
    head_repo: String,
    base: String,
    draft: bool,
    maintainer_can_modify: Option<bool>,
    #[serde(rename = "issue")]
    _issue: Unsupported,
}

#[derive(Deserialize)]
struct EditInput {
    title: Option<String>,
    body: Option<String>,
    state: Option<State>,
    base: Option<String>,
    maintainer_can_modify: Option<bool>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct UpdateInput {
    expected_head_sha: String,
}

#[derive(Serialize)]
struct Updated {
    message: &'static str,
    url: String,
}

async fn create(
    InRepository { api, repo }: InRepository,
    Body(input): Body<CreateInput>,
) -> Result {
    let (owner, branch) = input
        .head
        .split_once(':')
        .unwrap_or((&repo.owner.name, &input.head));
    let new = NewPull {
        issue: NewIssue {
            title: input.title,
            body: input.body,
            ..NewIssue::default()
        },
        base: input.base.clone(),
        head: match input.head_repo.as_str() {
            "" => input.head.clone(),
            full_name if full_name.contains('/') => format!("{full_name}:{branch}"),
            name => format!("{owner}/{name}:{branch}"),
        },
        is_draft: input.draft,
        allow_maintainer_edit: input.maintainer_can_modify,
        ..NewPull::default()
    };
    let pull = api.pulls().create(api.viewer(), &repo, new).await;
    let pull =
        pull.map_err(|error| pull_error(error, &format!("{owner}:{branch}"), &input.base))?;
    Ok(created(&pull_json(&api, &repo, &pull).await?))
}

async fn edit(InPull { api, repo, pull }: InPull, Patch(input, nulls): Patch<EditInput>) -> Result {
    let head = pull.head_branch.clone();
    let base = input.base.as_ref().unwrap_or(&pull.base_branch).clone();
    let edit = PullEdit {
        issue: IssueEdit {
            title: input.title,
            body: input.body.or(nulls.contains("body").then(String::new)),
            state: input.state,
            ..IssueEdit::default()
        },
        base: input.base,
        is_draft: None,
        // Within one repository, its writers can always push to the head.
        allow_maintainer_edit: input.maintainer_can_modify.filter(|_| pull.is_from_fork()),
    };
    let pull = api.pulls().edit(api.viewer(), &repo, *pull, edit).await;
    let pull = pull.map_err(|error| pull_error(error, &head, &base))?;
    Ok(ok(&pull_json(&api, &repo, &pull).await?))
}

async fn update_branch(
    InPull { api, repo, pull }: InPull,
    Body(input): Body<UpdateInput>,
) -> Result {
    let expected = parse_commit("expected_head_sha", &input.expected_head_sha)?;
    if expected.is_some_and(|head| head != pull.head()) {
        return Err(Error::unprocessable(
            "expected head sha didn't match current head ref.",
        ));
    }
    let (is_current, has_conflicts) = (pull.analysis.behind == 0, pull.analysis.conflict_count > 0);
    let update = api
        .pulls()
        .update_branch(api.viewer(), &repo, *pull, UpdateStyle::Merge);
    let pull = update.await.map_err(Error::from).map_err(|error| {
        if ![StatusCode::CONFLICT, StatusCode::UNPROCESSABLE_ENTITY].contains(&error.status()) {
            error
        } else if is_current {
            Error::unprocessable("There are no new commits on the base branch.")
        } else if has_conflicts {
            Error::unprocessable("merge conflict between base and head")
        } else {
            Error::unprocessable(error.to_string())
        }
    })?;
    let updated = Updated {
        message: "Updating pull request branch.",
        url: api.cx.urls.pull_html(&repo, pull.number()),
    };
    Ok(json(StatusCode::ACCEPTED, &updated))
}
