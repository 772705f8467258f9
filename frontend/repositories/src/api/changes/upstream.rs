use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use domain::permissions::Flow;
use domain::{Action, authorize};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::new_commit::{branch_name, now, signature};
use frontend_core::permission::{Repo, Write};
use git_id::ObjectId;
use git_pack::{Objects, Signature};
use git_serve::RefSnapshot;
use git_services::{
    ConflictStyle, Integrated, Integration, MergeOptions, MergeStyle, Services as _, integrate,
};
use git_store::{Borrowed, Change, CommitWriteError, EditContext, RefUpdate, View};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::changes::caller::Caller;
use crate::api::changes::options::require_user;

/// Options for syncing a fork.
#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct MergeUpstreamRequest {
    /// The branch to update; by default the default branch.
    #[serde(default)]
    branch: String,
    /// Whether to fail instead of creating a merge commit.
    #[serde(default)]
    ff_only: bool,
}

/// The result of syncing a fork.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct MergeUpstreamResponse {
    /// `fast-forward`, `merge` or `up-to-date`.
    merge_type: &'static str,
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

/// Syncs a fork's branch with the same branch of its parent repository.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/merge-upstream",
    tag = "repository",
    operation_id = "repoMergeUpstream",
    request_body = MergeUpstreamRequest,
    responses(
        (status = 200, body = MergeUpstreamResponse),
        (status = 409, description = "The branches conflict"),
    ),
)]
pub(crate) async fn merge_upstream(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    repo: Repo<Write>,
    Body(body): Body<MergeUpstreamRequest>,
) -> Result<Json<MergeUpstreamResponse>, ApiError> {
    let writer = caller.writer(&state, repo);
    let parent = match writer.repository.fork_of {
        Some(key) => {
            state
                .forge
                .repositories
                .by_key_as(&caller.viewer, key)
                .await?
        }
        None => return Err(ApiError::invalid("the repository is no fork")),
    };
    ApiError::require(authorize(&caller.viewer, Action::Read, parent.as_ref()))?;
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
        fast_forward_only: body.ff_only,
        author: signature(require_user(&caller.viewer)?, now(&state)),
    };
    let default = View::open(&state.git, &writer.repository).await?.snapshot();
    let default = default.head_target().and_then(|name| name.as_branch());
    let branch = match body.branch.as_str() {
        "" => default.unwrap_or("main").to_owned(),
        branch => branch.to_owned(),
    };
    let tip = upstream.tip(&branch).ok_or_else(ApiError::not_found)?;
    // The LFS objects must exist before the commits that point to them.
    state.forge.lfs.catch_up(writer.repository.key).await?;
    let write = writer.write(move |context| upstream.merge(context, &branch, &tip));
    let merge_type = match write.await {
        Ok(update) if update.new == Some(tip) => "fast-forward",
        Ok(_) => "merge",
        Err(CommitWriteError::NoChanges) => "up-to-date",
        Err(error) => return Err(error.into()),
    };
    Ok(Json(MergeUpstreamResponse { merge_type }))
}

impl Upstream {
    /// Returns the tip of the named branch, or of the default branch if there is no such branch.
    fn tip(&self, branch: &str) -> Option<ObjectId> {
        let name = branch_name(branch).ok()?;
        let entry = self.refs.get(&name).map(|entry| entry.id);
        entry.or_else(|| self.refs.head_id())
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
