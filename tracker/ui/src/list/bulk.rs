//! The form and the menus that change all selected rows of a list.

use frontend_ui::form::Form;
use maud::{Markup, Render, html};

use super::menu;
use crate::context::Context;
use crate::parts::label_chip;
use crate::triage::Triage;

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
