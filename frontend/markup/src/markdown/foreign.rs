//! Documents in other formats, which pass the same stages as Markdown.

use maud::{Markup, PreEscaped};

use super::formulas::Dialect;
use super::{MarkdownError, Options, balance, finish, raw_html, sanitize};
use crate::budget::Allowance;

/// Elements that are dropped with their content.
const HIDDEN: [&str; 6] = ["head", "script", "style", "svg", "template", "title"];

/// A part of a document, such as a cell or an output of a notebook.
#[derive(Clone, Copy, Debug)]
pub enum Part<'a> {
    /// HTML, as [`render_html`] takes it.
    Html(&'a str),
    /// Markdown as Jupyter reads it. Formulas may also be written as `$ x $`, `\(x\)`, `\[x\]` and
    /// `\begin{align}…\end{align}`. This also suits outputs of the type `text/latex`.
    Notebook(&'a str),
}

/// Sanitises untrusted HTML and finishes it like Markdown. Put the result into a `.prose` element.
///
/// Headings get anchors, ids get a prefix that links to them follow, and relative links and images are
/// resolved. Scripts, style sheets and inline SVG are dropped; so are unknown tags, whose text is kept.
/// An `<img>` may have a `data:image/…` URL. Classes are dropped, except for those below.
///
/// | for | write |
/// |---|---|
/// | highlighted code | `<pre lang="rust"><code>…</code></pre>`, with only text inside |
/// | a formula in a line | `<code data-math-style="inline">LaTeX</code>`, or the same with `<span>` |
/// | a displayed formula | `<pre lang="math"><code>LaTeX</code></pre>` |
/// | a diagram | `<pre lang="mermaid"><code>…</code></pre>` |
/// | an alert | `<div class="markdown-alert markdown-alert-note"><p class="markdown-alert-title">Note</p>…</div>`; also `tip`, `important`, `warning` and `caution` |
/// | footnotes | `<sup class="footnote-ref"><a href="#x">1</a></sup>`, which gets brackets, and `<section class="footnotes">` |
/// | alignment and size | the attributes `align`, `width` and `height` |
pub fn render_html(html: &str, options: &Options<'_>) -> Result<Markup, MarkdownError> {
    let mut parts = render_parts(&[Part::Html(html)], options)?;
    parts.pop().ok_or(MarkdownError::TooComplex)
}

/// Renders each part like [`render_html`]. No tag stays open from one part to the next, but the parts
/// share their anchors, their LaTeX macros and the limits on work and output.
pub fn render_parts(
    parts: &[Part<'_>],
    options: &Options<'_>,
) -> Result<Vec<Markup>, MarkdownError> {
    let source_bytes = parts
        .iter()
        .map(|(Part::Html(text) | Part::Notebook(text))| text.len());
    let allowance = Allowance::next(source_bytes.sum());
    let mut left = allowance;
    let balance = |part: &Part<'_>| {
        let visible = match *part {
            Part::Html(html) => drop_hidden(html),
            Part::Notebook(text) => drop_hidden(&raw_html(text, options, Dialect::Notebook, left)?),
        };
        let html = balance::balance(&visible);
        left.take(&html).map(|()| html)
    };
    let balanced: Result<Vec<String>, _> = parts.iter().map(balance).collect();
    let balanced = balanced.map_err(|error| allowance.charge_refusal(error))?;
    let sanitized = Vec::from_iter(
        balanced
            .into_iter()
            .map(|it| sanitize::sanitize_with_images(&it)),
    );
    let sanitized: Vec<&str> = sanitized.iter().map(String::as_str).collect();
    let finished = finish::finish(&sanitized, options, allowance)?;
    Ok(finished.into_iter().map(PreEscaped).collect())
}

/// Removes the elements whose content is not text for the reader. Safety does not rest on this.
fn drop_hidden(html: &str) -> String {
    let lower = html.to_ascii_lowercase();
    let (mut output, mut position) = (String::new(), 0);
    // An element without an end tag is left to the next stage.
    let mut names = HIDDEN.to_vec();
    for (start, _) in lower.match_indices('<') {
        let rest = &lower[start + 1..];
        let opens = |name: &&str| {
            let after = rest.strip_prefix(*name);
            after.is_some_and(|after| after.starts_with(['>', ' ', '\t', '\r', '\n']))
        };
        let Some(index) = names.iter().position(opens).filter(|_| start >= position) else {
            continue;
        };
        let end_tag = format!("</{}>", names[index]);
        match lower[start..].find(&end_tag) {
            Some(length) => {
                output.push_str(&html[position..start]);
                position = start + length + end_tag.len();
            }
            None => {
                names.swap_remove(index);
            }
        }
    }
    output + &html[position..]
}
