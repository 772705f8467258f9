//! The settings of a board: its name, and the lists of its columns, fields, filters and rules.

use axum::response::IntoResponse;
use domain::Action;
use frontend_ui::components::{Button, DangerZone, Heading};
use frontend_ui::form::{Confirm, CsrfForm, Errors, Form, check_confirmation};
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};

use super::forms::PartForm;
use super::list::{board_controls, board_edit};
use super::{Fields, Result, Submitted, form_page, refusal};
use crate::extract::Target;
use crate::layout::{ColumnInput, FieldInput, FilterInput, Part, RuleInput};

fn section<F: PartForm>(visitor: &Visitor, target: &Target, title: &str, text: &str) -> Markup {
    let (layout, noun) = (&target.board.layout, F::Part::NOUN);
    let path = |rest: &str| target.path(&format!("/{}/{rest}", F::PATH));
    let row = |part: &F::Part| {
        let label = |verb: &str| format!("{verb} the {noun} {}", part.name());
        let delete = Confirm::new(
            visitor,
            path(&format!("{}/delete", part.id())),
            format!("Delete {noun}"),
        )
        .title(label("Delete"))
        .message(F::ON_DELETE)
        .trigger(
            Button::plain("Delete")
                .danger()
                .small()
                .aria_label(label("Delete")),
        );
        html! {
            li.row {
                div.grow { (F::summary(part, layout)) }
                (Button::link("Edit", path(&part.id().to_string())).small().aria_label(label("Edit")))
                (delete)
            }
        }
    };
    let parts = F::parts(layout);
    html! {
        (Heading::section(title).description(text).action(Button::link(format!("New {noun}"), path("new"))))
        @if !parts.is_empty() { div.card { ul.list { @for part in parts { (row(part)) } } } }
    }
}

async fn form(visitor: &Visitor, target: &Target, fields: &Fields, errors: &Errors) -> Result {
    let (action, board) = (target.path("/settings"), &target.board);
    let general = board_controls(
        Form::post(visitor, &action).errors(errors).edit(),
        &target.scope,
        fields,
    );
    let (verb, state, effect) = match board.is_closed {
        true => (
            "Reopen project",
            "open",
            "Its rules run again for changes from now on.",
        ),
        false => (
            "Close project",
            "closed",
            "Its rules stop, and issues no longer offer it.",
        ),
    };
    let toggle = Form::post(visitor, &action).hidden("state", state);
    let delete = Confirm::new(visitor, target.path("/delete"), "Delete project")
        .message("Its cards and their values are deleted for good.")
        .type_name(&board.name);
    let content = html! {
        (Heading::page("Project settings"))
        (general.submit("Save"))
        (section::<ColumnInput>(visitor, target, "Columns", "The column of a card is its status."))
        (section::<FieldInput>(visitor, target, "Fields", "Values that cards have on this project."))
        (section::<FilterInput>(visitor, target, "Saved filters", "Tabs that every reader of the project sees."))
        (section::<RuleInput>(visitor, target, "Rules", "They add, move and fill in cards when issues change."))
        (DangerZone::new()
            .row(verb, effect, toggle.inline(Button::submit(verb)))
            .row("Delete project", "Its issues and pull requests stay.", delete))
    };
    form_page((visitor, target), "Settings", content, errors).await
}

pub(super) async fn show(_: CurrentUser, visitor: Visitor, target: Target) -> Result {
    target.scope.require(Action::Write)?;
    let board = &target.board;
    let fields = Fields::default()
        .with("name", &board.name)
        .with("description", &board.description)
        .with(
            "visibility",
            if board.is_public { "public" } else { "private" },
        );
    form(&visitor, &target, &fields, &Errors::new()).await
}

pub(super) async fn save(
    _: CurrentUser,
    visitor: Visitor,
    target: Target,
    CsrfForm(fields): Submitted,
) -> Result {
    let edit = board_edit(&fields)?;
    match target.scope.edit_board(&target.board, &edit).await {
        Ok(_) => Ok(redirect(target.path("/settings"))
            .success("The project was saved.")
            .into_response()),
        Err(error) => form(&visitor, &target, &fields, &refusal(&error)).await,
    }
}

pub(super) async fn delete(_: CurrentUser, target: Target, CsrfForm(fields): Submitted) -> Result {
    check_confirmation(&target.board.name, &fields.text("confirm"))?;
    target.scope.delete_board(&target.board).await?;
    let list = redirect(target.scope.path());
    Ok(list.success("The project was deleted.").into_response())
}
