//! Makes the relay deliver a push with workflows at once, rather than at its next poll, and warns the
//! pusher of new workflows that will not run.

use std::sync::OnceLock;

use async_trait::async_trait;
use domain::Unit;
use domain::tokens::ACTIONS_ACCOUNT;
use git_store::{CheckError, IncomingPush, PushCheck, PushOrigin, Verdict};
use platform_jobs::RelayHint;

use crate::ignored;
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
            && inspect(push).await.unwrap_or(false)
        {
            relay.expect_push();
        }
        Ok(vec![Verdict::Allow; push.updates.len()])
    }
}

/// Shows the warnings, and returns whether the push has workflows.
async fn inspect(push: &IncomingPush<'_>) -> Result<bool, CheckError> {
    let updates = push
        .updates
        .iter()
        .filter(|it| it.name.as_branch().or(it.name.as_tag()).is_some());
    let tips = updates
        .map(|update| (update.old, update.new))
        .filter(|(_, tip)| !tip.is_null());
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
        let (mut has_workflows, mut warnings) = (false, Vec::new());
        for (old, tip) in tips {
            has_workflows |= directories(&objects, tip).is_ok_and(|it| !it.is_empty());
            let mut new = ignored::warnings(&objects, tip).unwrap_or_default();
            if !new.is_empty() && !old.is_null() {
                let known = ignored::warnings(&objects, old).unwrap_or_default();
                new.retain(|warning| !known.contains(warning));
            }
            warnings.extend(new);
        }
        (has_workflows, warnings)
    };
    let (has_workflows, warnings) = tokio::task::spawn_blocking(search).await?;
    for warning in warnings {
        push.notify(&format!("warning: {warning}"));
    }
    Ok(has_workflows)
}
