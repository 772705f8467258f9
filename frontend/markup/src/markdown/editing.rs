//! What an editor needs to know of Markdown source: its tasks, and the names of emoji.

use comrak::Arena;
use comrak::nodes::{NodeShortCode, NodeValue};

use super::{Link, Options, comrak_options, front_matter, parse};
use crate::budget::Allowance;

/// Returns the byte offset of the mark between each task's brackets, in the rendered order.
pub fn task_marks(text: &str) -> Vec<usize> {
    let (_, rest) = front_matter::split(text.trim_start_matches('\u{feff}'));
    let (bytes, start) = (text.as_bytes(), text.len() - rest.len());
    let ends_line = |at: &usize| {
        bytes[*at] == b'\n' || (bytes[*at] == b'\r' && bytes.get(at + 1) != Some(&b'\n'))
    };
    let mut lines = vec![start];
    lines.extend((start..bytes.len()).filter(ends_line).map(|at| at + 1));
    let (arena, settings) = (
        Arena::new(),
        comrak_options(&Options::new(&Link::encoded_path)),
    );
    let mut marks = Vec::new();
    let root = parse(&arena, rest, &settings, Allowance::alone(text.len()));
    for node in root.iter().flat_map(|root| root.descendants()) {
        if let NodeValue::TaskItem(task) = &node.data().value
            && let Some(&line) = lines.get(task.symbol_sourcepos.start.line.wrapping_sub(1))
        {
            // Only the markers of containers precede the box on its line.
            let is_box = |it: &[u8]| matches!(it, [b'[', b' ' | b'x' | b'X', b']']);
            marks.extend(
                bytes[line..]
                    .windows(3)
                    .position(is_box)
                    .map(|at| line + at + 1),
            );
        }
    }
    marks
}

/// Returns the emoji that `:name:` renders as.
pub fn emoji(name: &str) -> Option<String> {
    NodeShortCode::resolve(name).map(|it| it.emoji)
}
