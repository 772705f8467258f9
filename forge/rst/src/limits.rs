//! Fixed limits on input and work.

/// The largest document that is rendered, in bytes.
pub const MAX_TEXT_BYTES: usize = 1 << 20;

/// The most HTML that a document may expand to, in bytes.
pub const MAX_HTML_BYTES: usize = 8 << 20;

/// The deepest nesting of blocks. Deeper ones are shown as source.
pub const MAX_DEPTH: usize = 20;

/// The longest chain of substitutions, or of targets that name other targets.
pub const MAX_INDIRECTIONS: usize = 16;

/// The most steps of the work that the text's size does not bound: finding table cells, expanding
/// substitutions, following targets and listing contents.
pub const MAX_STEPS: usize = 8 << 20;

/// The most table cells in a document.
pub const MAX_CELLS: usize = 100_000;
