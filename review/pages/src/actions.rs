//! The buttons and small forms of the conversation tab.

use frontend_core::error::{ToFailure, public_message};
use frontend_ui::error::PageError;
use frontend_ui::form::CsrfForm;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::CurrentUser;
use http::StatusCode;
use review_pulls::{PullEdit, UpdateStyle};
use review_reviews::ReviewId;
use serde::Deserialize;

use crate::frame::PullPage;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Action {
    Ready,
    Draft,
    Base,
    AllowEdits,
    ForbidEdits,
    Update,
    Resume,
    StartWorkflows,
    DeleteBranch,
    RestoreBranch,
    Request,
    RemoveRequest,
    Dismiss,
    Cancel,
    MarkMerged,
    Revert,
    MergeStack,
    Restack,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ActionForm {
    action: Action,
    /// A branch, a commit, or the name of a further reviewer.
    #[serde(default)]
    name: String,
    #[serde(default)]
    style: UpdateStyle,
    /// The heads of a stack that the page showed.
    #[serde(default)]
    head: Vec<String>,
    #[serde(default)]
    user: Vec<String>,
    #[serde(default)]
    team: Vec<String>,
    /// The users and teams that the picker showed as requested.
    #[serde(default)]
    old_user: Vec<String>,
    #[serde(default)]
    old_team: Vec<String>,
    #[serde(default)]
    review: i64,
    #[serde(default)]
    message: String,
}

/// The error of any use case.
struct Refusal(Box<dyn ToFailure + Send>);

impl<E: ToFailure + Send + 'static> From<E> for Refusal {
    fn from(error: E) -> Self {
        Self(Box::new(error))
    }
}

/// `POST /{owner}/{repo}/pulls/{index}/actions`
pub(crate) async fn apply(
    _: CurrentUser,
    page: PullPage,
    CsrfForm(form): CsrfForm<ActionForm>,
) -> Result<Redirect, PageError> {
    let Refusal(error) = match Box::pin(perform(&page, form)).await {
        Ok(next) => return Ok(next),
        Err(refusal) => refusal,
    };
    let message = public_message(&*error);
    match error.status() {
        StatusCode::FORBIDDEN => Err(PageError::new(StatusCode::FORBIDDEN, message)),
        _ => Ok(redirect(page.url("")).error(message)),
    }
}

/// Requests reviews from those who were ticked or named, and withdraws the requests that were cleared.
async fn pick_reviewers(page: &PullPage, form: &ActionForm) -> Result<(), Refusal> {
    let (pulls, viewer, repo) = (page.pulls(), page.viewer(), page.repo());
    let without = |all: &[String], some: &[String]| {
        Vec::from_iter(all.iter().filter(|it| !some.contains(it)).cloned())
    };
    let mut users = without(&form.user, &form.old_user);
    let teams = without(&form.team, &form.old_team);
    let typed = form.name.trim().trim_start_matches('@');
    users.extend((!typed.is_empty()).then(|| typed.to_owned()));
    let old_users = without(&form.old_user, &form.user);
    let old_teams = without(&form.old_team, &form.team);
    pulls
        .change_reviewers(
            viewer,
            repo,
            &page.pull,
            [&users, &teams],
            [&old_users, &old_teams],
        )
        .await?;
    Ok(())
}

async fn perform(page: &PullPage, form: ActionForm) -> Result<Redirect, Refusal> {
    let (viewer, repo, pull) = (page.viewer(), page.repo(), &page.pull);
    let (pulls, merger, number) = (page.pulls(), &page.merger, pull.number());
    let (action, name) = (form.action, form.name.trim());
    match action {
        Action::Ready | Action::Draft | Action::Base | Action::AllowEdits | Action::ForbidEdits => {
            let switch = |on, off| (action == on || action == off).then_some(action == on);
            let edit = PullEdit {
                base: (action == Action::Base).then(|| name.to_owned()),
                is_draft: switch(Action::Draft, Action::Ready),
                allow_maintainer_edit: switch(Action::AllowEdits, Action::ForbidEdits),
                ..PullEdit::default()
            };
            pulls.edit(viewer, repo, pull.clone(), edit).await?;
        }
        Action::Update => drop(
            pulls
                .update_branch(viewer, repo, pull.clone(), form.style)
                .await?,
        ),
        Action::Resume => drop(pulls.resume(viewer, repo, pull.clone()).await?),
        Action::StartWorkflows => merger.start_required_workflows(viewer, repo, pull).await?,
        Action::DeleteBranch => pulls.delete_branch(viewer, repo, pull).await?,
        Action::RestoreBranch => pulls.restore_branch(viewer, repo, pull).await?,
        Action::Request => pick_reviewers(page, &form).await?,
        Action::RemoveRequest => {
            pulls
                .remove_review_requests(viewer, repo, pull, &form.user, &form.team)
                .await?
        }
        Action::Dismiss => {
            let (review, scope) = (ReviewId(form.review), (viewer, repo, pull));
            page.reviews()
                .set_dismissed(scope, review, true, &form.message, false)
                .await?;
        }
        Action::Restack => merger.restack(viewer, repo, number).await?,
        Action::MergeStack => merge_stack(page, &form).await?,
        Action::Cancel => merger.cancel(viewer, repo, number).await?,
        Action::MarkMerged => merger.mark_merged(viewer, repo, number, name).await?,
        Action::Revert => {
            let revert = merger.revert(viewer, repo, number).await?;
            return Ok(redirect(revert.path(repo)));
        }
    }
    let is_in_side_bar = matches!(
        action,
        Action::Base
            | Action::AllowEdits
            | Action::ForbidEdits
            | Action::Request
            | Action::RemoveRequest
            | Action::Dismiss
    );
    Ok(redirect(page.url(if is_in_side_bar {
        ""
    } else {
        "#merge"
    })))
}

async fn merge_stack(page: &PullPage, form: &ActionForm) -> Result<(), Refusal> {
    let options = review_merge::MergeOptions {
        method: domain::repositories::MergeMethod::parse(&form.name),
        ..Default::default()
    };
    Ok(page
        .merger
        .merge_stack(
            page.viewer(),
            page.repo(),
            page.pull.number(),
            options,
            &form.head,
        )
        .await?)
}
