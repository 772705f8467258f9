//! The form at the foot of a column, which opens an issue as a new card.

use std::collections::HashSet;

use axum::response::IntoResponse;
use frontend_ui::components::{Button, icon};
use frontend_ui::form::{CsrfForm, Field, Form};
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use tracker_core::{IssueId, NewIssue, TrackerError};

use super::view::{Selection, Shown};
use super::{Fields, Result, Submitted};
use crate::cards::CardEdit;
use crate::extract::Target;
use crate::layout::{self, Column};
use crate::owner::BoardOwner;

pub(super) fn form(shown: &Shown<'_>, column: &Column) -> Markup {
    let (target, query) = (shown.target, Selection::of(shown.visitor).query());
    let repository = Field::text("repository", "Repository")
        .pick_repositories(&target.scope.name())
        .required();
    let form = Form::post(shown.visitor, target.path(&format!("/new-card{query}")))
        .hidden("column", column.id)
        .field(Field::text("title", "Title").autocomplete("off").required())
        .field_if(target.scope.is_organization(), repository)
        .submit("Create issue")
        .button(Button::link(
            "Add existing",
            target.path(&format!("/add?column={}", column.id)),
        ));
    html! {
        details.board-new id={ "new-card-" (column.id) } {
            summary.board-add aria-label={ "Add item to " (column.name) } { (icon(icons::LuPlus)) "Add item" }
            (form)
        }
    }
}

async fn create(target: &Target, fields: &Fields) -> crate::Result<()> {
    let (scope, board) = (&target.scope, &target.board);
    // No issue is opened for a card that would be refused.
    scope
        .require_room(board, &HashSet::from([IssueId(0)]))
        .await?;
    layout::find(&board.layout.columns, &fields.text("column"))
        .map_err(|it| TrackerError::invalid("column", it))?;
    let repository = match &scope.owner {
        BoardOwner::Repository(own) => (**own).clone(),
        BoardOwner::Organization(namespace, _) => {
            let (repositories, name) = (
                &scope.tracker.state.forge.repositories,
                fields.text("repository"),
            );
            let found = repositories
                .find_as(&scope.viewer, &namespace.owner.name, name.trim())
                .await?;
            found.filter(|it| scope.covers(it)).ok_or_else(|| {
                TrackerError::invalid("repository", "the organisation has no such repository")
            })?
        }
    };
    let new = NewIssue {
        title: fields.text("title"),
        ..NewIssue::default()
    };
    let issue = scope
        .tracker
        .create_issue(&scope.viewer, &repository, new)
        .await?;
    let edit = CardEdit {
        column: fields.get("column"),
        ..CardEdit::default()
    };
    scope
        .add_card(board, (&repository, &issue), &edit)
        .await
        .map(drop)
}

pub(super) async fn save(
    _: CurrentUser,
    visitor: Visitor,
    target: Target,
    CsrfForm(fields): Submitted,
) -> Result {
    Box::pin(create(&target, &fields)).await?;
    Ok(redirect(target.path(&Selection::of(&visitor).query())).into_response())
}
