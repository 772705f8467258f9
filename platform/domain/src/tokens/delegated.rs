//! The access tokens that OAuth applications hold for a user.
//!
//! They are not among the user's own tokens. The module that issues them also revokes them.

use platform_db::{SqlBuilder, Statement, sql};
use storage_node_api::Timestamp;

use crate::tokens::service::insert;
use crate::tokens::{Scopes, Token, TokenSecret, Tokens};
use crate::{AccountId, TokenId};

/// The `kind` of an application's token.
pub(super) const DELEGATED: &str = "oauth";

/// The start of its stored scopes.
pub(super) const DELEGATED_PREFIX: &str = "oauth:";

impl Tokens {
    /// Returns the secret of an application's token, and the statement that stores it. Without
    /// scopes, the token only identifies the account.
    pub fn create_delegated(
        &self,
        id: TokenId,
        account: AccountId,
        scopes: Option<Scopes>,
        expires: Timestamp,
    ) -> (TokenSecret, Statement) {
        let secret = TokenSecret::random(&*self.db.runtime().random);
        let token = Token {
            id,
            account,
            name: id.to_string(),
            last_eight: secret.last_eight().to_owned(),
            scopes: Scopes::delegated(scopes),
            created: self.db.now(),
            expires: Some(expires),
            last_used: None,
        };
        let statement = insert(&token, DELEGATED, &secret);
        (secret, statement)
    }

    /// Returns the statement that revokes the application tokens whose ids a query selects.
    pub fn revoke_delegated(ids: Statement) -> Statement {
        let delete = sql!("DELETE FROM tokens WHERE kind = 'oauth' AND id IN");
        SqlBuilder::new(delete).push_subquery(ids).build()
    }
}
