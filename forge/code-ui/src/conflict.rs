//! The fields that resolve one conflict between lines.

use frontend_ui::form::Field;
use maud::{Markup, Render, html};

/// The unchanged lines shown on each side of a conflict.
const CONTEXT_LINES: usize = 4;

/// One conflict in a form. It sends `keep-KEY`, which is `head`, `base`, `both` or `text`, and `text-KEY`.
#[derive(Clone, Copy, Debug)]
pub struct ConflictView<'a> {
    /// The suffix of the fields' names.
    pub key: &'a str,
    /// The conflict's name for screen readers.
    pub legend: &'a str,
    /// The text before and after the conflict.
    pub context: [&'a str; 2],
    /// The lines of `head` and `base`.
    pub sides: [&'a str; 2],
    /// The labels of `head`, `base` and `both`.
    pub labels: [&'a str; 3],
    /// The choice made so far; may be empty.
    pub chosen: &'a str,
    /// The lines offered for editing.
    pub text: &'a str,
    /// Whether the browser insists on a choice.
    pub is_required: bool,
}

impl Render for ConflictView<'_> {
    fn render(&self) -> Markup {
        let mut before: Vec<&str> = self.context[0].lines().rev().take(CONTEXT_LINES).collect();
        before.reverse();
        let after: Vec<&str> = self.context[1].lines().take(CONTEXT_LINES).collect();
        let choice = |value: &str, label: &str| {
            html! {
                label {
                    input type="radio" name={ "keep-" (self.key) } value=(value)
                        required[self.is_required] checked[self.chosen == value];
                    (label)
                }
            }
        };
        let text = Field::textarea(&format!("text-{}", self.key), "Lines to keep")
            .value(self.text)
            .monospace()
            .rows(6);
        html! {
            fieldset.conflict id={ "conflict-" (self.key) } {
                legend.visually-hidden { (self.legend) }
                @if !before.is_empty() { div.conflict-lines.faint { (before.join("\n")) } }
                div.conflict-sides {
                    @for (index, side) in ["head", "base"].into_iter().enumerate() {
                        @let lines = self.sides[index];
                        div {
                            (choice(side, self.labels[index]))
                            @if lines.is_empty() { em.conflict-lines { "No lines" } } @else { div.conflict-lines { (lines) } }
                        }
                    }
                    div { (choice("both", self.labels[2])) }
                    div { (choice("text", "Edit the lines")) }
                }
                (text)
                @if !after.is_empty() { div.conflict-lines.faint { (after.join("\n")) } }
            }
        }
    }
}
