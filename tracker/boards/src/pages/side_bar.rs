//! The boards in the side bar of an issue or a pull request.

use async_trait::async_trait;
use axum::extract::Path;
use axum::response::IntoResponse;
use frontend_ui::form::{CsrfForm, Form};
use frontend_ui::icons;
use frontend_ui::redirect::{redirect, redirect_back};
use frontend_ui::visitor::CurrentUser;
use maud::{Markup, Render, html};
use tracker_core::{Issue, TrackerError};
use tracker_ui::{Context, OptionalSection, PlanningPages, picker};

use super::parts::{chip, faint_icon};
use super::{Result, Submitted, page_error};
use crate::board::reload;
use crate::cards::CardEdit;
use crate::owner::Scope;
use crate::placement::Placement;

/// Renders the section.
pub(crate) struct SideBar;

async fn placements(context: &Context, issue: &Issue) -> Result<Vec<(Scope, Placement)>> {
    let mut all = Vec::new();
    for scope in Scope::around(&context.tracker, &context.visitor.viewer, &context.repo).await? {
        let placements = scope.placements(issue.id).await?;
        all.extend(placements.into_iter().map(|it| (scope.clone(), it)));
    }
    Ok(all)
}

fn editor(context: &Context, issue: &Issue, all: &[(Scope, Placement)]) -> Option<Markup> {
    let writable = Vec::from_iter(all.iter().filter(|(scope, _)| scope.is_writer()));
    let options = writable.iter().map(|(scope, board)| {
        let label = html! { (board.name) " " span.faint { (scope.name()) } };
        (board.id.to_string(), board.card.is_some(), label)
    });
    let action = format!(
        "/{}/issues/{}/projects",
        context.repo.full_name(),
        issue.number
    );
    let mut form = Form::post(&context.visitor, action);
    for (_, board) in writable.iter().filter(|(_, board)| board.card.is_some()) {
        form = form.hidden("old", board.id);
    }
    let form = form.markup(picker("Projects", "checkbox", "project", options));
    (!writable.is_empty()).then(|| form.submit("Save").render())
}

fn row(scope: &Scope, board: &Placement) -> Option<Markup> {
    let (card, path) = (board.card?, format!("{}/{}", scope.path(), board.number));
    let status = chip(board.status.as_ref()?, board.color?);
    Some(html! {
        li {
            (faint_icon(icons::LuSquareKanban))
            a.issue-user.board-side-name href=(path) { (board.name) }
            @if scope.is_writer() { a href={ (path) "/cards/" (card) } title="Change its status or fields" { (status) } }
            @else { (status) }
        }
    })
}

#[async_trait]
impl PlanningPages for SideBar {
    async fn side_section(&self, context: &Context, issue: &Issue) -> Result<OptionalSection> {
        let all = placements(context, issue).await?;
        let rows = Vec::from_iter(all.iter().filter_map(|(scope, board)| row(scope, board)));
        let editor = editor(context, issue, &all);
        let content = html! { @if rows.is_empty() { "None" } @else { ul.issue-files { @for row in &rows { (row) } } } };
        Ok(OptionalSection::new(
            "Projects",
            editor,
            content,
            !rows.is_empty(),
        ))
    }
}

/// Adds the issue to the boards that were checked, and removes it from those that were unchecked.
pub(super) async fn save(
    _: CurrentUser,
    context: Context,
    Path((.., index)): Path<(String, String, String)>,
    CsrfForm(fields): Submitted,
) -> Result {
    let Context {
        visitor,
        tracker,
        repo,
    } = &context;
    let issue = tracker.issue(&visitor.viewer, repo, index.parse().unwrap_or(0));
    let issue = issue.await.map_err(page_error)?;
    let all = placements(&context, &issue).await?;
    let (old, new) = (fields.all("old"), fields.all("project"));
    let kind = if issue.is_pull { "pulls" } else { "issues" };
    let path = format!("/{}/{kind}/{}", repo.full_name(), issue.number);
    let is_known = |id: &&str| all.iter().any(|(_, board)| board.id.to_string() == *id);
    if !new.iter().all(is_known) {
        let message = "Nothing was changed, because a project was closed or deleted meanwhile.";
        return Ok(redirect(path).error(message).into_response());
    }
    let apply = async {
        let mut changes = Vec::new();
        for (scope, placement) in &all {
            let id = placement.id.to_string();
            let is_checked = new.contains(&id.as_str());
            if is_checked != old.contains(&id.as_str()) {
                let board = reload(&tracker.db, placement.id).await?;
                match is_checked {
                    true => scope.require_room(&board, &[issue.id].into()).await?,
                    false => {
                        scope.require(domain::Action::Write)?;
                    }
                }
                changes.push((scope, board, is_checked));
            }
        }
        for (scope, board, is_checked) in changes {
            if is_checked {
                scope
                    .add_card(&board, (repo, &issue), &CardEdit::default())
                    .await?;
            } else {
                scope.remove_card(&board, issue.id).await?;
            }
        }
        Ok::<_, TrackerError>(())
    };
    let result = Box::pin(apply).await;
    if let Err(TrackerError::Invalid { message, .. }) = &result {
        return Ok(redirect(path).error(message).into_response());
    }
    result?;
    Ok(redirect_back(visitor, path).into_response())
}
