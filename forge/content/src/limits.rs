//! Fixed limits. Limits that an operator may change are settings.

/// The largest file whose content is included in a JSON response, in bytes.
pub const MAX_JSON_FILE_BYTES: u64 = 10 << 20;

/// The memory budget for the lines of one file in a patch, in bytes.
pub(crate) const MAX_PATCH_FILE_BYTES: usize = 128 << 20;

/// The largest patch that is sent, in bytes.
pub(crate) const MAX_PATCH_BYTES: usize = 32 << 20;

/// The length in bytes at which commit messages, author names and email addresses are truncated.
pub(crate) const MAX_COMMIT_TEXT_BYTES: usize = 64 << 10;

/// The longest symlink target that is returned, in bytes. No system follows a longer one.
pub const MAX_SYMLINK_BYTES: u64 = 4096;

/// The longest path that has a page, in bytes.
pub const MAX_PAGE_PATH_BYTES: usize = 4096;

/// The most symbolic links that are followed in one path.
pub(crate) const MAX_SYMLINK_HOPS: usize = 8;

/// The largest `.gitmodules` file that is read for the URLs of submodules, in bytes.
pub(crate) const MAX_GITMODULES_BYTES: u64 = 4 << 20;

/// The most files of a commit that REST lists and whose lines it counts.
pub(crate) const MAX_LISTED_FILES: usize = 3_000;

/// The most segments of a ref name that is followed by a path in a URL.
pub(crate) const MAX_REF_SEGMENTS: usize = 32;

/// The most objects that the error about an ambiguous id names.
pub(crate) const MAX_SHOWN_CANDIDATES: usize = 10;

/// The largest series of patches that is sent, in bytes.
pub(crate) const MAX_SERIES_BYTES: usize = 32 << 20;
