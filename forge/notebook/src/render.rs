//! Renders cells and their outputs.

use std::collections::BTreeMap;

use frontend_markup::highlight::{Highlighter, Language};
use frontend_markup::markdown::{Options, Part, render_parts};
use maud::{Markup, PreEscaped, html};

use crate::embedded::Embedded;
use crate::limits::{MAX_MARKUP_BYTES, MAX_PART_BYTES, MAX_RENDERED_BYTES, MAX_SOURCE_BYTES};
use crate::model::{Cell, CellKind, Channel, Content, Notebook, Output};
use crate::{Error, terminal};

const CUT: &str = "The rest is too long to show.";

/// The HTML of a cell. It belongs in an element of the class `notebook`.
#[derive(Clone, Debug, Default)]
pub struct RenderedCell {
    /// The row with its prompt and its code or rendered Markdown.
    pub source: Markup,
    /// The rows of its outputs.
    pub outputs: Markup,
}

/// Markdown or HTML on its way through the sanitiser.
struct Prose {
    text: String,
    is_html: bool,
    is_cut: bool,
}

struct Renderer<'a> {
    /// The rendered Markdown and HTML, in order, and whether each was cut. It ends early if the
    /// notebook has too much.
    prose: std::vec::IntoIter<(Markup, bool)>,
    embedded: Embedded<'a>,
    highlighter: Highlighter,
    /// The bytes of HTML that may still be written.
    room: usize,
}

impl Notebook {
    /// Renders the cells in order. The last ones are missing if the result would be too large.
    pub fn render_cells(&self, options: &Options<'_>) -> Result<Vec<RenderedCell>, Error> {
        let mut embedded = Embedded::default();
        let prose = self.prose(&mut embedded);
        let parts = prose.iter().map(|it| match it.is_html {
            true => Part::Html(&it.text),
            false => Part::Notebook(&it.text),
        });
        let rendered = render_parts(&parts.collect::<Vec<_>>(), options)?.into_iter();
        let rendered: Vec<_> = rendered.zip(prose.iter().map(|it| it.is_cut)).collect();
        let mut renderer = Renderer {
            prose: rendered.into_iter(),
            embedded,
            highlighter: Highlighter::new(),
            room: MAX_RENDERED_BYTES,
        };
        let render = |cell| renderer.cell(cell, self.language_of(cell));
        Ok(self.cells.iter().map_while(render).collect())
    }

    /// Returns all Markdown and HTML, which is rendered as one document with one set of anchors.
    fn prose<'a>(&'a self, embedded: &mut Embedded<'a>) -> Vec<Prose> {
        static NO_ATTACHMENTS: BTreeMap<String, String> = BTreeMap::new();
        let (mut all, mut size) = (Vec::new(), 0);
        for cell in &self.cells {
            let source = (&cell.source, &cell.attachments, false);
            let outputs = cell.outputs.iter().filter_map(|it| match &it.content {
                Content::Html(html) => Some((html, &NO_ATTACHMENTS, true)),
                Content::Markdown(text) => Some((text, &NO_ATTACHMENTS, false)),
                _ => None,
            });
            let source = (cell.kind == CellKind::Markdown).then_some(source);
            for (text, attachments, is_html) in source.into_iter().chain(outputs) {
                let mut text = embedded.lift(text, attachments);
                let is_cut = text.len() > MAX_PART_BYTES;
                if is_cut {
                    let kept = &text[..text.floor_char_boundary(MAX_PART_BYTES)];
                    let end = kept.rfind(if is_html { '<' } else { '\n' });
                    text.truncate(end.unwrap_or(kept.len()));
                }
                // Each part also has a fixed cost.
                size += text.len() + 100;
                if size > MAX_MARKUP_BYTES {
                    return all;
                }
                all.push(Prose {
                    text,
                    is_html,
                    is_cut,
                });
            }
        }
        all
    }
}

fn row(prompt: &str, content: Markup) -> Markup {
    html! { div.notebook-row { div.notebook-prompt { (prompt) } div.notebook-content { (content) } } }
}

fn note(text: &str) -> Markup {
    html! { p.notebook-note { (text) } }
}

impl Cell {
    /// Returns the prompt before its code, such as `In [3]:`; empty if it is not code.
    pub fn prompt(&self) -> String {
        match (self.kind, self.execution_count) {
            (CellKind::Code, Some(count)) => format!("In [{count}]:"),
            (CellKind::Code, None) => "In [ ]:".to_owned(),
            _ => String::new(),
        }
    }
}

impl Renderer<'_> {
    /// Returns `None` if no room is left.
    fn cell(&mut self, cell: &Cell, language: Option<Language>) -> Option<RenderedCell> {
        if self.room == 0 {
            return None;
        }
        let content = match cell.kind {
            CellKind::Markdown => self.prose(&cell.source),
            CellKind::Code | CellKind::Raw => self.code(&cell.source, language),
        };
        let (source, mut outputs) = (row(&cell.prompt(), content), html! {});
        self.room = self.room.saturating_sub(source.0.len());
        for output in &cell.outputs {
            if self.room == 0 {
                outputs.0 += &row("", note(CUT)).0;
                break;
            }
            let count = cell.execution_count.filter(|_| output.is_result);
            let prompt = count.map(|count| format!("Out[{count}]:"));
            let html = row(&prompt.unwrap_or_default(), self.output(output));
            self.room = self.room.saturating_sub(html.0.len());
            outputs.0 += &html.0;
        }
        Some(RenderedCell { source, outputs })
    }

    fn prose(&mut self, source: &str) -> Markup {
        let Some((html, is_cut)) = self.prose.next() else {
            let reason = "The notebook has too much Markdown and HTML, so this is not rendered.";
            return html! { (self.code(source, None)) (note(reason)) };
        };
        let html = self.embedded.restore(&html.0, self.room);
        html! { div.prose { (PreEscaped(html)) } @if is_cut { (note(CUT)) } }
    }

    fn code(&mut self, source: &str, language: Option<Language>) -> Markup {
        let shown = &source[..source.floor_char_boundary(MAX_SOURCE_BYTES)];
        let lines = self.highlighter.highlight(language, shown.lines());
        html! {
            pre.notebook-code tabindex="0" { code { @for line in &lines { (line) "\n" } } }
            @if shown.len() < source.len() { (note(CUT)) }
        }
    }

    fn output(&mut self, output: &Output) -> Markup {
        html! {
            @match &output.content {
                Content::Text(text, _) if text.is_empty() => {}
                Content::Text(text, channel) => {
                    @let is_error = matches!(channel, Channel::Stderr | Channel::Traceback);
                    pre.notebook-text.notebook-error[is_error] tabindex="0" { samp { (terminal::render(text)) } }
                }
                Content::Image { url, width } => { img.notebook-image src=(url) width=[*width] alt="Output of the cell"; }
                Content::Html(source) | Content::Markdown(source) => { div.notebook-rich { (self.prose(source)) } }
                Content::Json(text) => { (self.code(text, Language::named("json"))) }
            }
            @if let Some(text) = output.note { (note(text)) }
        }
    }
}
