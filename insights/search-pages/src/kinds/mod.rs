//! Finding and rendering each kind of result.

pub(crate) mod code;
pub(crate) mod commits;
mod history;
pub(crate) mod issues;
pub(crate) mod packages;
pub(crate) mod people;
pub(crate) mod repositories;

use maud::{Markup, html};

/// Renders list items as a card.
fn list(rows: impl IntoIterator<Item = Markup>) -> Markup {
    html! { div.card { ul.list { @for row in rows { (row) } } } }
}
