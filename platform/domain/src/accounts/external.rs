//! Accounts without a password, whose users sign in through an identity provider.

use platform_db::{DbError, Statement, sql};
use storage_node_api::Timestamp;

use crate::AccountId;
use crate::accounts::claim::is_privileged;
use crate::accounts::{Accounts, CreateUserError, NewUser, User, UserNameError};
use crate::audit::Event;

impl Accounts {
    /// Creates an account without a password, in one batch with the statements that `link` returns
    /// for it. `new.password` is not used.
    pub async fn create_external(
        &self,
        new: NewUser<'_>,
        link: impl FnOnce(&User) -> Vec<Statement> + Send,
    ) -> Result<User, CreateUserError> {
        // The provider's user chose the name, so this check applies to every caller.
        if is_privileged(new.name) {
            return Err(UserNameError::Privileged.into());
        }
        let (user, mut change) = self.plan_create_with(&new, None).await?;
        change.batch.extend(link(&user));
        self.commit_create(user, change).await
    }

    /// Returns whether an account has a password.
    #[boxed::future]
    pub async fn has_password(&self, account: AccountId) -> Result<bool, DbError> {
        let query = "SELECT id FROM users WHERE id = $1 AND password <> ''";
        Ok(!self.db.query(query, [account.into()]).await?.is_empty())
    }

    /// Removes a password that an administrator chose and that its user has yet to change.
    #[boxed::future]
    pub async fn remove_temporary_password(&self, user: &User) -> Result<(), DbError> {
        let updated = self.db.now().max(Timestamp(user.updated.millis() + 1));
        let remove = sql!(
            "UPDATE users SET password = '', must_change_password = 0, updated = $2 \
             WHERE id = $1 AND must_change_password = 1",
            user.id,
            updated,
        );
        let sessions = "DELETE FROM tokens WHERE user_id = $1 AND kind = 'session'";
        let event = Event::new("password.remove", &user.name).owner(user.id);
        let batch = vec![remove, sql!(sessions, user.id), event.statement(&self.db)];
        self.db.execute_raw(batch).await?;
        Ok(())
    }
}
