//! The controls of the Markdown editor. The tracker's pages supply its script.

use maud::{Markup, Render, html};

use crate::components::{Button, icon};
use crate::{Icon, icons};

/// The formatting buttons, with the script's name for each.
const FORMATS: [(&str, Icon, &str); 9] = [
    ("Heading", icons::LuHeading, "heading"),
    ("Bold", icons::LuBold, "bold"),
    ("Italic", icons::LuItalic, "italic"),
    ("Code", icons::LuCode, "code"),
    ("Link", icons::LuLink, "link"),
    ("Quote", icons::LuTextQuote, "quote"),
    ("List", icons::LuList, "list"),
    ("Numbered list", icons::LuListOrdered, "numbers"),
    ("Task list", icons::LuListTodo, "tasks"),
];

/// A text area with formatting buttons and a preview.
///
/// If its form has a button of the class `editor-preview`, the preview is the `.form-preview` of that button's response.
#[derive(Debug)]
pub struct EditorFrame<'a> {
    /// The path of the repository's issues.
    pub base: &'a str,
    /// Whether it has room for a long text.
    pub is_tall: bool,
    /// The text area.
    pub area: Markup,
}

impl Render for EditorFrame<'_> {
    fn render(&self) -> Markup {
        html! {
            div.issue-editor.tall[self.is_tall] {
                a.issue-editor-base href=(self.base) hidden {}
                div.row.needs-script {
                    div.button-group {
                        (Button::plain("Write").small().pressed(true).class("issue-write"))
                        (Button::plain("Preview").small().pressed(false).class("issue-show-preview"))
                    }
                    div.issue-formats role="group" aria-label="Formatting" {
                        @for (label, symbol, format) in FORMATS {
                            button type="button" title=(label) aria-label=(label) data-format=(format) { (icon(symbol)) }
                        }
                    }
                    span.faint.small.end { "Markdown. Paste or drop files." }
                }
                (self.area)
            }
        }
    }
}
