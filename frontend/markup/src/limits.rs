//! Fixed limits on input and work.

/// The largest Markdown document that is rendered, in bytes.
pub const MAX_MARKDOWN_BYTES: usize = 1 << 20;

/// The most HTML that a document may expand to, in bytes.
pub const MAX_HTML_BYTES: usize = 8 << 20;

/// Returns the most HTML that a source of this size may expand to, in bytes.
pub fn max_html_bytes(source_bytes: usize) -> usize {
    MAX_HTML_BYTES.min(source_bytes.saturating_add(1 << 10).saturating_mul(64))
}

/// The bytes of HTML that a tag counts as, since it takes longer to sanitise and to lay out than text.
pub const TAG_BYTES: usize = 16;

/// The cost of all texts of one request, in bytes of expansion. From half of it, code stays plain.
pub const PAGE_BUDGET: usize = 4 << 20;

/// The further cost that short texts may use, so that expensive texts do not displace them.
pub const PAGE_RESERVE: usize = 1 << 20;

/// The most HTML of such a short text, in bytes.
pub const SHORT_TEXT_BYTES: usize = 32 << 10;

/// The deepest nesting of elements in a document. Deeper tags are dropped and their text is kept.
pub const MAX_HTML_DEPTH: usize = 100;

/// The longest formula that is typeset, in bytes. Macros may double it.
pub const MAX_FORMULA_BYTES: usize = 8 << 10;

/// The most commands, groups, subscripts and superscripts in a formula.
pub const MAX_FORMULA_GROUPS: usize = 1_500;

/// The most bytes that the macros of one formula may produce, including those that are expanded again.
pub const MAX_MACRO_WORK: usize = 64 << 10;

/// The work after which the formulas of a document stay source, in bytes. Each also has a fixed cost.
pub const MAX_MATH_WORK: usize = 1 << 20;

/// The most attributes that are read from one tag.
pub const MAX_ATTRIBUTES: usize = 16;

/// The most images in one `srcset`.
pub const MAX_IMAGE_SOURCES: usize = 16;

/// The work that one highlighter does, in bytes of ordinary lines. Further text stays plain.
pub const MAX_HIGHLIGHT_WORK: usize = 768 << 10;

/// The work after which a diff highlights only its hunks, and no longer each file from its top.
pub const MAX_DIFF_CONTEXT_WORK: usize = 96 << 10;

/// The longest line that is highlighted, in bytes.
pub const MAX_HIGHLIGHTED_LINE_BYTES: usize = 2_000;

/// The most words in a line for which changed words are marked.
pub const MAX_MARKED_WORDS: usize = 300;

/// The number of hidden lines of a diff that one request reveals.
pub const CONTEXT_STEP: usize = 40;

/// The most table cells of a Markdown text, or of a CSV or TSV file.
pub const MAX_TABLE_CELLS: usize = 100_000;
