//! The code that the model sees: changed lines within their functions, packed into requests.

use std::collections::{HashSet, VecDeque};
use std::ops::RangeInclusive;

use scan_core::{
    ChangedFile, LineSet, SkipReason, Skipped, TextFile, excerpt, is_test_path, is_vendored_path,
};
use serde_json::Value;

use crate::Request;

/// The longest function that is shown whole.
const FUNCTION_LINES: u32 = 150;
/// The lines shown around a change outside such a function.
const CONTEXT_LINES: u32 = 6;
/// The most characters of a row. A longer line continues in further rows if it changed, and is cut otherwise.
pub(crate) const LINE_CHARS: usize = 1000;
/// The most lines of imports shown of a file.
const IMPORT_LINES: usize = 40;
/// The most files in one request. Each needs a note in the output, and a place in the schema.
const FILES_PER_PART: usize = 30;

/// The most bytes shown of one data file, and of all.
const DATA_BYTES: [usize; 2] = [6000, 12_000];

/// Rows that belong together, such as those of a function. Each row starts with a number or a mark, so code
/// cannot pass for a heading.
#[derive(Debug)]
struct Block {
    file: usize,
    rows: String,
}

/// The code of one request.
#[derive(Debug, Default)]
pub(crate) struct Part {
    /// The indexes of the files that it shows, whole or in part.
    pub(crate) files: Vec<usize>,
    pub(crate) text: String,
    /// The files of which other parts show more.
    split: HashSet<usize>,
    blocks: Vec<Block>,
}

impl Part {
    /// Returns whether it shows a finding's whole file or, of a split file, the finding's line.
    pub(crate) fn judges(&self, request: &Request, finding: &scan_core::Finding) -> bool {
        let is_its_row = |row: &str| {
            row.split(['+', '-', '|'])
                .next()
                .and_then(|it| it.parse().ok())
                == Some(finding.line)
        };
        let mut blocks = self
            .blocks
            .iter()
            .filter(|it| request.files[it.file].path() == finding.path);
        blocks.any(|it| !self.split.contains(&it.file) || it.rows.lines().any(is_its_row))
    }
}

/// The code that is still to be sent.
#[derive(Debug, Default)]
pub(crate) struct Excerpts {
    blocks: VecDeque<Block>,
    headings: Vec<String>,
    /// The files that are beyond the size of a review.
    excess: Vec<usize>,
    /// The files after which a part ends, because a larger one was refused.
    ends: HashSet<usize>,
    /// The files that did not fit in one part.
    split: HashSet<usize>,
    /// The files of parts that got an unusable response.
    pub(crate) failed: HashSet<usize>,
    pub(crate) skipped: Vec<Skipped>,
}

fn is_lockfile(path: &str) -> bool {
    [
        ".lock",
        "-lock.json",
        "-lock.yaml",
        ".lock.json",
        ".lockfile",
        "go.sum",
        ".snap",
        ".svg",
    ]
    .iter()
    .any(|ending| path.ends_with(ending))
}

/// Returns whether a file holds data or a report, of which a sample tells enough.
fn is_data(path: &str) -> bool {
    const EXTENSIONS: &str = "cov csv dat geojson golden har info json jsonl lcov log map ndjson out po pot sarif tsv txt xml";
    let path = path.to_ascii_lowercase();
    let extension = path.rsplit(['.', '/']).next().unwrap_or_default();
    EXTENSIONS.split(' ').any(|it| it == extension)
        || path.contains("cov") && ["html", "coverage"].contains(&extension)
}

fn heading(change: &ChangedFile) -> String {
    let remark = match (&change.old, &change.new) {
        (None, _) => " (new)".to_owned(),
        (_, None) => " (deleted)".to_owned(),
        (Some(old), Some(new)) if old.path != new.path => {
            format!(" (was {})", Value::from(&*old.path))
        }
        _ => String::new(),
    };
    format!("\nFile {}{remark}\n", Value::from(change.path()))
}

/// Returns the lines of a file's imports.
fn imports(file: &TextFile) -> impl Iterator<Item = u32> {
    const STARTS: [&str; 6] = ["import ", "from ", "use ", "using ", "#include", "require "];
    let mut is_open = false;
    let is_import = move |number: &u32| {
        let line = file.line(*number);
        let is_import =
            is_open || STARTS.iter().any(|it| line.starts_with(it)) || line.contains("= require(");
        is_open =
            is_import && (line.ends_with(['(', '{']) || is_open && !line.starts_with([')', '}']));
        is_import
    };
    (1..=file.line_count()).filter(is_import).take(IMPORT_LINES)
}

/// Returns the lines to show of one side: its changes, their surroundings and their functions.
fn shown_lines(changed: &LineSet, functions: &[RangeInclusive<u32>]) -> LineSet {
    let touched = functions
        .iter()
        .filter(|range| changed.first_in((*range).clone()).is_some());
    let whole = touched.map(|range| match range.end() - range.start() < FUNCTION_LINES {
        true => range.clone(),
        false => *range.start()..=range.start() + CONTEXT_LINES,
    });
    let around = changed
        .ranges()
        .iter()
        .map(|it| it.start().saturating_sub(CONTEXT_LINES)..=it.end() + CONTEXT_LINES);
    around.chain(whole).collect()
}

fn push_line(rows: &mut String, number: u32, mark: &str, text: &str) {
    let text = excerpt(
        text,
        if mark.is_empty() {
            LINE_CHARS
        } else {
            text.len()
        },
    );
    let start = format!("{number}{mark}|");
    rows.push_str(&start);
    for (index, it) in text.chars().enumerate() {
        if index > 0 && index.is_multiple_of(LINE_CHARS) {
            rows.extend(["\n", start.as_str()]);
        }
        rows.push(if it.is_control() && it != '\t' {
            ' '
        } else {
            it
        });
    }
    rows.push('\n');
}

/// Returns the rows of a file, split at gaps and after functions.
fn blocks(request: &Request, change: &ChangedFile) -> Vec<String> {
    let empty = TextFile::new("", "");
    let sides = [&change.old, &change.new].map(|it| it.as_ref().unwrap_or(&empty));
    let functions = sides.map(scan_quality::function_ranges);
    let shown = [
        shown_lines(&change.removed, &functions[0]),
        shown_lines(&change.added, &functions[1]),
    ];
    // The lines after which a function continues.
    let inner = functions.each_ref().map(|all| {
        LineSet::from_iter(
            all.iter()
                .map(|it| *it.start()..=it.end().saturating_sub(1)),
        )
    });
    let (imports, sides) = (
        Vec::from_iter(imports(sides[1])),
        sides.map(|it| request.redact(it)),
    );
    let (mut blocks, mut rows, mut old, mut new, mut has_gap) =
        (Vec::new(), String::new(), 1, 1, false);
    while new <= sides[1].line_count() || change.removed.contains(old) {
        let (side, line, mark) = match (change.removed.contains(old), change.added.contains(new)) {
            (true, _) => (0, old, "-"),
            (_, true) => (1, new, "+"),
            _ => (1, new, ""),
        };
        let is_shown = shown[0].contains(old) || shown[1].contains(new) || imports.contains(&new);
        old += u32::from(mark != "+");
        new += u32::from(mark != "-");
        if is_shown {
            rows.extend(has_gap.then_some("...\n"));
            push_line(&mut rows, line, mark, sides[side].line(line));
        }
        has_gap = !is_shown;
        let is_replaced = mark == "-" && change.added.contains(new);
        let ends_function =
            inner[side].contains(line - 1) && !inner[side].contains(line) && !is_replaced;
        if (has_gap || ends_function) && !rows.is_empty() {
            blocks.push(std::mem::take(&mut rows));
        }
    }
    blocks.extend(Some(rows).filter(|it| !it.is_empty()));
    blocks
}

impl Excerpts {
    /// Selects about `bytes` of code: source code first, then other files, and tests last.
    pub(crate) fn new(request: &Request, mut bytes: usize) -> Self {
        let mut order = Vec::from_iter(request.files.iter().enumerate());
        order.retain(|(_, it)| !it.added.is_empty() || !it.removed.is_empty());
        order.sort_by_key(|(_, it)| {
            (
                is_test_path(it.path()),
                !scan_quality::applies_to(it.path()),
                it.new.is_none(),
            )
        });
        let mut all = Self {
            headings: request.files.iter().map(heading).collect(),
            ..Self::default()
        };
        let mut data_room = DATA_BYTES[1];
        for (file, change) in order {
            let (path, side) = (change.path(), change.new.as_ref().or(change.old.as_ref()));
            if is_lockfile(path) || is_vendored_path(path) {
                all.skipped.push(Skipped::new(path, SkipReason::Generated));
            } else if let Some(Err(skipped)) = side.map(TextFile::require_handwritten) {
                all.skipped.push(skipped);
            } else if bytes == 0 {
                all.excess.push(file);
            } else if is_data(path) {
                let mut rows = blocks(request, change).concat();
                let room = data_room.min(DATA_BYTES[0]);
                if rows.len() > room {
                    rows.truncate(
                        rows[..rows.floor_char_boundary(room / 3)]
                            .rfind('\n')
                            .map_or(0, |end| end + 1),
                    );
                    all.skipped.push(
                        Skipped::new(path, SkipReason::Truncated).because("a large data file"),
                    );
                }
                data_room -= rows.len();
                all.blocks
                    .extend((!rows.is_empty()).then_some(Block { file, rows }));
            } else {
                for rows in blocks(request, change) {
                    bytes = bytes.saturating_sub(rows.len());
                    all.blocks.push_back(Block { file, rows });
                }
            }
        }
        all
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    /// Returns the files of which some code was not sent.
    pub(crate) fn unsent(&self) -> HashSet<usize> {
        self.blocks
            .iter()
            .map(|it| it.file)
            .chain(self.excess.iter().copied())
            .collect()
    }

    /// Takes the next part of about `bytes`. A file or a block is split only if no part could hold it.
    pub(crate) fn take(&mut self, bytes: usize) -> Option<Part> {
        let mut part = Part::default();
        while let Some(next) = self.blocks.front() {
            let (file, left) = (next.file, bytes.saturating_sub(part.text.len()));
            let is_new = part.files.last() != Some(&file);
            let fits_later = |size: usize| size > left && size <= bytes;
            let of_file = self
                .blocks
                .iter()
                .take_while(|it| it.file == file)
                .map(|it| it.rows.len());
            let row = next.rows.find('\n').map_or(0, |end| end + 1);
            let is_full = row > left
                || is_new && part.files.last().is_some_and(|it| self.ends.contains(it))
                || fits_later(next.rows.len())
                || is_new && (part.files.len() == FILES_PER_PART || fits_later(of_file.sum()));
            if is_full && !part.files.is_empty() {
                break;
            }
            let mut block = self.blocks.pop_front()?;
            let fitting = &block.rows[..block.rows.floor_char_boundary(left)];
            let end = fitting.rfind('\n').map_or(row, |end| end + 1);
            if end < block.rows.len() {
                self.blocks.push_front(Block {
                    file,
                    rows: block.rows.split_off(end),
                });
            }
            if is_new {
                part.files.push(file);
                part.text += &self.headings[file];
            }
            part.text += &block.rows;
            part.blocks.push(block);
        }
        self.split.extend(
            self.blocks
                .front()
                .map(|it| it.file)
                .filter(|it| part.files.contains(it)),
        );
        part.split.clone_from(&self.split);
        Some(part).filter(|it| !it.files.is_empty())
    }

    /// Makes a part of several files come back in two halves.
    pub(crate) fn halve(&mut self, part: &Part) {
        let count = part.files.len();
        self.ends
            .extend([part.files[count / 2 - 1], part.files[count - 1]]);
    }

    /// Returns parts to the front of the queue.
    pub(crate) fn put_back(&mut self, parts: Vec<Part>) {
        for block in parts.into_iter().flat_map(|it| it.blocks).rev() {
            self.blocks.push_front(block);
        }
    }
}
