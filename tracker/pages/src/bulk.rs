//! One change to all selected rows of a list.

use axum::response::IntoResponse;
use domain::{AccountId, Action};
use frontend_core::error::public_message;
use frontend_ui::error::PageError;
use frontend_ui::form::CsrfForm;
use frontend_ui::limits::PAGE_ROWS;
use frontend_ui::redirect::redirect_back;
use frontend_ui::visitor::CurrentUser;
use http::StatusCode;
use serde::Deserialize;
use tracker_core::{CloseReason, IssueEdit, LabelId, MilestoneId, SetEdit, State, authorize_any};
use tracker_ui::{Context, Result};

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

/// `POST /{owner}/{repo}/issues/bulk`. A refused row does not stop the others.
pub(crate) async fn apply(
    _: CurrentUser,
    context: Context,
    CsrfForm(bulk): CsrfForm<Bulk>,
) -> Result {
    let (viewer, Context { tracker, repo, .. }) = (context.viewer(), &context);
    authorize_any(viewer, repo, Action::Triage)?;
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
