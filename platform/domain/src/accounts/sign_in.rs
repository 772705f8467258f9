use platform_db::DbError;

use crate::Failure;
use crate::accounts::{Accounts, PasswordError, USER_COLUMNS, User, read_user};
use crate::audit::Event;
use crate::limits::EMAIL;

/// Why a sign-in failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SignInError {
    /// No such account, or another password: which of both is not told.
    #[error("the user name or password is wrong")]
    Wrong,
    /// The password is right, but the account also needs a two-factor code.
    #[error("this account needs a two-factor code")]
    SecondFactorRequired(Box<User>),
    /// The password could not be checked.
    #[error(transparent)]
    Password(#[from] PasswordError),
    /// The account could not be read.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl SignInError {
    /// What kind of failure this is.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Wrong | Self::SecondFactorRequired(_) => Failure::Unauthenticated,
            Self::Password(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}

impl Accounts {
    /// Returns the account with this name or primary address, if the password is right and
    /// sufficient. Takes as long for unknown names as for known ones.
    #[boxed::future]
    pub async fn sign_in(&self, name: &str, password: &str) -> Result<User, SignInError> {
        let found = self.find_login(name).await?;
        let stored = found.as_ref().map(|login| login.password_hash.as_str());
        let is_right = self.passwords.verify(stored, password).await?;
        match found.filter(|_| is_right) {
            Some(login) if login.has_two_factor => {
                Err(SignInError::SecondFactorRequired(Box::new(login.user)))
            }
            Some(login) => Ok(login.user),
            None => Err(SignInError::Wrong),
        }
    }

    /// Records a failed sign-in in the audit log, with the number of failures that the caller left
    /// out before it. An unknown name is not recorded, because it may be a mistyped password.
    #[boxed::future]
    pub async fn record_failed_sign_in(
        &self,
        name: &str,
        reason: &str,
        omitted: u64,
    ) -> Result<(), DbError> {
        let action = "user.sign_in_failed";
        let mut event = match self.find_login(name).await? {
            Some(Login { user, .. }) => Event::new(action, &user.name).owner(user.id),
            None => Event::new(action, "unknown account"),
        };
        if omitted > 0 {
            event = event.detail("omitted_before", omitted);
        }
        event.detail("reason", reason).record(&self.db).await
    }

    async fn find_login(&self, name: &str) -> Result<Option<Login>, DbError> {
        // An address has an at sign, a name never has.
        let column = if name.contains('@') {
            "email_key"
        } else {
            "name_key"
        };
        // Organisations have no password.
        let sql = format!(
            "SELECT {USER_COLUMNS}, u.password, f.user_id \
             FROM users u LEFT JOIN two_factor f ON f.user_id = u.id \
             WHERE u.{column} = $1 AND u.is_active = 1 AND u.password <> ''"
        );
        // No account has such a name, and the databases refuse some of them.
        let is_invalid = name.len() > EMAIL || name.chars().any(char::is_control);
        let key = if is_invalid { "" } else { name };
        let rows = self.db.query(&sql, [key.to_lowercase().into()]).await?;
        let Some(mut row) = rows.into_iter().next() else {
            return Ok(None);
        };
        Ok(Some(Login {
            user: read_user(&mut row)?,
            password_hash: row.text()?,
            has_two_factor: row.optional_integer()?.is_some(),
        }))
    }
}

/// An account with its credentials.
struct Login {
    user: User,
    password_hash: String,
    has_two_factor: bool,
}

#[cfg(test)]
mod tests {
    use super::SignInError;
    use crate::testing::{PASSWORD, forge, user};

    #[tokio::test]
    async fn name_or_address_with_the_password_signs_in() {
        let forge = forge().await;
        let alice = user(&forge, "alice").await;
        for name in ["alice", "ALICE", "alice@example.org"] {
            assert_eq!(
                forge.accounts.sign_in(name, PASSWORD).await,
                Ok(alice.clone())
            );
        }
        for (name, password) in [
            ("alice", "wrong"),
            ("bob", PASSWORD),
            ("", ""),
            ("alice", ""),
        ] {
            let refused = forge.accounts.sign_in(name, password).await;
            assert_eq!(refused, Err(SignInError::Wrong), "{name} {password}");
        }
    }
}
