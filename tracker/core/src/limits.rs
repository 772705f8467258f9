//! The limits of the tracker.

use std::time::Duration;

/// The most characters of a title, or of the name of a branch or an attachment.
pub const TITLE_CHARS: usize = 255;
/// The most characters of a body or a comment. A line ending counts as one.
pub const BODY_CHARS: usize = 65_536;
/// The most characters of a label's name, or of a reason for locking.
pub const NAME_CHARS: usize = 100;
/// The most characters of a label's description.
pub const LABEL_DESCRIPTION_CHARS: usize = 255;
/// The most characters of a milestone's description.
pub const MILESTONE_DESCRIPTION_CHARS: usize = 16_384;
/// The most labels of a repository or an organisation.
pub const LABELS_PER_OWNER: usize = 2000;
/// The most labels of an issue.
pub const LABELS_PER_ISSUE: usize = 100;
/// The most assignees of an issue.
pub const ASSIGNEES: usize = 10;
/// The most pinned issues of a repository, and the most pinned pull requests.
pub const PINS: usize = 3;
/// The most relations of one kind that are added to an issue. Those added to the others do not count.
pub const RELATIONS: usize = 200;
/// The most sub-issues of an issue.
pub const SUB_ISSUES: usize = 100;
/// The most levels of a tree of issues, with its root.
pub const SUB_ISSUE_LEVELS: usize = 8;
/// The most versions of a text that are kept besides the original.
pub const VERSIONS: u64 = 100;
/// The most bytes of an attachment.
pub const ATTACHMENT_BYTES: u64 = 100 << 20;
/// The most attachments of a body or a comment, and the most unattached uploads of an account.
pub const ATTACHMENTS: usize = 100;
/// The time after which an unattached upload is deleted.
pub const UPLOAD_LIFETIME: Duration = Duration::from_secs(7 * 24 * 3600);
/// The time after which a dead job of an issue's event is deleted, because the event may quote deleted text.
pub const DEAD_EVENT_LIFETIME: Duration = Duration::from_secs(7 * 24 * 3600);
/// The least time between two erasures of removed words from a frontend's search index.
pub const INDEX_ERASURE_INTERVAL: Duration = Duration::from_secs(24 * 3600);
/// The most names that one text mentions. Further ones are ignored.
pub const MENTIONS: usize = 50;
/// The most accounts that one text mentions, with the members of teams.
pub const MENTIONED_ACCOUNTS: usize = 500;
/// The most issues that one text refers to. Further ones are ignored.
pub const REFERENCES: usize = 25;
/// The most commits of one pushed branch whose messages are read, from the newest.
pub const COMMITS_PER_PUSH: usize = 1000;
/// The most branches of one push whose commits are read.
pub const BRANCHES_PER_PUSH: usize = 10;
/// The highest `N` of a ref `refs/pull/N/…` that numbering skips past.
pub const MIRRORED_NUMBER: u64 = 1_000_000_000;
/// The most ids in the filters of one list.
pub const FILTER_VALUES: usize = 800;
/// The most characters of a search.
pub const QUERY_CHARS: usize = 1000;
/// The most bytes of an issue's comments that a search covers, from the oldest.
pub const INDEXED_COMMENT_BYTES: u64 = 2 << 20;
/// The most participants that are listed.
pub const PARTICIPANTS: usize = 100;

/// The most completions that the editor is offered.
pub(crate) const COMPLETIONS: usize = 8;
/// The newest issues whose titles and authors the editor completes.
pub(crate) const COMPLETED_ISSUES: usize = 2000;
/// The most comments of a transferred issue whose references are rewritten.
pub(crate) const QUALIFIED_POSTS: usize = 2500;
/// The most attempts at an edit that others keep overtaking.
pub(crate) const ATTEMPTS: usize = 32;
/// The most rows in one query, if each may hold a whole body or many labels.
pub(crate) const ROWS_PER_QUERY: usize = 50;
/// The most ids in one query for small rows.
pub(crate) const IDS_PER_QUERY: usize = 1000;
/// The most references, mentions and commit ids of each kind that one page links.
pub(crate) const LINKS_PER_PAGE: usize = 500;
/// The bytes of rendered descriptions and comments that a frontend keeps.
pub(crate) const RENDERED_TEXT_BYTES: u64 = 16 << 20;
/// The most other repositories that the references in one text or page are looked up in.
pub(crate) const REFERENCED_REPOSITORIES: usize = 20;
/// The most issues that one round of a purge covers.
pub(crate) const PURGED_ISSUES: u64 = 200;
/// The most attachments whose downloads a frontend counts between two writes.
pub(crate) const COUNTED_ATTACHMENTS: usize = 10_000;
/// The time between two runs of the job that deletes expired rows.
pub(crate) const SWEEP_INTERVAL: Duration = Duration::from_secs(3600);
/// The most changes without a position in the event log that a search applies.
pub(crate) const UNNUMBERED_CHANGES: usize = 5000;
/// The most issues that are indexed at once.
pub(crate) const INDEX_BATCH: usize = 500;
/// The bytes of text after which a batch for the index ends.
pub(crate) const INDEX_BATCH_BYTES: u64 = 2 << 20;
/// The most comments of one issue that a search covers, and after which a batch ends.
pub(crate) const INDEX_BATCH_COMMENTS: u64 = 4000;
/// The most batches that a frontend indexes each minute in the background.
pub(crate) const BACKGROUND_BATCHES: usize = 60;
/// The most batches that a search waits for.
pub(crate) const SEARCH_BATCHES: usize = 400;
/// The most matches of a search that are passed to SQL by id.
pub(crate) const LISTED_MATCHES: usize = 1000;
/// The rows of a list that are compared at once with more matches than that.
pub(crate) const SCANNED_ROWS: u32 = 10_000;
/// The number of results up to which sorting them is quicker than reading an order's index.
pub(crate) const SORTED_ROWS: u64 = 20_000;
/// The most references from the commits of one pushed branch.
pub(crate) const REFERENCES_PER_PUSH: usize = 500;
/// The issues that get new labels in one batch after a transfer.
pub const RELABELED_ISSUES: u32 = 200;
