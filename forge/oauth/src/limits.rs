//! Lifetimes and fixed limits.

use std::time::Duration;

/// The time within which a client must exchange a code.
pub(crate) const CODE_LIFE: Duration = Duration::from_secs(10 * 60);

/// The lifetime of access tokens and ID tokens.
pub(crate) const ACCESS_TOKEN_LIFE: Duration = Duration::from_secs(3600);

/// The lifetime of a refresh token. Its successor gets a new one.
pub(crate) const REFRESH_TOKEN_LIFE: Duration = Duration::from_secs(30 * 24 * 3600);

/// For this long after a refresh, a second use of its token counts as the client's own parallel
/// request, which is refused without ending the authorization.
pub(crate) const REFRESH_RACE: Duration = Duration::from_secs(30);

/// The most applications that an account may register.
pub(crate) const APPLICATIONS_PER_ACCOUNT: usize = 100;

/// The most characters of an application's name.
pub(crate) const NAME_CHARS: usize = 255;

/// The most redirect URIs of an application.
pub(crate) const REDIRECT_URIS: usize = 20;

/// The most bytes of a redirect URI.
pub(crate) const REDIRECT_URI_BYTES: usize = 512;

/// The most grants of an account.
pub(crate) const GRANTS_PER_ACCOUNT: usize = 1000;

/// The most authorizations of one user for one client. A new one ends the one that expires first.
pub(crate) const AUTHORIZATIONS_PER_CLIENT: usize = 100;

/// The most bytes of an authorization request's query. With its path, it must fit into the address
/// to which the sign-in page returns.
pub(crate) const QUERY_BYTES: usize = 2000;

/// The most bytes of a request body, and of a submitted form.
pub(crate) const BODY_BYTES: usize = 64 << 10;

/// The most names in the `groups` claim.
pub(crate) const GROUPS: usize = 1000;

/// The time between two deletions of expired authorizations.
pub(crate) const SWEEP_INTERVAL: Duration = Duration::from_secs(3600);

/// The most rows that one batch of that job deletes.
pub(crate) const SWEEP_ROWS: u64 = 1000;

/// The lifetime of an access token for a client that cannot refresh it.
pub(crate) const LONG_TOKEN_LIFE: Duration = Duration::from_secs(365 * 24 * 3600);

/// The time within which a user must enter a device's code.
pub(crate) const DEVICE_CODE_LIFE: Duration = Duration::from_secs(15 * 60);

/// The time that a device is told to wait between polls.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// The shortest accepted time between polls, which allows for network jitter.
pub(crate) const MIN_POLL_GAP: Duration = Duration::from_secs(3);

/// The most device codes that one network may request in a [`DEVICE_CODE_LIFE`].
pub(crate) const DEVICE_CODES_PER_NETWORK: u32 = 100;

/// The most unexpired device codes of the site.
pub(crate) const PENDING_DEVICE_CODES: usize = 50_000;

/// The most user codes that an account may submit in a [`DEVICE_CODE_LIFE`]. A sign-in takes two.
pub(crate) const CODE_ENTRIES_PER_ACCOUNT: u32 = 30;

/// The most user codes that one network may submit in that time.
pub(crate) const CODE_ENTRIES_PER_NETWORK: u32 = 300;

/// The most counters that a frontend keeps for these limits.
pub(crate) const RATE_COUNTERS: usize = 50_000;
