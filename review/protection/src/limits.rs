//! The limits of protection rules.

/// The most rulesets of one holder and kind.
pub(crate) const RULES: usize = 100;

/// The largest document of a ruleset. Every push reads all rules of its repository.
pub(crate) const DOCUMENT_BYTES: usize = 32 << 10;

/// The largest submission of a ruleset's form, in which a byte of the document can take three.
pub(crate) const RULESET_FORM_BYTES: usize = 4 * DOCUMENT_BYTES;

/// The most lines of one field of that form.
pub(crate) const FORM_LINES: usize = 1000;

/// The most rules that one batch moves out of the tables of release 1.1.0.
pub(crate) const MOVED_RULES_PER_BATCH: usize = 20;

/// The most characters of one pattern.
pub(crate) const PATTERN_CHARS: usize = 255;

/// The most bytes of a compiled pattern.
pub(crate) const COMPILED_PATTERN_BYTES: usize = 1 << 20;

/// The most users, teams, statuses or file patterns in one list of a rule.
pub(crate) const LIST_ITEMS: usize = 100;

/// The most approvals that a rule can require.
pub(crate) const APPROVALS: u32 = 100;

/// The most entries of `required_reviewers`, as on GitHub.
pub(crate) const REQUIRED_REVIEWERS: usize = 15;

/// The default of how many entries of a merge queue are tested at once.
pub(crate) const DEFAULT_QUEUE_BUILDS: u32 = 5;

/// The most entries of a merge queue that are tested at once.
pub(crate) const QUEUE_BUILDS: u32 = 100;

/// The default of how many minutes a merge queue waits for statuses.
pub(crate) const DEFAULT_QUEUE_MINUTES: u32 = 60;

/// The most minutes that a merge queue waits for statuses.
pub(crate) const QUEUE_MINUTES: u32 = 24 * 60;

/// The most characters of a push rule's pattern for messages, addresses or names.
pub(crate) const TEXT_PATTERN_CHARS: usize = 1024;

/// The most paths or extensions of a push rule.
pub(crate) const PUSH_RULE_ITEMS: usize = 200;

/// The most bytes of all paths of a push rule, compiled.
pub(crate) const COMPILED_PATHS_BYTES: usize = 4 << 20;

/// The highest limit of a file's size, in MiB.
pub(crate) const FILE_MEBIBYTES: u64 = 2048;

/// The highest limit of a path's length.
pub(crate) const PATH_CHARS: usize = 32_767;

/// The memory for compiled push rules.
pub(crate) const CACHED_PUSH_RULE_BYTES: u64 = 32 << 20;

/// The memory that one of them is charged. The `regex` crate does not report a size.
pub(crate) const TYPICAL_PATTERN_BYTES: usize = 64 << 10;

/// The most files over the limit that one commit can move.
pub(crate) const MOVED_LARGE_FILES: usize = 10_000;

/// The most signatures that are in memory at once.
pub(crate) const SIGNATURES_PER_BATCH: usize = 500;

/// The most characters of a path or text that a message repeats.
pub(crate) const SHOWN_CHARS: usize = 200;

/// The most ids in one query.
pub(crate) const IDS_PER_QUERY: usize = 500;

/// The most paths that a message names.
pub(crate) const SHOWN_PATHS: usize = 5;

/// The most recently reported contexts that the form of a branch rule names.
pub(crate) const SUGGESTED_CONTEXTS: usize = 20;

/// The most repositories whose rules one query reads.
pub(crate) const REPOSITORIES_PER_QUERY: usize = 50;
