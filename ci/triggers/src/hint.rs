//! Makes the relay deliver a push with workflows at once, rather than at its next poll.

use std::sync::OnceLock;

use async_trait::async_trait;
use domain::Unit;
use domain::tokens::ACTIONS_ACCOUNT;
use git_store::{CheckError, IncomingPush, PushCheck, PushOrigin, Verdict};
use platform_jobs::RelayHint;

use crate::limits::HINTED_TIPS;
use crate::source::directories;

/// A push check that allows everything.
#[derive(Debug, Default)]
pub(crate) struct PushHint {
    /// Unset while CI is turned off.
    pub(crate) relay: OnceLock<RelayHint>,
}

#[async_trait]
impl PushCheck for PushHint {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        if let Some(relay) = self.relay.get()
            && has_workflows(push).await.unwrap_or(false)
        {
            relay.expect_push();
        }
        Ok(vec![Verdict::Allow; push.updates.len()])
    }
}

async fn has_workflows(push: &IncomingPush<'_>) -> Result<bool, CheckError> {
    let updates = push
        .updates
        .iter()
        .filter(|it| it.name.as_branch().or(it.name.as_tag()).is_some());
    let tips = updates
        .map(|update| update.new)
        .filter(|tip| !tip.is_null());
    let tips = Vec::from_iter(tips.take(HINTED_TIPS));
    if tips.is_empty()
        || push.origin == PushOrigin::Server
        || push.repository.is_wiki()
        || !push.repository.has_unit(Unit::Actions)
        || push.actor.account() == Some(ACTIONS_ACCOUNT)
    {
        return Ok(false);
    }
    let objects = push.objects().await?;
    let search = move || {
        tips.into_iter()
            .any(|tip| directories(&objects, tip).is_ok_and(|it| !it.is_empty()))
    };
    Ok(tokio::task::spawn_blocking(search).await?)
}
