use domain::DbError;
use domain::Failure;
use domain::accounts::PasswordError;
use domain::tokens::AuthenticateError;
use domain::two_factor::TwoFactorError;

/// The reason why credentials were rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AuthError {
    /// The header is malformed.
    #[error(
        "the Authorization header is malformed: use Basic with user name and password or token, or \"token\" or \"Bearer\" with an access token"
    )]
    Malformed,
    /// The name or the password is wrong; the client does not learn which.
    #[error("the user name or password is wrong")]
    Wrong,
    /// The token is unknown or has expired.
    #[error(transparent)]
    Token(AuthenticateError),
    /// The password is right, but the account has two-factor authentication.
    #[error(
        "this account has two-factor authentication: use an access token instead of the password (create one at /user/settings/applications); the REST API also takes a code in the X-Gitea-OTP header"
    )]
    TokenRequired,
    /// The password is right, but the two-factor code was not accepted.
    #[error(transparent)]
    SecondFactor(TwoFactorError),
    /// The credentials are right, but the account's password must be changed first.
    #[error("you must change your password first: sign in to the web pages to do so")]
    PasswordChangeRequired,
    /// The credentials are right, but the site requires a second factor that the account lacks.
    #[error("{}", domain::permissions::Reason::TwoFactor)]
    TwoFactorRequired,
    /// The installation accepts no passwords.
    #[error(
        "passwords are turned off on this server: sign in with single sign-on, and use an access token for git and other clients (create one at /user/settings/applications)"
    )]
    PasswordsOff,
    /// The directory did not answer.
    #[error("the user directory cannot be reached; try again later, or ask an administrator")]
    DirectoryUnavailable,
    /// The directory accepted the password, but its user may not sign in here.
    #[error("{0}")]
    Refused(String),
    /// Too many wrong passwords before.
    #[error("too many failed sign-ins; wait a few minutes")]
    Throttled,
    /// The password could not be checked now.
    #[error(transparent)]
    Password(PasswordError),
    /// The account could not be read.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl AuthError {
    /// Returns the kind of failure.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Malformed | Self::Wrong | Self::TokenRequired => Failure::Unauthenticated,
            Self::SecondFactor(error) => error.failure(),
            Self::Token(error) => error.failure(),
            Self::PasswordsOff => Failure::Unauthenticated,
            Self::DirectoryUnavailable => Failure::Unavailable,
            Self::PasswordChangeRequired | Self::TwoFactorRequired | Self::Refused(_) => {
                Failure::Forbidden
            }
            Self::Throttled => Failure::Throttled,
            Self::Password(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}
