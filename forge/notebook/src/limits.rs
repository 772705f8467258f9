//! Fixed limits on input and output.

/// The largest notebook that is rendered, in bytes. It is above the limit of other files, because
/// notebooks contain their images.
pub const MAX_NOTEBOOK_BYTES: usize = 20 << 20;

/// The HTML after which no further cell or output is shown, in bytes.
pub const MAX_RENDERED_BYTES: usize = 28 << 20;

/// The most cells of a notebook, and the most entries that are read from any other list or object.
pub const MAX_ENTRIES: usize = 10_000;

/// The most outputs that are shown for a cell. Consecutive text of one stream is one output.
pub const MAX_OUTPUTS: usize = 200;

/// The most source that is shown for a code or raw cell, in bytes.
pub const MAX_SOURCE_BYTES: usize = 128 << 10;

/// The most Markdown or HTML that is shown for a cell or an output, in bytes without its images.
pub const MAX_PART_BYTES: usize = 512 << 10;

/// The most Markdown and HTML in a notebook, in bytes without images. The rest is shown as text.
pub const MAX_MARKUP_BYTES: usize = 4 << 20;

/// The lines that are shown from the start of a long output, and their most HTML in bytes.
pub const HEAD: (usize, usize) = (400, 256 << 10);

/// The lines that are shown from the end of a long output, and their most HTML in bytes.
pub const TAIL: (usize, usize) = (100, 64 << 10);

/// The most characters that are shown of a line of output.
pub const MAX_LINE_CHARS: usize = 5_000;
