use domain::User;
use serde::Deserialize;

/// The `[frontend.sign_in]` settings.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SignInConfig {
    /// The accounts whose stored passwords are accepted. Passwords in a directory are not affected.
    pub passwords: PasswordPolicy,
    /// Whether anonymous clients are refused everything, public repositories and packages too.
    pub required: bool,
}

/// The accounts that may sign in with a stored password.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PasswordPolicy {
    /// All accounts.
    #[default]
    On,
    /// Site administrators, as a fallback while an identity provider is down.
    Administrators,
    /// No account.
    Off,
}

impl PasswordPolicy {
    /// Returns whether an account's password is accepted.
    pub fn admits(self, user: &User) -> bool {
        self == Self::On || (self == Self::Administrators && user.is_admin)
    }
}
