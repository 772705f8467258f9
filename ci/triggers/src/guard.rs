//! Keeps jobs from writing workflows, by which they could give themselves more permissions.

use std::sync::Weak;

use async_trait::async_trait;
use domain::tokens::ACTIONS_ACCOUNT;
use frontend_core::AppState;
use git_pack::ReadError;
use git_store::{CheckError, IncomingPush, PushCheck, PushOrigin, Verdict, View};

use crate::source::directories;

/// The most branches whose workflows are compared, besides the default branch.
const COMPARED_BRANCHES: usize = 200;

const REFUSAL: &str = "a CI job's token cannot add or change workflow files";

/// A push check that lets a job push only workflows that the ref or another branch has already.
#[derive(Debug)]
pub(crate) struct WorkflowGuard(pub(crate) Weak<AppState>);

#[async_trait]
impl PushCheck for WorkflowGuard {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        if push.actor.account() != Some(ACTIONS_ACCOUNT) || push.origin == PushOrigin::Server {
            return Ok(vec![Verdict::Allow; push.updates.len()]);
        }
        let state = self.0.upgrade().ok_or("the server is shutting down")?;
        let view = View::open(&state.git, push.repository).await?;
        let branches = view
            .refs()
            .beginning_with("refs/heads/")
            .iter()
            .take(COMPARED_BRANCHES);
        let tips = Vec::from_iter(
            branches
                .map(|branch| branch.id)
                .chain(view.refs().head_id()),
        );
        let old = |name| view.refs().get(name).map(|reference| reference.id);
        let updates = Vec::from_iter(
            push.updates
                .iter()
                .map(|update| (old(&update.name), update.new)),
        );
        let objects = push.objects().await?;
        let judge = move || -> Result<Vec<Verdict>, ReadError> {
            let known: Vec<_> = tips
                .into_iter()
                .map(|tip| directories(&objects, tip))
                .collect::<Result<_, _>>()?;
            let verdicts = updates.into_iter().map(|(old, new)| {
                let new = if new.is_null() {
                    Vec::new()
                } else {
                    directories(&objects, new)?
                };
                let old = old.map(|old| directories(&objects, old)).transpose()?;
                Ok(
                    match new.is_empty() || known.contains(&new) || old == Some(new) {
                        true => Verdict::Allow,
                        false => Verdict::Deny(REFUSAL.to_owned()),
                    },
                )
            });
            verdicts.collect()
        };
        Ok(tokio::task::spawn_blocking(judge).await??)
    }
}
