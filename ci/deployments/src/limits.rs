//! Limits, and the checks of texts.

use ci_engine::limits::{NAME_CHARS, one_line};
use ci_engine::{Error, Result};

/// The largest payload, as JSON.
pub(crate) const PAYLOAD_BYTES: usize = 32 << 10;

/// The deepest payload. An event that contains it must still be readable.
pub(crate) const PAYLOAD_DEPTH: usize = 32;

/// The longest description.
const DESCRIPTION_CHARS: usize = 1000;

/// The most statuses that clients give one deployment.
pub(crate) const STATUSES: u32 = 1000;

/// The most earlier deployments that one success makes inactive.
pub(crate) const REPLACED: usize = 50;

/// The deployments that one run of a background job changes or deletes.
pub(crate) const PER_STEP: usize = 20;

/// How often a change is tried while others change the same rows.
pub(crate) const ATTEMPTS: usize = 10;

pub(crate) fn check_name(field: &str, name: &str) -> Result<()> {
    match name.is_empty() || one_line(name) != name {
        true => Err(Error::Invalid(format!(
            "`{field}` is one line of 1 to {NAME_CHARS} characters, without outer spaces"
        ))),
        false => Ok(()),
    }
}

pub(crate) fn check_description(text: &str) -> Result<()> {
    match text.contains('\0') || text.chars().count() > DESCRIPTION_CHARS {
        true => Err(Error::Invalid(format!(
            "`description` has at most {DESCRIPTION_CHARS} characters, and no NUL"
        ))),
        false => Ok(()),
    }
}
