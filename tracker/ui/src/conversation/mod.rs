//! The page of an issue, in parts that the page of a pull request has too.

mod card;
mod events;
mod side_bar;
mod sub_issues;
mod timeline;

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use domain::{Repository, Viewer};
use frontend_core::AppState;
use frontend_core::permission::path_parameters;
use frontend_ui::components::{Alert, Button, Heading, Menu, icon};
use frontend_ui::error::PageError;
use frontend_ui::form::{Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use http::StatusCode;
use http::request::Parts;
use maud::{Markup, Render, html};
use serde::Deserialize;
use tracker_core::{Issue, IssueDetails, IssueParts, IssuePermissions, Tracker, TrackerError};

use crate::context::{Context, Result, extract, page_error};
use crate::editor::{Editor, Uploads, files_field};
use crate::parts::IssueState;

pub use self::card::{CommentCard, post_action, post_anchor, reaction_bar};
pub use self::events::event_row;
pub use self::timeline::Timeline;

/// An issue or a pull request that the visitor may read. It is an extractor of the path parameter `index`.
#[derive(Clone, Debug)]
pub struct Conversation {
    /// The request.
    pub context: Context,
    /// The issue.
    pub details: IssueDetails,
    /// The visitor's permissions on it.
    pub permissions: IssuePermissions,
    /// The title, with its references linked.
    linked_title: Markup,
    /// The optional parts that the issue had when it was loaded.
    present: IssueParts,
}

#[derive(Deserialize)]
struct IssuePath {
    index: String,
}

impl FromRequestParts<Arc<AppState>> for Conversation {
    type Rejection = Response;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, Response> {
        let context: Context = extract(parts, state).await?;
        let IssuePath { index } = path_parameters(parts)
            .await
            .map_err(IntoResponse::into_response)?;
        let number = index
            .parse()
            .map_err(|_| PageError::not_found().into_response())?;
        let (tracker, viewer, repo) = (&context.tracker, context.viewer(), &context.repo);
        let error = match tracker.issue(viewer, repo, number).await {
            Ok(issue) => {
                return Self::load(context, issue)
                    .await
                    .map_err(IntoResponse::into_response);
            }
            Err(TrackerError::NotFound) => {
                match tracker.transferred_issue(viewer, repo, number).await {
                    Ok(moved) if parts.method.is_safe() => {
                        return Err(redirect(moved.issue.path(&moved.repository)).into_response());
                    }
                    Ok(moved) => {
                        let address =
                            format!("{}#{}", moved.repository.full_name(), moved.issue.number);
                        PageError::new(
                            StatusCode::CONFLICT,
                            format!("This issue was transferred to {address}."),
                        )
                    }
                    Err(error) => page_error(error),
                }
            }
            Err(error) => page_error(error),
        };
        Err(error.into_response())
    }
}

impl Conversation {
    /// Loads what is shown beside an issue that the visitor may read.
    #[boxed::future]
    pub async fn load(mut context: Context, issue: Issue) -> Result<Self> {
        context.tracker = context.tracker.remembering_accounts();
        let present = context.tracker.parts_of(&issue).await?;
        Ok(Self {
            present,
            permissions: issue.permissions(context.viewer(), &context.repo),
            linked_title: context
                .tracker
                .render_title(context.viewer(), &context.repo, &issue.title)
                .await?,
            context: context.clone().under_tab(issue.kind()),
            details: context
                .tracker
                .detail_with(&context.repo, issue, present)
                .await?,
        })
    }

    /// Returns the issue's row.
    pub fn issue(&self) -> &Issue {
        &self.details.issue
    }

    /// Returns what every use case takes.
    pub fn parts(&self) -> (&Tracker, &Viewer, &Repository, &Issue) {
        (
            &self.context.tracker,
            self.context.viewer(),
            &self.context.repo,
            self.issue(),
        )
    }

    /// Returns the path of the conversation's page.
    pub fn path(&self) -> String {
        self.issue().path(&self.context.repo)
    }

    /// Returns the path that the form of an action posts to.
    pub fn action_path(&self, action: &str) -> String {
        self.context
            .path(&format!("issues/{}/{action}", self.issue().number))
    }

    /// Creates an empty form for an action.
    pub fn form(&self, action: &str) -> Form {
        Form::post(&self.context.visitor, self.action_path(action))
    }

    fn noun(&self) -> &'static str {
        if self.issue().is_pull {
            "pull request"
        } else {
            "issue"
        }
    }

    /// Returns the title of the document.
    pub fn title(&self) -> String {
        format!("{} #{}", self.issue().title, self.issue().number)
    }

    /// Renders a page of its own for one form or list, below a link to the conversation.
    pub async fn sub_page(&self, title: &str, content: impl Render, errors: &Errors) -> Result {
        let heading =
            Heading::page(title).description(html! { a href=(self.path()) { (self.title()) } });
        self.context
            .page(
                title,
                html! { div.issue-narrow { (heading) (content) } },
                errors,
            )
            .await
    }

    /// Renders the title, and the state followed by `summary`.
    pub fn header(&self, summary: impl Render) -> Markup {
        let issue = self.issue();
        let mut heading =
            Heading::page(html! { (self.linked_title) " " span.faint { "#" (issue.number) } });
        if self.permissions.edit {
            let menu = Menu::new("Edit")
                .class("small")
                .aria_label("Edit the title")
                .right();
            heading = heading.action(
                menu.item(html! { div.inside.issue-rename { (self.title_form(&issue.title)) } }),
            );
        }
        let (class, symbol, name) = IssueState::from(issue).look();
        html! {
            div.issue-header id="issue-header" {
                (heading)
                div.row {
                    span class={ "issue-badge " (class) } { (icon(symbol)) (name) }
                    span.faint.grow { (summary) }
                }
            }
        }
    }

    /// Creates the form that changes the title.
    pub fn title_form(&self, title: &str) -> Form {
        self.form("title")
            .edit_on(self.path())
            .field(Field::text("title", "Title").value(title).required())
            .submit("Save")
    }

    /// Renders the form that comments, closes and reopens, or the reason why the visitor has none.
    pub fn reply_form(&self) -> Markup {
        let visitor = &self.context.visitor;
        html! {
            @if self.permissions.comment {
                div.issue-reply id="issue-reply" {
                    (self.comment_form("", &Uploads::default()))
                    span.issue-quote-selection hidden data-hotkey="r" data-hotkey-label="Reply, quoting the selected text" {}
                }
            } @else if self.context.repo.archived.is_some() {
                (Alert::info("The repository is archived, so nobody can comment."))
            } @else if self.issue().is_locked() {
                (Alert::info("This conversation is locked. Only those with write access can comment."))
            } @else if visitor.user().is_none() {
                (Alert::info(html! { a href=(visitor.sign_in_path()) { "Sign in" } " to comment." }))
            }
        }
    }

    /// Creates the form that comments, closes and reopens.
    pub fn comment_form(&self, text: &str, uploads: &Uploads) -> Form {
        let issue = self.issue();
        let editor = Editor::new(&self.context.repo, "body", "Comment")
            .value(text)
            .placeholder("Leave a comment");
        let close = |label: &str, reason: &str| Button::submit(label).value("close", reason);
        let reasons = Menu::icon_only(icons::LuChevronDown, "Other reasons to close").right();
        let reasons = reasons
            .item(close("Close as not planned", "not_planned"))
            .item(close("Close as duplicate", "duplicate"));
        let state = html! {
            @if !(self.permissions.edit || self.permissions.triage) || issue.merged.is_some() {
            } @else if issue.is_closed {
                (Button::submit(format!("Reopen {}", self.noun())).value("reopen", "true"))
            } @else {
                div.button-group {
                    (close(&format!("Close {}", self.noun()), "completed").icon(icons::LuCircleCheck))
                    @if !issue.is_pull { (reasons) }
                }
            }
        };
        // A disabled first button keeps Enter on a checkbox from closing the issue.
        let form = self
            .form("comments")
            .markup(html! { button disabled hidden {} (editor) (uploads) });
        form.field(files_field()).button(state).submit("Comment")
    }
}
