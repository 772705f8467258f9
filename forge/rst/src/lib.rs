//! reStructuredText as HTML, without I/O.
//!
//! The parser is written from the docutils specification, because no library fits: `rst_parser` has
//! no tables and refuses unknown directives, and `sphinx-ultra` brings a second TLS stack.
//!
//! `parse` builds a tree and collects the definitions; `write` resolves references against them. Time
//! is linear in the size of the text, and [`limits`] bounds nesting and expansion.
//!
//! Documents are often written for Sphinx, so mistakes and unknown markup fail locally: a reference
//! without a target is text, an unknown directive is shown as source, and a malformed table as source
//! with the reason. Other files are never read: `include` becomes a link.

mod definitions;
pub mod limits;
mod parse;
mod tree;
mod write;

use limits::MAX_TEXT_BYTES;

/// The reason why a document is not rendered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The text exceeds [`MAX_TEXT_BYTES`].
    #[error("the reStructuredText is too large to render; the limit is {} MiB", MAX_TEXT_BYTES >> 20)]
    TooLarge,
    /// The document exceeds another of the [`limits`].
    #[error(
        "the reStructuredText is too complex to render; its tables, links or substitutions expand too far"
    )]
    TooComplex,
}

/// Converts a document to HTML, which the caller must sanitise.
///
/// Code is `<pre lang="python"><code>`, also for the languages `math` and `mermaid`. Inline math is
/// `<span data-math-style="inline">`, and admonitions and footnotes have comrak's classes.
pub fn to_html(text: &str) -> Result<String, Error> {
    if text.len() > MAX_TEXT_BYTES {
        return Err(Error::TooLarge);
    }
    let (nodes, definitions) = parse::parse(text)?;
    write::write(&nodes, &definitions)
}
