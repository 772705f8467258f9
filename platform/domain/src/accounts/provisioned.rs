//! Changes that an identity provider makes to accounts.

use std::sync::PoisonError;

use platform_db::{Batch, DbError, sql};

use crate::AccountId;
use crate::accounts::emails::verified_by_other;
use crate::accounts::{AccountEdit, Accounts, EditAccountError, USER_COLUMNS, User, read_user};
use crate::audit::Event;
use crate::organizations::Change;

/// Deploy keys belong to their repositories, and GPG keys only verify signatures, so both stay.
const REVOCATIONS: [&str; 4] = [
    "DELETE FROM tokens WHERE user_id = $1",
    "DELETE FROM keys WHERE user_id = $1 AND repository_id IS NULL",
    "DELETE FROM account_links WHERE user_id = $1",
    "UPDATE users SET password = '', must_change_password = 0 WHERE id = $1",
];

impl Accounts {
    /// Registers statements that delete a module's credentials of the account `$1`.
    pub fn add_credential_revocations(&self, statements: &[&'static str]) {
        let all = self.revocations.write();
        all.unwrap_or_else(PoisonError::into_inner)
            .extend_from_slice(statements);
    }

    /// Adds statements that delete everything with which an account can sign in.
    pub fn revoke_credentials(&self, user: &User, batch: &mut Batch) {
        let modules = self
            .revocations
            .read()
            .unwrap_or_else(PoisonError::into_inner);
        batch.extend(
            modules
                .iter()
                .chain(&REVOCATIONS)
                .map(|text| sql!(*text, user.id)),
        );
        let event = Event::new("user.revoke_credentials", &user.name).owner(user.id);
        batch.push(event.statement(&self.db));
    }

    /// Changes an account in one transaction with `batch`, whose statements come first.
    #[boxed::future]
    pub async fn edit_with(
        &self,
        user: &User,
        edit: AccountEdit<'_>,
        batch: Batch,
    ) -> Result<User, EditAccountError> {
        let mut change = Change::new();
        change.batch = batch;
        let edited = self.plan_edit(user, edit, &mut change).await?;
        change.execute(&self.db, None).await.map(|()| edited)
    }

    /// Returns a person's account, whether it is active or disabled.
    #[boxed::future]
    pub async fn person(&self, id: AccountId) -> Result<Option<User>, DbError> {
        let query = format!(
            "SELECT {USER_COLUMNS} FROM users u WHERE u.id = $1 AND u.is_deleted = 0 \
             AND u.is_organization = 0 AND u.service_of IS NULL"
        );
        let mut rows = self.db.query(&query, [id.into()]).await?;
        rows.first_mut().map(read_user).transpose()
    }

    /// Returns the account, active or disabled, that has verified a valid address.
    #[boxed::future]
    pub async fn email_holder(&self, email: &str) -> Result<Option<AccountId>, DbError> {
        let holders: Vec<AccountId> = self
            .db
            .fetch_all(verified_by_other(AccountId(0), email))
            .await?;
        Ok(holders.first().copied())
    }
}
