//! One change to all selected rows of a list.

use axum::response::IntoResponse;
use domain::{AccountId, Action};
use frontend_core::error::public_message;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Form};
use frontend_ui::limits::PAGE_ROWS;
use frontend_ui::redirect::redirect_back;
use frontend_ui::visitor::CurrentUser;
use http::StatusCode;
use maud::{Markup, Render, html};
use serde::Deserialize;
use tracker_core::{CloseReason, IssueEdit, LabelId, MilestoneId, SetEdit, State, authorize_any};

use super::menu;
use crate::context::{Context, Result};
use crate::parts::label_chip;
use crate::triage::Triage;

/// The selected rows, and the button that was pressed.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Bulk {
    issue: Vec<u64>,
    state: Option<State>,
    close: Option<CloseReason>,
    label: Option<LabelId>,
    unlabel: Option<LabelId>,
    milestone: Option<MilestoneId>,
    assign: Option<AccountId>,
}

pub(super) fn form(context: &Context, list: Markup) -> Form {
    // A disabled first button keeps Enter on a checkbox from applying the first action.
    Form::post(&context.visitor, context.path("issues/bulk"))
        .markup(html! { button disabled hidden {} (list) })
}

pub(super) fn menus(options: &Triage) -> Markup {
    fn item(name: &str, value: impl ToString, label: impl Render) -> Markup {
        html! { button.button name=(name) value=(value.to_string()) { (label) } }
    }
    let states = html! {
        (item("state", "open", "Open"))
        (item("close", "completed", "Closed"))
        (item("close", "not_planned", "Closed as not planned"))
    };
    let labels = |name| html! { @for label in &options.labels { (item(name, label.id, label_chip(label))) } };
    let milestones =
        html! { @for it in &options.milestones { (item("milestone", it.id, &it.title)) } };
    let accounts = html! { @for it in &options.accounts { (item("assign", it.id, &it.name)) } };
    let menus = [
        ("Mark as", states),
        ("Add label", labels("label")),
        ("Remove label", labels("unlabel")),
        ("Milestone", milestones),
        ("Assign", accounts),
    ];
    html! { div.row.issue-bulk { @for (title, items) in menus { @if !items.0.is_empty() { (menu(title).item(items)) } } } }
}

/// `POST /{owner}/{repo}/issues/bulk`. A refused row does not stop the others.
pub(crate) async fn apply(
    _: CurrentUser,
    context: Context,
    CsrfForm(bulk): CsrfForm<Bulk>,
) -> Result {
    let (viewer, Context { tracker, repo, .. }) = (context.viewer(), &context);
    authorize_any(viewer, repo, Action::Write)?;
    if !(1..=PAGE_ROWS as usize).contains(&bulk.issue.len()) {
        return Err(PageError::new(
            StatusCode::UNPROCESSABLE_ENTITY,
            format!("Select 1 to {PAGE_ROWS} rows."),
        ));
    }
    let removal = bulk.unlabel.map(|id| SetEdit::Remove(vec![id]));
    let edit = IssueEdit {
        state: bulk.state.or(bulk.close.map(|_| State::Closed)),
        close_reason: bulk.close,
        labels: bulk.label.map(|id| SetEdit::Add(vec![id])).or(removal),
        assignees: bulk.assign.map(|id| SetEdit::Add(vec![id])),
        milestone: bulk.milestone.map(Some),
        ..IssueEdit::default()
    };
    let mut refusals = Vec::new();
    for number in &bulk.issue {
        let change = async {
            tracker
                .edit_issue(
                    viewer,
                    repo,
                    &tracker.issue(viewer, repo, *number).await?,
                    edit.clone(),
                )
                .await
        };
        if let Err(error) = Box::pin(change).await {
            refusals.push(format!(" #{number}: {}.", public_message(&error)));
        }
    }
    let summary = format!(
        "Updated {} of {}.{}",
        bulk.issue.len() - refusals.len(),
        bulk.issue.len(),
        refusals.concat()
    );
    let back = redirect_back(&context.visitor, context.list_path(context.main_kind()));
    Ok(if refusals.is_empty() {
        back.success(summary)
    } else {
        back.error(summary)
    }
    .into_response())
}
