//! Limits of accounts. Each frontend counts the requests that send mail or create accounts by itself.

use std::time::Duration;

/// The period in which requests are counted.
pub(crate) const RATE_WINDOW: Duration = Duration::from_secs(3600);

/// The clients or recipients whose requests are remembered.
pub(crate) const RATE_KEYS: usize = 20_000;

/// Sign-ups per client address or IPv6 network.
pub(crate) const SIGN_UPS_PER_CLIENT: u32 = 30;

/// Password reset requests per client address or IPv6 network.
pub(crate) const RESETS_PER_CLIENT: u32 = 30;

/// Password reset and sign-up mails per recipient.
pub(crate) const MAILS_PER_RECIPIENT: u32 = 5;

/// Verification mails and invitations per user. Site administrators have no limit.
pub(crate) const MAILS_PER_USER: u32 = 50;

/// The size limit of a REST request with an avatar: the image in Base64, with room to spare.
pub(crate) const AVATAR_JSON_BYTES: usize = 4 * domain::limits::AVATAR_BYTES;

/// The age up to which a session confirms the identity of a user without a password.
pub(crate) const RECENT_SIGN_IN: Duration = Duration::from_secs(10 * 60);

/// The time between two searches for tokens of service accounts that expire soon.
pub(crate) const EXPIRY_SCAN_INTERVAL: Duration = Duration::from_secs(3600);
