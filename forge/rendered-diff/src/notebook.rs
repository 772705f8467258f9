//! Compares two notebooks by cell. Execution counts and metadata are not compared.

use std::collections::BTreeMap;

use frontend_markup::budget;
use frontend_markup::diff::changed_words;
use frontend_markup::highlight::{Highlighter, Language, Line};
use frontend_markup::markdown::Options;
use frontend_notebook::limits::MAX_SOURCE_BYTES;
use frontend_notebook::{Cell, CellKind, Error, Notebook, RenderedCell};
use frontend_ui::format::plural;
use maud::{Markup, PreEscaped, html};

use crate::align::{Item, Step, align, stretches};
use crate::limits::MAX_NOTEBOOK_LINES;
use crate::prose::{self, Revisions, without_anchors};

impl<'a> Item for &'a Cell {
    type Key = (CellKind, &'a str, &'a BTreeMap<String, String>);

    fn key(&self) -> Self::Key {
        let cell: &'a Cell = self;
        (
            cell.kind,
            cell.source.trim_end_matches('\n'),
            &cell.attachments,
        )
    }

    fn text(&self) -> impl Iterator<Item = &str> {
        std::iter::once(self.source.as_str())
    }

    fn is_same_kind(&self, other: &Self) -> bool {
        self.kind == other.kind
    }
}

/// The change to a cell and its outputs.
#[derive(Clone, Copy)]
struct Change {
    step: Step,
    has_new_outputs: bool,
}

impl Change {
    fn is_unchanged(&self) -> bool {
        matches!(self.step, Step::Same(..)) && !self.has_new_outputs
    }
}

/// Aligns the cells, and drops the outputs that did not change: they are not shown.
fn changes(old: &mut [Cell], new: &mut [Cell]) -> Vec<Change> {
    let steps = align(&Vec::from_iter(old.iter()), &Vec::from_iter(new.iter()));
    let change = |step| {
        let mut has_new_outputs = false;
        if let Step::Same(from, to) | Step::Changed(from, to) = step {
            let (before, after) = (&mut old[from].outputs, &mut new[to].outputs);
            has_new_outputs = before.len() != after.len()
                || !before
                    .iter()
                    .zip(&*after)
                    .all(|(one, other)| one.looks_like(other));
            if !has_new_outputs {
                before.clear();
                after.clear();
            }
        }
        Change {
            step,
            has_new_outputs,
        }
    };
    steps.into_iter().map(change).collect()
}

/// Renders the changes between two versions, each with the options for its links. Returns `None` if
/// their cells and outputs are the same.
pub(crate) fn compare(
    versions: [Option<(&str, Options<'_>)>; 2],
    revisions: &Revisions,
) -> Result<Option<Markup>, Error> {
    let [old, new] = versions.map(|version| match version {
        Some((text, _)) => Notebook::parse(text),
        None => Ok(Notebook {
            language: None,
            cells: Vec::new(),
        }),
    });
    let (mut old, mut new) = (old?, new?);
    let changes = changes(&mut old.cells, &mut new.cells);
    if changes.iter().all(Change::is_unchanged) {
        return Ok(None);
    }
    let render = |notebook: &Notebook, side: usize| match &versions[side] {
        Some((_, options)) => {
            budget::renew();
            notebook.render_cells(options)
        }
        None => Ok(Vec::new()),
    };
    let mut writer = Writer {
        rendered: [render(&old, 0)?, render(&new, 1)?],
        notebooks: [&old, &new],
        revisions,
        highlighter: Highlighter::new(),
        lines: 0,
    };
    let mut body = String::new();
    for run in changes.chunk_by(|one, next| one.is_unchanged() && next.is_unchanged()) {
        let Some(markup) = writer.run(run) else {
            body += &html! { p.notebook-note { "The notebook is too long to show all changes. See its source for the rest." } }.0;
            break;
        };
        body += &without_anchors(&markup.0);
    }
    Ok(Some(
        html! { div.notebook.rendered-notebook { (PreEscaped(body)) } },
    ))
}

struct Writer<'a> {
    notebooks: [&'a Notebook; 2],
    rendered: [Vec<RenderedCell>; 2],
    revisions: &'a Revisions,
    highlighter: Highlighter,
    /// The lines in all line diffs so far.
    lines: usize,
}

fn cell(change: &str, label: &str, index: usize, content: Markup) -> Markup {
    html! {
        div.notebook-cell.rendered-cell data-cell=(change) {
            p.rendered-label { "Cell " (index + 1) ": " (label) }
            (content)
        }
    }
}

/// Shows two versions side by side.
fn both(what: &str, old: &Markup, new: &Markup) -> Markup {
    html! {
        div.rendered-pair {
            @for (side, label, content) in [("old", "Old", old), ("new", "New", new)] {
                div data-side=(side) {
                    p.rendered-label { (label) " " (what) }
                    @if content.0.is_empty() { p.notebook-note { "None" } } @else { (content) }
                }
            }
        }
    }
}

impl Writer<'_> {
    /// Renders one changed cell, or a run of unchanged ones. Returns `None` if one is not rendered.
    fn run(&mut self, run: &[Change]) -> Option<Markup> {
        let [old, new] = &self.rendered;
        let whole = |cell: &RenderedCell| html! { (cell.source) (cell.outputs) };
        let (from, to) = match run[0].step {
            Step::Removed(at) => return Some(cell("removed", "removed", at, whole(old.get(at)?))),
            Step::Added(at) => return Some(cell("added", "added", at, whole(new.get(at)?))),
            Step::Same(_, first) if run[0].is_unchanged() => {
                let cells = new.get(first..first + run.len())?;
                return Some(html! {
                    details.rendered-fold {
                        summary { (plural(run.len() as u64, "unchanged cell", "unchanged cells")) }
                        @for cell in cells { div.notebook-cell { (cell.source) } }
                    }
                });
            }
            Step::Same(from, to) | Step::Changed(from, to) => (from, to),
        };
        let (before, after) = (old.get(from)?.clone(), new.get(to)?.clone());
        let (label, source) = match (run[0].step, run[0].has_new_outputs) {
            (Step::Same(..), _) => ("outputs changed", after.source),
            (_, has_new_outputs) => {
                let source = self.source((from, &before.source), (to, &after.source));
                let both = "source and outputs changed";
                (
                    if has_new_outputs {
                        both
                    } else {
                        "source changed"
                    },
                    source,
                )
            }
        };
        let content = html! {
            (source)
            @if run[0].has_new_outputs { (both("outputs", &before.outputs, &after.outputs)) }
        };
        Some(cell("changed", label, to, content))
    }

    /// Renders the changes to a cell's source, given its index and its HTML in each version.
    fn source(&mut self, old: (usize, &Markup), new: (usize, &Markup)) -> Markup {
        let [old_notebook, notebook] = self.notebooks;
        let (before, after) = (&old_notebook.cells[old.0], &notebook.cells[new.0]);
        if after.kind == CellKind::Markdown
            && let Some(marked) = prose::compare(old.1, new.1, self.revisions)
        {
            return marked;
        }
        self.lines += before.source.lines().count() + after.source.lines().count();
        let is_long = before.source.len().max(after.source.len()) > MAX_SOURCE_BYTES;
        if is_long || self.lines > MAX_NOTEBOOK_LINES {
            return both("source", old.1, new.1);
        }
        let lines = self.line_diff(&before.source, &after.source, notebook.language_of(after));
        html! { div.notebook-row { div.notebook-prompt { (after.prompt()) } div.notebook-content { (lines) } } }
    }

    fn line_diff(&mut self, old: &str, new: &str, language: Option<Language>) -> Markup {
        let [old, new] = [old, new].map(|text| Vec::from_iter(text.lines()));
        let [mut removed, mut added] =
            [&old, &new].map(|lines| self.highlighter.highlight(language, lines.iter().copied()));
        let rows = |class: &str, lines: &[Line<'_>]| {
            html! { @for line in lines { div class=(class) { (line) } } }
        };
        let mut body = String::new();
        for stretch in stretches(&old, &new) {
            let (before, after) = (&mut removed[stretch.old], &mut added[stretch.new]);
            if stretch.is_same {
                body += &rows("diff-code", after).0;
                continue;
            }
            for (before, after) in before.iter_mut().zip(after.iter_mut()) {
                let (old_marks, new_marks) = changed_words(before.text(), after.text());
                before.mark(old_marks);
                after.mark(new_marks);
            }
            body += &rows("diff-code diff-removed", before).0;
            body += &rows("diff-code diff-added", after).0;
        }
        html! { div.rendered-lines { (PreEscaped(body)) } }
    }
}
