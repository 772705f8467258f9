//! Signing in with a directory's password.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use domain::{AccountId, User};
use frontend_core::AppState;
use frontend_core::auth::{AuthError, PasswordDirectory};
use quick_cache::sync::Cache;

use crate::error::SsoError;
use crate::limits::{BIND_LIFE, BINDS};
use crate::provider::Provider;
use crate::{accounts, reports};

/// The LDAP providers, tried in the order of their names.
pub(crate) struct Directories {
    providers: Vec<Arc<Provider>>,
    /// The account and expiry of each accepted name and password, by their keyed hash.
    accepted: Cache<[u8; 32], (AccountId, Duration)>,
    key: [u8; 32],
}

impl Directories {
    pub(crate) fn new(providers: &[Arc<Provider>], state: &AppState) -> Option<Self> {
        let providers = providers.iter().filter(|it| it.directory().is_some());
        let providers: Vec<_> = providers.cloned().collect();
        let mut key = [0; 32];
        state.runtime.random.fill(&mut key);
        (!providers.is_empty()).then(|| Self {
            providers,
            accepted: Cache::new(BINDS),
            key,
        })
    }

    async fn bind(&self, state: &AppState, name: &str, password: &str) -> Result<User, AuthError> {
        let mut failure = AuthError::Wrong;
        for provider in &self.providers {
            let Some(ldap) = provider.directory() else {
                continue;
            };
            match ldap.authenticate(&state.runtime, name, password).await {
                Ok(Some(identity)) => {
                    return Ok(accounts::resolve(state, provider, &identity).await?);
                }
                Ok(None) => {}
                Err(SsoError::Refused(reason)) => return Err(AuthError::Refused(reason)),
                Err(error) => {
                    tracing::warn!(provider = provider.name, %error, "cannot check a password");
                    reports::record_failure(state, provider, &error).await;
                    failure = AuthError::DirectoryUnavailable;
                }
            }
        }
        Err(failure)
    }
}

#[async_trait]
impl PasswordDirectory for Directories {
    async fn check(&self, state: &AppState, name: &str, password: &str) -> Result<User, AuthError> {
        let credentials = format!("{}:{name}{password}", name.len());
        let key = *blake3::keyed_hash(&self.key, credentials.as_bytes()).as_bytes();
        let now = state.runtime.clock.monotonic();
        if let Some((account, _)) = self.accepted.get(&key).filter(|(_, until)| now < *until) {
            return Ok(accounts::active_user(state, account).await?);
        }
        let user = self.bind(state, name, password).await?;
        self.accepted.insert(key, (user.id, now + BIND_LIFE));
        Ok(user)
    }
}

impl std::fmt::Debug for Directories {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(&self.providers).finish()
    }
}

impl From<SsoError> for AuthError {
    fn from(error: SsoError) -> Self {
        match error {
            SsoError::Db(error) => Self::Db(error),
            other => Self::Refused(other.to_string()),
        }
    }
}
