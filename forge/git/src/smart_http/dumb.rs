use http::StatusCode;

use crate::smart_http::GitError;

/// Returns the error for any request of the dumb protocol. It does not reveal whether the
/// repository exists.
pub(super) fn unsupported() -> GitError {
    GitError::new(
        StatusCode::FORBIDDEN,
        "this server speaks only git's smart HTTP protocol: use git 1.6.6 or newer",
    )
}

/// Handles the dumb protocol's requests for repository files.
pub(super) async fn get_file() -> GitError {
    unsupported()
}
