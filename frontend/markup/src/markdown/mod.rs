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

use comrak::nodes::NodeValue;
use comrak::{Arena, format_html, parse_document};
use maud::{Markup, PreEscaped, html};

pub use editing::{emoji, task_marks};
pub use foreign::{Part, render_html, render_parts};
pub use links::{Link, LinkKind, RepositoryLinks, Resolver};
pub use plain::{link_remainder, render_plain, render_title};
pub use words::{BareUrl, Linkable, WordLink, WordLinker, add_links};

use crate::limits::{MAX_HTML_BYTES, MAX_MARKDOWN_BYTES};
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
    /// The HTML exceeds [`MAX_HTML_BYTES`].
    #[error("the Markdown text is too complex to render; it expands to more than {} MiB", MAX_HTML_BYTES >> 20)]
    TooComplex,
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

/// Renders a document without an enclosing element.
pub fn render_fragment(text: &str, options: &Options<'_>) -> Result<Markup, MarkdownError> {
    let html = sanitized_html(text, options)?;
    let finished = finish::finish(&[html.as_str()], options).and_then(|mut parts| parts.pop());
    finished.map(PreEscaped).ok_or(MarkdownError::TooComplex)
}

/// Returns the runs of text outside code and links, in order.
pub fn linkable_text(text: &str) -> Result<Vec<String>, MarkdownError> {
    let html = sanitized_html(text, &Options::new(&Link::encoded_path))?;
    Ok(Linkable::find(&html).runs)
}

fn sanitized_html(text: &str, options: &Options<'_>) -> Result<String, MarkdownError> {
    let html = raw_html(text, options, Dialect::GitHub)?;
    Ok(sanitize::sanitize(&balance::balance(&html)))
}

fn raw_html(text: &str, options: &Options<'_>, dialect: Dialect) -> Result<String, MarkdownError> {
    if text.len() > MAX_MARKDOWN_BYTES {
        return Err(MarkdownError::TooLarge);
    }
    let (mut html, text) = front_matter::split(text.trim_start_matches('\u{feff}'));
    let (arena, settings) = (Arena::new(), comrak_options(options));
    let mut root = parse_document(&arena, text, &settings);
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
        root = parse_document(&arena, &formulas.text, &settings);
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
    if format_html(root, &settings, &mut html).is_err() || html.len() > MAX_HTML_BYTES {
        return Err(MarkdownError::TooComplex);
    }
    match formulas {
        Some(formulas) => formulas.restore(&html).ok_or(MarkdownError::TooComplex),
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
