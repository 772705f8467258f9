//! Resetting a forgotten password with a link that was sent to a verified address.

use platform_db::{DbError, ReadPoint};

use crate::accounts::link::{Purpose, consume};
use crate::accounts::{AccountEdit, Accounts, EditAccountError, LinkSecret, User};
use crate::audit::Event;
use crate::organizations::Change;

impl Accounts {
    /// Creates a reset link if an active account has verified this address. An account without a
    /// password gets none, because a password would outlast its removal at the identity provider.
    #[boxed::future]
    pub async fn issue_password_reset(
        &self,
        email: &str,
    ) -> Result<Option<(User, LinkSecret)>, DbError> {
        let Some(user) = self.by_verified_email(email).await? else {
            return Ok(None);
        };
        if !self.has_password(user.id).await? {
            return Ok(None);
        }
        let secret = self
            .issue_link(Purpose::PasswordReset, user.id, email)
            .await?;
        Ok(Some((user, secret)))
    }

    /// Returns the active account of a reset link that is still valid.
    #[boxed::future]
    pub async fn by_password_reset(&self, secret: &LinkSecret) -> Result<Option<User>, DbError> {
        match self.find_link(Purpose::PasswordReset, secret).await? {
            Some((account, _)) => self.by_id(account, ReadPoint::Linearizable).await,
            None => Ok(None),
        }
    }

    /// Sets the password, and ends all sessions and reset links. It opens no session, so the user
    /// still has to pass every step of signing in.
    #[boxed::future]
    pub async fn reset_password(
        &self,
        secret: &LinkSecret,
        password: &str,
    ) -> Result<User, EditAccountError> {
        let user = self.by_password_reset(secret).await?;
        let user = user.ok_or(EditAccountError::InvalidLink)?;
        let edit = AccountEdit {
            password: Some(password),
            must_change_password: Some(false),
            ..AccountEdit::default()
        };
        let mut change = Change::new();
        change.require(consume(secret), EditAccountError::InvalidLink);
        let edited = self.plan_edit(&user, edit, &mut change).await?;
        let event = Event::new("password.reset", &user.name).by(&user);
        change.batch.push(event.owner(user.id).statement(&self.db));
        change.execute(&self.db, None).await.map(|()| edited)
    }
}
