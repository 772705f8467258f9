//! Keeps jobs, and tokens without the permission `workflows`, from writing workflows, by which they could
//! give themselves more permissions.

use std::sync::Weak;
use std::sync::atomic::AtomicBool;

use async_trait::async_trait;
use domain::tokens::{ACTIONS_ACCOUNT, Level, TokenPermission};
use frontend_core::AppState;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::merge_bases;
use git_store::{CheckError, IncomingPush, PushCheck, PushOrigin, Verdict, View};

use crate::source::{directories, peel};

/// The most branches whose workflows are compared, besides the default branch.
const COMPARED_BRANCHES: usize = 200;

const REFUSAL: &str = "a CI job's token cannot add or change workflow files";

const TOKEN_REFUSAL: &str = "the access token lacks the permission workflows:write (on GitHub, the scope `workflow`), \
    which it needs to add, change or delete workflow files";

/// A push check that lets them push only workflows that the ref or another branch has already.
#[derive(Debug)]
pub(crate) struct WorkflowGuard(pub(crate) Weak<AppState>);

#[async_trait]
impl PushCheck for WorkflowGuard {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        let is_job = push.actor.account() == Some(ACTIONS_ACCOUNT);
        let is_narrow = push
            .actor
            .signed_in()
            .is_some_and(|it| !it.scopes.has(Level::Write, TokenPermission::Workflows));
        if !(is_job || is_narrow) || push.origin == PushOrigin::Server {
            return Ok(vec![Verdict::Allow; push.updates.len()]);
        }
        let state = self.0.upgrade().ok_or("the server is shutting down")?;
        let refs = match push.is_preview() {
            true => None,
            // A repository is hidden while the server copies a template into it.
            false
                if !is_job
                    && state
                        .forge
                        .repositories
                        .by_key(push.repository.key)
                        .await?
                        .is_none() =>
            {
                return Ok(vec![Verdict::Allow; push.updates.len()]);
            }
            false => Some(View::open(&state.git, push.repository).await?.snapshot()),
        };
        let mut tips = Vec::new();
        if let Some(refs) = &refs {
            let branches = refs
                .beginning_with("refs/heads/")
                .iter()
                .take(COMPARED_BRANCHES);
            tips.extend(branches.map(|branch| branch.id).chain(refs.head_id()));
        }
        let head = refs.as_ref().and_then(|it| it.head_id());
        let refusal = if is_job { REFUSAL } else { TOKEN_REFUSAL };
        let old = |name| refs.as_ref()?.get(name).map(|reference| reference.id);
        let updates = Vec::from_iter(
            push.updates
                .iter()
                .map(|update| (old(&update.name), update.new)),
        );
        if updates.iter().all(|(_, new)| new.is_null()) {
            return Ok(vec![Verdict::Allow; updates.len()]);
        }
        let objects = push.objects().await?;
        let judge = move || -> Result<Vec<Verdict>, ReadError> {
            let known: Vec<_> = tips
                .into_iter()
                .map(|tip| directories(&objects, tip))
                .collect::<Result<_, _>>()?;
            let rule = Rule {
                objects,
                known,
                head,
                is_job,
            };
            let verdicts = updates.into_iter().map(|(old, new)| {
                Ok(match rule.allows(old, new)? {
                    true => Verdict::Allow,
                    false => Verdict::Deny(refusal.to_owned()),
                })
            });
            verdicts.collect()
        };
        Ok(tokio::task::spawn_blocking(judge).await??)
    }
}

struct Rule {
    objects: Objects,
    /// The workflow directories of each branch.
    known: Vec<Vec<(&'static str, ObjectId)>>,
    /// The tip of the default branch.
    head: Option<ObjectId>,
    is_job: bool,
}

impl Rule {
    fn allows(&self, old: Option<ObjectId>, new: ObjectId) -> Result<bool, ReadError> {
        if new.is_null() {
            return Ok(true);
        }
        let objects = &self.objects;
        let (before, after) = (
            old.map(|old| directories(objects, old)).transpose()?,
            directories(objects, new)?,
        );
        if after.is_empty() {
            return Ok(self.is_job || before.is_none_or(|it| it.is_empty()));
        }
        if self.known.contains(&after) || before.as_ref() == Some(&after) {
            return Ok(true);
        }
        // A person's branch or tag may start at an earlier commit of the default branch.
        if let (false, Some(head), Some((commit, _))) =
            (self.is_job, self.head, peel(objects, new)?)
        {
            for base in merge_bases(objects, &head, &commit, &AtomicBool::new(false))? {
                if directories(objects, base)? == after {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}
