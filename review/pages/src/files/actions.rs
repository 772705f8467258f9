//! The forms that consist of a button.

use axum::response::{IntoResponse, Response};
use domain::Failure;
use frontend_content::short_id;
use frontend_core::error::public_message;
use frontend_ui::error::PageError;
use frontend_ui::form::CsrfForm;
use frontend_ui::fragment;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::CurrentUser;
use review_reviews::{CommentId, ReviewError, ReviewId};
use serde::Deserialize;

use super::file::viewed_button;
use super::limits::FORM_BYTES;
use super::updates::Origin;
use super::{back_url, parse_commit};
use crate::frame::PullPage;

/// Returns whether the visitor can do something about an error, and should keep the form.
pub(super) fn is_refusal(error: &ReviewError) -> bool {
    error.failure() != Failure::Internal
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Change {
    Resolve,
    Unresolve,
    React,
    DeleteComment,
    DeleteReview,
    Dismiss,
    Undismiss,
}

#[derive(Debug, Deserialize)]
pub(super) struct ChangeForm {
    change: Change,
    /// The id of a comment or a review.
    id: i64,
    /// The name of a reaction.
    add: Option<String>,
    remove: Option<String>,
    #[serde(default)]
    message: String,
    back: String,
    #[serde(default)]
    view: String,
}

/// `POST /{owner}/{repo}/pulls/{index}/files/change`
pub(super) async fn change(
    _: CurrentUser,
    page: PullPage,
    CsrfForm(form): CsrfForm<ChangeForm, FORM_BYTES>,
) -> Result<Response, PageError> {
    let (reviews, viewer, repo, pull) = (page.reviews(), page.viewer(), page.repo(), &page.pull);
    let (comment, review, back) = (
        CommentId(form.id),
        ReviewId(form.id),
        back_url(&page, &form.back),
    );
    let origin = Origin::new(&form.back, &form.view);
    let next = match form.change {
        Change::Resolve | Change::Unresolve | Change::React => {
            if matches!(form.change, Change::React) {
                let name = form
                    .add
                    .as_deref()
                    .or(form.remove.as_deref())
                    .unwrap_or_default();
                reviews
                    .react(viewer, repo, pull, comment, name, form.add.is_some())
                    .await?;
            } else {
                let is_resolved = matches!(form.change, Change::Resolve);
                reviews
                    .resolve(viewer, repo, pull, comment, is_resolved)
                    .await?;
            }
            if page.visitor().wants_fragment() {
                return Box::pin(origin.update_thread(&page, comment)).await;
            }
            let (thread, _) = reviews.comment(viewer, repo, pull, comment).await?;
            redirect(format!("{back}#thread-{}", thread.id))
        }
        Change::DeleteComment => {
            reviews.delete_comment(viewer, repo, pull, comment).await?;
            redirect(back).success("The comment was deleted.")
        }
        Change::DeleteReview => {
            reviews.delete(viewer, repo, pull, review).await?;
            redirect(back).success("The review was deleted.")
        }
        Change::Dismiss | Change::Undismiss => {
            let is_dismissed = matches!(form.change, Change::Dismiss);
            let changed = reviews.set_dismissed(
                (viewer, repo, pull),
                review,
                is_dismissed,
                &form.message,
                false,
            );
            redirect(Box::pin(changed).await?.path(repo, pull))
        }
    };
    if page.visitor().wants_fragment() && origin.is_diff() {
        return Box::pin(origin.update_all(&page)).await;
    }
    Ok(next.into_response())
}

#[derive(Debug, Deserialize)]
pub(super) struct SuggestionsForm {
    /// Each is a comment's id, a colon, and the version that the page showed.
    #[serde(default)]
    comment: Vec<String>,
    #[serde(default)]
    message: String,
    back: String,
    #[serde(default)]
    view: String,
}

/// `POST /{owner}/{repo}/pulls/{index}/files/suggestions`
pub(super) async fn apply_suggestions(
    _: CurrentUser,
    mut page: PullPage,
    CsrfForm(form): CsrfForm<SuggestionsForm, FORM_BYTES>,
) -> Result<Response, PageError> {
    let parse = |choice: &String| {
        let (id, version) = choice.split_once(':')?;
        Some((CommentId(id.parse().ok()?), Some(version.to_owned())))
    };
    let ids: Option<Vec<_>> = form.comment.iter().map(parse).collect();
    let ids = ids.ok_or_else(PageError::not_found)?;
    let applied = page.reviews().apply_suggestions(
        page.viewer(),
        page.repo(),
        &page.pull,
        &ids,
        &form.message,
    );
    let back = redirect(back_url(&page, &form.back));
    let (applied, origin) = (Box::pin(applied).await, Origin::new(&form.back, &form.view));
    if page.visitor().wants_fragment() && origin.is_diff() {
        applied?;
        page.pull = page
            .pulls()
            .get(page.viewer(), page.repo(), page.pull.number())
            .await?;
        return Box::pin(origin.update_all(&page)).await;
    }
    match applied {
        Ok(commit) => Ok(back
            .success(format!(
                "Committed {} to {}.",
                short_id(&commit),
                page.pull.head_branch
            ))
            .into_response()),
        Err(error) if is_refusal(&error) => Ok(back
            .error(format!("Could not apply: {}", public_message(&error)))
            .into_response()),
        Err(error) => Err(error.into()),
    }
}

#[derive(Debug, Deserialize)]
pub(super) struct ViewedForm {
    path: String,
    commit: String,
    viewed: bool,
    /// The file's position in the diff.
    file: usize,
    back: String,
}

/// `POST /{owner}/{repo}/pulls/{index}/files/viewed`
pub(super) async fn set_viewed(
    _: CurrentUser,
    page: PullPage,
    CsrfForm(form): CsrfForm<ViewedForm>,
) -> Result<Response, PageError> {
    let file = (form.path.as_str(), parse_commit(&form.commit)?);
    Box::pin(
        page.reviews()
            .set_viewed(page.viewer(), page.repo(), &page.pull, file, form.viewed),
    )
    .await?;
    Ok(match page.visitor().wants_fragment() {
        true => fragment(page.visitor(), viewed_button(form.file, form.viewed)),
        false => redirect(format!(
            "{}#diff-{}",
            back_url(&page, &form.back),
            form.file
        ))
        .into_response(),
    })
}
