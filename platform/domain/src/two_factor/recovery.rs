//! Recovery codes. Each has 80 random bits, so a fast hash protects it.

use platform_db::{Batch, DbError, Guard, sql};
use sha2::{Digest, Sha256};

use crate::guarded::try_execute;
use crate::limits::RECOVERY_CODES;
use crate::two_factor::service::event;
use crate::two_factor::{TwoFactor, TwoFactorError};
use crate::{AccountId, User};

/// Crockford's Base32, which has no letters that look like digits.
const ALPHABET: &[u8; 32] = b"0123456789abcdefghjkmnpqrstvwxyz";

/// The length of a recovery code without its dashes.
pub(super) const RECOVERY_CODE_CHARS: usize = 16;

impl TwoFactor {
    /// Replaces all recovery codes and returns the new ones, which cannot be read again.
    #[boxed::future]
    pub async fn regenerate_recovery_codes(
        &self,
        user: &User,
    ) -> Result<Vec<String>, TwoFactorError> {
        let is_enabled = sql!("SELECT user_id FROM two_factor WHERE user_id = $1", user.id);
        let mut batch = Batch::from(is_enabled.guarded(Guard::Rows(1)));
        let codes = self.replace_recovery_codes(user.id, &mut batch);
        batch.push(event("recovery_code.regenerate", user).statement(&self.db));
        let is_done = try_execute(&self.db, batch).await?;
        is_done.then_some(codes).ok_or(TwoFactorError::NotEnabled)
    }

    pub(super) fn replace_recovery_codes(
        &self,
        account: AccountId,
        batch: &mut Batch,
    ) -> Vec<String> {
        batch.push(sql!(
            "DELETE FROM recovery_codes WHERE user_id = $1",
            account
        ));
        let generate = |_| {
            let mut bytes = [0; RECOVERY_CODE_CHARS];
            self.db.runtime().random.fill(&mut bytes);
            let digit = |byte: &u8| char::from(ALPHABET[usize::from(byte % 32)]);
            let groups = bytes
                .chunks(4)
                .map(|group| group.iter().map(digit).collect());
            let code = groups.collect::<Vec<String>>().join("-");
            let insert = "INSERT INTO recovery_codes (user_id, hash) VALUES ($1, $2)";
            batch.push(sql!(insert, account, hash(account, &normalize(&code))));
            code
        };
        (0..RECOVERY_CODES).map(generate).collect()
    }

    /// Consumes a normalised recovery code. Returns whether the account had it.
    pub(super) async fn use_recovery_code(&self, user: &User, code: &str) -> Result<bool, DbError> {
        let (row, hash) = (
            "recovery_codes WHERE user_id = $1 AND hash = $2",
            hash(user.id, code),
        );
        // Read first, so that guesses cause no writes.
        let find = sql!(format!("SELECT user_id FROM {row}"), user.id, hash);
        if self.db.fetch_optional::<AccountId>(find).await?.is_none() {
            return Ok(false);
        }
        let batch = vec![
            sql!(format!("DELETE FROM {row}"), user.id, hash).guarded(Guard::Rows(1)),
            event("recovery_code.use", user)
                .by(user)
                .statement(&self.db),
        ];
        try_execute(&self.db, batch).await
    }
}

/// Removes separators from a typed code, and maps look-alike letters to digits.
pub(super) fn normalize(code: &str) -> String {
    let characters = code.chars().filter(|c| c.is_alphanumeric());
    let map = |c: char| match c.to_ascii_lowercase() {
        'o' => '0',
        'i' | 'l' => '1',
        other => other,
    };
    characters.map(map).collect()
}

fn hash(account: AccountId, code: &str) -> String {
    hex::encode(Sha256::digest(format!("{account} {code}")))
}
