//! The conversation tab, and the pull request as a diff or patch.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{FromRequestParts, Path, State};
use axum::response::{IntoResponse, Response};
use domain::Viewer;
use frontend_content::{CommitPatch, PatchFormat};
use frontend_core::AppState;
use frontend_core::permission::Downloadable;
use frontend_ui::components::Button;
use frontend_ui::error::PageError;
use frontend_ui::form::{Errors, Field};
use frontend_ui::redirect::redirect;
use http::request::Parts;
use maud::{Markup, Render, html};
use review_merge::Merger;
use review_pulls::PullsUnit;
use tracker_ui::{Context, side_section};

use crate::files::timeline_reviews;
use crate::frame::{Frame, PullPage, Tab, branch_link};
use crate::merge_box::MergeBox;
use crate::merge_form::MergeForm;
use crate::new::branch_names;
use crate::reviewers;

/// `GET /{owner}/{repo}/pulls/{index}`, also with `.diff` or `.patch`.
pub(crate) async fn show(
    State(state): State<Arc<AppState>>,
    Extension(merger): Extension<Merger>,
    Path((_, _, index)): Path<(String, String, String)>,
    mut parts: Parts,
) -> Result<Response, Response> {
    let parts = &mut parts;
    let shown = if let Some((format, number)) = PatchFormat::split_suffix(&index) {
        let repo = Downloadable::<PullsUnit>::from_request_parts(parts, &state).await;
        let repo = repo.map_err(IntoResponse::into_response)?;
        let viewer = parts.extensions.get().unwrap_or(&Viewer::Anonymous);
        let format = format.with_query(parts.uri.query());
        Box::pin(patch(&merger, viewer, &repo, number, format)).await
    } else {
        match PullPage::from_request_parts(parts, &state).await {
            Ok(page) => Box::pin(render(&page, None, &Errors::new())).await,
            Err(refusal) => return Ok(as_issue(parts, &state, &index).await.unwrap_or(refusal)),
        }
    };
    shown.map_err(IntoResponse::into_response)
}

async fn patch(
    merger: &Merger,
    viewer: &Viewer,
    repo: &Downloadable<PullsUnit>,
    number: &str,
    format: PatchFormat,
) -> Result<Response, PageError> {
    let pulls = &merger.reviews.pulls;
    let number = number.parse().map_err(|_| PageError::not_found())?;
    let pull = pulls.get(viewer, repo, number).await?;
    Ok(CommitPatch::response(
        pulls.patch(repo, &pull, format).await?,
    ))
}

/// Redirects to the issue that has the number, if there is one.
async fn as_issue(parts: &mut Parts, state: &Arc<AppState>, index: &str) -> Option<Response> {
    let Context {
        visitor,
        tracker,
        repo,
    } = Context::from_request_parts(parts, state).await.ok()?;
    let issue = tracker
        .issue(&visitor.viewer, &repo, index.parse().ok()?)
        .await
        .ok()?;
    (!issue.is_pull).then(|| redirect(issue.path(&repo)).into_response())
}

/// Renders the conversation. `refused` is the merge form that caused the errors.
pub(crate) async fn render(
    page: &PullPage,
    refused: Option<&MergeForm>,
    errors: &Errors,
) -> Result<Response, PageError> {
    let summary = page.reviews().summary(page.repo(), &page.pull);
    let (frame, summary) = tokio::join!(Box::pin(page.frame()), summary);
    let (frame, summary) = (frame?, summary?);
    let (timeline, merge_box, reviewers, branches) = tokio::try_join!(
        Box::pin(timeline(page, &frame)),
        Box::pin(MergeBox::render(page, &frame, &summary, refused, errors)),
        Box::pin(reviewers::section(page, &frame, &summary)),
        Box::pin(branches_section(page, &frame)),
    )?;
    let side_bar = Box::pin(
        frame
            .conversation
            .side_bar(html! { (reviewers) (branches) }),
    )
    .await?;
    let content = html! {
        div.columns { div { (timeline) (merge_box) (frame.conversation.reply_form()) } (side_bar) }
    };
    frame.render(page, Tab::Conversation, content, errors).await
}

async fn timeline(page: &PullPage, frame: &Frame) -> Result<Markup, PageError> {
    let timeline = frame.conversation.timeline().await?;
    let reviews = timeline_reviews(page, timeline.entries()).await?;
    Ok(timeline.render(|entry| reviews.get(&entry.id).cloned()))
}

/// Renders the base branch and the switch for edits by maintainers, for those who may change them.
async fn branches_section(page: &PullPage, frame: &Frame) -> Result<Markup, PageError> {
    let pull = &page.pull;
    if !pull.is_open() || !frame.conversation.permissions.edit {
        return Ok(html! {});
    }
    let names = branch_names(page.visitor(), page.repo(), "").await?;
    let base = Field::text("name", "Base branch")
        .value(&pull.base_branch)
        .suggestions(names);
    let form = page
        .form("base")
        .edit_on(page.url(""))
        .subject("base")
        .field(base.autocomplete("off").required())
        .submit("Change base");
    let is_author = page.viewer().account() == Some(pull.issue.author_id);
    let (action, label, state) = match pull.allow_maintainer_edit {
        true => (
            "forbid_edits",
            "Forbid",
            "Maintainers may push to the head branch.",
        ),
        false => (
            "allow_edits",
            "Allow",
            "Maintainers may not push to the head branch.",
        ),
    };
    let switch = Button::submit(label)
        .small()
        .aria_label(format!("{label} edits by maintainers"));
    let content = html! {
        (branch_link(None, &pull.base_branch, &pull.base_branch))
        @if pull.is_from_fork() {
            p.faint { (state) }
            @if is_author { (page.form(action).inline(switch)) }
        }
    };
    Ok(side_section("Base branch", Some(form.render()), content))
}
