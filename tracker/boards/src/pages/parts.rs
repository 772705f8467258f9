//! Small pieces of markup that several pages of boards show.

use frontend_ui::components::{Avatar, icon};
use frontend_ui::{Icon, icons};
use maud::{Markup, html};
use tracker_ui::label_chip;

use crate::cards::{Card, Related};
use crate::layout::{Color, Field, FieldType, Trigger, View};
use crate::owner::Scope;

/// Renders the name of a column or an option in its colour.
pub(super) fn chip(name: &str, color: Color) -> Markup {
    html! { span class={ "board-chip board-" (color.as_str()) } { (name) } }
}

pub(super) fn ring(color: Color) -> Markup {
    html! { span class={ "board-ring board-" (color.as_str()) } {} }
}

/// Renders a card's value of a field, if it has one.
pub(super) fn value(field: &Field, card: &Card) -> Option<Markup> {
    let stored = field.stored(&card.values)?;
    Some(match field.option(stored) {
        Some(option) => chip(&option.name, option.color),
        None => html! { (stored) },
    })
}

/// Returns the issue's number, after its repository on an organisation's board.
pub(super) fn reference(scope: &Scope, card: &Card) -> String {
    match scope.is_organization() {
        true => format!("{}#{}", card.repository.name, card.number),
        false => format!("#{}", card.number),
    }
}

/// Renders the state, the title and the number in one line.
pub(super) fn title(scope: &Scope, card: &Card) -> Markup {
    html! {
        span.board-title {
            (card.state)
            a href=(card.issue_path()) { (card.title) }
            span.faint.nowrap { (reference(scope, card)) }
        }
    }
}

pub(super) fn labels(card: &Card, related: &Related) -> Markup {
    html! { @for label in related.labels(card) { (label_chip(label)) } }
}

pub(super) fn assignees(card: &Card, related: &Related) -> Markup {
    html! {
        @for account in related.assignees(card) {
            span.board-person role="img" title=(account.name) aria-label=(account.name) { (Avatar::from(account)) }
        }
    }
}

pub(super) fn view_look(view: View) -> (&'static str, Icon) {
    match view {
        View::Board => ("Board", icons::LuSquareKanban),
        View::Table => ("Table", icons::LuTable2),
        View::Timeline => ("Timeline", icons::LuChartGantt),
    }
}

pub(super) fn type_look(kind: FieldType) -> (&'static str, Icon) {
    match kind {
        FieldType::Text => ("Text", icons::LuType),
        FieldType::Number => ("Number", icons::LuHash),
        FieldType::Date => ("Date", icons::LuCalendar),
        FieldType::Choice => ("Choice", icons::LuCircleChevronDown),
        FieldType::Iteration => ("Iteration", icons::LuIterationCw),
    }
}

/// Completes "When an issue or a pull request …".
pub(super) fn event_text(event: Trigger) -> &'static str {
    match event {
        Trigger::Opened => "is opened",
        Trigger::Assigned => "is assigned",
        Trigger::ReviewRequested => "has a review requested",
        Trigger::Merged => "is merged",
        Trigger::Closed => "is closed without a merge",
        Trigger::Reopened => "is reopened",
    }
}

pub(super) fn faint_icon(symbol: Icon) -> Markup {
    html! { span.faint { (icon(symbol)) } }
}
