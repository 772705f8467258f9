//! Tables whose columns are marked by runs of `=`.

use std::ops::Range;

use super::lines::{Columns, line_at, until_blank};
use super::tables::Cell;
use super::{Parsed, Parser};
use crate::tree::Node;

type Rows<'a> = Vec<Vec<Cell<'a>>>;

/// Returns whether a line has only runs of one character.
fn is_rule(line: &str, fill: char) -> bool {
    line.starts_with(fill) && line.chars().all(|found| found == fill || found == ' ')
}

/// Returns the columns that the runs of a rule cover.
fn runs(rule: &str) -> Vec<Range<usize>> {
    let (mut start, mut runs) = (0, Vec::new());
    for run in rule.split(' ') {
        if !run.is_empty() {
            runs.push(start..start + run.len());
        }
        start += run.len() + 1;
    }
    runs
}

/// Returns the number of the table's lines: up to its third border, or one before a blank line.
fn extent(lines: &[&str]) -> Option<usize> {
    let mut borders = (1..lines.len()).filter(|index| is_rule(lines[*index], '='));
    let second = borders.next()?;
    let last = match line_at(lines, second + 1) {
        "" => second,
        _ => borders.next()?,
    };
    (lines[last].len() == lines[0].len()).then_some(last + 1)
}

/// Cuts the lines of a row into cells. Returns `None` if text or a span is outside the columns.
fn cut<'a>(
    lines: &[Columns<'a>],
    spans: &[Range<usize>],
    columns: &[Range<usize>],
) -> Option<Vec<Cell<'a>>> {
    let index = |start: usize| columns.binary_search_by_key(&start, |it| it.start).ok();
    let mut cells = Vec::new();
    for (at, span) in spans.iter().enumerate() {
        // The last column has no right edge.
        let (end, next, next_index) = match spans.get(at + 1) {
            Some(next) => (span.end, next.start, index(next.start)?),
            None => (usize::MAX, usize::MAX, columns.len()),
        };
        if lines.iter().any(|line| !line.slice(end, next).is_empty()) {
            return None;
        }
        cells.push(Cell {
            lines: lines.iter().map(|it| it.slice(span.start, end)).collect(),
            columns: next_index - index(span.start)?,
            rows: 1,
        });
    }
    Some(cells)
}

impl Parser {
    pub(super) fn simple_table(&mut self, lines: &[&str]) -> Option<Parsed> {
        if !is_rule(lines[0], '=') || !lines[0].contains(' ') {
            return None;
        }
        let Some(count) = extent(lines) else {
            let reason = "This table is malformed: it has no bottom border like its top border.";
            let source = until_blank(lines);
            return Some((vec![Node::problem(reason, source)], source.len()));
        };
        let reason = "This table is malformed: text lies between its columns.";
        let table = match self.simple_rows(&lines[..count]) {
            Some((rows, head_rows)) => self.table(&rows, head_rows, 0),
            None => Node::problem(reason, &lines[..count]),
        };
        Some((vec![table], count))
    }

    /// Returns the rows, and how many of them are headings.
    fn simple_rows<'a>(&mut self, lines: &[&'a str]) -> Option<(Rows<'a>, usize)> {
        let columns = runs(lines[0]);
        self.steps += columns.len() * lines.len() * 8;
        if self.is_exhausted() {
            return None;
        }
        let (mut rows, mut row, mut head_rows) = (Vec::new(), Vec::new(), 0);
        for (index, line) in lines.iter().enumerate().skip(1) {
            let is_border = is_rule(line, '=');
            if is_border || is_rule(line, '-') {
                if !row.is_empty() {
                    rows.push(cut(&std::mem::take(&mut row), &runs(line), &columns)?);
                }
                if is_border && index + 1 < lines.len() {
                    head_rows = rows.len();
                }
                continue;
            }
            let line = Columns::new(line);
            // A line whose first column is blank continues the row.
            if !line.slice(0, columns[0].end).is_empty() && !row.is_empty() {
                rows.push(cut(&std::mem::take(&mut row), &columns, &columns)?);
            }
            if line.width() > 0 || !row.is_empty() {
                row.push(line);
            }
        }
        Some((rows, head_rows))
    }
}
