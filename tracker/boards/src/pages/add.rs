//! The form that adds issues and pull requests to a board.

use axum::response::IntoResponse;
use domain::Action;
use frontend_ui::components::Heading;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::format::plural;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use tracker_core::TrackerError;

use super::parts::{labels, reference};
use super::view::Selection;
use super::{Fields, Result, Submitted, form_page, refusal};
use crate::cards::CardEdit;
use crate::extract::Target;
use crate::limits::ADDED_AT_ONCE;

async fn form(visitor: &Visitor, target: &Target, fields: &Fields, errors: &Errors) -> Result {
    let (scope, query) = (&target.scope, Selection::of(visitor).query());
    let (open, checked) = (scope.suggestions(&target.board).await?, fields.all("open"));
    let list = html! {
        @if !open.items.is_empty() {
            fieldset.field {
                legend { "Newest open items" }
                div.card.board-choices {
                    @for card in &open.items {
                        @let name = reference(scope, card);
                        label {
                            input type="checkbox" name="open" value=(name) checked[checked.contains(&name.as_str())];
                            (card.state)
                            span.grow { (card.title) " " span.faint { (name) } " " (labels(card, &open.related)) }
                        }
                    }
                }
            }
        }
    };
    let example = if scope.is_organization() {
        "repository#12"
    } else {
        "#12"
    };
    let issue = Field::text("issue", "Issues or pull requests")
        .value(fields.text("issue"))
        .placeholder(example)
        .hint(format!(
            "Write each like {example} or as its URL, with spaces between them."
        ));
    let columns = target.board.layout.columns.iter();
    let columns = columns.map(|it| (it.id.to_string(), it.name.as_str()));
    let form = Form::post(visitor, target.path(&format!("/add{query}")))
        .errors(errors)
        .field(issue)
        .markup(list)
        .field(Field::select("column", "Status", columns).value(fields.text("column")))
        .submit("Add to project")
        .cancel(target.path(&query));
    let title = "Add items";
    form_page(
        (visitor, target),
        title,
        html! { (Heading::page(title)) (form) },
        errors,
    )
    .await
}

pub(super) async fn show(_: CurrentUser, visitor: Visitor, target: Target) -> Result {
    target.scope.require(Action::Write)?;
    let fields = Fields::default().with("column", visitor.query("column").unwrap_or_default());
    form(&visitor, &target, &fields, &Errors::new()).await
}

/// Adds nothing unless every issue is found. Returns how many were added, and how many named.
async fn add_all(target: &Target, fields: &Fields) -> crate::Result<(u64, u64)> {
    let typed = fields.text("issue");
    let mut names = fields.all("open");
    names.extend(typed.split([' ', ',']).filter(|name| !name.is_empty()));
    if !(1..=ADDED_AT_ONCE).contains(&names.len()) {
        let message = format!("name or select between 1 and {ADDED_AT_ONCE} items");
        return Err(TrackerError::invalid("issue", message));
    }
    let mut issues = Vec::new();
    for name in names {
        issues.push(target.scope.find_issue(name, target.base.as_str()).await?);
    }
    let edit = CardEdit {
        column: fields.get("column"),
        ..CardEdit::default()
    };
    let ids = issues.iter().map(|(_, issue)| issue.id).collect();
    target.scope.require_room(&target.board, &ids).await?;
    let mut added = 0;
    for (repository, issue) in &issues {
        let card = target
            .scope
            .add_card(&target.board, (repository, issue), &edit);
        added += u64::from(card.await?.1);
    }
    Ok((added, issues.len() as u64))
}

pub(super) async fn save(
    _: CurrentUser,
    visitor: Visitor,
    target: Target,
    CsrfForm(fields): Submitted,
) -> Result {
    let (added, named) = match Box::pin(add_all(&target, &fields)).await {
        Ok(counts) => counts,
        Err(error) => return form(&visitor, &target, &fields, &refusal(&error)).await,
    };
    let mut message = format!("{} added.", plural(added, "item was", "items were"));
    if added < named {
        message += &format!(" {} already here.", plural(named - added, "was", "were"));
    }
    let back = redirect(target.path(&Selection::of(&visitor).query()));
    Ok(back.success(message).into_response())
}
