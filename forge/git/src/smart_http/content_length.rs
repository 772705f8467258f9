//! Early checks of a push's `Content-Length`.

use frontend_core::limits::DRAINED_BYTES;
use http::header::CONTENT_LENGTH;
use http::{HeaderMap, StatusCode};

use crate::GitState;
use crate::smart_http::GitError;

/// Returns the request's `Content-Length`. Git sends large pushes chunked, without one.
pub(crate) fn announced_length(headers: &HeaderMap) -> Option<u64> {
    let value = headers.get(CONTENT_LENGTH)?;
    value.to_str().ok()?.parse().ok()
}

/// Rejects a push that exceeds the size limit or the cache's free disk space before the client
/// uploads it. A push so slightly over the limit that it would be drained anyway is left to
/// git-serve, whose error message git displays.
pub(super) fn check_push_size(state: &GitState, announced: Option<u64>) -> Result<(), GitError> {
    let Some(bytes) = announced else {
        return Ok(());
    };
    let limit = state.config.max_push_bytes;
    if bytes > limit.saturating_add(DRAINED_BYTES as u64) {
        let message = format!(
            "this push has {bytes} bytes, and one may have {limit}: push fewer commits at a time"
        );
        return Err(GitError::new(StatusCode::PAYLOAD_TOO_LARGE, message));
    }
    // If the free space is unknown, a full disk shows up as a write error later.
    let free = state.git.cache.available_bytes().unwrap_or(u64::MAX);
    if bytes > free {
        let message = format!(
            "this push has {bytes} bytes, and the server's disk has {free} left: try again later, or tell the administrator"
        );
        return Err(GitError::new(StatusCode::INSUFFICIENT_STORAGE, message));
    }
    Ok(())
}
