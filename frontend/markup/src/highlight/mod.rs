//! Syntax highlighting by line, with CSS classes.
//!
//! Text that exceeds a limit is shown plain; highlighting never fails.

mod highlighter;
mod language;
mod line;

use maud::{Markup, html};

pub use highlighter::Highlighter;
pub use language::{Language, acknowledgements};
pub use line::Line;

/// Renders a file as a table of numbered lines. Line 7 has the id `L7`.
pub fn render_file(path: &str, text: &str) -> Markup {
    let lines = Highlighter::new().highlight(Language::detect(path, text), text.lines());
    html! {
        div.code-view tabindex="0" role="group" aria-label="Source" {
            table.code-lines {
                @for (index, line) in lines.iter().enumerate() {
                    tr id={ "L" (index + 1) } { (line_number(index + 1)) td { (line) } }
                }
            }
        }
    }
}

/// Renders the cell that links to the row with the id `L{number}`.
pub fn line_number(number: usize) -> Markup {
    html! { td.line-number { a href={ "#L" (number) } tabindex="-1" { (number) } } }
}
