use std::sync::Arc;

use async_trait::async_trait;
use domain::keys::Holder;
use domain::{DbError, Viewer};
use frontend_core::error::error_chain;
use frontend_ssh::{Call, Claim, Shell, Status, Unavailable};
use futures_util::FutureExt;
use runtime::BoxFuture;

use crate::GitState;
use crate::ssh::call::{Arrival, serve};

/// The login name that any user may use; the key identifies the account.
const LOGIN: &str = "git";

/// The maximum number of a certificate's principals that are looked up.
const MAX_PRINCIPALS: usize = 16;

/// Authenticates SSH clients and runs their commands.
#[derive(Debug)]
pub(super) struct ForgeShell {
    pub(super) state: Arc<GitState>,
}

/// An authenticated SSH client.
#[derive(Clone, Debug)]
pub(super) struct Caller {
    pub(super) viewer: Viewer,
    /// The name shown in greetings and logs.
    pub(super) name: String,
}

#[async_trait]
impl Shell for ForgeShell {
    type Caller = Caller;

    async fn holder(&self, login: &str, fingerprint: &str) -> Result<Option<Caller>, Unavailable> {
        let lookup = || self.state.forge.keys.holder(fingerprint).boxed();
        let Some(holder) = self.find(&lookup).await? else {
            return Ok(None);
        };
        Ok(match holder {
            Holder::Account { user, key } => {
                let matches_login = login == LOGIN || user.name.eq_ignore_ascii_case(login);
                matches_login.then(|| Caller {
                    name: user.name.clone(),
                    viewer: Viewer::with_key(*user, key.id),
                })
            }
            Holder::Repository(key) => (login == LOGIN).then(|| Caller {
                name: format!("deploy key {}", key.id),
                viewer: Viewer::DeployKey(key),
            }),
        })
    }

    async fn certified(&self, login: &str, claim: &Claim) -> Result<Option<Caller>, Unavailable> {
        let matches_login = |name: &&String| login == LOGIN || name.eq_ignore_ascii_case(login);
        for name in claim
            .principals
            .iter()
            .filter(matches_login)
            .take(MAX_PRINCIPALS)
        {
            let lookup = || self.state.forge.accounts.by_name(name).boxed();
            if let Some(user) = self.find(&lookup).await?
                && user.service_of.is_none()
            {
                return Ok(Some(Caller {
                    name: user.name.clone(),
                    viewer: Viewer::with_certificate(user, claim.until),
                }));
            }
        }
        Ok(None)
    }

    fn greeting(&self, caller: &Caller) -> String {
        format!(
            "Hi {}, you are signed in to DevFlow Code, but there is no shell access: use git.",
            caller.name
        )
    }

    async fn run(&self, call: Call<'_, Caller>) -> Status {
        serve(&self.state, call, Arrival::Direct).await
    }
}

type Lookup<'a, T> = dyn Fn() -> BoxFuture<'a, Result<Option<T>, DbError>> + Sync + 'a;

impl ForgeShell {
    /// Looks a credential up in a read scope. Offline, an unknown one is refused, so that the client offers its next.
    async fn find<'a, T: 'a>(&self, lookup: &Lookup<'a, T>) -> Result<Option<T>, Unavailable> {
        let found = self
            .state
            .reads
            .run(lookup, &|found| matches!(found, Ok(None)))
            .await;
        found.map_or(Ok(None), |(found, _)| found.map_err(unavailable))
    }
}

fn unavailable(error: DbError) -> Unavailable {
    tracing::warn!(error = %error_chain(&error), "cannot look up the owner of an SSH key");
    Unavailable
}
