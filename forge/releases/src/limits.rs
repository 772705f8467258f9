//! Fixed limits.

/// The longest title, in characters.
pub(crate) const TITLE_CHARS: usize = 255;

/// The longest tag name, target and asset name, in bytes.
pub(crate) const NAME_BYTES: usize = 255;

/// The longest notes and tag message, in bytes.
pub(crate) const NOTES_BYTES: usize = 128 << 10;

/// The largest asset, in bytes.
pub(crate) const ASSET_BYTES: u64 = 2 << 30;

/// The most assets of one release.
pub(crate) const ASSETS_PER_RELEASE: u64 = 1000;

/// The releases whose assets one query reads, which keeps it within the database's row limit.
pub(crate) const RELEASES_PER_ASSET_QUERY: usize = 10;

/// The most commits that generated notes list.
pub(crate) const NOTES_COMMITS: usize = 250;

/// The longest commit subject in generated notes, in characters.
pub(crate) const SUBJECT_CHARS: usize = 100;

/// The number of recent releases among which the previous one is looked for.
pub(crate) const PREVIOUS_CANDIDATES: u32 = 20;

/// The releases on one web page.
pub(crate) const RELEASES_PER_PAGE: u32 = 10;

/// The most branches or tags that the form suggests.
pub(crate) const SUGGESTED_REFS: usize = 200;

/// The most assets with download counts that are not yet written.
pub(crate) const PENDING_COUNTS: usize = 100_000;

/// The download counts that one batch writes.
pub(crate) const COUNTS_PER_BATCH: usize = 200;

/// The tags that one query looks up.
pub(crate) const TAGS_PER_QUERY: usize = 200;

/// The release notes that one query reads.
pub(crate) const NOTES_PER_QUERY: usize = 20;
