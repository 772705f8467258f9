//! The accounts that a page of models names.

use std::collections::HashMap;

use domain::AccountId;
use github_core::models::SimpleUser;
use github_core::{Context, Result};

/// The models of some accounts.
#[derive(Debug)]
pub struct Users {
    found: HashMap<AccountId, SimpleUser>,
    ghost: SimpleUser,
}

impl Users {
    /// Loads accounts.
    #[boxed::future]
    pub async fn load(cx: &Context, ids: Vec<AccountId>) -> Result<Self> {
        let accounts = ci_runs::load_accounts(&cx.state.forge.db, ids).await?;
        let found = accounts
            .values()
            .map(|it| (it.id, SimpleUser::new(it, &cx.urls)));
        Ok(Self {
            found: found.collect(),
            ghost: SimpleUser::ghost(&cx.urls),
        })
    }

    /// Returns an account unless it was deleted.
    pub fn find(&self, id: AccountId) -> Option<SimpleUser> {
        self.found.get(&id).cloned()
    }

    /// Returns an account, or the ghost for one that is unknown or deleted.
    pub fn get(&self, id: Option<AccountId>) -> SimpleUser {
        id.and_then(|id| self.find(id))
            .unwrap_or_else(|| self.ghost.clone())
    }
}
