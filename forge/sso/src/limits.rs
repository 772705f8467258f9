//! Limits of single sign-on.

use std::time::Duration;

/// The time from leaving for a provider until the browser must be back.
pub(crate) const ATTEMPT_LIFE: Duration = Duration::from_secs(10 * 60);

/// How long a provider's discovery document or metadata is cached.
pub(crate) const DOCUMENT_LIFE: Duration = Duration::from_secs(5 * 60);

/// The time limit of one exchange with a provider.
pub(crate) const PROVIDER_TIMEOUT: Duration = Duration::from_secs(10);

/// The largest response of a provider, and the largest form with a SAML response.
pub(crate) const RESPONSE_BYTES: usize = 1 << 20;

/// The longest identifier of a user or of a SAML request.
pub(crate) const IDENTIFIER_BYTES: usize = 512;

/// The most pages of 100 organisations or teams that are read from GitHub.
pub(crate) const GITHUB_PAGES: u32 = 20;

/// The highest number that is appended to a user name that is taken.
pub(crate) const NAME_SUFFIXES: u32 = 50;

/// How long a password that a directory accepted is not checked again. Git sends it with every request.
pub(crate) const BIND_LIFE: Duration = Duration::from_secs(60);

/// The most accepted passwords that a frontend remembers.
pub(crate) const BINDS: usize = 4096;

/// The time between two comparisons of accounts with their directory.
pub(crate) const SYNC_INTERVAL: Duration = Duration::from_secs(3600);

/// The accounts that one job compares.
pub(crate) const SYNC_BATCH: u32 = 50;

/// The active accounts that are looked up to see whether a directory's settings still find its users.
pub(crate) const SYNC_SAMPLE: u32 = 40;

/// From this many missing accounts of that sample on, a majority counts as a wrong setting.
pub(crate) const SYNC_MASS_DEPARTURE: u32 = 10;

/// The deepest nesting of elements in a SAML response.
pub(crate) const XML_DEPTH: usize = 64;

/// The most recipients of an encrypted assertion. Each costs an operation with the private key.
pub(crate) const ENCRYPTED_KEYS: usize = 4;

/// The refusal of an encrypted assertion takes a multiple of this time, whatever its cause.
pub(crate) const CONCEALED_DELAY: Duration = Duration::from_millis(500);

/// The most groups of a user that are read from a directory.
pub(crate) const DIRECTORY_GROUPS: usize = 10_000;

/// The most entries that a login may match, in all domains of a forest.
pub(crate) const DIRECTORY_NAMESAKES: usize = 20;

/// The entries in one page of a directory's results.
pub(crate) const DIRECTORY_PAGE: i32 = 500;

/// The groups whose own groups one search reads.
pub(crate) const GROUPS_PER_SEARCH: usize = 100;

/// How long the report of a sign-in is shown.
pub(crate) const REPORT_LIFE: Duration = Duration::from_secs(7 * 24 * 3600);

/// How long a frontend does not store the same report again.
pub(crate) const REPORT_INTERVAL: Duration = Duration::from_secs(3600);

/// The most identities of a provider with a report.
pub(crate) const IDENTITY_REPORTS: u32 = 200;

/// The most reports of a provider's errors, and of its tests. A frontend also stores at most this
/// many errors in each [`FAILURE_WINDOW`].
pub(crate) const FAILURE_REPORTS: u32 = 20;

/// The time after which a frontend may store further errors.
pub(crate) const FAILURE_WINDOW: Duration = Duration::from_secs(60);

/// The most rules for groups in a report.
pub(crate) const REPORT_RULES: usize = 100;

/// The longest message or note in a report.
pub(crate) const MESSAGE_BYTES: usize = 1024;

/// The most claims in a report.
pub(crate) const TRACE_CLAIMS: usize = 100;

/// The most values of one claim in a report.
pub(crate) const TRACE_VALUES: usize = 200;

/// The longest name or value of a claim in a report.
pub(crate) const TRACE_TEXT_BYTES: usize = 256;

/// The size of all values in a report.
pub(crate) const TRACE_BYTES: usize = 32 << 10;
