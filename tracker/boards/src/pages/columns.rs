//! The board view: a list of cards for each column.

use frontend_ui::components::Button;
use frontend_ui::form::Form;
use frontend_ui::icons;
use maud::{Markup, html};

use super::parts::{assignees, chip, labels, reference, ring};
use super::view::Shown;
use crate::cards::Card;
use crate::day::Day;
use crate::layout::{Column, Field, FieldType};
use crate::limits::CARDS_PER_COLUMN;

const NEAR_DAYS: i64 = 150;
const HELP: &str = "To move a card, drag it, or press Space on its handle, then the arrow keys, \
     then Space again. Escape cancels.";

pub(super) fn render(shown: &Shown<'_>) -> Markup {
    let target = shown.target;
    html! {
        div #board-columns .board-columns role="group" aria-label="Columns" tabindex="0" {
            @for column in &target.board.layout.columns { (render_column(shown, column)) }
            @if shown.is_writer {
                (Button::link("Add a column", target.path("/columns/new")).icon_only(icons::LuPlus))
            }
        }
        @if shown.is_writer {
            div #board-mover hidden { (Form::post(shown.visitor, target.path("/cards")).inline("")) }
            p #board-help .board-help.needs-script { (HELP) }
            p #board-status .visually-hidden role="status" data-keep {}
            div #board-error .alert.danger role="alert" hidden data-keep {}
        }
    }
}

fn render_column(shown: &Shown<'_>, column: &Column) -> Markup {
    let cards = Vec::from_iter(shown.cards.items.iter().filter(|it| it.column == column.id));
    let limit = match shown.visitor.query("all") {
        Some(_) => cards.len(),
        None => CARDS_PER_COLUMN,
    };
    html! {
        section.board-column data-column=(column.id) aria-label=(column.name) {
            header {
                (ring(column.color))
                h2.truncate { (column.name) }
                span.counter { (cards.len()) }
            }
            ol.board-cards {
                @for card in cards.iter().take(limit) { (render_card(shown, card)) }
            }
            @if cards.len() > limit {
                a.board-add href=(shown.visitor.query_with("all", "1")) { "Show " (cards.len() - limit) " more" }
            }
            @if shown.is_writer {
                (super::new_card::form(shown, column))
            }
        }
    }
}

/// Writes a date near today without its year.
fn short_date(stored: &str, today: Day) -> String {
    let near = Day::parse(stored)
        .ok()
        .filter(|day| (day.0 - today.0).abs() < NEAR_DAYS);
    near.map_or_else(|| stored.to_owned(), Day::short)
}

fn field_chip(field: &Field, card: &Card, today: Day) -> Markup {
    let Some(stored) = field.stored(&card.values) else {
        return html! {};
    };
    match field.option(stored) {
        Some(option) => chip(&option.name, option.color),
        None if field.kind == FieldType::Text => {
            html! { span.board-chip title=(field.name) { (stored) } }
        }
        None if field.kind == FieldType::Date => {
            html! { span.board-chip title=(stored) { (field.name) ": " (short_date(stored, today)) } }
        }
        None => html! { span.board-chip { (field.name) ": " (stored) } },
    }
}

/// The handle and the edit link have no SVG, because a board repeats them thousands of times.
fn render_card(shown: &Shown<'_>, card: &Card) -> Markup {
    let (related, name) = (&shown.cards.related, reference(&shown.target.scope, card));
    html! {
        li.board-card data-card=(card.id) id={ "card-" (card.id) } draggable=[shown.is_writer.then_some("true")] {
            div.board-card-head {
                (card.state)
                span.truncate { (name) }
                @if shown.is_writer {
                    button.board-handle.needs-script type="button" aria-label={ "Move " (name) }
                        aria-describedby="board-help" aria-pressed="false" {}
                    a.board-edit href=(shown.card_path(card)) aria-label={ "Edit " (name) } {}
                }
                (assignees(card, related))
            }
            a.board-card-title href=(card.issue_path()) { (card.title) }
            div.board-chips {
                @for field in &shown.target.board.layout.fields { (field_chip(field, card, Day::of(shown.visitor.now()))) }
                (labels(card, related))
            }
        }
    }
}
