//! The section that shows the changes to one file.

use std::ops::Range;

use maud::{Markup, PreEscaped, html};

use super::context::{Gap, gap_row};
use super::rows::{Cell, Rows};
use super::{
    Annotations, Body, FileDiff, Hunk, Layout, LineKind, RenderedFile, TextDiff, changed_words,
};
use crate::highlight::{Highlighter, Language, Line};
use crate::limits::{MAX_DIFF_CONTEXT_WORK, MAX_HIGHLIGHT_WORK};

/// Renders the list of changed files, which links to their sections.
pub fn render_file_list<'a>(files: impl IntoIterator<Item = &'a FileDiff>) -> Markup {
    html! {
        ul.diff-list {
            @for file in files {
                li { a href={ "#" (file.links.anchor) } { (title(file)) } (counts(file)) }
            }
        }
    }
}

/// Renders one file. Pass the same highlighter for all files of a page, to bound its work.
pub fn render_file(file: &FileDiff, layout: Layout, highlighter: &mut Highlighter) -> Markup {
    RenderedFile::new(file, layout, false, highlighter).render(&Annotations::default())
}

pub(super) fn summary(file: &FileDiff) -> Markup {
    let status = match (&file.old_path, &file.new_path) {
        (None, _) => Some("added"),
        (_, None) => Some("deleted"),
        (old, new) => (old != new).then_some("renamed"),
    };
    html! {
        span.diff-path { (title(file)) }
        @for note in [status, file.note.as_deref()].into_iter().flatten() { span.diff-note { (note) } }
        (counts(file))
    }
}

pub(super) fn body(file: &FileDiff, rows: &Rows<'_>, highlighter: &mut Highlighter) -> Markup {
    html! {
        @match &file.body {
            Body::Text(diff) => { (table(file, diff, rows, highlighter)) }
            Body::Notice(notice) => { p.diff-notice { (notice) } }
            Body::Images(old, new) => {
                div.diff-images {
                    @for (url, label) in [(old, "Before"), (new, "After")] {
                        @if let Some(url) = url {
                            figure { figcaption { (label) } img src=(url) alt=(file.path()) loading="lazy"; }
                        }
                    }
                }
            }
        }
    }
}

fn title(file: &FileDiff) -> String {
    match (&file.old_path, &file.new_path) {
        (Some(old), Some(new)) if old != new => format!("{old} → {new}"),
        _ => file.path().to_owned(),
    }
}

fn counts(file: &FileDiff) -> Markup {
    html! {
        span.diff-counts {
            @if file.added > 0 { span.diff-plus { "+" (file.added) } " " }
            @if file.removed > 0 { span.diff-minus { "−" (file.removed) } }
        }
    }
}

fn table(
    file: &FileDiff,
    diff: &TextDiff,
    rows: &Rows<'_>,
    highlighter: &mut Highlighter,
) -> Markup {
    let sample = if diff.new.is_empty() {
        &diff.old
    } else {
        &diff.new
    };
    let language = Language::detect(file.path(), sample);
    let ranges = |side: fn(&Hunk) -> Range<usize>| diff.hunks.iter().map(side).collect::<Vec<_>>();
    let old = Version::new(
        &diff.old,
        &ranges(|hunk| hunk.old.clone()),
        language,
        highlighter,
    );
    let new = Version::new(
        &diff.new,
        &ranges(|hunk| hunk.new.clone()),
        language,
        highlighter,
    );
    let layout = rows.layout;
    let (total, mut body) = (new.raw.len(), String::new());
    let (mut old_end, mut new_end) = (0, 0);
    let gap = |old, new: usize, end: usize| Gap {
        old,
        new,
        count: end.saturating_sub(new),
    };
    for hunk in &diff.hunks {
        let heading = format!(
            "@@ -{} +{} @@ {}",
            span(&hunk.old),
            span(&hunk.new),
            hunk.section
        );
        let above = gap(old_end, new_end, hunk.new.start);
        body += &gap_row(above, total, &heading, layout, &file.links).0;
        write_hunk(&mut body, hunk, &old, &new, rows);
        (old_end, new_end) = (hunk.old.end, hunk.new.end);
    }
    if new_end < total && file.links.context.is_some() {
        body += &gap_row(gap(old_end, new_end, total), total, "", layout, &file.links).0;
    }
    html! {
        table.diff-table.diff-split[layout == Layout::Split] {
            colgroup {
                col.diff-numbers;
                @if layout == Layout::Split { col; }
                col.diff-numbers;
                col;
            }
            tbody { (PreEscaped(body)) }
        }
    }
}

/// Formats a range as in the header of a hunk.
fn span(range: &Range<usize>) -> String {
    format!(
        "{},{}",
        range.start + usize::from(!range.is_empty()),
        range.len()
    )
}

fn write_hunk(
    body: &mut String,
    hunk: &Hunk,
    old: &Version<'_>,
    new: &Version<'_>,
    rows: &Rows<'_>,
) {
    let (mut old_index, mut new_index) = (hunk.old.start, hunk.new.start);
    let is_change = |kind: &LineKind| *kind != LineKind::Context;
    for run in hunk
        .lines
        .chunk_by(|one, next| is_change(one) && is_change(next))
    {
        let count = |skipped| run.iter().filter(|kind| **kind != skipped).count();
        let old_range = old_index..old_index + count(LineKind::Added);
        let new_range = new_index..new_index + count(LineKind::Removed);
        (old_index, new_index) = (old_range.end, new_range.end);
        if !run.iter().any(is_change) {
            *body += &rows.unchanged(old_index, &new.cell(new_range.start)).0;
            continue;
        }
        let mut removed: Vec<_> = old_range.map(|index| old.cell(index)).collect();
        let mut added: Vec<_> = new_range.map(|index| new.cell(index)).collect();
        for (before, after) in removed.iter_mut().zip(&mut added) {
            let (old_marks, new_marks) = changed_words(before.line.text(), after.line.text());
            before.line.mark(old_marks);
            after.line.mark(new_marks);
            // Otherwise a change of the line ending would be invisible.
            let (was_crlf, is_crlf) = (
                old.is_crlf(before.number - 1),
                new.is_crlf(after.number - 1),
            );
            if was_crlf != is_crlf {
                let cell = if was_crlf { before } else { after };
                cell.ending = Some("CRLF");
            }
        }
        *body += &rows.changed(&removed, &added).0;
    }
}

/// One version of a text, with the lines in hunks highlighted.
struct Version<'a> {
    /// All lines, with their endings.
    raw: Vec<&'a str>,
    /// Runs of highlighted lines with the index of their first, in order.
    highlighted: Vec<(usize, Vec<Line<'a>>)>,
}

impl<'a> Version<'a> {
    fn new(
        text: &'a str,
        ranges: &[Range<usize>],
        language: Option<Language>,
        highlighter: &mut Highlighter,
    ) -> Self {
        let raw: Vec<&str> = text.split_inclusive('\n').collect();
        let prefix = 0..ranges.last().map_or(0, |last| last.end.min(raw.len()));
        let prefix_bytes: usize = raw[prefix.clone()].iter().map(|line| line.len()).sum();
        // Parsing from the top gets colours right in a hunk that begins inside a comment or string.
        let spent = MAX_HIGHLIGHT_WORK - highlighter.budget();
        let ranges = match spent + prefix_bytes < MAX_DIFF_CONTEXT_WORK {
            true => std::slice::from_ref(&prefix),
            false => ranges,
        };
        let highlight = |range: &Range<usize>| {
            let lines = raw.get(range.clone()).unwrap_or_default().iter().copied();
            let lines = lines.map(|line| line.lines().next().unwrap_or_default());
            (range.start, highlighter.highlight(language, lines))
        };
        let highlighted = ranges.iter().map(highlight).collect();
        Self { raw, highlighted }
    }

    fn cell(&self, index: usize) -> Cell<'a> {
        let runs = self
            .highlighted
            .partition_point(|(first, _)| *first <= index);
        let run = self.highlighted[..runs].last();
        let line = run.and_then(|(first, lines)| lines.get(index - first));
        let is_unterminated = self.raw.get(index).is_some_and(|raw| !raw.ends_with('\n'));
        Cell {
            number: index + 1,
            line: line.cloned().unwrap_or_else(|| Line::plain("")),
            ending: is_unterminated.then_some("No newline at end of file"),
        }
    }

    fn is_crlf(&self, index: usize) -> bool {
        self.raw.get(index).is_some_and(|raw| raw.ends_with("\r\n"))
    }
}
