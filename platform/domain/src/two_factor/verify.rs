use platform_db::{Guard, sql};
use platform_secrets::{DecryptError, TotpSeed};
use serde::Deserialize;
use storage_node_api::Timestamp;

use crate::User;
use crate::guarded::try_execute;
use crate::limits::{TWO_FACTOR_FAILURES, TWO_FACTOR_WINDOW};
use crate::two_factor::recovery::{RECOVERY_CODE_CHARS, normalize};
use crate::two_factor::{TwoFactor, TwoFactorError, seed_purpose};

/// The condition that an account may try a code. `$1` is the account, `$2` the limit of failures,
/// and `$3` the time until which failures no longer count.
const MAY_TRY: &str = "user_id = $1 AND (failures < $2 OR first_failure <= $3)";

#[derive(Deserialize)]
struct Row {
    seed: String,
    last_step: u64,
    failures: u32,
    first_failure: Timestamp,
}

impl TwoFactor {
    /// Consumes a code from the account's authenticator app, or one of its recovery codes. The
    /// latter cannot be guessed and are not throttled, so an attacker cannot lock the user out.
    #[boxed::future]
    pub async fn verify(&self, user: &User, code: &str) -> Result<(), TwoFactorError> {
        let code = normalize(code);
        if code.len() == RECOVERY_CODE_CHARS {
            let is_valid = self.use_recovery_code(user, &code).await?;
            return is_valid.then_some(()).ok_or(TwoFactorError::WrongCode);
        }
        let query = "SELECT seed, last_step, failures, first_failure FROM two_factor \
                     WHERE user_id = $1";
        let row: Option<Row> = self.db.fetch_optional(sql!(query, user.id)).await?;
        let row = row.ok_or(TwoFactorError::NotEnabled)?;
        let now = self.db.now();
        let expired = Timestamp(
            now.millis()
                .saturating_sub(TWO_FACTOR_WINDOW.as_secs() * 1000),
        );
        if row.failures >= TWO_FACTOR_FAILURES && row.first_failure > expired {
            return Err(TwoFactorError::Throttled);
        }
        let seed = self.secrets.decrypt(&seed_purpose(user.id), &row.seed);
        let seed = seed.and_then(|text| TotpSeed::from_base32(&text).ok_or(DecryptError::Damaged));
        // Both outcomes are guarded writes, so parallel guesses cannot exceed the limit.
        let (update, value, outcome) =
            match seed.map_err(TwoFactorError::Unreadable)?.check(&code, now) {
                Some(step) if step <= row.last_step => return Err(TwoFactorError::CodeUsed),
                Some(step) => (
                    format!("last_step = $4, failures = 0 WHERE last_step < $4 AND {MAY_TRY}"),
                    step,
                    Ok(()),
                ),
                None => (
                    format!(
                        "failures = CASE WHEN first_failure <= $3 THEN 1 ELSE failures + 1 END, \
                     first_failure = CASE WHEN first_failure <= $3 THEN $4 ELSE first_failure END \
                     WHERE {MAY_TRY}"
                    ),
                    now.millis(),
                    Err(TwoFactorError::WrongCode),
                ),
            };
        let update = format!("UPDATE two_factor SET {update}");
        let update = sql!(update, user.id, TWO_FACTOR_FAILURES, expired, value);
        match try_execute(&self.db, update.guarded(Guard::Rows(1))).await? {
            true => outcome,
            false => Err(TwoFactorError::Throttled),
        }
    }
}
