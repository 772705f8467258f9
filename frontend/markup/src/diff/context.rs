//! The unchanged lines between hunks.

use maud::{Markup, html};

use super::rows::{Cell, Rows};
use super::{Layout, Links};
use crate::highlight::{Highlighter, Language};
use crate::limits::CONTEXT_STEP;

/// The most lines above revealed ones that are parsed, so that they get the right colours.
const MAX_LEADING_LINES: usize = 2_000;

/// A run of unchanged lines that a diff hides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The first line in the old text, counted from 0.
    pub old: usize,
    /// The first line in the new text, counted from 0.
    pub new: usize,
    /// The number of lines.
    pub count: usize,
}

/// The end of a gap at which lines are revealed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// The last lines, which extend the hunk below upwards.
    Up,
    /// The first lines, which extend the hunk above downwards.
    Down,
}

/// Renders the rows that replace a gap's row: up to [`CONTEXT_STEP`] lines of the new text, and a
/// row for the rest. Returns `None` if the text has no such lines.
pub fn render_context(
    path: &str,
    text: &str,
    gap: Gap,
    direction: Direction,
    layout: Layout,
    links: &Links,
) -> Option<Markup> {
    let total = text.lines().count();
    gap.old.checked_add(gap.count)?;
    gap.new.checked_add(gap.count).filter(|end| *end <= total)?;
    let shown = gap.count.min(CONTEXT_STEP);
    let (offset, rest_offset) = match direction {
        Direction::Up => (gap.count - shown, 0),
        Direction::Down => (0, shown),
    };
    let rest = Gap {
        old: gap.old + rest_offset,
        new: gap.new + rest_offset,
        count: gap.count - shown,
    };
    let first = gap.new + offset;
    let leading = if first <= MAX_LEADING_LINES { first } else { 0 };
    let lines = text.lines().skip(first - leading).take(leading + shown);
    let lines = Highlighter::new().highlight(Language::detect(path, text), lines);
    let rows = Rows {
        layout,
        anchor: &links.anchor,
        has_comment_buttons: false,
    };
    Some(html! {
        @if rest.count > 0 && direction == Direction::Up { (gap_row(rest, total, "", layout, links)) }
        @for (index, line) in lines.into_iter().skip(leading).enumerate() {
            @let cell = Cell { number: first + index + 1, line, ending: None };
            (rows.unchanged(gap.old + offset + index + 1, &cell))
        }
        @if rest.count > 0 && direction == Direction::Down { (gap_row(rest, total, "", layout, links)) }
    })
}

/// Renders the row that stands for a gap in a new text of `total` lines.
pub(super) fn gap_row(
    gap: Gap,
    total: usize,
    heading: &str,
    layout: Layout,
    links: &Links,
) -> Markup {
    let Gap { old, new, count } = gap;
    let mut buttons = Vec::new();
    if count > CONTEXT_STEP {
        if new > 0 {
            buttons.push(("down", "↓", "Show the next lines", new + 1));
        }
        if new + count < total {
            buttons.push(("up", "↑", "Show the previous lines", new + count));
        }
    } else if count > 0 {
        buttons.push(("down", "↕", "Show the hidden lines", new + 1));
    }
    let is_split = layout == Layout::Split;
    html! {
        tr.diff-gap {
            td colspan=(if is_split { 1 } else { 2 }) {
                @if let Some(url) = &links.context {
                    @for (direction, symbol, label, line) in buttons {
                        // The script reads the URL from `href`, to which a sub-path is added.
                        a.diff-expand href={ (links.file) "#L" (line) } title=(label) aria-label=(label) { (symbol) }
                        a hidden href={ (url) "&old=" (old) "&new=" (new) "&count=" (count) "&direction=" (direction) } {}
                    }
                }
            }
            td colspan=(if is_split { 3 } else { 1 }) { (heading) }
        }
    }
}
