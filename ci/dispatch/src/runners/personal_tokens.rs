//! Registration tokens that only one user has seen, so that their runners depend on that user.
//!
//! They are derived from the frontends' signing secret, and only their hashes are stored.

use std::time::Duration;

use ci_engine::Result;
use domain::AccountId;
use frontend_core::signed_token::{Purpose, SigningKey};
use platform_db::{Batch, sql};
use runtime::Timestamp;

use super::tokens::{hash, reset_meanwhile};
use super::{Checked, RunnerScope, Runners};

const PURPOSE: Purpose = Purpose::Module("DevFlow Code 2026-12-30 personal registration tokens");
const TEMPORARY_LIFE: Duration = Duration::from_secs(60 * 60);

impl Runners {
    /// Returns a token with which a user registers runners in the default group for an hour, and its end.
    #[boxed::future]
    pub async fn temporary_token(
        &self,
        scope: RunnerScope,
        user: AccountId,
    ) -> Result<(String, Timestamp)> {
        // The requests of one minute get the same token, which bounds the rows.
        let expires =
            Timestamp(self.db.now().millis().next_multiple_of(60_000)).plus(TEMPORARY_LIFE);
        let main = self.main_token(scope, None).await?;
        let token = self
            .personal_token(scope, main, user, Some(expires))
            .await?;
        Ok((token, expires))
    }

    pub(super) async fn personal_token(
        &self,
        scope: RunnerScope,
        main: i64,
        user: AccountId,
        expires: Option<Timestamp>,
    ) -> Result<String> {
        let key = SigningKey::of(&self.state, PURPOSE).await?;
        let signed = key.sign(&(main, user), expires.unwrap_or(Timestamp(0)));
        let token = format!("dfr_{:.40}", hash(&signed));
        let outdated = "DELETE FROM ci_runner_personal_tokens WHERE holder_id = $1 AND (expires <= $2 OR token_hash = $3)";
        let mut checked = Checked::new(Batch::from(sql!(
            outdated,
            scope.holder(),
            self.db.now(),
            hash(&token)
        )));
        let insert = "INSERT INTO ci_runner_personal_tokens \
            (token_hash, holder_id, group_id, parent_hash, account_id, expires) \
            SELECT $2, holder_id, group_id, token_hash, $3, CAST($4 AS BIGINT) FROM ci_runner_tokens WHERE id = $1";
        checked.require(
            sql!(insert, main, hash(&token), user, expires),
            reset_meanwhile(),
        );
        checked.execute(&self.db).await?;
        Ok(token)
    }
}
