//! Which commits the site signs.
//!
//! Its signature states that it made the commit for the committer, whom it authenticated. A commit
//! that names anyone else stays unsigned, unless the caller has checked its author.

use std::sync::Arc;

use domain::accounts::NO_REPLY_SUFFIX;
use domain::secrets::SigningKey;
use domain::{DbError, Forge, User};
use git_pack::{Commit, CommitSigner, Signature};

/// Signs the commits of one user with the site's key. The same commit gets the same signature.
#[derive(Debug)]
pub struct SiteSigner {
    key: Arc<SigningKey>,
    names: Vec<String>,
    emails: Vec<String>,
    /// The time of the signatures, in Unix seconds.
    time: u64,
    accepts_any_author: bool,
}

impl SiteSigner {
    /// Whether a message is one that the site writes itself, for a merge or a repository's first commit. With the
    /// site's signature, such a commit need not match the patterns that rules require.
    pub fn is_generated(message: &[u8], parents: usize) -> bool {
        match parents {
            0 => message.trim_ascii_end() == b"Initial commit",
            1 => false,
            _ => message.starts_with(b"Merge "),
        }
    }

    /// Returns a signer for commits under the user's own names and addresses; `None` without a key.
    pub(crate) async fn for_user(
        forge: &Forge,
        user: &User,
    ) -> Result<Option<Arc<dyn CommitSigner>>, DbError> {
        let Some(key) = forge.secrets.signing_key().await? else {
            return Ok(None);
        };
        let addresses = forge.accounts.emails(user.id).await?.into_iter();
        let verified = addresses.filter(|it| it.is_verified).map(|it| it.email);
        Ok(Some(Arc::new(Self {
            key,
            names: vec![user.name.clone(), user.full_name.trim().to_owned()],
            emails: verified
                .chain([format!("{}{NO_REPLY_SUFFIX}", user.name)])
                .collect(),
            time: forge.db.now().seconds(),
            accepts_any_author: false,
        })))
    }

    /// Returns a signer for a committer that the server derived from an account; `None` without a key.
    /// With `accepts_any_author`, the caller has checked the authors that the commits keep.
    #[boxed::future]
    pub async fn for_committer(
        forge: &Forge,
        committer: &Signature,
        accepts_any_author: bool,
    ) -> Result<Option<Arc<dyn CommitSigner>>, DbError> {
        let Some(key) = forge.secrets.signing_key().await? else {
            return Ok(None);
        };
        let signer: Arc<dyn CommitSigner> = Arc::new(Self {
            key,
            names: vec![String::from_utf8_lossy(&committer.name).into_owned()],
            emails: vec![String::from_utf8_lossy(&committer.email).into_owned()],
            time: u64::try_from(committer.time).unwrap_or(0),
            accepts_any_author,
        });
        Ok(Some(signer))
    }

    fn is_user(&self, person: &Signature) -> bool {
        let has = |known: &[String], text: &[u8]| {
            known
                .iter()
                .any(|it| it.as_bytes().eq_ignore_ascii_case(text))
        };
        has(&self.names, &person.name) && has(&self.emails, &person.email)
    }
}

impl CommitSigner for SiteSigner {
    fn sign(&self, commit: &Commit, payload: &[u8]) -> Option<String> {
        let is_author_accepted = self.accepts_any_author || self.is_user(&commit.author);
        if !is_author_accepted || !self.is_user(&commit.committer) {
            return None;
        }
        let signature = self.key.sign(payload, self.time);
        signature
            .inspect_err(|error| tracing::error!(%error, "cannot sign a commit"))
            .ok()
    }
}
