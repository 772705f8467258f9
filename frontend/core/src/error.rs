//! The mapping from errors to HTTP statuses and client messages, shared by all protocols.

use axum::response::Response;
use domain::Failure;
pub use git_store::error_chain;
use http::{HeaderValue, StatusCode, header};

use crate::limits::RETRY_AFTER_SECONDS;
use crate::request::BodyError;

/// An error that knows its kind of failure.
pub trait ToFailure: std::error::Error {
    /// Returns the kind of failure.
    fn failure(&self) -> Failure;

    /// Returns the HTTP status.
    fn status(&self) -> StatusCode {
        status(self.failure())
    }
}

macro_rules! failing {
    ($($error:ty),* $(,)?) => {
        $(impl ToFailure for $error {
            fn failure(&self) -> Failure {
                <$error>::failure(self)
            }
        })*
    };
}

failing! {
    domain::policy::PolicyError,
    domain::CommitError,
    domain::DbError,
    domain::accounts::CreateUserError,
    domain::accounts::DeleteUserError,
    domain::accounts::EditAccountError,
    domain::accounts::EmailError,
    domain::accounts::SignInError,
    domain::allow_lists::AllowListError,
    domain::automations::TakeOverError,
    domain::avatars::AvatarError,
    domain::gpg_keys::GpgKeyError,
    domain::keys::AddKeyError,
    domain::keys::RemoveKeyError,
    domain::lfs::LockError,
    domain::lfs::StoreError,
    domain::lfs::UnlockError,
    domain::organizations::OrganizationError,
    domain::properties::PropertyError,
    domain::quotas::QuotaError,
    domain::repositories::ContentError,
    domain::repositories::CreateRepositoryError,
    domain::repositories::CreateWikiError,
    domain::repositories::DeleteRepositoryError,
    domain::repositories::EditRepositoryError,
    domain::repositories::ForkRepositoryError,
    domain::repositories::PurgeError,
    domain::repositories::RestoreError,
    domain::repositories::TopicError,
    domain::repositories::TransferError,
    domain::social::SocialError,
    domain::statuses::SetStatusError,
    domain::tokens::AuthenticateError,
    domain::tokens::CreateTokenError,
    domain::tokens::RevokeTokenError,
    domain::two_factor::TwoFactorError,
    crate::admission::AdmissionError,
    crate::auth::AuthError,
    git_store::CacheError,
    git_store::CommitWriteError,
    git_store::ViewError,
    platform_blobs::BlobError,
}

impl ToFailure for BodyError {
    fn failure(&self) -> Failure {
        Failure::Invalid
    }

    fn status(&self) -> StatusCode {
        match self {
            Self::TooLarge { .. } => StatusCode::PAYLOAD_TOO_LARGE,
            Self::TooSlow => StatusCode::REQUEST_TIMEOUT,
            Self::Broken => StatusCode::BAD_REQUEST,
        }
    }
}

/// Returns the HTTP status for a kind of failure.
pub fn status(failure: Failure) -> StatusCode {
    match failure {
        Failure::Invalid => StatusCode::UNPROCESSABLE_ENTITY,
        Failure::Unauthenticated => StatusCode::UNAUTHORIZED,
        Failure::Forbidden => StatusCode::FORBIDDEN,
        Failure::NotFound => StatusCode::NOT_FOUND,
        Failure::Conflict => StatusCode::CONFLICT,
        Failure::Throttled => StatusCode::TOO_MANY_REQUESTS,
        Failure::Overloaded | Failure::Unavailable | Failure::Uncertain => {
            StatusCode::SERVICE_UNAVAILABLE
        }
        Failure::Full => StatusCode::INSUFFICIENT_STORAGE,
        // Not 410, at which clients try their next source.
        Failure::Lost | Failure::Internal => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

/// Adds `Retry-After` to a response if retrying may help.
pub fn set_retry_after(refusal: &mut Response) {
    if let StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS = refusal.status() {
        let seconds = HeaderValue::from(RETRY_AFTER_SECONDS);
        refusal.headers_mut().insert(header::RETRY_AFTER, seconds);
    }
}

/// Returns the message for the client. Internal errors are logged and replaced by a generic text.
pub fn public_message(error: &dyn ToFailure) -> String {
    // The error of a refused write only says that the database is unavailable.
    if let Some(window) = domain::read_only::refusal() {
        return window.to_string();
    }
    match error.failure() {
        Failure::Internal => {
            tracing::error!(error = %error_chain(error), "a request failed");
            "the server failed to handle this request; its log has the cause".to_owned()
        }
        Failure::Unavailable | Failure::Uncertain | Failure::Full => {
            tracing::warn!(error = %error_chain(error), "the storage did not respond to a request");
            error.to_string()
        }
        _ => error.to_string(),
    }
}
