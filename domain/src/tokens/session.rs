use platform_db::{DbError, time};
use storage_node_api::metadata::{ExecuteError, Guard, Statement};

use crate::accounts::SignInError;
use crate::limits::SESSION_LIFE;
use crate::tokens::service::insert;
use crate::tokens::token::SESSION;
use crate::tokens::{Scopes, Token, TokenSecret, Tokens};
use crate::{TokenId, User};

impl Tokens {
    /// Opens a session for someone who has just signed in; the secret goes into
    /// the browser's cookie. It lives for [`SESSION_LIFE`]. If the account was
    /// changed since, the password may be another by now, and is wrong.
    pub async fn open_session(&self, user: &User) -> Result<TokenSecret, SignInError> {
        let secret = TokenSecret::random(&*self.db.runtime().random);
        let id = TokenId::random(&*self.db.runtime().random);
        let now = self.db.now();
        let session = Token {
            id,
            account: user.id,
            name: id.to_string(),
            last_eight: secret.last_eight().to_owned(),
            scopes: Scopes::all(),
            created: now,
            expires: Some(now.plus(SESSION_LIFE)),
            last_used: None,
        };
        let is_as_read = Statement::new(
            "SELECT id FROM users WHERE id = $1 AND updated = $2 AND is_active = 1",
            [user.id.into(), time(user.updated)],
        );
        let statements = vec![
            is_as_read.guarded(Guard::Rows(1)),
            insert(&session, SESSION, &secret),
        ];
        match self.db.execute_raw(statements).await {
            Ok(_) => Ok(secret),
            Err(ExecuteError::Guard { .. }) => Err(SignInError::Wrong),
            Err(error) => Err(DbError::from(error).into()),
        }
    }

    /// Ends a session. No effect if it has ended.
    pub async fn close_session(&self, secret: &TokenSecret) -> Result<(), DbError> {
        let sql = "DELETE FROM tokens WHERE hash = $1 AND kind = 'session'";
        self.db
            .execute_raw(vec![Statement::new(sql, [secret.hash().into()])])
            .await?;
        Ok(())
    }
}
