use platform_db::{DbError, Guard, sql};

use crate::audit::Event;
use crate::guarded::try_execute;
use crate::tokens::Tokens;
use crate::{AccountId, Failure, TokenId};

/// Why a token was not revoked.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RevokeTokenError {
    /// The account has none of that name or id.
    #[error("there is no access token \"{0}\"")]
    NotFound(String),
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl RevokeTokenError {
    /// What kind of failure this is.
    pub fn failure(&self) -> Failure {
        match self {
            Self::NotFound(_) => Failure::NotFound,
            Self::Db(error) => error.failure(),
        }
    }
}

impl Tokens {
    /// Revokes the account's access token of that id or name; effective at once
    /// everywhere. A name that is a number is taken as the id first.
    #[boxed::future]
    pub async fn revoke(&self, account: AccountId, token: &str) -> Result<(), RevokeTokenError> {
        let not_found = || RevokeTokenError::NotFound(token.to_owned());
        if token.chars().any(char::is_control) {
            return Err(not_found());
        }
        let find = sql!(
            "SELECT id, name FROM tokens \
             WHERE user_id = $1 AND kind = 'access' AND (id = $2 OR name = $3) \
             ORDER BY CASE WHEN id = $2 THEN 0 ELSE 1 END LIMIT 1",
            account,
            token.parse::<i64>().unwrap_or_default(),
            token,
        );
        let found: Option<(TokenId, String)> = self.db.fetch_optional(find).await?;
        let (id, name) = found.ok_or_else(not_found)?;
        let event = Event::new("token.revoke", name).owner(account);
        let batch = vec![
            sql!("DELETE FROM tokens WHERE id = $1", id).guarded(Guard::Rows(1)),
            event.statement(&self.db),
        ];
        let was_found = try_execute(&self.db, batch).await?;
        was_found.then_some(()).ok_or_else(not_found)
    }
}
