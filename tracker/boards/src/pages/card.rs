//! The form of one card, and the move that the script sends.

use axum::response::IntoResponse;
use domain::Action;
use frontend_ui::components::{Button, Heading};
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::StatusCode;
use maud::html;
use tracker_core::TrackerError;

use super::parts::reference;
use super::view::Selection;
use super::{Fields, Result, Submitted, form_page, page_error, refusal};
use crate::cards::{Card, CardEdit, CardId, Place};
use crate::day::Day;
use crate::extract::Target;
use crate::layout::{self, FieldType};
use crate::limits::{CARDS_PER_COLUMN, FIELDS, VALUE_CHARS};

/// Parses `top`, `bottom`, `before:ID` or `after:ID`. An empty text keeps the place.
fn place(text: &str) -> crate::Result<Option<Place>> {
    let (name, id) = text.split_once(':').unwrap_or((text, ""));
    Ok(Some(match (name, id.parse().map(CardId)) {
        ("", _) => return Ok(None),
        ("top", _) => Place::Top,
        ("bottom", _) => Place::Bottom,
        ("before", Ok(id)) => Place::Before(id),
        ("after", Ok(id)) => Place::After(id),
        _ => {
            return Err(TrackerError::invalid(
                "place",
                "choose a place from the list",
            ));
        }
    }))
}

fn control_name(field: &layout::Field) -> String {
    format!("field-{}", field.id)
}

/// Returns the name of the hidden field that keeps what a control showed at first.
fn old(name: &str) -> String {
    format!("old-{name}")
}

fn control(field: &layout::Field) -> Field {
    let (name, label) = (control_name(field), &field.name);
    let option = |it: &layout::FieldOption| match it.start.zip(it.end) {
        Some((start, end)) => (
            it.id.to_string(),
            format!("{} ({} – {})", it.name, start.short(), end.short()),
        ),
        None => (it.id.to_string(), it.name.clone()),
    };
    match field.kind {
        FieldType::Text => Field::text(&name, label).max_length(VALUE_CHARS),
        FieldType::Number => Field::text(&name, label).input_mode("decimal"),
        FieldType::Date => Field::input("date", &name, label),
        FieldType::Choice | FieldType::Iteration => {
            let none = std::iter::once((String::new(), "None".to_owned()));
            Field::select(&name, label, none.chain(field.options.iter().map(option)))
        }
    }
}

/// Returns the places in the card's present column: its ends, and after the cards near it.
async fn places(target: &Target, card: &Card) -> Result<Vec<(String, String)>> {
    let filter = format!("status:{}", card.column);
    let cards = Box::pin(target.scope.cards(&target.board, &filter, ""));
    let cards = platform_db::ReadSet::outside(cards).await?.items;
    let index = cards.iter().position(|it| it.id == card.id).unwrap_or(0);
    let near = cards
        .iter()
        .skip(index.saturating_sub(CARDS_PER_COLUMN / 2));
    let near = near.take(CARDS_PER_COLUMN).filter(|it| it.id != card.id);
    let after = near.map(|it| {
        let label = format!("After {} {:.60}", reference(&target.scope, it), it.title);
        (format!("after:{}", it.id), label)
    });
    let ends = [("", "Unchanged"), ("top", "Top"), ("bottom", "Bottom")];
    let ends = ends.map(|(value, label)| (value.to_owned(), label.to_owned()));
    Ok(ends.into_iter().chain(after).collect())
}

async fn form(
    (visitor, target): (&Visitor, &Target),
    card: &Card,
    fields: &Fields,
    errors: &Errors,
) -> Result {
    let (layout, query) = (&target.board.layout, Selection::of(visitor).query());
    let places = places(target, card).await?;
    let action = |rest: &str| target.path(&format!("/cards/{}{rest}{query}", card.id));
    let with_old = |form: Form, name: &str, control: Field| {
        let form = form.stored(&old(name), fields.text(&old(name)));
        form.field(control.value(fields.text(name)))
    };
    let columns = layout
        .columns
        .iter()
        .map(|it| (it.id.to_string(), it.name.as_str()));
    let form = Form::post(visitor, action("")).edit().errors(errors);
    let form = match may_retitle(target, card) {
        true => with_old(form, "title", Field::text("title", "Title").required()),
        false => form,
    };
    let place = Field::select("place", "Position", places).value(fields.text("place"));
    let mut form = with_old(form, "column", Field::select("column", "Status", columns)).field(
        place.hint("In another column, the card goes to the bottom unless you choose the top."),
    );
    for field in &layout.fields {
        form = with_old(form, &control_name(field), control(field));
    }
    let name = reference(&target.scope, card);
    let remove = Confirm::new(visitor, action("/remove"), "Remove from project")
        .message("The values of its fields are deleted. The issue or pull request stays.")
        .trigger(Button::plain("Remove").danger());
    let heading = Heading::page(&card.title).action(remove);
    let content = html! {
        (heading.description(html! { (card.state) " " a href=(card.issue_path()) { (card.repository.full_name()) "#" (card.number) } }))
        (form.submit("Save").cancel(target.path(&query)))
    };
    form_page((visitor, target), &name, content, errors).await
}

pub(super) async fn show(_: CurrentUser, visitor: Visitor, target: Target) -> Result {
    target.scope.require(Action::Write)?;
    let (card, _) = target.card().await.map_err(page_error)?;
    let both = |all: Fields, name: &str, value: &str| all.with(name, value).with(&old(name), value);
    let mut fields = both(Fields::default(), "column", &card.column.to_string());
    fields = both(fields, "title", &card.title);
    for field in &target.board.layout.fields {
        let value = field.stored(&card.values).unwrap_or_default();
        fields = both(fields, &control_name(field), value);
    }
    form((&visitor, &target), &card, &fields, &Errors::new()).await
}

fn may_retitle(target: &Target, card: &Card) -> bool {
    let unit = if card.state.is_pull {
        domain::Unit::Pulls
    } else {
        domain::Unit::Issues
    };
    card.repository
        .allows(&target.scope.viewer, Action::Write, unit)
}

async fn apply(
    target: &Target,
    card: &Card,
    title: Option<String>,
    edit: &CardEdit,
) -> crate::Result<()> {
    let (tracker, viewer) = (&target.scope.tracker, &target.scope.viewer);
    target.scope.require(Action::Write)?;
    if title.is_some() {
        let issue = tracker.issue(viewer, &card.repository, card.number).await?;
        tracker
            .edit_issue(
                viewer,
                &card.repository,
                &issue,
                tracker_core::IssueEdit {
                    title,
                    ..Default::default()
                },
            )
            .await?;
    }
    target.scope.edit_card(&target.board, card, edit).await
}

/// Saves only what the user changed, so that the changes of others since the form was loaded stay.
pub(super) async fn save(
    _: CurrentUser,
    visitor: Visitor,
    target: Target,
    CsrfForm(fields): Submitted,
) -> Result {
    let (card, _) = target.card().await.map_err(page_error)?;
    let changed = |name: &str| {
        fields
            .get(name)
            .filter(|new| *new != fields.text(&old(name)))
    };
    let mut edit = CardEdit {
        column: changed("column"),
        place: place(&fields.text("place"))?,
        values: Vec::new(),
    };
    let (mut errors, today) = (Errors::new(), Day::of(visitor.now()));
    let controls = fields
        .0
        .iter()
        .filter_map(|(name, _)| Some((name, name.strip_prefix("field-")?)));
    for (name, id) in Vec::from_iter(controls.take(FIELDS)) {
        let Some(text) = changed(name) else {
            continue;
        };
        let field = layout::find(&target.board.layout.fields, id);
        if let Ok(Err(cause)) = field.map(|field| field.parse(&text, today)) {
            errors.add(name, cause);
        }
        edit.values.push((id.to_owned(), text));
    }
    if errors.is_empty() {
        match Box::pin(apply(&target, &card, changed("title"), &edit)).await {
            Ok(()) => {
                return Ok(redirect(target.path(&Selection::of(&visitor).query())).into_response());
            }
            Err(error) => errors = refusal(&error),
        }
    }
    form((&visitor, &target), &card, &fields, &errors).await
}

pub(super) async fn drop_at(target: Target, CsrfForm(fields): Submitted) -> Result<StatusCode> {
    let (card, _) = target.card().await.map_err(page_error)?;
    let edit = CardEdit {
        column: fields.get("column"),
        place: place(&fields.text("place"))?,
        values: Vec::new(),
    };
    target.scope.edit_card(&target.board, &card, &edit).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub(super) async fn remove(
    _: CurrentUser,
    visitor: Visitor,
    target: Target,
    _: CsrfForm,
) -> Result {
    let (card, _) = target.card().await.map_err(page_error)?;
    target.scope.remove_card(&target.board, card.issue).await?;
    let message = format!(
        "{} was removed from the project.",
        reference(&target.scope, &card)
    );
    let back = redirect(target.path(&Selection::of(&visitor).query()));
    Ok(back.success(message).into_response())
}
