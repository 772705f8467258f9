//! The branches that hold the commits of a merge queue.

use std::sync::{Arc, Weak};

use async_trait::async_trait;
use domain::{Repository, Viewer};
use frontend_core::AppState;
use frontend_core::new_commit::branch_name;
use git_id::{ObjectId, RefName};
use git_pack::DraftPack;
use git_serve::RefRejection;
use git_store::{
    Changes, CheckError, CommitWriteError, CommitWriter, IncomingPush, PushCheck, PushOrigin,
    RefUpdate, Verdict, View,
};
use review_protection::Protection;

use crate::commit::tip;
use crate::error::Result;
use crate::{MergeError, MergeGroup, Merger};

pub(crate) const PREFIX: &str = "gh-readonly-queue/";

/// Returns the name of a group's branch, which is the same as on GitHub.
pub(crate) fn group_branch(base: &str, number: u64, parent: ObjectId) -> String {
    format!("{PREFIX}{base}/pr-{number}-{parent}")
}

/// Returns the base branch to whose queue a ref would belong.
fn base_of(name: &RefName) -> Option<&str> {
    Some(name.as_branch()?.strip_prefix(PREFIX)?.rsplit_once('/')?.0)
}

/// Returns the base branch whose queue owns a ref. Where the base has no queue, the ref is a user's.
pub(crate) async fn queue_of<'a>(
    state: &Arc<AppState>,
    repository: &Repository,
    name: &'a RefName,
) -> std::result::Result<Option<&'a str>, CheckError> {
    let Some(base) = base_of(name) else {
        return Ok(None);
    };
    let rules = Protection::new(state)
        .branch_rules(repository, base)
        .await?;
    Ok(rules.queue().map(|_| base))
}

/// Points a group's branch to its commit.
pub(crate) async fn set_branch(
    writer: &CommitWriter,
    view: &View,
    group: &MergeGroup,
    pack: DraftPack,
) -> Result<()> {
    let update = RefUpdate {
        name: branch_name(&group.branch)?,
        old: tip(view, &group.branch),
        new: Some(group.commit),
    };
    if update.old == update.new {
        return Ok(());
    }
    writer
        .push(&update, pack)
        .await?
        .map_err(|rejection| match rejection {
            RefRejection::StaleOldValue | RefRejection::Exists | RefRejection::Missing => {
                MergeError::Busy
            }
            rejection => CommitWriteError::Rejected(rejection).into(),
        })
}

impl Merger {
    /// Deletes the branches of a queue, except those of these groups.
    pub(crate) async fn keep_group_branches(
        &self,
        repository: &Repository,
        base: &str,
        groups: &[MergeGroup],
    ) -> Result<()> {
        let base = base.to_owned();
        let kept: Vec<String> = groups.iter().map(|group| group.branch.clone()).collect();
        let writer =
            self.state()
                .writer_for(Viewer::Anonymous, repository.clone(), PushOrigin::Server);
        let write = writer.write_all(move |context| {
            let is_kept = |name: &RefName| kept.iter().any(|it| name.as_branch() == Some(it));
            let all = context.refs.refs().iter();
            let stale = all.filter(|it| base_of(&it.name) == Some(&base) && !is_kept(&it.name));
            let updates = stale.map(|stale| RefUpdate {
                name: stale.name.clone(),
                old: Some(stale.id),
                new: None,
            });
            Ok(Changes {
                updates: updates.collect(),
                pack: None,
            })
        });
        Ok(write.await.map(drop)?)
    }
}

/// Keeps clients from writing the branches of a queue. Where the base branch has no queue, such
/// names are ordinary, so that a mirror of a GitHub repository can be pushed. The state owns its push
/// checks, so the reference is weak.
#[derive(Debug)]
pub(crate) struct QueueBranches(pub(crate) Weak<AppState>);

#[async_trait]
impl PushCheck for QueueBranches {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        let mut verdicts = vec![Verdict::Allow; push.updates.len()];
        for (update, verdict) in push.updates.iter().zip(&mut verdicts) {
            if base_of(&update.name).is_none() || push.origin == PushOrigin::Server {
                continue;
            }
            let state = self.0.upgrade().ok_or("the frontend is shutting down")?;
            if let Some(base) = queue_of(&state, push.repository, &update.name).await? {
                *verdict = Verdict::Deny(format!(
                    "the merge queue of {base} keeps this branch; push to the pull request instead"
                ));
            }
        }
        Ok(verdicts)
    }
}
