//! Finds the definitions and identifiers in a source file, by its syntax alone. No I/O.
//!
//! [`definitions`] visits only declarations, so it suits an index. [`Symbols`] also lists every identifier.

mod identifiers;
mod kind;
mod languages;
mod symbols;
mod walker;

pub use identifiers::Occurrence;
pub use kind::SymbolKind;
pub use scan_syntax::Language;
use scan_syntax::Node;
pub use symbols::Symbols;

/// The most definitions of one file.
pub const MAX_DEFINITIONS: usize = 10_000;

/// The longest name, in bytes.
pub const MAX_NAME_BYTES: usize = 200;

/// The average line length from which a file counts as minified.
const MINIFIED_LINE_BYTES: usize = 500;

/// The declaration of a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Definition {
    /// The name, without PHP's `$` or JavaScript's `#`.
    pub name: String,
    /// The kind of the definition.
    pub kind: SymbolKind,
    /// The line of the name, from 1.
    pub line: u32,
    /// The name's offset in its line, in bytes.
    pub column: u32,
    /// The last line of the declaration.
    pub end_line: u32,
    /// The type, module or function that it belongs to.
    pub container: Option<String>,
    /// The number of entries around it in the outline.
    pub depth: u8,
    /// Whether it is inside a function, so that other files cannot use it.
    pub is_local: bool,
}

/// The reason why a file has no outline. It displays as a sentence for users.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoOutline {
    /// No grammar exists for its extension.
    #[error(
        "Symbols are found only in C#, Go, Java, JavaScript, PHP, Python, Rust and TypeScript files."
    )]
    UnsupportedLanguage,
    /// It is larger than 1 MiB, or parsing it takes too many steps.
    #[error("This file is too large or too complex to be parsed.")]
    TooLarge,
    /// Its lines are very long.
    #[error("This file is minified, so it is not parsed.")]
    Minified,
    /// It cannot be decoded.
    #[error("This file is not text.")]
    Binary,
}

/// Returns the definitions of a file in source order: none if it has [no outline](NoOutline), and at
/// most [`MAX_DEFINITIONS`]. A syntax error may hide the definitions next to it.
pub fn definitions(path: &str, text: &str) -> Vec<Definition> {
    let mut found = parse(path, text, walker::outline).unwrap_or_default();
    found.retain(|definition| definition.kind != SymbolKind::Implementation);
    found
}

/// Returns whether code in the two files can use each other's names.
pub fn is_same_family(path: &str, other: &str) -> bool {
    let family = |path: &str| Language::of_path(path).map(Language::rule_prefix);
    family(path).is_some() && family(path) == family(other)
}

fn parse<T>(
    path: &str,
    text: &str,
    read: impl FnOnce(Node<'_>, &str, Language) -> T,
) -> Result<T, NoOutline> {
    let language = Language::of_path(path).ok_or(NoOutline::UnsupportedLanguage)?;
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let least_lines = text.len() / MINIFIED_LINE_BYTES;
    if least_lines >= 10 && text.lines().nth(least_lines).is_none() {
        return Err(NoOutline::Minified);
    }
    scan_syntax::read_tree(path, text, language, |root| read(root, text, language))
        .ok_or(NoOutline::TooLarge)
}
