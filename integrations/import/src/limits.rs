//! Fixed limits.

use std::time::Duration;

/// The time after which a job lets others run. It ends the current page or transfer first.
pub(crate) const RUN_TIME: Duration = Duration::from_secs(20);
/// The time limit of a job, and so of one git or LFS transfer.
pub(crate) const JOB_TIMEOUT: Duration = Duration::from_secs(12 * 3600);
/// The time after which a failed import is deleted, with its repository and its credentials.
pub(crate) const FAILED_LIFETIME: Duration = Duration::from_secs(30 * 24 * 3600);
/// The longest time that `POST /repos/migrate` waits for its import.
pub(crate) const REQUEST_WAIT: Duration = Duration::from_secs(10 * 60);
/// The longest time between two reads of the import during that wait.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The time limit of comparing the branches of [`DETAILED_ITEMS`] pull requests.
pub(crate) const COMPARE_TIMEOUT: Duration = Duration::from_secs(15 * 60);

/// The most pages of one list.
pub(crate) const PAGES: u64 = 200_000;
/// The items between two checkpoints, if each needs requests of its own.
pub(crate) const DETAILED_ITEMS: usize = 10;
/// The rows of one statement. With the widest table, that is below the database's limit of parameters.
pub(crate) const ROWS_PER_STATEMENT: usize = 80;
/// The ids in one statement.
pub(crate) const IDS_PER_STATEMENT: usize = 1000;
/// The bytes of the rows of a statement or a batch, which leaves room for the checkpoint.
pub(crate) const BATCH_BYTES: usize = 300 << 10;
/// The statements after which a batch ends.
pub(crate) const BATCH_STATEMENTS: usize = 200;
/// The issues whose authors one batch reassigns.
pub(crate) const REASSIGNED_ISSUES: u64 = 200;
/// The rows with texts that one query reads.
pub(crate) const ROWS_PER_QUERY: usize = 50;
/// The ref updates of one push.
pub(crate) const REFS_PER_PUSH: usize = 10_000;
/// The temporary errors after which a page or a stage is left out, if the rest of its source works.
pub(crate) const STAGE_ATTEMPTS: u32 = 5;
/// The items in a row that a list may fail on before its rest is left out.
pub(crate) const SKIPPED_ITEMS: u32 = 3;
/// The most reactions to one post.
pub(crate) const REACTIONS_PER_POST: usize = 5000;
/// The examples that the report keeps for each thing that was left out.
pub(crate) const EXAMPLES: usize = 20;
/// The most bytes of a user name and a token together.
pub(crate) const CREDENTIAL_BYTES: usize = 8 << 10;
/// The most repositories that one submission of the wizard starts.
pub(crate) const SELECTED_REPOSITORIES: usize = 100;

/// The lines of a source's diff excerpt that a thread keeps.
pub(crate) const HUNK_LINES: usize = 40;
/// The most bytes of each of them.
pub(crate) const HUNK_LINE_BYTES: usize = 240;
/// The most characters of a path in a thread.
pub(crate) const PATH_CHARS: usize = 4096;
/// The largest file of a release, as for uploads.
pub(crate) const ASSET_BYTES: u64 = 2 << 30;
/// The most files of a release, as for uploads.
pub(crate) const ASSETS_PER_RELEASE: usize = 1000;
/// The most bytes of a tag's or an asset's name.
pub(crate) const NAME_BYTES: usize = 255;
/// The most bytes of a release's notes.
pub(crate) const NOTES_BYTES: usize = 128 << 10;
/// The most files among which a CI file's wildcard is matched.
pub(crate) const LISTED_FILES: usize = 100_000;
/// The largest npm tarball. With Base64 it fits into the largest request of `npm publish`.
pub(crate) const NPM_TARBALL_BYTES: usize = 190 << 20;
/// The most manifests below one tag of an image.
pub(crate) const IMAGE_MANIFESTS: usize = 2000;
/// The most bytes of those manifests together.
pub(crate) const IMAGE_MANIFEST_BYTES: usize = 32 << 20;

/// The largest crate.
pub(crate) const CRATE_BYTES: usize = 128 << 20;
/// The most registry imports of an owner.
pub(crate) const REGISTRY_IMPORTS: u64 = 100;
/// The most names that a registry import selects.
pub(crate) const SELECTED_NAMES: usize = 1000;
/// The most files, tags and lists of one run of a registry import.
pub(crate) const REGISTRY_ITEMS: u64 = 10_000_000;
/// The temporary errors after which an item is left out, if the rest of its source works.
pub(crate) const ITEM_ATTEMPTS: u32 = 3;
/// The most bytes of an item's name or reason, and of a registry's address.
pub(crate) const ITEM_TEXT_BYTES: usize = 1000;
/// The most bytes of an item's stored task.
pub(crate) const ITEM_TASK_BYTES: usize = 16 << 10;
/// The items that one batch deletes.
pub(crate) const DELETED_ITEMS: u64 = 1000;
/// The most suites of a Debian package, and the most components.
pub(crate) const FILE_PLACES: usize = 32;

/// The time for each step of a sign-in at a source.
pub(crate) const SIGN_IN_TIME: Duration = Duration::from_secs(30 * 60);
/// The time before its end at which an OAuth token is renewed.
pub(crate) const TOKEN_MARGIN: Duration = Duration::from_secs(5 * 60);

/// The items of a registry import that are read from the queue and recorded together.
pub(crate) const BATCH_ITEMS: u32 = 64;
/// The most requests of one import that run at once.
pub(crate) const PARALLEL_REQUESTS: usize = 8;
/// The size from which only one file at a time is held in memory.
pub(crate) const PARALLEL_BUFFER_BYTES: u64 = 8 << 20;
/// The pull requests whose details are read at once. GitHub's secondary limit allows 15 requests a second.
pub(crate) const PARALLEL_DETAILS: usize = 4;
/// The pages of a list from which an update asks only for its changes.
pub(crate) const LONG_LIST_PAGES: u64 = 10;
/// How far the clocks of the source and of this site may differ, in seconds.
pub(crate) const CLOCK_SKEW_SECONDS: u64 = 3600;
