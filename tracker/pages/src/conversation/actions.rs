//! The forms of the header and the side bar.

use axum::extract::Path;
use axum::response::IntoResponse;
use domain::{AccountId, Failure};
use frontend_core::error::public_message;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors};
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::CurrentUser;
use serde::Deserialize;
use tracker_core::{IssueEdit, LabelId, MilestoneId, Relation, SetEdit, TrackerError};
use tracker_ui::{Conversation, Result, parse_day, refusal};

#[derive(Deserialize)]
pub(crate) struct ActionPath {
    action: String,
}

/// The fields of all these forms.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Input {
    title: String,
    assignee: Vec<AccountId>,
    label: Vec<LabelId>,
    #[serde(deserialize_with = "tracker_ui::milestone_or_none")]
    milestone: Option<MilestoneId>,
    due: String,
    reason: String,
    relation: Option<Relation>,
    other: String,
    replace_parent: bool,
    /// Whether a picker changes only what differs from `old`, the ids that it showed as selected.
    relative: bool,
    old: Vec<i64>,
}

impl Input {
    fn set_edit<T: Copy + PartialEq>(&self, selected: &[T], id: fn(i64) -> T) -> SetEdit<T> {
        match self.relative {
            true => SetEdit::between(&Vec::from_iter(self.old.iter().copied().map(id)), selected),
            false => SetEdit::Replace(selected.to_vec()),
        }
    }
}

/// `POST /{owner}/{repo}/issues/{index}/{action}`
pub(crate) async fn apply(
    CurrentUser(user): CurrentUser,
    page: Conversation,
    Path(ActionPath { action }): Path<ActionPath>,
    CsrfForm(input): CsrfForm<Input>,
) -> Result {
    let error = match Box::pin(run(&page, user.id, &action, &input)).await {
        Ok(()) if action == "delete" => {
            let (list, message) = match page.parts().3.is_pull {
                true => ("pulls", "The pull request was deleted."),
                false => ("issues", "The issue was deleted."),
            };
            return Ok(redirect(page.context.path(list))
                .success(message)
                .into_response());
        }
        Ok(()) => return Ok(redirect(page.path()).into_response()),
        Err(TrackerError::NotFound) => return Err(PageError::not_found()),
        Err(error) if error.failure() == Failure::Forbidden => return Err(error.into()),
        Err(error) => error,
    };
    let (title, form, errors) = match action.as_str() {
        "title" => (
            "Edit the title",
            page.title_form(&input.title),
            refusal(&error),
        ),
        "due" => (
            "Set the due date",
            page.due_form(&input.due),
            refusal(&error),
        ),
        "add-sub-issue" => (
            "Add a sub-issue",
            page.sub_issue_form(&input.other),
            Errors::from_failure("other", &error),
        ),
        "relate" => {
            let form =
                page.relation_form(input.relation.unwrap_or(Relation::Related), &input.other);
            (
                "Add a relation",
                form,
                Errors::from_failure("other", &error),
            )
        }
        _ => {
            return Ok(redirect(page.path())
                .error(public_message(&error))
                .into_response());
        }
    };
    page.sub_page(title, form.errors(&errors), &errors).await
}

async fn run(
    page: &Conversation,
    user: AccountId,
    action: &str,
    input: &Input,
) -> Result<(), TrackerError> {
    let (tracker, viewer, repo, issue) = page.parts();
    let mut edit = IssueEdit::default();
    match action {
        "title" => edit.title = page.context.visitor.if_edited("title", input.title.clone()),
        "assignees" => edit.assignees = Some(input.set_edit(&input.assignee, AccountId)),
        "assign-self" => edit.assignees = Some(SetEdit::Add(vec![user])),
        "labels" => edit.labels = Some(input.set_edit(&input.label, LabelId)),
        "milestone" if input.relative && input.old == input.milestone.map(|id| id.0).as_slice() => {
        }
        "milestone" => edit.milestone = Some(input.milestone),
        "due" => {
            edit.due = page
                .context
                .visitor
                .if_edited("due", parse_day(&input.due)?)
        }
        "lock" | "unlock" => edit.lock = Some((action == "lock").then(|| input.reason.clone())),
        "pin" | "unpin" => return tracker.pin(viewer, repo, issue, action == "pin").await,
        "subscribe" | "unsubscribe" => {
            return tracker
                .subscribe(viewer, repo, issue, user, action == "subscribe")
                .await
                .map(drop);
        }
        "delete" => return tracker.delete_issue(viewer, repo, issue).await,
        "add-sub-issue" | "remove-sub-issue" | "remove-parent" => {
            let found = tracker.find_reference(viewer, repo, &input.other).await?;
            let (this, other) = ((repo, issue), (&found.0, &found.1));
            let change = match action {
                "add-sub-issue" => tracker.add_sub_issue(viewer, this, other, input.replace_parent),
                "remove-sub-issue" => tracker.remove_sub_issue(viewer, this, other),
                _ => tracker.remove_sub_issue(viewer, other, this),
            };
            return change.await;
        }
        "relate" | "unrelate" => {
            let relation = input
                .relation
                .ok_or_else(|| TrackerError::invalid("relation", "choose a relation"))?;
            let (other_repo, other) = match tracker.find_reference(viewer, repo, &input.other).await
            {
                Err(TrackerError::NotFound) => Err(TrackerError::invalid(
                    "other",
                    "there is no such issue or pull request",
                )),
                found => found,
            }?;
            return tracker
                .relate(
                    viewer,
                    (repo, issue),
                    relation,
                    (&other_repo, &other),
                    action == "relate",
                )
                .await;
        }
        _ => return Err(TrackerError::NotFound),
    }
    tracker
        .edit_issue(viewer, repo, issue, edit)
        .await
        .map(drop)
}
