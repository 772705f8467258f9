//! Warning an organisation's owners before a token of a service account expires.

use platform_db::{Batch, DbError, Guard, sql};
use platform_jobs::{Job, Progress};
use serde::{Deserialize, Serialize};
use storage_node_api::Timestamp;

use crate::guarded::try_execute;
use crate::limits::{SERVICE_ACCOUNT_BATCH, SERVICE_TOKEN_WARNING, WARNED_OWNERS};
use crate::{AccountId, TokenId, Tokens};

/// The token `$1` with each owner `u` who has a verified address.
const RECIPIENTS: &str = "FROM tokens t JOIN users s ON s.id = t.user_id \
     JOIN users o ON o.id = s.service_of JOIN organization_members m ON m.organization_id = o.id \
     JOIN users u ON u.id = m.account_id \
     WHERE t.id = $1 AND m.role = 'owner' AND u.is_active = 1 AND u.email_key LIKE '%@%'";

/// A job that mails one owner about one token.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct ExpiryWarning {
    token: i64,
    owner: AccountId,
}

impl Job for ExpiryWarning {
    const NAME: &'static str = "service_account.expiry_mail";
    const IS_OUTBOUND: bool = true;
}

/// The content of an [`ExpiryWarning`].
#[derive(Clone, Debug, Deserialize)]
pub struct ExpiringToken {
    /// The owner's address.
    pub email: String,
    /// The name of the organisation.
    pub organization: String,
    /// The name of the service account.
    pub account: String,
    /// The name of the token.
    pub name: String,
    /// When the token expires.
    pub expires: Timestamp,
}

impl Tokens {
    /// Returns the expression for when the token `t` expires under the site's policy.
    fn expiry_sql(&self) -> String {
        match u64::from(self.policies.site.get().max_token_days) * 86_400_000 {
            0 => "t.expires".to_owned(),
            life => format!(
                "(CASE WHEN t.expires < t.created + {life} THEN t.expires ELSE t.created + {life} END)"
            ),
        }
    }

    /// Enqueues the warnings that are due, once per token. A short-lived token is due after half its life.
    #[boxed::future]
    pub async fn enqueue_expiry_warnings(&self) -> Result<Progress, DbError> {
        let (now, expires) = (self.db.now(), self.expiry_sql());
        let due = sql!(
            format!(
                "SELECT t.id FROM tokens t JOIN users s ON s.id = t.user_id \
             WHERE t.kind = 'access' AND {expires} > $1 AND {expires} <= $2 \
             AND (t.created + {expires}) / 2 <= $1 AND t.is_expiry_announced = 0 \
             AND s.name_key NOT LIKE '%[bot]' AND s.service_of IS NOT NULL AND s.is_active = 1 ORDER BY {expires} LIMIT $3"
            ),
            now,
            now.plus(SERVICE_TOKEN_WARNING),
            SERVICE_ACCOUNT_BATCH
        );
        let due: Vec<TokenId> = self.db.fetch_all(due).await?;
        for &TokenId(token) in &due {
            let mark = "UPDATE tokens SET is_expiry_announced = 1 WHERE id = $1 AND is_expiry_announced = 0";
            let mut batch = Batch::new();
            batch.push(sql!(mark, token).guarded(Guard::Rows(1)));
            let owners = sql!(
                format!("SELECT u.id {RECIPIENTS} ORDER BY u.id LIMIT $2"),
                token,
                WARNED_OWNERS
            );
            for owner in self.db.fetch_all::<AccountId>(owners).await? {
                ExpiryWarning { token, owner }.enqueue(&self.db, &mut batch)?;
            }
            try_execute(&self.db, batch).await?;
        }
        Ok(Progress::more_if(
            due.len() == SERVICE_ACCOUNT_BATCH as usize,
        ))
    }

    /// Reads the content of a warning, unless the token is gone or the recipient is no owner any more.
    #[boxed::future]
    pub async fn expiring(&self, warning: ExpiryWarning) -> Result<Option<ExpiringToken>, DbError> {
        let expires = self.expiry_sql();
        let query = format!(
            "SELECT u.email, o.name AS organization, s.name AS account, t.name, {expires} AS expires \
             {RECIPIENTS} AND u.id = $2"
        );
        self.db
            .fetch_optional(sql!(query, warning.token, warning.owner))
            .await
    }
}
