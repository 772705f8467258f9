//! Links commits and tags to accounts by email address, and verifies their signatures against the
//! SSH and GPG keys of those accounts and the site's signing key.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use domain::gpg_keys::GpgKey;
use domain::keys::KeyOwner;
use domain::secrets::PublicKey;
use domain::{AccountId, DbError, User, Viewer};
use frontend_core::AppState;
use frontend_core::api::user::User as UserModel;
use frontend_core::request::BaseUrl;

use crate::model::branch::BranchCommit;
use crate::model::commit::Commit;
use crate::model::verification::Verification;

/// Adds the accounts of authors and committers to commits.
#[boxed::future]
pub async fn attribute_commits(
    state: &AppState,
    viewer: &Viewer,
    base: &BaseUrl,
    commits: &mut [Commit],
) -> Result<(), DbError> {
    let people = commits
        .iter()
        .flat_map(|commit| [&commit.commit.author, &commit.commit.committer]);
    let emails = people.map(|person| person.email.as_str()).collect();
    let mut accounts = Accounts::load(state, viewer, emails).await?;
    for commit in commits {
        let content = &mut commit.commit;
        let model = |email| {
            accounts
                .get(email)
                .map(|user| UserModel::of(user, viewer, base))
        };
        commit.author = model(&content.author.email);
        commit.committer = model(&content.committer.email);
        if let Some(verification) = &mut content.verification {
            accounts
                .verify(verification, &content.committer.email)
                .await?;
        }
    }
    Ok(())
}

/// Adds the account names of authors and committers to the tips of branches.
#[boxed::future]
pub async fn attribute_tips(
    state: &AppState,
    viewer: &Viewer,
    tips: &mut [BranchCommit],
) -> Result<(), DbError> {
    let people = tips.iter().flat_map(|tip| [&tip.author, &tip.committer]);
    let emails = people.map(|person| person.email.as_str()).collect();
    let mut accounts = Accounts::load(state, viewer, emails).await?;
    for tip in tips {
        for person in [&mut tip.author, &mut tip.committer] {
            let name = accounts.get(&person.email).map(|user| user.name.clone());
            person.username = name.unwrap_or_default();
        }
        accounts
            .verify(&mut tip.verification, &tip.committer.email)
            .await?;
    }
    Ok(())
}

/// The accounts in one response, as far as the viewer may see them.
pub struct Accounts<'a> {
    state: &'a AppState,
    by_email: HashMap<String, User>,
    /// Whether an account has the key with a fingerprint.
    has_key: HashMap<(AccountId, String), bool>,
    gpg_keys: HashMap<AccountId, Vec<GpgKey>>,
    /// Loaded for the first OpenPGP signature.
    site_keys: Option<Vec<PublicKey>>,
}

impl<'a> Accounts<'a> {
    /// Loads the accounts with these email addresses, in one query.
    #[boxed::future]
    pub async fn load(
        state: &'a AppState,
        viewer: &Viewer,
        emails: Vec<&str>,
    ) -> Result<Self, DbError> {
        Ok(Self {
            state,
            by_email: state.forge.accounts.by_emails(viewer, emails).await?,
            has_key: HashMap::new(),
            gpg_keys: HashMap::new(),
            site_keys: None,
        })
    }

    /// Returns the account with an email address.
    pub fn get(&self, email: &str) -> Option<&User> {
        self.by_email.get(&email.to_lowercase())
    }

    /// Checks a signature against the keys of the site, and of the account with the signer's address.
    #[boxed::future]
    pub async fn verify(
        &mut self,
        verification: &mut Verification,
        email: &str,
    ) -> Result<(), DbError> {
        if verification.is_openpgp() {
            let forge = &self.state.forge;
            if self.site_keys.is_none() {
                self.site_keys = Some(forge.secrets.public_signing_keys().await?);
            }
            let keys = self.site_keys.as_deref().unwrap_or_default();
            verification.check_site_keys(keys, forge.db.now().seconds());
        }
        let user = self.by_email.get(&email.to_lowercase());
        if let Some(user) = user.filter(|_| verification.is_openpgp()) {
            let forge = &self.state.forge;
            let keys = match self.gpg_keys.entry(user.id) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => entry.insert(forge.gpg_keys.list(user.id).await?),
            };
            verification.check_openpgp(forge, user, email, keys);
            return Ok(());
        }
        let Some((user, fingerprint)) = user.zip(verification.fingerprint.clone()) else {
            return Ok(());
        };
        let key = (user.id, fingerprint);
        if !self.has_key.contains_key(&key) {
            let keys = &self.state.forge.keys;
            let found = keys.find(KeyOwner::Account(user.id), &key.1).await?;
            self.has_key.insert(key.clone(), found.is_some());
        }
        if self.has_key[&key] {
            verification.confirm(user, email);
        }
        Ok(())
    }
}
