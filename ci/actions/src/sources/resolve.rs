//! Choosing the source for one use of a name.

use domain::Repository;
use domain::audit::Event;
use domain::site_policy::SitePolicy;
use git_id::ObjectId;
use http::StatusCode;
use platform_db::{Batch, Guard, sql};
use runtime::Timestamp;

use super::page::PATH;
use super::{SourceState, binding, load};
use crate::error::{Error, Result};
use crate::limits::REF_LIFETIME;
use crate::upstream::Upstream;

pub(super) const GONE: &str =
    "is no longer on this server, and the upstream's may be somebody else's";

/// A `uses` without a server.
#[derive(Clone, Copy)]
pub(crate) struct Usage<'a> {
    /// The repository whose workflow has it.
    pub(crate) user: &'a Repository,
    /// `OWNER/NAME` in lower case.
    pub(crate) name: &'a str,
    pub(crate) reference: &'a str,
    /// The repository of that name on this server.
    pub(crate) provider: Option<&'a Repository>,
}

/// The source that a [`Usage`] leads to. The caller still checks that a local one may be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Resolution {
    Local,
    /// This server, although the upstream may have the name too.
    Unchecked,
    Upstream,
}

impl Upstream {
    /// Chooses between this server and the upstream, or refuses a name that is ambiguous or has changed hands.
    pub(crate) async fn choose_source(&self, usage: Usage<'_>) -> Result<Resolution> {
        let resolution = self.choose_side(usage).await?;
        // Without an upstream, a missing repository is simply missing.
        if usage.provider.is_some() || resolution == Resolution::Upstream {
            self.check_binding(usage, resolution == Resolution::Upstream)
                .await?;
        }
        Ok(resolution)
    }

    async fn choose_side(&self, usage: Usage<'_>) -> Result<Resolution> {
        let is_own = usage
            .provider
            .is_some_and(|it| it.owner.id == usage.user.owner.id);
        if is_own || !self.may_have(usage.name).await? {
            return Ok(Resolution::Local);
        }
        let known = load(&self.db, usage.name).await?;
        // A commit id means the same content on both sides. A bound name still stays on this server.
        let is_commit = usage.reference.parse::<ObjectId>().is_ok();
        match (usage.provider, known.map(|(state, _)| state)) {
            (_, Some(SourceState::PinnedUpstream)) => Ok(Resolution::Upstream),
            (None, state) if !is_commit && self.was_local(usage.name, state).await? => {
                let bound = binding::key(usage.name).find(&self.db).await?;
                if bound.is_some_and(|it| it.is_free) {
                    self.record(usage.name, state, SourceState::Upstream)
                        .await?;
                    return Ok(Resolution::Upstream);
                }
                // This reports the name to administrators, if it is bound.
                self.check_binding(usage, true).await?;
                Err(refusal(usage.name, GONE))
            }
            (None, _) => Ok(Resolution::Upstream),
            (Some(_), Some(SourceState::Local | SourceState::PinnedLocal)) => Ok(Resolution::Local),
            (Some(provider), _) if is_commit || !provider.is_public() => Ok(Resolution::Local),
            (Some(_), _) => match self.examine(usage, known).await? {
                SourceState::Local => Ok(Resolution::Local),
                SourceState::Unchecked => Ok(Resolution::Unchecked),
                _ => Err(refusal(
                    usage.name,
                    "exists both on this server and on the upstream",
                )),
            },
        }
    }

    /// Records that a name without a server was served from the upstream.
    pub(crate) async fn record_served(&self, name: &str) -> Result<()> {
        let state = load(&self.db, name).await?.map(|(state, _)| state);
        match state {
            None | Some(SourceState::Unchecked | SourceState::Conflict) => {
                self.record(name, state, SourceState::Upstream).await
            }
            Some(_) => Ok(()),
        }
    }

    async fn was_local(&self, name: &str, state: Option<SourceState>) -> Result<bool> {
        Ok(match state {
            Some(SourceState::Local | SourceState::PinnedLocal | SourceState::Unchecked) => true,
            None => {
                let owner = name.split('/').next().unwrap_or_default();
                let reserved = self.accounts.reserved_name(owner).await?;
                reserved.is_some_and(|it| it.account.is_none() && it.has_actions)
            }
            Some(_) => false,
        })
    }

    /// Finds out and records whether the upstream also has the name of a public local repository.
    async fn examine(
        &self,
        usage: Usage<'_>,
        known: Option<(SourceState, Timestamp)>,
    ) -> Result<SourceState> {
        let before = known.map(|(state, _)| state);
        let is_due = known.is_none_or(|(_, updated)| self.db.now().since(updated) >= REF_LIFETIME);
        let state = match before {
            Some(SourceState::Conflict) => return Ok(SourceState::Conflict),
            Some(SourceState::Upstream) => SourceState::Conflict,
            // Without an upstream, only imported names are examined.
            _ if self.url.is_empty() => SourceState::Conflict,
            _ if self.used_providers(usage).await? == [0] => SourceState::Conflict,
            _ if is_due && SitePolicy::CheckActionUpstream.is_on(&self.db).await? => {
                match Box::pin(self.has_repository(usage.name)).await {
                    Ok(true) => SourceState::Conflict,
                    Ok(false) => SourceState::Local,
                    // A site without access to its upstream must still run its own actions.
                    Err(error) => {
                        tracing::warn!(
                            action = usage.name,
                            error = error.message,
                            "cannot check an action's name"
                        );
                        SourceState::Unchecked
                    }
                }
            }
            Some(state) => return Ok(state),
            None => SourceState::Unchecked,
        };
        self.record(usage.name, before, state).await?;
        Ok(state)
    }

    /// Returns the repositories from which the user's jobs downloaded the name, with 0 for the upstream.
    pub(super) async fn used_providers(&self, usage: Usage<'_>) -> Result<Vec<i64>> {
        let prefix = format!("{}@", usage.name);
        let query = format!(
            "SELECT DISTINCT provider_id FROM ci_action_usage \
             WHERE repository_id = $1 AND substr(name, 1, {}) = $2",
            prefix.len()
        );
        Ok(self
            .db
            .fetch_all(sql!(query, usage.user.key, prefix))
            .await?)
    }

    /// Stores a state, unless an administrator or another job has changed it since it was read.
    async fn record(
        &self,
        name: &str,
        before: Option<SourceState>,
        state: SourceState,
    ) -> Result<()> {
        let upsert = "INSERT INTO ci_action_sources (name, state, updated) VALUES ($1, $2, $3) \
             ON CONFLICT (name) DO UPDATE SET state = $2, updated = $3 WHERE ci_action_sources.state = $4";
        let upsert = sql!(
            upsert,
            name,
            state,
            self.db.now(),
            before.map_or("", SourceState::as_str)
        );
        let mut batch = Batch::from(upsert.guarded(Guard::Rows(1)));
        if state == SourceState::Conflict {
            batch.push(Event::new("ci.action_source.conflict", name).statement(&self.db));
        }
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard().is_none() => Err(error.into()),
            _ => Ok(()),
        }
    }
}

pub(super) fn refusal(name: &str, problem: &str) -> Error {
    let message = format!(
        "{name} {problem}. Ask a site administrator to choose its source at {PATH}, or write an \
         action's present address as a full URL in `uses`"
    );
    Error::new(StatusCode::CONFLICT, message)
}
