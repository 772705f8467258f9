//! Fixed limits. Those that an operator may change are settings.

use std::time::Duration;

/// The default size limit of a submitted form.
pub const FORM_BYTES: usize = 16 << 10;

/// The size limit of the snapshot in an edit form. It does not count toward the form's limit.
pub(crate) const SNAPSHOT_BYTES: usize = 64 << 10;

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

/// The largest page that is compressed without moving to another thread.
pub(crate) const INLINE_COMPRESSION_BYTES: usize = 64 << 10;

/// How long a second submission of a form is recognised.
pub(crate) const SUBMISSION_LIFE: Duration = Duration::from_secs(3600);

/// How long a form stays blocked if the frontend that handles it crashes.
pub(crate) const PENDING_SUBMISSION_LIFE: Duration = Duration::from_secs(120);

/// The pause between two looks of a second submission for the result of the first.
pub(crate) const SUBMISSION_POLL: Duration = Duration::from_millis(200);

/// The most such looks.
pub(crate) const SUBMISSION_POLLS: u32 = 100;
