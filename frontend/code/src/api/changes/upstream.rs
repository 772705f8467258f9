use std::io::{self, Write};
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use domain::{Action, authorize};
use git_id::ObjectId;
use git_pack::{
    Draft, DraftPack, NoProgress, Objects, PackOptions, Selection, Signature, WriteError, plan,
};
use git_serve::RefSnapshot;
use git_services::{
    ConflictStyle, Integrated, Integration, MergeOptions, MergeStyle, Services as _, integrate,
};
use serde::{Deserialize, Serialize};

use super::caller::Caller;
use super::options::account;
use crate::content::{branch_name, now, signature};
use crate::limits::UPSTREAM_BYTES;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use git_store::{Change, CommitWriteError, EditContext, RefUpdate, View};

#[derive(Debug, Deserialize)]
pub(crate) struct Wanted {
    #[serde(default)]
    branch: String,
    #[serde(default)]
    ff_only: bool,
}

#[derive(Debug, Serialize)]
pub(crate) struct Merged {
    merge_type: &'static str,
}

/// What a fork is brought up to date with.
struct Upstream {
    name: String,
    refs: Arc<RefSnapshot>,
    objects: Objects,
    /// Only if the fork has nothing of its own.
    only_ahead: bool,
    by: Signature,
}

/// `POST /repos/{owner}/{name}/merge-upstream`: brings a branch of a fork up to date with the same branch of the
/// repository that it was forked from.
pub(crate) async fn merge_upstream(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    Path((owner, name)): Path<(String, String)>,
    Body(asked): Body<Wanted>,
) -> Result<Json<Merged>, ApiError> {
    let writer = caller.writer(&state, &owner, &name).await?;
    let parent = match writer.row.fork_of {
        Some(key) => state.forge.repositories.by_key(key).await?,
        None => return Err(ApiError::invalid("the repository is no fork")),
    };
    ApiError::require(authorize(&caller.viewer, Action::Read, parent.as_ref()))?;
    let parent = parent.ok_or_else(ApiError::not_found)?;
    let view = View::open(&state.git, &parent).await?;
    let upstream = Upstream {
        name: parent.full_name(),
        refs: view.snapshot(),
        objects: view.objects().await?,
        only_ahead: asked.ff_only,
        by: signature(account(&caller.viewer)?, now(&state)),
    };
    let default = View::open(&state.git, &writer.row).await?.snapshot();
    let default = default.head_target().and_then(|name| name.as_branch());
    let branch = match asked.branch.as_str() {
        "" => default.unwrap_or("main").to_owned(),
        branch => branch.to_owned(),
    };
    let tip = upstream.tip(&branch).ok_or_else(ApiError::not_found)?;
    // Before what names them.
    state.forge.lfs.catch_up(writer.row.key).await?;
    let made = writer.make(move |context| upstream.merge(context, &branch, &tip));
    let merge_type = match made.await {
        Ok(update) if update.new == Some(tip) => "fast-forward",
        Ok(_) => "merge",
        Err(CommitWriteError::Nothing) => "up-to-date",
        Err(error) => return Err(error.into()),
    };
    Ok(Json(Merged { merge_type }))
}

impl Upstream {
    /// The branch of that name, or else the default one.
    fn tip(&self, branch: &str) -> Option<ObjectId> {
        let name = branch_name(branch).ok()?;
        let found = self.refs.get(&name).map(|found| found.id);
        found.or_else(|| self.refs.head_id())
    }

    fn merge(
        &self,
        context: &EditContext<'_>,
        branch: &str,
        tip: &ObjectId,
    ) -> Result<Change, CommitWriteError> {
        let name = branch_name(branch)?;
        let old = context.refs.get(&name).map(|found| found.id);
        let old = old.ok_or_else(|| CommitWriteError::NoBranch {
            name: branch.to_owned(),
        })?;
        // Both repositories as one.
        let mut packs = context.services.objects.packs();
        packs.extend(self.objects.packs());
        let objects = Objects::open_packs(self.objects.hash(), &packs)?;
        let draft = Draft::new(&objects, git_services::limits::DRAFT_BYTES);
        let message = format!("Merge branch '{branch}' of {} into {branch}\n", self.name);
        let mut wanted = Integration {
            style: MergeStyle::FastForward,
            onto: old,
            tip: *tip,
            author: self.by.clone(),
            committer: self.by.clone(),
            message: message.into_bytes(),
            options: MergeOptions {
                ours: branch,
                theirs: &self.name,
                style: ConflictStyle::Merge,
            },
        };
        let cancel = context.services.cancel();
        let mut integrated = integrate(&draft, &wanted, cancel)?;
        if integrated == Integrated::NotFastForward && !self.only_ahead {
            wanted.style = MergeStyle::Merge;
            integrated = integrate(&draft, &wanted, cancel)?;
        }
        let new = match integrated {
            Integrated::Done(new) => new,
            Integrated::UpToDate => return Err(CommitWriteError::Nothing),
            Integrated::NotFastForward => return Err(CommitWriteError::OwnCommits),
            Integrated::Conflicts { merged, .. } => {
                let conflicts = merged.conflicts;
                return Err(CommitWriteError::Conflicts { conflicts });
            }
        };
        let brought = bring(&objects, context, tip)?;
        Ok(Change {
            pack: Some(draft.pack_after(brought, &[new], cancel)?),
            update: RefUpdate {
                name,
                old: Some(old),
                new: Some(new),
            },
        })
    }
}

/// What a commit reaches that the fork lacks.
fn bring(
    objects: &Objects,
    context: &EditContext<'_>,
    tip: &ObjectId,
) -> Result<DraftPack, CommitWriteError> {
    let selection = Selection {
        wants: vec![*tip],
        haves: context.refs.tips().collect(),
        ..Selection::default()
    };
    let options = PackOptions {
        thin: false,
        ofs_delta: true,
        threads: 1,
    };
    let cancel = context.services.cancel();
    let plan = plan(objects, &selection, &options, &NoProgress, cancel)?;
    let mut out = Bounded(Vec::new());
    match plan.write(&mut out, &NoProgress, cancel) {
        Ok(_) => Ok(DraftPack {
            bytes: out.0,
            objects: plan.objects(),
        }),
        Err(WriteError::Read(error)) => Err(error.into()),
        Err(_) => Err(CommitWriteError::TooFar),
    }
}

struct Bounded(Vec<u8>);

impl Write for Bounded {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.len() + bytes.len() > UPSTREAM_BYTES {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        self.0.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
