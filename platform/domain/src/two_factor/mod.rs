//! Two-factor authentication: time-based one-time passwords and recovery codes.
//!
//! Seeds are encrypted and recovery codes are hashed, so the latter work without the encryption key.
//! Used codes and failed attempts are recorded in the database and so hold on every frontend.

mod recovery;
mod requirement;
mod service;
#[cfg(test)]
mod tests;
mod verify;

pub use platform_secrets::TotpSeed;
pub use requirement::{RequirementScope, Unenrolled};
pub use service::{TwoFactor, TwoFactorError, TwoFactorStatus};

pub(crate) use service::seed_purpose;
