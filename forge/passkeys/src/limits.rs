//! Lifetimes and fixed limits.

use std::time::Duration;

/// The time within which a challenge must be answered.
pub(crate) const CHALLENGE_LIFE: Duration = Duration::from_secs(10 * 60);

/// How long a used challenge is remembered. It allows for frontends whose clocks differ.
pub(crate) const USED_CHALLENGE_LIFE: Duration = Duration::from_secs(3600);

/// The most passkeys of an account.
pub(crate) const PASSKEYS_PER_ACCOUNT: usize = 20;

/// The most characters of a passkey's name.
pub(crate) const NAME_CHARS: usize = 100;

/// The most bytes of a credential's id, as in the WebAuthn specification.
pub(crate) const CREDENTIAL_ID_BYTES: usize = 1023;

/// The most bytes of a form with a challenge, which lists the ids of the account's passkeys.
pub(crate) const FORM_BYTES: usize = 64 << 10;

/// The time between two deletions of used challenges.
pub(crate) const SWEEP_INTERVAL: Duration = Duration::from_secs(3600);

/// The most rows that one batch of that job deletes.
pub(crate) const SWEEP_ROWS: u64 = 1000;
