//! The head branch: who may write it, and updating, deleting and restoring it.

use std::sync::Arc;

use domain::permissions::{AccessLevel, Flow};
use domain::repositories::MergeOption;
use domain::{Action, DbError, Repository, Unit, Viewer};
use frontend_content::{CommitSignatures, create_branch, delete_branch};
use frontend_core::new_commit::{now, signature};
use git_id::{ObjectId, RefName};
use git_pack::{CommitSigner, Signature};
use git_services::limits::PICKED_COMMITS;
use git_services::{ConflictStyle, Integrated, Integration, MergeOptions, MergeStyle, integrate};
use git_store::{Borrowed, Change, CommitWriteError, CommitWriter, PushOrigin, SiteSigner, View};
use platform_db::{Batch, sql};
use serde::Deserialize;
use tracker_core::{Kind, authorize_participant};

use crate::error::Result;
use crate::pull::OPEN_FROM;
use crate::refs::tip;
use crate::{Pull, PullError, Pulls};

/// A pull request's head branch, as one viewer sees it.
#[derive(Clone, Debug)]
pub struct HeadBranch {
    /// Its repository, if that exists and the viewer may read its code.
    pub repository: Option<Repository>,
    /// `OWNER:BRANCH` if it is in such a fork, and otherwise its name.
    pub label: String,
    /// Its commit, if it exists and the viewer may read or write it.
    pub tip: Option<ObjectId>,
    /// A writer, if the viewer may commit to it. With edits by maintainers, the writer's repository
    /// may be one that the viewer must not learn of.
    pub writer: Option<CommitWriter>,
    /// Whether [`Pulls::delete_branch`] is on offer.
    pub may_delete: bool,
    /// Whether [`Pulls::restore_branch`] is on offer.
    pub may_restore: bool,
    /// Whether its repository exists without it.
    pub(crate) is_deleted: bool,
}

/// A way to bring the base's commits into the head branch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UpdateStyle {
    /// A merge commit.
    #[default]
    Merge,
    /// The head's commits, replayed on the base.
    Rebase,
}

pub(crate) const MAY_NOT_PUSH: PullError =
    PullError::Forbidden("you may not push to the head branch of this pull request");

const AUTHOR_MAY_NOT_READ: PullError = PullError::Forbidden(
    "the author may no longer read the base, so its commits cannot be copied to the head branch",
);

impl Pulls {
    /// Fails unless the base's history may be copied to the head's repository.
    pub(crate) async fn check_update_flow(
        &self,
        repository: &Repository,
        pull: &Pull,
        writer: &CommitWriter,
    ) -> Result<()> {
        let repositories = &self.state().forge.repositories;
        let obstacle = repositories.check_flow(repository, &writer.repository, Flow::Requested);
        if let Some(widening) = obstacle.await? {
            let cause = widening.describe("the base", "the head repository");
            return Err(PullError::WiderAudience(cause));
        }
        if writer.granted_by.is_some() {
            let base = self.open_to_author(pull, repository.key, AccessLevel::Read);
            base.await?.ok_or(AUTHOR_MAY_NOT_READ)?;
        }
        Ok(())
    }

    /// Returns the head's repository with the viewer's grant, even if the viewer may not read it.
    pub(crate) async fn head_repository(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<Option<Repository>, DbError> {
        match pull.is_from_fork() {
            true => {
                self.state()
                    .forge
                    .repositories
                    .by_key_as(viewer, pull.head_repository)
                    .await
            }
            false => Ok(Some(repository.clone())),
        }
    }

    /// Describes a pull request's head branch.
    #[boxed::future]
    pub async fn head_branch(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<HeadBranch> {
        let mut head = HeadBranch {
            repository: None,
            label: pull.head_branch.clone(),
            tip: None,
            writer: None,
            may_delete: false,
            may_restore: false,
            is_deleted: false,
        };
        let Some(source) = self.head_repository(viewer, repository, pull).await? else {
            return Ok(head);
        };
        let view = View::open(&self.state().git, &source).await?;
        let tip = tip(view.refs(), &pull.head_branch);
        head.is_deleted = tip.is_none();
        let writer = self
            .state()
            .writer_for(viewer.clone(), source.clone(), PushOrigin::Client);
        if source.allows(viewer, Action::Write, Unit::Code) {
            let default = view.refs().head_target().and_then(RefName::as_branch);
            let is_settled = !pull.is_open() && repository.archived.is_none();
            head.may_delete = is_settled
                && tip == Some(pull.head())
                && default != Some(pull.head_branch.as_str());
            head.may_restore = is_settled && tip.is_none() && !pull.is_purged();
            head.writer = Some(writer);
        } else if pull.allow_maintainer_edit
            && pull.is_open()
            && source.archived.is_none()
            && repository.allows(viewer, Action::Write, Unit::Code)
            && pull.stop_reason.is_none()
            && self
                .open_to_author(pull, source.key, AccessLevel::Write)
                .await?
                .is_some()
        {
            let granted_by = Some(repository.key);
            head.writer = Some(CommitWriter {
                granted_by,
                ..writer
            });
        }
        if source.allows(viewer, Action::Read, Unit::Code) {
            if pull.is_from_fork() {
                head.label = format!("{}:{}", source.owner.name, pull.head_branch);
            }
            head.repository = Some(source);
        }
        head.tip = tip.filter(|_| head.repository.is_some() || head.writer.is_some());
        Ok(head)
    }

    /// Brings the base branch's new commits into the head branch.
    #[boxed::future]
    pub async fn update_branch(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: Pull,
        style: UpdateStyle,
    ) -> Result<Pull> {
        authorize_participant(viewer, repository, Kind::Pull)?;
        let pull = self.refresh(repository, pull).await?;
        let writer = self.head_branch(viewer, repository, &pull).await?.writer;
        let writer = writer.filter(|_| repository.allows(viewer, Action::Read, Unit::Code));
        let (writer, user) = writer.zip(viewer.user()).ok_or(MAY_NOT_PUSH)?;
        check_update(repository, &pull, style)?;
        self.check_update_flow(repository, &pull, &writer).await?;
        if writer.repository.fork_of == Some(repository.key) {
            // The LFS objects must exist before the commits that point to them.
            let lfs = &self.state().forge.lfs;
            lfs.catch_up(writer.repository.key).await?;
        }
        let view = View::open(&self.state().git, repository).await?;
        let objects = view.objects().await?;
        let author = signature(user, now(self.state()));
        let signer = self
            .update_signer(viewer, &view, &pull, &author, style)
            .await?;
        let (base, checked_head) = (pull.analysis.base, pull.head());
        let (base_name, head_name) = (pull.base_branch.clone(), pull.head_branch.clone());
        let write = writer.write(move |context| {
            let mut update = delete_branch(context.refs, &head_name)?;
            let head = update.old.ok_or(CommitWriteError::NoChanges)?;
            let (style, onto, tip) = match style {
                UpdateStyle::Merge => (MergeStyle::Merge, head, base),
                UpdateStyle::Rebase => (MergeStyle::Rebase, base, head),
            };
            let integration = Integration {
                style,
                onto,
                tip,
                author: author.clone(),
                committer: author.clone(),
                message: format!("Merge branch '{base_name}' into {head_name}\n").into_bytes(),
                options: MergeOptions {
                    ours: &head_name,
                    theirs: &base_name,
                    style: ConflictStyle::Merge,
                },
            };
            let signer = signer
                .clone()
                .filter(|_| style == MergeStyle::Merge || head == checked_head);
            let both = Borrowed::new(context.services, &objects)?.with_signer(signer);
            let new = match integrate(&both.draft, &integration, context.services.cancel)? {
                Integrated::Done(new) => new,
                Integrated::UpToDate | Integrated::NotFastForward => {
                    return Err(CommitWriteError::NoChanges);
                }
                Integrated::Conflicts { merged, .. } => {
                    return Err(CommitWriteError::Conflicts {
                        conflicts: merged.conflicts,
                    });
                }
            };
            update.new = Some(new);
            Ok(Change {
                update,
                pack: Some(both.pack(context, base, &[new])?),
            })
        });
        write.await?;
        self.refresh(repository, pull).await
    }

    /// Returns the signer of an update. A rebase is signed only if the commits that it replaces are
    /// verified, so that it cannot make them pass a rule that requires signatures.
    #[boxed::future]
    pub async fn update_signer(
        &self,
        viewer: &Viewer,
        view: &View,
        pull: &Pull,
        committer: &Signature,
        style: UpdateStyle,
    ) -> Result<Option<Arc<dyn CommitSigner>>> {
        let (state, is_rebase) = (self.state(), style == UpdateStyle::Rebase);
        if is_rebase {
            let analysis = pull.analysis.clone();
            let read = view.run(move |services| {
                let mut commits = analysis.commit_ids(services)?;
                // A rebase of more is refused.
                commits.truncate(PICKED_COMMITS);
                CommitSignatures::read(services.objects, &commits)
            });
            if read.await?.first_unverified(state, viewer).await?.is_some() {
                return Ok(None);
            }
        }
        Ok(SiteSigner::for_committer(&state.forge, committer, is_rebase).await?)
    }

    /// Deletes the head branch of a closed or merged pull request, if it has no further commits.
    #[boxed::future]
    pub async fn delete_branch(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<()> {
        let actor = authorize_participant(viewer, repository, Kind::Pull)?;
        let head = self.head_branch(viewer, repository, pull).await?;
        let writer = head.writer.ok_or(MAY_NOT_PUSH)?;
        let (branch, commit) = (pull.head_branch.clone(), pull.head());
        let users = format!("SELECT p.number {OPEN_FROM} AND p.head_branch = $2 LIMIT 1");
        let user: Option<u64> = self
            .db()
            .fetch_optional(sql!(users, pull.head_repository, branch))
            .await?;
        if user.is_some() {
            return Err(PullError::Conflict(
                "the branch is the head of an open pull request",
            ));
        } else if !head.may_delete {
            return Err(PullError::Conflict(
                "the branch is gone, has newer commits, or is a default branch",
            ));
        }
        let name = branch.clone();
        let write = writer.write(move |context| {
            let update = delete_branch(context.refs, &name)?;
            match update.old == Some(commit) {
                true => Ok(update),
                false => Err(CommitWriteError::Busy { name: update.name }),
            }
        });
        write.await?;
        let mut batch = mark_head_branch(pull, false);
        self.tracker.record(
            &mut batch,
            &pull.issue,
            actor,
            tracker_core::Change::BranchDeleted { branch },
        )?;
        Ok(self.db().execute(batch).await.map(drop)?)
    }

    /// Creates the deleted head branch of a closed or merged pull request again.
    #[boxed::future]
    pub async fn restore_branch(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<()> {
        let actor = authorize_participant(viewer, repository, Kind::Pull)?;
        let head = self.head_branch(viewer, repository, pull).await?;
        let writer = head.writer.ok_or(MAY_NOT_PUSH)?;
        if !head.may_restore {
            return Err(PullError::Conflict(
                "the branch exists, the pull request is open, or its commits were purged",
            ));
        }
        let objects = View::open(&self.state().git, repository)
            .await?
            .objects()
            .await?;
        let (branch, commit) = (pull.head_branch.clone(), pull.head());
        let name = branch.clone();
        let write = writer.write(move |context| {
            let update = create_branch(context.refs, &name, commit)?;
            let pack = Borrowed::new(context.services, &objects)?.pack(context, commit, &[])?;
            Ok(Change {
                update,
                pack: Some(pack),
            })
        });
        write.await?;
        let mut batch = mark_head_branch(pull, true);
        self.tracker.record(
            &mut batch,
            &pull.issue,
            actor,
            tracker_core::Change::BranchRestored { branch },
        )?;
        Ok(self.db().execute(batch).await.map(drop)?)
    }
}

pub(crate) fn check_update(repository: &Repository, pull: &Pull, style: UpdateStyle) -> Result<()> {
    if !pull.is_open() {
        return Err(PullError::CLOSED);
    } else if style == UpdateStyle::Rebase
        && !repository.merge_settings.has(MergeOption::RebaseUpdate)
    {
        return Err(PullError::Forbidden(
            "this repository does not allow updating a branch by rebase",
        ));
    } else if pull.restack.is_some() {
        return Err(PullError::Conflict(
            "the pull request below has moved; move this one onto its new base first",
        ));
    } else if !pull.has_base_branch {
        return Err(PullError::Conflict("the base branch was deleted"));
    } else if pull.analysis.behind == 0 {
        return Err(PullError::invalid(
            "style",
            "the head branch is up to date with the base",
        ));
    }
    Ok(())
}

fn mark_head_branch(pull: &Pull, exists: bool) -> Batch {
    let update =
        "UPDATE pulls SET has_head_branch = $1, revision = revision + 1 WHERE issue_id = $2";
    sql!(update, exists, pull.issue.id).into()
}
