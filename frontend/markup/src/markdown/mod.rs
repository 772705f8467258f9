//! Markdown as GitHub renders it.
//!
//! A document passes four stages:
//!
//! 1. comrak renders it, with its raw HTML. `formulas` hides LaTeX from it.
//! 2. `balance` rewrites that HTML with a bounded depth, because an HTML parser takes quadratic time
//!    on deep nesting.
//! 3. ammonia sanitises it. Safety rests on this stage and on the next one escaping what it writes.
//! 4. `finish` adds heading anchors, resolves relative links, highlights code and typesets formulas.
//!
//! Each stage stops at the text's share of the page's [`budget`](crate::budget).
//!
//! HTML from other formats enters at the second stage, through [`render_html`].
//!
//! [`add_links`] then links references, which depend on the reader.
//!
//! Ids from a document get the prefix `user-content-`, so they cannot collide with the page's ids.
//! Headings also get an `<a name>` without the prefix, which browsers consult only if no id matches.

mod balance;
mod editing;
mod finish;
mod foreign;
mod formulas;
mod front_matter;
mod links;
mod plain;
mod sanitize;
pub(crate) mod tokens;
mod words;

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use comrak::nodes::{Node, NodeValue};
use comrak::{Arena, format_html, try_parse_document};
use maud::{Markup, PreEscaped, html};

pub use editing::{emoji, task_marks};
pub use foreign::{Part, render_html, render_parts};
pub use links::{Link, LinkKind, RepositoryLinks, Resolver};
pub use plain::{link_remainder, render_plain, render_title};
pub use words::{BareUrl, Linkable, WordLink, WordLinker, add_links};

use crate::budget::Allowance;
use crate::limits::{MAX_MARKDOWN_BYTES, MAX_TABLE_CELLS};
use formulas::{Dialect, Formulas};

/// Extensions of Markdown files, in lower case.
const EXTENSIONS: [&str; 6] = ["md", "markdown", "mdown", "mkd", "mkdn", "mdwn"];

/// Options for rendering a document.
#[derive(Clone, Copy)]
pub struct Options<'a> {
    /// Turns relative links into URLs.
    pub resolver: &'a dyn Resolver,
    /// The document's directory, without surrounding slashes.
    pub directory: &'a str,
    /// Whether `[[Page]]` and `[[Title|Page]]` are links.
    pub wiki_links: bool,
    /// Whether every line ending is a line break, as in comments and release notes.
    pub hard_breaks: bool,
}

impl<'a> Options<'a> {
    /// Returns the options for a file in the root directory.
    pub fn new(resolver: &'a dyn Resolver) -> Self {
        Self {
            resolver,
            directory: "",
            wiki_links: false,
            hard_breaks: false,
        }
    }
}

/// The reason why a document is not rendered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MarkdownError {
    /// The text exceeds [`MAX_MARKDOWN_BYTES`].
    #[error("the Markdown text is too large to render; the limit is {} MiB", MAX_MARKDOWN_BYTES >> 20)]
    TooLarge,
    /// The text exceeds [`max_html_bytes`](crate::limits::max_html_bytes) or [`MAX_TABLE_CELLS`].
    #[error("the text is too complex to render; its tables, links or formulas expand too far")]
    TooComplex,
    /// Earlier texts have spent the page's [`budget`](crate::budget).
    #[error("the page has too much to render")]
    OverBudget,
}

/// Returns whether a file's name is that of a Markdown file.
pub fn is_markdown(path: &str) -> bool {
    let extension = path.rsplit_once('.').map_or("", |(_, extension)| extension);
    let mut known = EXTENSIONS.iter();
    known.any(|known| extension.eq_ignore_ascii_case(known))
}

/// Renders a document in a `<div class="prose">`.
pub fn render(text: &str, options: &Options<'_>) -> Result<Markup, MarkdownError> {
    let content = render_fragment(text, options)?;
    Ok(html! { div.prose { (content) } })
}

/// Like [`render`], and shows the source of a document that is not rendered.
pub fn render_or_source(text: &str, options: &Options<'_>) -> Markup {
    render(text, options).unwrap_or_else(|reason| render_source(text, reason))
}

/// Renders the source of a document, with the reason why it is shown.
pub fn render_source(text: &str, reason: MarkdownError) -> Markup {
    html! { div.prose { p.faint { "The source is shown because " (reason) "." } pre.wrap { (text) } } }
}

/// Renders a document without an enclosing element.
pub fn render_fragment(text: &str, options: &Options<'_>) -> Result<Markup, MarkdownError> {
    let allowance = Allowance::next(text.len());
    let html = sanitized_html(text, options, allowance);
    let html = html.map_err(|error| allowance.charge_refusal(error))?;
    let finished = finish::finish(&[html.as_str()], options, allowance)?;
    Ok(PreEscaped(String::from_iter(finished)))
}

/// Returns the runs of text outside code and links, in order.
pub fn linkable_text(text: &str) -> Result<Vec<String>, MarkdownError> {
    let options = Options::new(&Link::encoded_path);
    let html = sanitized_html(text, &options, Allowance::alone(text.len()))?;
    Ok(Linkable::find(&html).runs)
}

fn sanitized_html(
    text: &str,
    options: &Options<'_>,
    mut allowance: Allowance,
) -> Result<String, MarkdownError> {
    let html = balance::balance(&raw_html(text, options, Dialect::GitHub, allowance)?);
    allowance.take(&html)?;
    Ok(sanitize::sanitize(&html))
}

/// Parses a text. The nodes are counted as they are made, since short rows of a table are padded.
fn parse<'a>(
    arena: &'a Arena<'a>,
    text: &str,
    settings: &comrak::Options<'_>,
    allowance: Allowance,
) -> Result<Node<'a>, MarkdownError> {
    let limit = arena.len() + allowance.tags();
    let root = try_parse_document(arena, text, settings, &|| arena.len() > limit);
    let root = root.map_err(|_| allowance.refusal)?;
    let is_cell = |node: &Node<'_>| matches!(node.data().value, NodeValue::TableCell);
    match root.descendants().filter(is_cell).nth(MAX_TABLE_CELLS) {
        Some(_) => Err(MarkdownError::TooComplex),
        None => Ok(root),
    }
}

fn raw_html(
    text: &str,
    options: &Options<'_>,
    dialect: Dialect,
    allowance: Allowance,
) -> Result<String, MarkdownError> {
    if text.len() > MAX_MARKDOWN_BYTES {
        return Err(MarkdownError::TooLarge);
    } else if text.len() > allowance.html_bytes {
        return Err(allowance.refusal);
    }
    let (mut html, text) = front_matter::split(text.trim_start_matches('\u{feff}'));
    let (arena, settings) = (Arena::new(), comrak_options(options));
    let mut root = parse(&arena, text, &settings, allowance)?;
    let mut formulas = None;
    if text.contains(['$', '\\']) {
        let code_lines = root.descendants().filter_map(|node| {
            let data = node.data();
            let is_code = matches!(data.value, NodeValue::CodeBlock(_));
            is_code.then_some(data.sourcepos.start.line..=data.sourcepos.end.line)
        });
        formulas = Formulas::hide(text, code_lines, dialect);
    }
    if let Some(formulas) = &formulas {
        root = parse(&arena, &formulas.text, &settings, allowance)?;
    }
    // Comments share a page, so the ids of their footnotes must differ.
    let suffix = match options.hard_breaks && text.contains("[^") {
        true => format!(
            "-{:x}",
            BuildHasherDefault::<DefaultHasher>::new().hash_one(text)
        ),
        false => String::new(),
    };
    for node in root.descendants() {
        match &mut node.data_mut().value {
            NodeValue::WikiLink(link) => link.url = links::wiki_target(&link.url),
            NodeValue::FootnoteDefinition(note) => note.name.push_str(&suffix),
            NodeValue::FootnoteReference(mark) => mark.name.push_str(&suffix),
            _ => {}
        }
    }
    if format_html(root, &settings, &mut html).is_err() || html.len() > allowance.html_bytes {
        return Err(allowance.refusal);
    }
    match formulas {
        Some(formulas) => formulas
            .restore(&html, allowance.html_bytes)
            .ok_or(allowance.refusal),
        None => Ok(html),
    }
}

fn comrak_options(options: &Options<'_>) -> comrak::Options<'static> {
    let mut settings = comrak::Options::default();
    let extension = &mut settings.extension;
    extension.alerts = true;
    extension.autolink = true;
    extension.footnotes = true;
    extension.math_code = true;
    extension.shortcodes = true;
    extension.strikethrough = true;
    extension.table = true;
    extension.tasklist = true;
    extension.wikilinks_title_before_pipe = options.wiki_links;
    let render = &mut settings.render;
    render.gfm_quirks = true;
    render.github_pre_lang = true;
    render.hardbreaks = options.hard_breaks;
    render.tasklist_classes = true;
    render.r#unsafe = true;
    settings
}
