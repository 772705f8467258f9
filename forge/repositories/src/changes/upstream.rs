//! Syncing a fork with its parent.

use std::sync::Arc;

use domain::permissions::Flow;
use domain::{Action, authorize};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::new_commit::branch_name;
use git_id::ObjectId;
use git_pack::{Objects, Signature};
use git_serve::RefSnapshot;
use git_services::{
    ConflictStyle, Integrated, Integration, MergeOptions, MergeStyle, Services as _, integrate,
};
use git_store::{Borrowed, Change, CommitWriteError, CommitWriter, EditContext, RefUpdate, View};
use http::StatusCode;

use super::own_signature;

/// The result of syncing a fork.
#[derive(Debug)]
pub struct ForkSync {
    /// The effect on the branch.
    pub kind: SyncKind,
    /// The parent's branch, as `owner:branch`.
    pub source: String,
}

/// The effect of a sync on the fork's branch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SyncKind {
    /// It moved to the parent's commit.
    FastForward,
    /// It got a merge commit.
    Merge,
    /// It already had the parent's commits.
    UpToDate,
}

/// The parent repository that a fork is synced with.
struct Upstream {
    name: String,
    refs: Arc<RefSnapshot>,
    objects: Objects,
    /// Whether to fail if the fork has commits of its own.
    fast_forward_only: bool,
    author: Signature,
}

/// Syncs a fork's branch with the same branch of its parent. An empty name means the default branch.
#[boxed::future]
pub async fn sync_fork(
    state: &AppState,
    writer: &CommitWriter,
    branch: &str,
    fast_forward_only: bool,
) -> Result<ForkSync, ApiError> {
    let parent = match writer.repository.fork_of {
        Some(key) => {
            state
                .forge
                .repositories
                .by_key_as(&writer.viewer, key)
                .await?
        }
        None => return Err(ApiError::invalid("the repository is no fork")),
    };
    ApiError::require(authorize(&writer.viewer, Action::Read, parent.as_ref()))?;
    let parent = parent.ok_or_else(ApiError::not_found)?;
    let flow = state
        .forge
        .repositories
        .check_flow(&parent, &writer.repository, Flow::Requested);
    if let Some(widening) = flow.await? {
        let cause = widening.describe("its parent", "the fork");
        let message = format!("{cause}, so syncing would disclose the parent's commits");
        return Err(ApiError::new(StatusCode::FORBIDDEN, message));
    }
    let view = View::open(&state.git, &parent).await?;
    let upstream = Upstream {
        name: parent.full_name(),
        refs: view.snapshot(),
        objects: view.objects().await?,
        fast_forward_only,
        author: own_signature(state, &writer.viewer)?,
    };
    let default = View::open(&state.git, &writer.repository).await?.snapshot();
    let default = default.head_target().and_then(|name| name.as_branch());
    let branch = match branch {
        "" => default.unwrap_or("main").to_owned(),
        branch => branch.to_owned(),
    };
    let (source, tip) = upstream.source(&branch).ok_or_else(ApiError::not_found)?;
    // The LFS objects must exist before the commits that point to them.
    state.forge.lfs.catch_up(writer.repository.key).await?;
    let write = writer.write(move |context| upstream.merge(context, &branch, &tip));
    let kind = match write.await {
        Ok(update) if update.new == Some(tip) => SyncKind::FastForward,
        Ok(_) => SyncKind::Merge,
        Err(CommitWriteError::NoChanges) => SyncKind::UpToDate,
        Err(error) => return Err(error.into()),
    };
    let source = format!("{}:{source}", parent.owner.name);
    Ok(ForkSync { kind, source })
}

impl Upstream {
    /// Returns the named branch with its tip, or the default branch if there is no such branch.
    fn source(&self, branch: &str) -> Option<(String, ObjectId)> {
        let named = self.refs.get(&branch_name(branch).ok()?);
        let entry = named.or_else(|| self.refs.get(self.refs.head_target()?))?;
        Some((entry.name.as_branch()?.to_owned(), entry.id))
    }

    fn merge(
        &self,
        context: &EditContext<'_>,
        branch: &str,
        tip: &ObjectId,
    ) -> Result<Change, CommitWriteError> {
        let name = branch_name(branch)?;
        let old = context.refs.get(&name).map(|entry| entry.id);
        let old = old.ok_or_else(|| CommitWriteError::BranchNotFound {
            name: branch.to_owned(),
        })?;
        let both =
            Borrowed::new(context.services, &self.objects)?.with_signer(context.draft.signer());
        let message = format!("Merge branch '{branch}' of {} into {branch}\n", self.name);
        let mut integration = Integration {
            style: MergeStyle::FastForward,
            onto: old,
            tip: *tip,
            author: self.author.clone(),
            committer: self.author.clone(),
            message: message.into_bytes(),
            options: MergeOptions {
                ours: branch,
                theirs: &self.name,
                style: ConflictStyle::Merge,
            },
        };
        let cancel = context.services.cancel();
        let mut integrated = integrate(&both.draft, &integration, cancel)?;
        if integrated == Integrated::NotFastForward && !self.fast_forward_only {
            integration.style = MergeStyle::Merge;
            integrated = integrate(&both.draft, &integration, cancel)?;
        }
        let new = match integrated {
            Integrated::Done(new) => new,
            Integrated::UpToDate => return Err(CommitWriteError::NoChanges),
            Integrated::NotFastForward => return Err(CommitWriteError::NotFastForward),
            Integrated::Conflicts { merged, .. } => {
                let conflicts = merged.conflicts;
                return Err(CommitWriteError::Conflicts { conflicts });
            }
        };
        Ok(Change {
            pack: Some(both.pack(context, *tip, &[new])?),
            update: RefUpdate {
                name,
                old: Some(old),
                new: Some(new),
            },
        })
    }
}
