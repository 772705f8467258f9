//! Chooses the lines that a result shows.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use memchr::memmem;

use super::File;
use super::matcher::Matcher;
use super::order::Relevance;
use crate::Line;
use crate::error::Result;
use crate::limits::{MAX_BLOCK_STEPS, MAX_LINE_BYTES, MAX_LINE_RANGES};
use crate::query::{Field, Term};

/// The bytes that are kept before the first match when a line is cut.
const LEADING_BYTES: usize = 100;

/// The matching lines of a file, and whether each is a definition.
type Matches = BTreeMap<u32, bool>;

impl Matcher<'_> {
    /// Returns at most `max_lines` matching lines with their context, and the number of all.
    pub(super) fn excerpt(
        &mut self,
        file: &File,
        relevance: Relevance,
        max_lines: usize,
    ) -> Result<(Vec<Line>, u64)> {
        let request = self.scope.request;
        let terms = request.query.shown_terms();
        let terms = Vec::from_iter(terms.filter(|(_, term)| term.field != Field::Path));
        let (mut matches, mut names) = (Matches::new(), Vec::new());
        for &(index, term) in &terms {
            let is_symbol = term.field == Field::Symbol;
            if !is_symbol {
                self.find_lines(index, term, file, &mut matches)?;
            }
            if is_symbol || (relevance < Relevance::IsNamed && term.literal.is_some()) {
                for symbol in self.definitions(term, file)? {
                    matches.insert(symbol.line, true);
                    names.extend(is_symbol.then_some((symbol.line, symbol.name)));
                }
            }
        }
        let of_kind = |wanted: bool| matches.iter().filter(move |it| *it.1 == wanted);
        let context = u32::try_from(request.context_lines).unwrap_or(0);
        let mut numbers = BTreeSet::new();
        for (number, _) in of_kind(true).chain(of_kind(false)).take(max_lines) {
            numbers.extend(number.saturating_sub(context).max(1)..=number.saturating_add(context));
        }
        let mut lines = Vec::new();
        for number in numbers {
            let Some((block, range)) = self.reader.line(file.content, number)? else {
                continue;
            };
            let (text, found) = (&block.text[range], matches.get(&number));
            let mut ranges = Vec::new();
            if found.is_some() {
                self.scope.check_time()?;
                ranges = highlights(text, &terms);
                for (_, name) in names.iter().filter(|it| it.0 == number) {
                    ranges
                        .extend(memmem::find(text, name.as_bytes()).map(|at| at..at + name.len()));
                }
            }
            lines.push(to_line(number, text, ranges, found.copied()));
        }
        Ok((lines, matches.len() as u64))
    }

    fn find_lines(
        &mut self,
        index: usize,
        term: &Term,
        file: &File,
        matches: &mut Matches,
    ) -> Result<()> {
        let db = self.scope.db;
        for id in self.candidates[index].blocks_of(db, file.content, file.block_count)? {
            let Some(block) = self.block_for(term, id)? else {
                continue;
            };
            let mut start = 0;
            while let Some(at) = term.pattern.find_line(&block.text, start) {
                let number = block.line_at(at);
                matches.entry(number).or_insert(false);
                start = block.line(number).map_or(usize::MAX, |line| line.end + 1);
            }
        }
        Ok(())
    }
}

fn highlights(line: &[u8], terms: &[(usize, &Term)]) -> Vec<Range<usize>> {
    let mut ranges = Vec::new();
    for (_, term) in terms.iter().filter(|it| it.1.field != Field::Symbol) {
        // Each further match of a regular expression could scan all of a long line again.
        let most = match term.pattern.positions.saturating_mul(line.len()) {
            steps if steps > MAX_BLOCK_STEPS => 0,
            steps if steps > MAX_BLOCK_STEPS / MAX_LINE_RANGES => 1,
            _ => MAX_LINE_RANGES,
        };
        let found = term.pattern.regex.find_iter(line).take(most);
        ranges.extend(found.map(|found| found.range()));
    }
    ranges
}

/// Merges a line's ranges, and cuts a long line to the part around the first.
fn to_line(
    number: u32,
    text: &[u8],
    mut found: Vec<Range<usize>>,
    is_definition: Option<bool>,
) -> Line {
    let text = String::from_utf8_lossy(text);
    found.sort_unstable_by_key(|range| range.start);
    let start = match found.first() {
        Some(first) if text.len() > MAX_LINE_BYTES => first.start.saturating_sub(LEADING_BYTES),
        _ => 0,
    };
    let start = text.floor_char_boundary(start);
    let end = text.floor_char_boundary(start + MAX_LINE_BYTES);
    let mut ranges: Vec<Range<usize>> = Vec::new();
    for range in found {
        let range = range.start.min(end) - start..range.end.min(end) - start;
        match ranges.last_mut() {
            _ if range.is_empty() => {}
            Some(last) if range.start <= last.end => last.end = last.end.max(range.end),
            _ => ranges.push(range),
        }
    }
    Line {
        number,
        text: text[start..end].to_owned(),
        is_match: is_definition.is_some(),
        ranges,
        is_definition: is_definition == Some(true),
        is_truncated: end - start < text.len(),
    }
}
