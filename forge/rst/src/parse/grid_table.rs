//! Tables whose cells are drawn with `+`, `-` and `|`.

use std::collections::BTreeSet;

use super::lines::{Columns, leading};
use super::tables::Cell;
use super::{Parsed, Parser};
use crate::limits::MAX_STEPS;
use crate::tree::Node;

/// The borders of a cell, as lines and columns of the text.
#[derive(Clone, Copy)]
struct Frame {
    top: usize,
    left: usize,
    bottom: usize,
    right: usize,
}

struct Grid<'a> {
    lines: Vec<Columns<'a>>,
    width: usize,
    /// The parser's steps, with those taken here.
    steps: usize,
}

fn is_border(line: &str, fill: u8) -> bool {
    matches!(line.as_bytes(), [b'+', first, .., last, b'+'] if *first == fill && *last == fill)
        && line.bytes().all(|byte| byte == b'+' || byte == fill)
}

impl Grid<'_> {
    /// Returns whether a position has a corner or one of the characters in `edge`.
    fn is_edge(&mut self, line: usize, column: usize, edge: &[u8]) -> bool {
        self.steps += 1;
        let found = self.lines[line].at(column);
        self.steps <= MAX_STEPS && (found == b'+' || edge.contains(&found))
    }

    /// Finds the smallest cell that has this top left corner.
    fn cell_at(&mut self, top: usize, left: usize) -> Option<Frame> {
        for right in left + 1..self.width {
            if !self.is_edge(top, right, b"-=") {
                break;
            }
            if !self.is_edge(top, right, b"") {
                continue;
            }
            for bottom in top + 1..self.lines.len() {
                if !self.is_edge(bottom, right, b"|") {
                    break;
                }
                if self.is_edge(bottom, right, b"")
                    && self.is_edge(bottom, left, b"")
                    && (left..right).all(|column| self.is_edge(bottom, column, b"-="))
                    && (top..bottom).all(|line| self.is_edge(line, left, b"|"))
                {
                    return Some(Frame {
                        top,
                        left,
                        bottom,
                        right,
                    });
                }
            }
        }
        None
    }

    /// Returns all cells in reading order, or `None` if they do not fill the table.
    fn cells(&mut self) -> Option<Vec<Frame>> {
        let last = self.lines.len() - 1;
        // The line down to which each column is covered.
        let mut covered = vec![0; self.width - 1];
        let (mut corners, mut frames) = (BTreeSet::from([(0, 0)]), Vec::new());
        while let Some((top, left)) = corners.pop_first() {
            if top == last || covered.get(left) != Some(&top) {
                continue;
            }
            let Some(frame) = self.cell_at(top, left) else {
                continue;
            };
            let columns = &mut covered[left..frame.right];
            if columns.iter().any(|line| *line != top) {
                return None;
            }
            columns.fill(frame.bottom);
            corners.extend([(top, frame.right), (frame.bottom, left)]);
            frames.push(frame);
        }
        frames.sort_by_key(|frame| (frame.top, frame.left));
        let is_filled = last > 0 && covered.iter().all(|line| *line == last);
        is_filled.then_some(frames)
    }
}

/// Returns the different values, in order.
fn boundaries(values: impl Iterator<Item = usize>) -> Vec<usize> {
    values.collect::<BTreeSet<_>>().into_iter().collect()
}

impl Parser {
    pub(super) fn grid_table(&mut self, lines: &[&str]) -> Option<Parsed> {
        if !is_border(lines[0], b'-') {
            return None;
        }
        let source = leading(lines, |line| line.starts_with(['+', '|']));
        let mut grid = Grid {
            lines: source.iter().map(|line| Columns::new(line)).collect(),
            width: source[0].len(),
            steps: self.steps,
        };
        let frames = grid.cells();
        self.steps = grid.steps;
        let Some(frames) = frames else {
            let reason = "This table is malformed: its borders do not line up.";
            return Some((vec![Node::problem(reason, source)], source.len()));
        };
        let tops = boundaries(frames.iter().map(|frame| frame.top));
        let lefts = boundaries(frames.iter().map(|frame| frame.left));
        let index = |all: &[usize], value: usize| all.partition_point(|it| *it < value);
        let mut rows: Vec<Vec<Cell<'_>>> = tops.iter().map(|_| Vec::new()).collect();
        for frame in frames {
            let inside = grid.lines[frame.top + 1..frame.bottom].iter();
            let inside = inside.map(|line| line.slice(frame.left + 1, frame.right));
            rows[index(&tops, frame.top)].push(Cell {
                lines: inside.collect(),
                columns: index(&lefts, frame.right) - index(&lefts, frame.left),
                rows: index(&tops, frame.bottom) - index(&tops, frame.top),
            });
        }
        let separator = source.iter().position(|line| is_border(line, b'='));
        let head_rows = separator.map_or(0, |line| index(&tops, line));
        Some((vec![self.table(&rows, head_rows, 0)], source.len()))
    }
}
