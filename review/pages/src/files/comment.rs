//! The form that starts a thread, replies to one, or edits a comment.

use axum::response::{IntoResponse, Response};
use frontend_ui::components::{Button, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::CurrentUser;
use maud::html;
use review_reviews::{
    CommentId, NewComment, Position, ReviewError, ReviewInput, Side, Target, Thread,
};
use serde::Deserialize;
use tracker_ui::Editor;

use super::actions::is_refusal;
use super::limits::FORM_BYTES;
use super::threads::{hunk, line_label};
use super::{back_url, parse_commit};
use crate::frame::{PullPage, Tab};

/// The fields of the form. It has `edit`, `reply`, or else the place of a new thread.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct CommentForm {
    edit: Option<i64>,
    reply: Option<i64>,
    path: String,
    /// The side and the last line, such as `L7` or `R7`.
    line: String,
    /// The first line, if it is another one.
    start: String,
    commit: String,
    base: String,
    body: String,
    /// Whether the comment is published at once.
    single: bool,
    back: String,
}

impl CommentForm {
    /// Returns the lines of a new thread. A number that cannot be read is 0, which is refused.
    fn lines(&self) -> (Side, Position) {
        let side = if self.line.starts_with('L') {
            Side::Old
        } else {
            Side::New
        };
        let end_line = self
            .line
            .get(1..)
            .and_then(|number| number.parse().ok())
            .unwrap_or(0);
        let start_line = if self.start.is_empty() {
            end_line
        } else {
            self.start.trim().parse().unwrap_or(0)
        };
        (
            side,
            Position {
                path: self.path.clone(),
                start_line,
                end_line,
            },
        )
    }

    /// Returns the thread that the form is about.
    async fn thread(&self, page: &PullPage) -> Result<Thread, PageError> {
        let (reviews, repo, pull) = (page.reviews(), page.repo(), &page.pull);
        if let Some(id) = self.edit.or(self.reply) {
            return Ok(reviews
                .comment(page.viewer(), repo, pull, CommentId(id))
                .await?
                .0);
        }
        let (span, (side, position)) = (
            reviews
                .span_at(repo, pull, parse_commit(&self.commit)?)
                .await?,
            self.lines(),
        );
        Ok(reviews.preview(repo, span, side, position).await?)
    }

    async fn render(
        &self,
        page: &PullPage,
        thread: Option<&Thread>,
        errors: &Errors,
    ) -> Result<Response, PageError> {
        let [pending, _] = page.reviews().own(page.viewer(), &page.pull).await?;
        let mut form = Form::post(page.visitor(), page.url("/files/comment"))
            .errors(errors)
            .hidden("back", &self.back);
        let (title, (_, position)) = (
            if self.edit.is_some() {
                "Edit comment"
            } else if self.reply.is_some() {
                "Reply"
            } else {
                "Comment"
            },
            self.lines(),
        );
        form = match (self.edit, self.reply) {
            (Some(id), _) => form.hidden("edit", id),
            (_, Some(id)) => form.hidden("reply", id),
            _ => {
                let hint = format!("The comment ends at line {}.", position.end_line);
                let start = Field::input("number", "start", "First line")
                    .value(position.start_line.to_string())
                    .hint(hint);
                let form = form.hidden("path", &self.path).hidden("line", &self.line);
                form.hidden("commit", &self.commit)
                    .hidden("base", &self.base)
                    .markup(html! { div.review-first-line { (start) } })
            }
        };
        form = form.markup(
            Editor::new(page.repo(), "body", title)
                .value(&self.body)
                .placeholder("Leave a comment")
                .required(),
        );
        let is_pending_thread =
            thread.is_some_and(|it| it.comments.first().is_some_and(|first| first.is_pending));
        form = match (self.edit, pending) {
            (Some(_), _) => form.submit("Save"),
            (_, Some(_)) => form.submit("Add review comment"),
            (_, None) => form.submit("Start a review"),
        };
        if self.edit.is_none() && !is_pending_thread {
            form = form.button(Button::submit("Add single comment").value("single", "true"));
        }
        // The text of long lines is cut, and must not end up in a suggestion.
        let is_whole =
            |it: &&Thread| it.quoted.matches('\n').count() > (it.end_line - it.start_line) as usize;
        if let Some(thread) = thread.filter(|it| it.side == Side::New).filter(is_whole) {
            form = form.button(html! { button.button.review-suggest.needs-script type="button" data-lines=(thread.quoted) { "Suggest a change" } });
        }
        let form =
            form.button(Button::link("Cancel", back_url(page, &self.back)).class("review-cancel"));
        let content = html! {
            div.review-form-page {
                (Heading::section(title))
                @if let Some(thread) = thread {
                    div.review-thread { p.mono { (thread.current_path()) } (hunk(thread)) }
                }
                div.review-form {
                    @if let Some(thread) = thread.filter(|it| it.comments.is_empty()) { p.faint.small { "Comment on " (line_label(thread)) } }
                    (form)
                }
            }
        };
        page.render(Tab::Files, content, errors).await
    }
}

/// `GET /{owner}/{repo}/pulls/{index}/files/comment`
pub(super) async fn show(_: CurrentUser, page: PullPage) -> Result<Response, PageError> {
    page.reviews()
        .participant(page.viewer(), page.repo(), &page.pull)
        .await?;
    let query = |name| page.visitor().query(name).unwrap_or_default();
    let mut form = CommentForm {
        edit: query("edit").parse().ok(),
        reply: query("reply").parse().ok(),
        path: query("path"),
        line: query("line"),
        start: query("start"),
        commit: query("commit"),
        base: query("base"),
        back: query("back"),
        ..CommentForm::default()
    };
    let thread = Box::pin(form.thread(&page)).await?;
    if let Some(edited) = thread
        .comments
        .iter()
        .find(|comment| Some(comment.id.0) == form.edit)
    {
        form.body.clone_from(&edited.body);
    }
    Box::pin(form.render(&page, Some(&thread), &Errors::new())).await
}

/// `POST /{owner}/{repo}/pulls/{index}/files/comment`
pub(super) async fn save(
    _: CurrentUser,
    page: PullPage,
    CsrfForm(form): CsrfForm<CommentForm, FORM_BYTES>,
) -> Result<Response, PageError> {
    let (reviews, viewer, repo, pull) = (page.reviews(), page.viewer(), page.repo(), &page.pull);
    let (side, position) = form.lines();
    let target = form.reply.map_or(Target::Lines(side, position), |id| {
        Target::Reply(CommentId(id))
    });
    let input = ReviewInput {
        commit: parse_commit(&form.commit)?,
        base: parse_commit(&form.base)?.filter(|_| side == Side::Old),
        comments: vec![NewComment {
            target,
            body: form.body.clone(),
        }],
        ..ReviewInput::default()
    };
    let saved: Result<Vec<CommentId>, ReviewError> = match form.edit.map(CommentId) {
        Some(id) => reviews
            .edit_comment(viewer, repo, pull, id, &form.body)
            .await
            .map(|()| vec![id]),
        None if form.single => reviews
            .publish(viewer, repo, pull, input)
            .await
            .map(|(_, ids)| ids),
        None => reviews
            .save(viewer, repo, pull, input)
            .await
            .map(|(_, ids)| ids),
    };
    match saved {
        Ok(ids) => {
            let anchor = ids.first().map(|id| format!("#issuecomment-{id}"));
            Ok(redirect(back_url(&page, &form.back) + &anchor.unwrap_or_default()).into_response())
        }
        Err(error) if is_refusal(&error) => {
            let thread = Box::pin(form.thread(&page)).await.ok();
            Box::pin(form.render(
                &page,
                thread.as_ref(),
                &Errors::from_failure("form", &error),
            ))
            .await
        }
        Err(error) => Err(error.into()),
    }
}
