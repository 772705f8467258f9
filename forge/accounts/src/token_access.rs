//! A token's repositories and issuer by name, as pages and REST routes take and show them.

use std::collections::{BTreeMap, BTreeSet};

use domain::automations::Automation;
use domain::tokens::{MAX_REPOSITORIES, ScopeError, Token};
use domain::{DbError, RepositoryKey, Scopes, User, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;

/// Limits the scopes of a new token of `holder` to repositories, which the viewer must see. A service
/// account's must belong to its organisation.
#[boxed::future]
pub(crate) async fn limit(
    state: &AppState,
    viewer: &Viewer,
    holder: &User,
    scopes: Scopes,
    names: &[String],
) -> Result<Scopes, ApiError> {
    let invalid = |error: ScopeError| ApiError::invalid(error.to_string());
    if names.len() > MAX_REPOSITORIES {
        return Err(invalid(ScopeError::RepositoryCount));
    }
    let mut keys = BTreeSet::new();
    for full_name in names {
        let full_name = full_name.trim_start_matches('\u{feff}').trim();
        let (owner, name) = full_name
            .split_once('/')
            .unwrap_or((&holder.name, full_name));
        let found = state
            .forge
            .repositories
            .find_as(viewer, owner, name)
            .await?;
        let found = found.filter(|it| {
            it.is_visible_to(viewer) && holder.service_of.is_none_or(|owner| owner == it.owner.id)
        });
        let message =
            format!("the repository \"{full_name:.200}\" was not found; write it as OWNER/NAME");
        keys.insert(found.ok_or_else(|| ApiError::invalid(message))?.key);
    }
    scopes.limited_to(keys).map_err(invalid)
}

/// The names behind the ids of some tokens.
#[derive(Default)]
pub(crate) struct TokenDetails {
    repositories: BTreeMap<RepositoryKey, String>,
    issued: Vec<Automation>,
}

impl TokenDetails {
    /// Loads them for a page of tokens.
    #[boxed::future]
    pub(crate) async fn load(
        state: &AppState,
        viewer: &Viewer,
        tokens: &[Token],
    ) -> Result<Self, DbError> {
        let mut keys: Vec<_> = tokens
            .iter()
            .filter_map(|it| it.scopes.repositories())
            .flatten()
            .copied()
            .collect();
        keys.sort_unstable();
        keys.dedup();
        let mut repositories = BTreeMap::new();
        for keys in keys.chunks(MAX_REPOSITORIES) {
            let found = state.forge.repositories.visible(viewer, keys).await?;
            repositories.extend(found.iter().map(|it| (it.key, it.full_name())));
        }
        let ids = Vec::from_iter(tokens.iter().map(|it| it.id.0));
        let issued = match ids.is_empty() {
            true => Vec::new(),
            false => state.forge.automations.by_ids(&ids).await?,
        };
        Ok(Self {
            repositories,
            issued,
        })
    }

    /// Returns those of a token's chosen repositories that the viewer sees, or `None` if it is for all.
    pub(crate) fn repositories(&self, token: &Token) -> Option<Vec<String>> {
        let keys = token.scopes.repositories()?.iter();
        let mut names = Vec::from_iter(keys.filter_map(|key| self.repositories.get(key).cloned()));
        names.sort();
        Some(names)
    }

    /// Returns the record that names a service token's issuer.
    pub(crate) fn issued(&self, token: &Token) -> Option<&Automation> {
        self.issued.iter().find(|it| it.id == token.id.0)
    }
}
