//! The form that starts a thread, replies to one, or edits a comment.

use axum::response::{IntoResponse, Response};
use frontend_ui::components::{Button, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::fragment;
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
use super::query::append;
use super::threads::{hunk, line_label};
use super::updates::Origin;
use super::{back_url, parse_commit};
use crate::frame::{PullPage, Tab};

/// The fields of the form. It has `edit`, `reply`, or else the place of a new thread.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct CommentForm {
    edit: Option<i64>,
    reply: Option<i64>,
    path: String,
    /// The side and the last line, such as `L7` or `R7`. Empty for the whole file.
    line: String,
    /// The first line, if it is another one.
    start: String,
    commit: String,
    base: String,
    body: String,
    /// Whether the comment is published at once.
    single: bool,
    /// Whether a reply starts a review.
    review: bool,
    back: String,
    view: String,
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

    /// Returns the thread that the form is about, unless it starts one on a whole file.
    async fn thread(&self, page: &PullPage) -> Result<Option<Thread>, PageError> {
        let (reviews, repo, pull) = (page.reviews(), page.repo(), &page.pull);
        if let Some(id) = self.edit.or(self.reply) {
            let (thread, _) = reviews
                .comment(page.viewer(), repo, pull, CommentId(id))
                .await?;
            return Ok(Some(thread));
        }
        if self.line.is_empty() {
            return Ok(None);
        }
        let (span, (side, position)) = (
            reviews
                .span_at(repo, pull, parse_commit(&self.commit)?)
                .await?,
            self.lines(),
        );
        Ok(Some(reviews.preview(repo, span, side, position).await?))
    }

    /// Returns the form's title, and the fields that say what it is about.
    fn subject(&self) -> (&'static str, Vec<(&'static str, String)>) {
        match (self.edit, self.reply) {
            (Some(id), _) => ("Edit comment", vec![("edit", id.to_string())]),
            (_, Some(id)) => ("Reply", vec![("reply", id.to_string())]),
            _ => (
                "Comment",
                vec![
                    ("path", self.path.clone()),
                    ("line", self.line.clone()),
                    ("commit", self.commit.clone()),
                    ("base", self.base.clone()),
                ],
            ),
        }
    }

    fn fields(&self, page: &PullPage) -> Form {
        let ((title, subject), is_inline) = (self.subject(), page.visitor().wants_fragment());
        // A draft's key is its form's address, from which a script opens the form again.
        let mut key = page.url("/files/comment");
        let mut form = match is_inline {
            true => Origin::new(&self.back, &self.view).form(page, "/files/comment"),
            false => Form::post(page.visitor(), &key).hidden("back", &self.back),
        };
        for (name, value) in subject {
            key = append(&key, name, &value);
            form = form.hidden(name, value);
        }
        if !self.line.is_empty() {
            let (_, position) = self.lines();
            let (start, end) = (position.start_line.to_string(), position.end_line);
            key = append(&key, "start", &start);
            form = if is_inline {
                form.hidden("start", start)
            } else {
                let field = Field::input("number", "start", "First line")
                    .value(start)
                    .hint(format!("The comment ends at line {end}."));
                form.markup(html! { div.review-first-line { (field) } })
            };
        }
        if let Some(id) = self.edit {
            let address = append(&append(&key, "back", &self.back), "view", &self.view);
            form = form.edit_on(address).subject(id);
        }
        let editor = Editor::new(page.repo(), "body", title).value(&self.body);
        form.draft(key)
            .markup(editor.placeholder("Leave a comment").required())
    }

    /// Adds the buttons. A script switches those with `data-reviewing` when a review starts or ends.
    fn buttons(&self, form: Form, thread: Option<&Thread>, is_reviewing: bool) -> Form {
        let is_private =
            thread.is_some_and(|it| it.comments.first().is_some_and(|it| it.is_pending));
        let is_reply = self.reply.is_some();
        // The text of long lines is cut, and must not end up in a suggestion.
        let is_whole =
            |it: &&Thread| it.quoted.matches('\n').count() > (it.end_line - it.start_line) as usize;
        form.button(html! {
            @if self.edit.is_some() { (Button::submit("Save").primary()) } @else {
                button.button.primary type="submit" {
                    span data-reviewing="true" hidden[!is_reviewing] { "Add review comment" }
                    span data-reviewing="false" hidden[is_reviewing] { @if is_reply { "Reply" } @else { "Start a review" } }
                }
                @if is_reply {
                    button.button type="submit" name="review" value="true" data-reviewing="false" hidden[is_reviewing] { "Start a review" }
                }
                @if !is_private {
                    button.button type="submit" name="single" value="true" data-reviewing=[is_reply.then_some("true")]
                        hidden[is_reply && !is_reviewing] { "Add single comment" }
                }
            }
            @if let Some(thread) = thread.filter(|it| it.side == Side::New).filter(is_whole) {
                button.button.review-suggest.needs-script type="button" data-lines=(thread.quoted) { "Suggest a change" }
            }
        })
    }

    async fn render(
        &self,
        page: &PullPage,
        thread: Option<&Thread>,
        errors: &Errors,
    ) -> Result<Response, PageError> {
        let [pending, _] = page.reviews().own(page.viewer(), &page.pull).await?;
        let cancel = Button::link("Cancel", back_url(page, &self.back));
        let form = self
            .buttons(self.fields(page), thread, pending.is_some())
            .errors(errors)
            .button(cancel.class("review-cancel discard-draft"));
        let is_new = self.edit.or(self.reply).is_none();
        let label = html! {
            @if is_new { p.faint.small { "Comment on " (thread.map_or_else(|| self.path.clone(), line_label)) } }
        };
        if page.visitor().wants_fragment() {
            let parent = match thread {
                Some(thread) if !is_new => format!("thread-{}", thread.id),
                _ => "review-arrivals".to_owned(),
            };
            // The lines of a draft on another commit may have moved.
            let line = Some(&self.line).filter(|line| !line.is_empty() && self.commit == self.view);
            let markup = html! {
                div.review-form data-keep data-append=(parent) data-after=[self.edit.map(|id| format!("issuecomment-{id}"))]
                    data-path=(self.path) data-line=[line] {
                    (label)
                    @if let Some(thread) = thread.filter(|_| is_new) { (hunk(thread)) }
                    (form)
                }
            };
            return Ok(fragment(page.visitor(), markup));
        }
        let content = html! {
            div.review-form-page {
                (Heading::section(self.subject().0))
                @if let Some(thread) = thread {
                    div.review-thread { p.mono { (thread.current_path()) } (hunk(thread)) }
                }
                div.review-form { (label) (form) }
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
        view: query("view"),
        ..CommentForm::default()
    };
    let thread = Box::pin(form.thread(&page)).await?;
    if let Some(edited) = thread
        .iter()
        .flat_map(|it| &it.comments)
        .find(|comment| Some(comment.id.0) == form.edit)
    {
        form.body.clone_from(&edited.body);
    }
    Box::pin(form.render(&page, thread.as_ref(), &Errors::new())).await
}

/// `POST /{owner}/{repo}/pulls/{index}/files/comment`
pub(super) async fn save(
    _: CurrentUser,
    page: PullPage,
    CsrfForm(form): CsrfForm<CommentForm, FORM_BYTES>,
) -> Result<Response, PageError> {
    let (reviews, viewer, repo, pull) = (page.reviews(), page.viewer(), page.repo(), &page.pull);
    let (side, position) = form.lines();
    let target = match form.reply {
        Some(id) => Target::Reply(CommentId(id)),
        None if form.line.is_empty() => Target::File(position.path),
        None => Target::Lines(side, position),
    };
    let [pending, _] = reviews.own(viewer, pull).await?;
    let is_sent_now = form.single || (form.reply.is_some() && !form.review && pending.is_none());
    // A reply must not make a pending review cover commits that its author has not seen.
    let seen = parse_commit(&form.commit)?.or(parse_commit(&form.view)?);
    let seen = seen.or(pending.filter(|_| !is_sent_now).map(|it| it.commit));
    let input = ReviewInput {
        commit: seen,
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
        None if is_sent_now => reviews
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
            if let Some(id) = ids.first().filter(|_| page.visitor().wants_fragment()) {
                let origin = Origin::new(&form.back, &form.view);
                return Box::pin(origin.update_thread(&page, *id)).await;
            }
            let anchor = ids.first().map(|id| format!("#issuecomment-{id}"));
            Ok(redirect(back_url(&page, &form.back) + &anchor.unwrap_or_default()).into_response())
        }
        Err(error) if is_refusal(&error) && !page.visitor().wants_fragment() => {
            let thread = Box::pin(form.thread(&page)).await.ok().flatten();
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
