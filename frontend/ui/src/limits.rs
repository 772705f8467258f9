//! Fixed limits. Those that an operator may change are settings.

/// The default size limit of a submitted form.
pub const FORM_BYTES: usize = 16 << 10;

/// The size limit of all text fields of a multipart form.
pub const MULTIPART_TEXT_BYTES: usize = 1 << 20;

/// The most fields and files in a multipart form.
pub const MULTIPART_PARTS: usize = 500;

/// The most bytes that the multipart parser may buffer without finding content.
pub(crate) const MULTIPART_BUFFER_BYTES: usize = 4 << 20;

/// The default number of rows on a page of a list.
pub const PAGE_ROWS: u32 = 30;

/// The most characters of a flash message, so that its cookie stays below 4 KiB.
pub(crate) const FLASH_CHARS: usize = 300;

/// The longest address to which a visitor is sent back.
pub(crate) const RETURN_ADDRESS_BYTES: usize = 2048;
