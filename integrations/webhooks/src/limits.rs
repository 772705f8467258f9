//! Limits and intervals.

use std::time::Duration;

/// The most hooks of one repository, account or instance.
pub(crate) const HOOKS_PER_SCOPE: u32 = 50;

/// The longest URL, secret or `Authorization` header, in bytes.
pub(crate) const LONG_FIELD_BYTES: usize = 4096;

/// The longest name, branch filter or chat setting, in bytes.
pub(crate) const SHORT_FIELD_BYTES: usize = 1024;

/// The largest payload. It leaves room for the response in a row of the database.
pub(crate) const PAYLOAD_BYTES: usize = 768 << 10;

/// The most tags of one push for which a hook gets events.
pub(crate) const TAGS_PER_PUSH: u32 = 100;

/// The same for branches. The default branch is never left out.
pub(crate) const BRANCHES_PER_PUSH: u32 = 500;

/// The most deliveries of a push that are stored in one commit.
pub(crate) const BATCHED_DELIVERIES: usize = 64;

/// The most commits that a push's payload lists.
pub(crate) const LISTED_COMMITS: usize = 2048;

/// The part of [`PAYLOAD_BYTES`] that those commits may take.
pub(crate) const COMMIT_LIST_BYTES: usize = 720 << 10;

/// The most commits that a chat message lists.
pub(crate) const CHAT_COMMITS: usize = 20;

/// The number at which counting a push's commits stops.
pub(crate) const COUNTED_COMMITS: usize = 10_000;

/// The most changed files that are listed for a commit, or for the commits that do not fit.
pub(crate) const PUSHED_FILES: usize = 50_000;

/// The most wiki events of a push.
pub(crate) const WIKI_EVENTS: usize = 3000;

/// The longest text of a user in a Slack message, in characters.
pub(crate) const SLACK_TEXT_CHARS: usize = 2000;

/// The same for Discord, Teams and Telegram, in UTF-16 code units.
pub(crate) const CHAT_TEXT_UNITS: usize = 1500;

/// The longest title or name in their first lines. Those in a list get half as much.
pub(crate) const CHAT_LABEL_UNITS: usize = 200;

/// The most items of a list in their messages.
pub(crate) const CHAT_LINES: usize = 10;

/// The longest URL that their messages link to.
pub(crate) const CHAT_URL_BYTES: usize = 400;

/// The longest user name that Discord accepts, in characters.
pub(crate) const DISCORD_NAME_CHARS: usize = 80;

/// The part of a response's body, and of its headers, that the log keeps.
pub(crate) const LOGGED_BYTES: usize = 16 << 10;

/// The number of an owner's hooks that one frontend serves at once.
pub(crate) const CONCURRENT_HOOKS: u32 = 128;

/// The most requests to one hook's target at once, in the whole cluster.
pub(crate) const CONCURRENT_DELIVERIES: u32 = 8;

/// The most rounds of that many requests under one lease.
pub(crate) const ROUNDS_PER_LEASE: u32 = 32;

/// The time after which a lease starts no further round. It must be less than [`LEASE_MARGIN`].
pub(crate) const ROUNDS_TIME: Duration = Duration::from_secs(1);

/// How long a hook's job waits while [`CONCURRENT_HOOKS`] others are being served.
pub(crate) const BUSY_PAUSE: Duration = Duration::from_secs(1);

/// How long after a request's time limit its sender is taken to have crashed.
pub(crate) const LEASE_MARGIN: Duration = Duration::from_secs(5);

/// The number of attempts after which a delivery has failed: about nine hours of retries.
pub(crate) const MAX_ATTEMPTS: u32 = 20;

/// The delay after the first failed attempt. It doubles with each further one.
pub(crate) const MIN_BACKOFF: Duration = Duration::from_secs(2);

/// The longest delay between two attempts.
pub(crate) const MAX_BACKOFF: Duration = Duration::from_secs(3600);

/// How long a delivery is kept.
pub(crate) const RETENTION: Duration = Duration::from_secs(7 * 24 * 3600);

/// How often old deliveries are deleted.
pub(crate) const SWEEP_INTERVAL: Duration = Duration::from_secs(3600);

/// The most deliveries that one statement deletes.
pub(crate) const DELETED_DELIVERIES: u64 = 200;

/// The most versions that are reported when a whole package is deleted or restored.
pub(crate) const PACKAGE_VERSIONS: u32 = 500;

/// The most inline comments of one review that have an event each.
pub(crate) const REVIEW_COMMENTS: usize = 100;

/// The most branches that are searched to tell whether a pushed commit is new.
pub(crate) const COMPARED_BRANCHES: usize = 200;

/// The most branches that the payload of a status lists.
pub(crate) const STATUS_BRANCHES: usize = 10;

/// The most security findings that a payload lists.
pub(crate) const PAYLOAD_FINDINGS: u32 = 100;

/// The most security findings that a chat message lists.
pub(crate) const CHAT_FINDINGS: usize = 10;
