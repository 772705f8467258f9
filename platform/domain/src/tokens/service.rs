use std::sync::Arc;

use platform_db::{Db, DbError, sql, time};
use platform_jobs::Progress;
use storage_node_api::metadata::{Statement, Value};

use crate::TokenId;
use crate::last_used::LastUsed;
use crate::limits::DELETE_BATCH;
use crate::policy::Policies;
use crate::tokens::{Token, TokenSecret};

/// The tokens. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Tokens {
    pub(crate) db: Db,
    pub(crate) last_used: Arc<LastUsed<TokenId>>,
    pub(super) policies: Policies,
}

impl Tokens {
    pub(crate) fn new(db: Db, policies: Policies) -> Self {
        Self {
            db,
            policies,
            last_used: Arc::new(LastUsed::for_tokens()),
        }
    }

    /// Writes the last-used times that have gathered. Call it every minute or
    /// so and at the end; a crash in between forgets them.
    #[boxed::future]
    pub async fn flush_last_used(&self) -> Result<(), DbError> {
        self.last_used.flush(&self.db).await
    }

    /// Deletes up to [`DELETE_BATCH`] expired sessions and tokens of jobs and applications.
    #[boxed::future]
    pub async fn sweep_sessions(&self) -> Result<Progress, DbError> {
        let delete = sql!(
            "DELETE FROM tokens WHERE id IN \
             (SELECT id FROM tokens WHERE kind IN ('session', 'job', 'oauth') AND expires < $1 \
             ORDER BY expires LIMIT $2)",
            self.db.now(),
            DELETE_BATCH
        );
        let deleted = self.db.execute(delete).await?.changed(0);
        Ok(Progress::more_if(deleted == DELETE_BATCH))
    }
}

/// The statement that keeps a token.
pub(crate) fn insert(token: &Token, kind: &str, secret: &TokenSecret) -> Statement {
    Statement::new(
        "INSERT INTO tokens (id, user_id, kind, name, hash, last_eight, scopes, created, expires) \
         VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)",
        [
            token.id.into(),
            token.account.into(),
            kind.into(),
            token.name.clone().into(),
            secret.hash().into(),
            token.last_eight.clone().into(),
            token.scopes.to_text().into(),
            time(token.created),
            token.expires.map_or(Value::Null, time),
        ],
    )
}
