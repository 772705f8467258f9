//! Adding a key, and proving that one holds it.

use platform_db::{DbError, Guard, Statement, sql};
use platform_openpgp::{ImportError, PublicKey, Signature, import};
use runtime::run_blocking;
use sha2::{Digest, Sha256};

use crate::audit::Event;
use crate::gpg_keys::{GpgKey, GpgKeys};
use crate::limits::{GPG_KEYS_PER_ACCOUNT, GPG_TOKEN_PERIOD};
use crate::{Failure, KeyId, User, Viewer};

/// A key that a user submits.
#[derive(Clone, Copy, Debug)]
pub struct NewGpgKey<'a> {
    /// The public key in ASCII armor.
    pub armored: &'a str,
    /// A signature of the account's [token](GpgKeys::token); may be empty.
    pub signature: &'a str,
}

/// An error from adding or verifying a key.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GpgKeyError {
    /// The text is not an acceptable key.
    #[error(transparent)]
    Import(#[from] ImportError),
    /// The account has exactly this key.
    #[error("you have already added this key")]
    Exists,
    /// The account has no such key.
    #[error("you have no GPG key with this id")]
    NotFound,
    /// The key needs a signature of this token.
    #[error(
        "the key lists none of your verified email addresses: to add it anyway, sign the token {0}"
    )]
    NoVerifiedEmail(String),
    /// The signature is not one of this token by the key.
    #[error("the signature is not valid for this key and the token {0}")]
    WrongSignature(String),
    /// The account has reached its limit.
    #[error("an account has at most {GPG_KEYS_PER_ACCOUNT} GPG keys; delete some first")]
    TooMany,
    /// The database could not be read or written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl GpgKeyError {
    /// Classifies the error as Gitea does.
    pub fn failure(&self) -> Failure {
        match self {
            Self::NotFound | Self::NoVerifiedEmail(_) => Failure::NotFound,
            Self::Db(error) => error.failure(),
            _ => Failure::Invalid,
        }
    }
}

impl GpgKeys {
    /// Adds a key, or replaces the account's copy by one with other subkeys, expiry or revocations.
    #[boxed::future]
    pub async fn add(&self, user: &User, new: NewGpgKey<'_>) -> Result<GpgKey, GpgKeyError> {
        let (tasks, text) = (&*self.db.runtime().tasks, new.armored.to_owned());
        let public = run_blocking(tasks, "import a GPG key", move || import(&text)).await;
        let public = public.unwrap_or(Err(ImportError::Malformed))?;
        let has_proof = !new.signature.trim().is_empty();
        if has_proof {
            self.check_proof(user, &public, new.signature)?;
        }
        let keys = self.list(user.id).await?;
        let fingerprint = &public.primary().fingerprint;
        let is_same = |key: &&GpgKey| key.public.primary().fingerprint == *fingerprint;
        if let Some(old) = keys.iter().find(is_same) {
            let key = GpgKey {
                public,
                is_verified: old.is_verified || has_proof,
                ..old.clone()
            };
            return match key == *old {
                true => Err(GpgKeyError::Exists),
                false => self.update("gpg_key.update", user, key).await,
            };
        }
        if keys.len() >= GPG_KEYS_PER_ACCOUNT {
            return Err(GpgKeyError::TooMany);
        }
        if !has_proof && self.verified_emails(user, &public).await?.is_empty() {
            return Err(GpgKeyError::NoVerifiedEmail(self.token(user)));
        }
        let key = GpgKey {
            id: KeyId(self.db.new_id()),
            public,
            is_verified: has_proof,
            created: self.db.now(),
        };
        let insert = sql!(
            "INSERT INTO gpg_keys (id, user_id, fingerprint, content, is_verified, created) \
             VALUES ($1, $2, $3, $4, $5, $6)",
            key.id,
            user.id,
            key.public.primary().fingerprint,
            key.public.armored(),
            key.is_verified,
            key.created,
        );
        self.commit(insert, "gpg_key.create", user, key).await
    }

    /// Marks a key as verified, given its key id or fingerprint and a signature of the token.
    #[boxed::future]
    pub async fn verify(
        &self,
        user: &User,
        key_id: &str,
        signature: &str,
    ) -> Result<GpgKey, GpgKeyError> {
        let mut key = self.find(user.id, key_id).await?;
        self.check_proof(user, &key.public, signature)?;
        key.is_verified = true;
        self.update("gpg_key.verify", user, key).await
    }

    /// Returns the text that a user signs to prove that they hold a key.
    pub fn token(&self, user: &User) -> String {
        self.earlier_token(user, 0)
    }

    /// Returns those of a key's addresses that the user has verified.
    #[boxed::future]
    pub async fn verified_emails(
        &self,
        user: &User,
        key: &PublicKey,
    ) -> Result<Vec<String>, DbError> {
        let viewer = Viewer::with_password(user.clone());
        let emails = key.emails().iter().map(String::as_str).collect::<Vec<_>>();
        let owners = self.accounts.by_emails(&viewer, emails).await?;
        let own = owners.into_iter().filter(|(_, owner)| owner.id == user.id);
        Ok(own.map(|(email, _)| email).collect())
    }

    fn earlier_token(&self, user: &User, periods: u64) -> String {
        let period = (self.db.now().seconds() / GPG_TOKEN_PERIOD.as_secs()).saturating_sub(periods);
        let text = format!("GPG key of {} {} {period}", user.id, user.created.millis());
        hex::encode(Sha256::digest(text))
    }

    /// Accepts a signature of the current or the previous token, as any shell's `echo` prints it.
    fn check_proof(&self, user: &User, key: &PublicKey, armored: &str) -> Result<(), GpgKeyError> {
        let now = self.db.now().seconds();
        let is_proof = |signature: Signature| {
            let tokens = [0, 1].map(|periods| self.earlier_token(user, periods));
            let lines =
                |token: &String| ["", "\n", "\r\n", " \r\n"].map(|end| format!("{token}{end}"));
            let mut texts = tokens.iter().flat_map(lines);
            texts.any(|text| signature.verify(key, text.as_bytes(), now).is_ok())
        };
        match Signature::parse(armored.as_bytes()).is_some_and(is_proof) {
            true => Ok(()),
            false => Err(GpgKeyError::WrongSignature(self.token(user))),
        }
    }

    async fn update(
        &self,
        action: &'static str,
        user: &User,
        key: GpgKey,
    ) -> Result<GpgKey, GpgKeyError> {
        let update = "UPDATE gpg_keys SET content = $1, is_verified = $2 WHERE id = $3";
        let update = sql!(update, key.public.armored(), key.is_verified, key.id);
        self.commit(update.guarded(Guard::Rows(1)), action, user, key)
            .await
    }

    async fn commit(
        &self,
        change: Statement,
        action: &'static str,
        user: &User,
        key: GpgKey,
    ) -> Result<GpgKey, GpgKeyError> {
        let event = Event::new(action, &key.public.primary().fingerprint).owner(user.id);
        match self
            .db
            .execute(vec![change, event.statement(&self.db)])
            .await
        {
            Ok(_) => Ok(key),
            Err(error) if error.failed_guard().is_some() => Err(GpgKeyError::NotFound),
            Err(error) if error.failed_constraint().is_some() => Err(GpgKeyError::Exists),
            Err(error) => Err(error.into()),
        }
    }
}
