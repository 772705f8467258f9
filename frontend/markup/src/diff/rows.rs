//! The table rows of a diff.

use maud::{Markup, html};

use super::Layout;
use crate::highlight::Line;

/// A line of one version of a file.
pub(super) struct Cell<'a> {
    /// The line number, counted from 1.
    pub(super) number: usize,
    pub(super) line: Line<'a>,
    /// A remark on the line's ending.
    pub(super) ending: Option<&'static str>,
}

/// Writes the rows of one file.
pub(super) struct Rows<'a> {
    pub(super) layout: Layout,
    pub(super) anchor: &'a str,
    pub(super) has_comment_buttons: bool,
}

impl Rows<'_> {
    pub(super) fn unchanged(&self, old_number: usize, new: &Cell<'_>) -> Markup {
        html! {
            tr {
                (self.number('L', old_number, None))
                @if self.layout == Layout::Split { td.diff-code { (self.button('L', old_number)) (new.line) } }
                (self.number('R', new.number, None))
                td.diff-code { (self.button('R', new.number)) (new.line) }
            }
        }
    }

    /// Renders removed lines and the added lines that replace them.
    pub(super) fn changed(&self, removed: &[Cell<'_>], added: &[Cell<'_>]) -> Markup {
        const REMOVED: &str = "diff-removed";
        const ADDED: &str = "diff-added";
        html! {
            @match self.layout {
                Layout::Unified => {
                    @for cell in removed {
                        tr { (self.number('L', cell.number, Some(REMOVED))) td class=(REMOVED) {} (self.code('L', cell, REMOVED)) }
                    }
                    @for cell in added {
                        tr { td class=(ADDED) {} (self.number('R', cell.number, Some(ADDED))) (self.code('R', cell, ADDED)) }
                    }
                }
                Layout::Split => {
                    @for index in 0..removed.len().max(added.len()) {
                        tr {
                            @for (cells, side, class) in [(removed, 'L', REMOVED), (added, 'R', ADDED)] {
                                @match cells.get(index) {
                                    Some(cell) => { (self.number(side, cell.number, Some(class))) (self.code(side, cell, class)) }
                                    None => { td.diff-empty colspan="2" {} }
                                }
                            }
                        }
                    }
                }
            }
        }
    }

    fn number(&self, side: char, number: usize, class: Option<&str>) -> Markup {
        html! {
            td class={ "line-number" @if let Some(class) = class { " " (class) } } id={ (self.anchor) (side) (number) } {
                a href={ "#" (self.anchor) (side) (number) } tabindex="-1" { (number) }
            }
        }
    }

    fn code(&self, side: char, cell: &Cell<'_>, class: &str) -> Markup {
        html! {
            td class={ "diff-code " (class) } {
                (self.button(side, cell.number))
                (cell.line)
                @if let Some(ending) = cell.ending { span.diff-ending { (ending) } }
            }
        }
    }

    fn button(&self, side: char, number: usize) -> Markup {
        html! {
            @if self.has_comment_buttons {
                // Thousands of these cost a browser many seconds, so a script moves one button instead.
                noscript {
                    button.diff-comment form={ (self.anchor) "-comment" } name="line" value={ (side) (number) }
                        aria-label={ "Comment on " @if side == 'L' { "old " } "line " (number) } {}
                }
            }
        }
    }
}
