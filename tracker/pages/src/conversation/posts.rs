//! The routes that write comments, and that change a comment or the description.

use axum::extract::Path;
use axum::response::IntoResponse;
use frontend_core::error::public_message;
use frontend_ui::components::{Avatar, Button, Pager, Tone, badge, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, MultipartForm};
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::CurrentUser;
use maud::html;
use serde::Deserialize;
use tracker_core::{
    AttachmentId, CloseReason, Comment, CommentEdit, EntryId, IssueEdit, MinimizedReason, Post,
    State, TaskEdit, TrackerError, authorize_participant,
};
use tracker_ui::{
    Conversation, Editor, Result, Uploads, files_field, page_error, post_action, post_anchor,
    refusal, user_link,
};

use crate::limits::VERSIONS_PER_PAGE;

/// The id of a comment, or `body`.
#[derive(Deserialize)]
pub(crate) struct PostPath {
    post: String,
}

/// The fields of all these forms.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Input {
    #[serde(deserialize_with = "crate::editor::lines")]
    body: String,
    close: Option<CloseReason>,
    reopen: bool,
    version: Option<u64>,
    detach: Vec<AttachmentId>,
    add: Option<String>,
    remove: String,
    hidden_as: Option<MinimizedReason>,
}

/// Finds the comment that a path names, or `None` for the description.
async fn find_comment(page: &Conversation, path: &PostPath) -> Result<Option<Comment>> {
    if path.post == "body" {
        return Ok(None);
    }
    let (tracker, viewer, repo, issue) = page.parts();
    let id = EntryId(path.post.parse().map_err(|_| PageError::not_found())?);
    let (_, comment) = tracker
        .comment(viewer, repo, id)
        .await
        .map_err(page_error)?;
    (comment.issue_id == issue.id)
        .then_some(Some(comment))
        .ok_or_else(PageError::not_found)
}

fn post_of<'a>(page: &'a Conversation, comment: &'a Option<Comment>) -> Post<'a> {
    Post {
        issue: page.issue(),
        comment: comment.as_ref(),
    }
}

fn back_to(page: &Conversation, post: Post<'_>) -> Redirect {
    redirect(format!("{}#{}", page.path(), post_anchor(post)))
}

/// Responds to a change of a post with its card, or without scripts with the way back to it.
async fn changed(page: &Conversation, post: Post<'_>) -> Result {
    let (tracker, viewer, repo, issue) = page.parts();
    if !page.context.visitor.wants_fragment() {
        return Ok(back_to(page, post).into_response());
    }
    let (issue, comment) = match post.comment {
        Some(comment) => {
            let (issue, comment) = tracker.comment(viewer, repo, comment.id).await?;
            (issue, tracker.comment_details(vec![comment]).await?.pop())
        }
        None => (tracker.issue(viewer, repo, issue.number).await?, None),
    };
    let source = comment.as_ref().map_or(&issue.body, |it| &it.comment.body);
    let text = tracker
        .render(viewer, repo, &[source])
        .await?
        .pop()
        .unwrap_or_default();
    let id = post.comment.map(|it| it.id);
    let reactions = tracker
        .reaction_counts(viewer, &issue, id.as_slice())
        .await?;
    let page = Conversation::load(page.context.clone(), issue).await?;
    let card = page.card(comment.as_ref(), &text, &reactions);
    Ok(frontend_ui::fragment(&page.context.visitor, card))
}

/// Returns a post's text and its version.
fn content(post: Post<'_>) -> (&str, u64) {
    post.comment
        .map_or((&post.issue.body, post.issue.content_version), |it| {
            (&it.body, it.content_version)
        })
}

/// `POST /{owner}/{repo}/issues/{index}/comments`: adds a comment, changes the state, or both.
pub(crate) async fn comment(_: CurrentUser, page: Conversation, mut body: MultipartForm) -> Result {
    let (tracker, viewer, repo, issue) = page.parts();
    authorize_participant(viewer, repo, issue.kind())?;
    let (uploads, mut errors) = page.context.receive_files(&mut body).await?;
    let (input, files): (Input, _) = (body.fields()?, uploads.uuids());
    let state = input
        .close
        .map(|_| State::Closed)
        .or(input.reopen.then_some(State::Open));
    let edit = IssueEdit {
        state,
        close_reason: input.close,
        ..IssueEdit::default()
    };
    if errors.is_empty() {
        let added = if state.is_none() {
            tracker
                .add_comment(viewer, repo, issue, &input.body, &files)
                .await
        } else if !input.body.trim().is_empty() || !files.is_empty() {
            tracker
                .comment_and_edit(viewer, repo, issue, &input.body, &files, &edit)
                .await
        } else {
            let back = match tracker.edit_issue(viewer, repo, issue, edit).await {
                Ok(_) => redirect(page.path()),
                Err(error) => redirect(page.path()).error(public_message(&error)),
            };
            return Ok(back.into_response());
        };
        match added {
            Ok(comment) => return Ok(redirect(comment.path(repo)).into_response()),
            Err(error) => errors = refusal(&error),
        }
    }
    let form = page.comment_form(&input.body, &uploads).errors(&errors);
    page.sub_page("Comment", form, &errors).await
}

/// `GET …/posts/{post}/edit`
pub(crate) async fn show_edit(
    _: CurrentUser,
    page: Conversation,
    Path(path): Path<PostPath>,
) -> Result {
    let comment = find_comment(&page, &path).await?;
    let post = post_of(&page, &comment);
    post.authorize_edit(page.context.viewer(), &page.context.repo)?;
    let (text, version) = content(post);
    let input = Input {
        body: text.to_owned(),
        version: Some(version),
        ..Input::default()
    };
    edit_page(&page, post, &input, &Uploads::default(), &Errors::new()).await
}

/// After a conflict, the page shows the other text, and saving again replaces it.
async fn edit_page(
    page: &Conversation,
    post: Post<'_>,
    input: &Input,
    uploads: &Uploads,
    errors: &Errors,
) -> Result {
    let (tracker, viewer, repo, _) = page.parts();
    let files = tracker.attachments(viewer, repo, post).await?;
    let choices = files
        .iter()
        .map(|file| (file.id.to_string(), file.name.as_str()));
    let detach = Field::checkboxes("detach", "Delete attachments", choices)
        .values(input.detach.iter().map(ToString::to_string));
    let (present, version) = content(post);
    let conflict = html! {
        @if input.version.is_some_and(|it| it != version) { h2 { "The text that saving replaces" } pre.box.wrap { (present) } }
    };
    let form = page
        .form(&post_action(post, "edit"))
        .errors(errors)
        .hidden("version", version)
        .markup(Editor::new(repo, "body", "Text").value(&input.body).tall())
        .markup(conflict)
        .field_if(!files.is_empty(), detach)
        .markup(html! { (uploads) })
        .field(files_field())
        .submit("Save")
        .cancel(format!("{}#{}", page.path(), post_anchor(post)));
    let content = html! { div.issue-edit { (form) } };
    page.sub_page(
        if post.comment.is_some() {
            "Edit the comment"
        } else {
            "Edit the description"
        },
        content,
        errors,
    )
    .await
}

/// `POST …/posts/{post}/edit`
pub(crate) async fn edit(
    _: CurrentUser,
    page: Conversation,
    Path(path): Path<PostPath>,
    mut body: MultipartForm,
) -> Result {
    let (tracker, viewer, repo, issue) = page.parts();
    let comment = find_comment(&page, &path).await?;
    let post = post_of(&page, &comment);
    post.authorize_edit(viewer, repo)?;
    let (uploads, mut errors) = page.context.receive_files(&mut body).await?;
    let input: Input = body.fields()?;
    let save = async {
        if let Some(comment) = &comment {
            let edit = CommentEdit {
                body: &input.body,
                expected_version: input.version,
                uploads: &uploads.uuids(),
                detach: &input.detach,
            };
            tracker
                .edit_comment_with(viewer, repo, issue, comment, edit)
                .await?;
        } else {
            let edit = IssueEdit {
                body: Some(input.body.clone()),
                content_version: input.version,
                uploads: uploads.uuids(),
                detach: input.detach.clone(),
                ..IssueEdit::default()
            };
            tracker.edit_issue(viewer, repo, issue, edit).await?;
        }
        Ok::<_, TrackerError>(())
    };
    if errors.is_empty() {
        errors = match Box::pin(save).await {
            Ok(()) => return Box::pin(changed(&page, post)).await,
            Err(error @ TrackerError::Changed) => {
                let message = "Somebody changed this text meanwhile. Compare yours with it below, then save again.";
                Errors::of("", message).with_status(frontend_core::error::status(error.failure()))
            }
            Err(error) => refusal(&error),
        };
    }
    edit_page(&page, post, &input, &uploads, &errors).await
}

/// `POST …/posts/{post}/delete`
pub(crate) async fn delete(
    _: CurrentUser,
    page: Conversation,
    Path(path): Path<PostPath>,
    _: CsrfForm,
) -> Result {
    let (tracker, viewer, repo, issue) = page.parts();
    let comment = find_comment(&page, &path)
        .await?
        .ok_or_else(PageError::not_found)?;
    tracker
        .delete_comment(viewer, repo, issue, &comment)
        .await?;
    Ok(redirect(page.path())
        .success("The comment was deleted.")
        .into_response())
}

/// `POST …/posts/{post}/minimize`: without a reason, restores the comment.
pub(crate) async fn minimize(
    _: CurrentUser,
    page: Conversation,
    Path(path): Path<PostPath>,
    CsrfForm(input): CsrfForm<Input>,
) -> Result {
    let (tracker, viewer, repo, issue) = page.parts();
    let comment = find_comment(&page, &path)
        .await?
        .ok_or_else(PageError::not_found)?;
    tracker
        .minimize_comment(viewer, repo, issue, &comment, input.hidden_as)
        .await?;
    Ok(back_to(&page, Post::comment(issue, &comment)).into_response())
}

/// `POST …/posts/{post}/react`
pub(crate) async fn react(
    _: CurrentUser,
    page: Conversation,
    Path(path): Path<PostPath>,
    CsrfForm(input): CsrfForm<Input>,
) -> Result {
    let (tracker, viewer, repo, _) = page.parts();
    let comment = find_comment(&page, &path).await?;
    let (post, name) = (
        post_of(&page, &comment),
        input.add.as_ref().unwrap_or(&input.remove),
    );
    tracker
        .react(viewer, repo, post, name, input.add.is_some())
        .await?;
    Box::pin(changed(&page, post)).await
}

/// `POST …/posts/{post}/task`
pub(crate) async fn set_task(
    _: CurrentUser,
    page: Conversation,
    Path(path): Path<PostPath>,
    CsrfForm(edit): CsrfForm<TaskEdit>,
) -> Result {
    let (tracker, viewer, repo, _) = page.parts();
    let comment = find_comment(&page, &path).await?;
    let post = post_of(&page, &comment);
    tracker.set_task(viewer, repo, post, edit).await?;
    Box::pin(changed(&page, post)).await
}

/// `GET …/posts/{post}/history`
pub(crate) async fn history(page: Conversation, Path(path): Path<PostPath>) -> Result {
    let (tracker, viewer, repo, _) = page.parts();
    let (comment, visitor) = (find_comment(&page, &path).await?, &page.context.visitor);
    let (post, pager) = (
        post_of(&page, &comment),
        Pager::new(visitor).rows(VERSIONS_PER_PAGE),
    );
    let versions = tracker.history(viewer, repo, post, pager.slice()).await?;
    let delete = |version: u64| {
        let confirm = Confirm::new(
            visitor,
            page.action_path(&post_action(post, "history")),
            "Delete version",
        );
        confirm
            .hidden("version", version)
            .trigger(Button::plain("Delete").danger().small().class("end"))
    };
    let list = html! {
        @for it in &versions.items {
            div.card {
                header {
                    (Avatar::from(&it.editor))
                    span { (user_link(&it.editor)) @if it.version == 0 { " wrote " } @else { " edited " } (relative_time(visitor, it.created)) }
                    @if it.version == content(post).1 { (badge(Tone::Info, "current")) }
                    @else if post.authorize_edit(viewer, repo).is_ok() { (delete(it.version)) }
                }
                div.inside.wrap.mono.small { (it.body) }
            }
        }
        @if versions.total == 0 { p { "This text was never edited." } }
        (pager.links(versions.total))
    };
    page.sub_page("Edit history", list, &Errors::new()).await
}

/// `POST …/posts/{post}/history`: deletes an earlier version.
pub(crate) async fn delete_version(
    _: CurrentUser,
    page: Conversation,
    Path(path): Path<PostPath>,
    CsrfForm(input): CsrfForm<Input>,
) -> Result {
    let (tracker, viewer, repo, _) = page.parts();
    let comment = find_comment(&page, &path).await?;
    tracker
        .delete_version(
            viewer,
            repo,
            post_of(&page, &comment),
            input.version.ok_or_else(PageError::not_found)?,
        )
        .await?;
    Ok(redirect(page.context.visitor.path())
        .success("The version was deleted.")
        .into_response())
}
