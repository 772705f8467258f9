//! The authors and committers of commits that the server makes.

use domain::Viewer;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::new_commit::{now, signature};
use frontend_core::time::parse_rfc3339;
use git_pack::Signature;

/// Returns the signed-in user's signature at the current time.
pub fn own_signature(state: &AppState, viewer: &Viewer) -> Result<Signature, ApiError> {
    let message = "only somebody with an account makes commits here";
    let user = viewer.user().ok_or_else(|| ApiError::invalid(message))?;
    Ok(signature(user, now(state)))
}

/// Builds a signature from a client's values. Empty ones default to the caller's.
pub fn custom_signature(
    caller: &Signature,
    name: &str,
    email: &str,
    date: &str,
) -> Result<Signature, ApiError> {
    let or_default = |text: &str, default: &[u8]| match text.trim() {
        "" => default.to_vec(),
        text => text.as_bytes().to_vec(),
    };
    let (time, offset_minutes) = match date {
        // Go clients send the zero time for an unset date.
        "" | "0001-01-01T00:00:00Z" => (caller.time, caller.offset_minutes),
        date => parse_rfc3339(date)
            .filter(|(time, _)| *time >= 0)
            .ok_or_else(|| {
                ApiError::invalid(
                    "dates are like 2025-01-31T12:00:00Z or end in +01:00, from 1970 on",
                )
            })?,
    };
    let is_valid = |text: &str| !text.contains(['<', '>', '\n', '\0']);
    if !is_valid(name) || !is_valid(email) {
        return Err(ApiError::invalid(
            "names and addresses have no \"<\", \">\" or line ends",
        ));
    }
    Ok(Signature {
        name: or_default(name, &caller.name),
        email: or_default(email, &caller.email),
        time,
        offset_minutes,
    })
}
