//! The bounds of the domain, each with a name.

use std::time::Duration;

/// The longest account name, in characters.
pub const USER_NAME: usize = 40;

/// The longest repository name, in characters.
pub const REPOSITORY_NAME: usize = 100;

/// The longest name of an access token, in bytes.
pub const TOKEN_NAME: usize = 255;

/// The longest mail address, in bytes.
pub const EMAIL: usize = 254;

/// The longest full name of a person, in bytes.
pub const FULL_NAME: usize = 100;

/// The longest location in a profile, in characters.
pub const LOCATION: usize = 50;

/// The longest description and the longest website address in a profile, in characters.
pub const PROFILE_TEXT: usize = 255;

/// The most email addresses of one account.
pub const EMAILS_PER_ACCOUNT: usize = 20;

/// How long a password reset link works.
pub const PASSWORD_RESET_LIFE: Duration = Duration::from_secs(3600);

/// How long a link works that verifies an address or confirms a sign-up.
pub const VERIFICATION_LIFE: Duration = Duration::from_secs(24 * 3600);

/// How long an invitation works.
pub const INVITATION_LIFE: Duration = Duration::from_secs(7 * 24 * 3600);

/// The largest avatar, in bytes.
pub const AVATAR_BYTES: usize = 1 << 20;

/// The greatest width and height of an avatar, in pixels.
pub const AVATAR_PIXELS: usize = 4096;

/// The longest description of a repository, in bytes.
pub const DESCRIPTION: usize = 2048;

/// The longest website address of a repository, in bytes.
pub const WEBSITE: usize = 1024;

/// The longest description or location of an organisation or a team, in characters.
pub const ORGANIZATION_TEXT: usize = 255;

/// The longest name of a team, in characters.
pub const TEAM_NAME: usize = 255;

/// The most teams of one organisation.
pub const TEAMS_PER_ORGANIZATION: u32 = 1000;

/// The most levels of a tree of teams.
pub const TEAM_DEPTH: u32 = 8;

/// The most teams that get a repository with its transfer.
pub const TRANSFER_TEAMS: usize = 50;

/// The most namespaces that are offered as the owner of a new repository.
pub const CREATABLE_NAMESPACES: u32 = 1000;

/// The longest topic, in characters.
pub const TOPIC: usize = 35;

/// The most topics of one repository.
pub const TOPICS_PER_REPOSITORY: usize = 25;

/// The most email addresses that one query looks up.
pub const EMAILS_PER_QUERY: usize = 400;

/// The most comma-separated alternatives of a repository search.
pub const SEARCH_ALTERNATIVES: usize = 8;

/// The most distinct non-ASCII letters of a search text that match in either case.
pub const SEARCH_FOLDED_LETTERS: usize = 40;

/// The shortest password, in characters.
pub const PASSWORD_MIN: usize = 8;

/// The longest password, in bytes.
pub const PASSWORD_MAX: usize = 256;

/// Passwords hashed at the same time; each needs some 19 MiB while it lasts.
pub const PASSWORDS_HASHED: usize = 2;

/// Passwords that wait for their turn; more are turned away.
pub const PASSWORDS_WAITING: usize = 64;

/// Proofs of a right password that are remembered.
pub const PASSWORD_PROOFS: usize = 1024;

/// How long a proof of a right password spares hashing it again. A changed
/// password is effective at once nevertheless.
pub const PASSWORD_PROOF_LIFE: Duration = Duration::from_secs(60);

/// Access tokens of one account.
pub const TOKENS_PER_ACCOUNT: u64 = 1000;

/// The longest title of a key, in bytes.
pub const KEY_TITLE: usize = 255;

/// The longest text in which a public key is given, in bytes.
pub const KEY_TEXT: usize = 16 << 10;

/// The smallest RSA key, in bits.
pub const RSA_BITS_MIN: usize = 2048;

/// The largest RSA key, in bits.
pub const RSA_BITS_MAX: usize = 8192;

/// Keys of one account, and of one repository.
pub const KEYS_PER_OWNER: u64 = 200;

/// OpenPGP keys of one account.
pub const GPG_KEYS_PER_ACCOUNT: usize = 30;

/// How often the token changes that proves possession of an OpenPGP key. The previous one stays valid.
pub const GPG_TOKEN_PERIOD: Duration = Duration::from_secs(3600);

/// Wrong two-factor codes of one account in a [`TWO_FACTOR_WINDOW`].
pub const TWO_FACTOR_FAILURES: u32 = 5;

/// How long wrong two-factor codes count.
pub const TWO_FACTOR_WINDOW: Duration = Duration::from_secs(15 * 60);

/// Recovery codes that an account gets at a time.
pub const RECOVERY_CODES: usize = 10;

/// The most characters kept of a session's `User-Agent` header.
pub const USER_AGENT_CHARS: usize = 256;

/// The longest certificate of a signed push that is kept, in bytes: about 200 refs.
pub const CERTIFICATE_BYTES: usize = 32 << 10;

/// Large files that are looked for at once.
pub const LFS_BATCH: usize = 1000;

/// How long an LFS upload without the blob tables may take from its intent row to its commit.
pub const LFS_GIVEN_UP_AFTER: Duration = Duration::from_secs(3600);

/// How long the parts that an earlier release kept of unfinished LFS uploads remain.
pub const LFS_UNFINISHED_FOR: Duration = Duration::from_secs(24 * 3600);

/// LFS objects that the reconciler releases in one SQL batch.
pub const LFS_RECONCILE_BATCH: u32 = 256;

/// Locks of one repository.
pub const LFS_LOCKS: i64 = 10_000;

/// The longest path that can be locked, in bytes.
pub const LFS_PATH: usize = 4096;

/// The longest locked path that PostgreSQL can index without compressing it, in bytes.
pub const LFS_INDEXED_PATH: usize = 2600;

/// Last-used times that wait to be written; further ones are forgotten.
pub const LAST_USED: usize = 10_000;

/// A last-used time is written only if it is later than the written one by
/// this much.
pub const LAST_USED_STEP: Duration = Duration::from_secs(60);

/// How long a session of the web pages lives.
pub const SESSION_LIFE: Duration = Duration::from_secs(14 * 24 * 3600);

/// The longest text that a search looks for, in bytes.
pub const SEARCH: usize = 200;

/// Unfinished repositories are left to whoever began them for this long.
pub const RECONCILE_AFTER: Duration = Duration::from_secs(30);

/// The time after which a new repository that still waits for its first commit is erased.
pub const INITIALIZE_TIMEOUT: Duration = Duration::from_secs(15 * 60);

/// Unfinished repositories that one run of the reconciler takes up.
pub const RECONCILED: u32 = 256;

/// The most rows of one table that a purge or a sweep changes in one batch.
pub const DELETE_BATCH: u64 = 1000;

/// The most modules that purge one repository's data at the same time.
pub const CONCURRENT_PURGE_STEPS: usize = 8;

/// Rows of one index range that a page of an audit log search examines.
pub const AUDIT_SCAN_ROWS: usize = 20_000;

/// How long an estimate of an account's storage may admit writes before it is measured again.
pub const QUOTA_ESTIMATE_LIFE: Duration = Duration::from_secs(60);

/// The most blobs of an account whose storage is measured within a request. A job measures larger ones.
pub const LARGE_ACCOUNT_ROWS: u64 = 8000;

/// The age of a large account's estimate from which an admitted write requests a new measurement.
pub const LARGE_ESTIMATE_REFRESH: Duration = Duration::from_secs(10 * 60);

/// The age from which a large account's estimate admits no write, because its job has not run.
pub const LARGE_ESTIMATE_LIFE: Duration = Duration::from_secs(6 * 3600);

/// The age at which the recorded size of a repository is measured again even without a push.
pub const SIZE_LIFE: Duration = Duration::from_secs(24 * 3600);

/// Repositories whose sizes are measured at once.
pub const SIZE_BATCH: usize = 64;

/// Repositories that one periodic sweep measures.
pub const SIZE_SWEEP: usize = 2048;

/// Accounts whose storage one query of a survey adds up.
pub const SURVEY_ACCOUNTS: u32 = 200;

/// The blobs that one query adds up, on average. They take about a tenth of a second.
pub const DIGEST_RANGE_ROWS: u64 = 8000;

/// How often the reconciler runs.
pub const RECONCILE_INTERVAL: Duration = Duration::from_secs(60);

/// How often expired sessions are deleted.
pub const SESSION_SWEEP_INTERVAL: Duration = Duration::from_secs(3600);

/// The most characters of the note on a blocked user.
pub const BLOCK_NOTE: usize = 255;

/// The activities beyond its page that a feed reads and counts at first.
pub const FEED_WINDOW: u64 = 1000;

/// How long activity is kept.
pub const ACTIVITY_RETENTION: Duration = Duration::from_secs(366 * 24 * 3600);

/// The most characters of a commit status's context.
pub const STATUS_CONTEXT: usize = 255;

/// The most characters of a commit status's description.
pub const STATUS_DESCRIPTION: usize = 1024;

/// The most statuses of one commit, superseded ones included.
pub const STATUSES_PER_COMMIT: u32 = 10_000;

/// The most status contexts of one commit.
pub const STATUS_CONTEXTS_PER_COMMIT: u32 = 1000;

/// Commits whose statuses one query combines.
pub const STATUS_COMMITS_PER_QUERY: usize = 200;

/// The latest statuses of a repository from which contexts are suggested.
pub const RECENT_STATUSES: u32 = 500;

/// The most service accounts of one organisation.
pub const SERVICE_ACCOUNTS: u32 = 500;

/// The longest life of a service account's token.
pub const SERVICE_TOKEN_LIFE: Duration = Duration::from_secs(366 * 24 * 3600);

/// How long before such a token expires the owners are warned.
pub const SERVICE_TOKEN_WARNING: Duration = Duration::from_secs(14 * 24 * 3600);

/// The service accounts or tokens that one run of a job handles.
pub const SERVICE_ACCOUNT_BATCH: u32 = 20;

/// The most owners who are warned of one expiring token.
pub const WARNED_OWNERS: u32 = 50;

/// The most organisations that a notice about required two-factor authentication names.
pub const TWO_FACTOR_NOTICE_NAMES: u32 = 10;

/// How often the rows of deleted automations are removed.
pub const AUTOMATION_RECONCILE_INTERVAL: Duration = Duration::from_secs(60 * 60);
/// The most apps that one account owns.
pub const APPS_PER_OWNER: u32 = 100;
/// The most keys of an app.
pub const KEYS_PER_APP: u32 = 25;
/// The most repositories that an installation names.
pub const INSTALLED_REPOSITORIES: usize = 5000;

/// The most custom properties of one organisation.
pub const PROPERTIES_PER_ORGANIZATION: usize = 100;

/// The most bytes of a custom property's name, and of a value.
pub const PROPERTY_TEXT: usize = 75;

/// The most characters of a custom property's description.
pub const PROPERTY_DESCRIPTION: usize = 255;

/// The most allowed values of a custom property.
pub const PROPERTY_ALLOWED_VALUES: usize = 200;

/// The most repositories whose custom properties one request sets.
pub const PROPERTY_REPOSITORIES_PER_CHANGE: usize = 30;

/// The most values and choices that one request sets, added up over its repositories.
pub const PROPERTY_VALUES_PER_CHANGE: usize = 3000;

/// The values of custom properties that one statement inserts.
pub const PROPERTY_ROWS_PER_INSERT: usize = 250;

/// The most audit events of one request that sets custom properties.
pub const PROPERTY_EVENTS_PER_CHANGE: usize = 150;

/// The most statements that change definitions of custom properties, which leaves room for a form's guards.
pub const PROPERTY_STATEMENTS: usize = storage_node_api::limits::MAX_STATEMENTS - 16;

/// Repositories whose custom properties one query reads. With all properties, they fill one result.
pub const PROPERTY_REPOSITORIES_PER_QUERY: usize =
    storage_node_api::limits::MAX_ROWS / PROPERTIES_PER_ORGANIZATION;

/// The most networks of an organisation's IP allow list.
pub const ALLOW_LIST_NETWORKS: usize = 200;

/// The most organisations with an IP allow list. Each frontend keeps all lists, and a listing's SQL may name all of their ids.
pub const ALLOW_LISTS: usize = 500;
