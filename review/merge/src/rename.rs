//! Renaming a branch together with its rule and its pull requests.

use domain::audit::Actor;
use domain::{Action, Unit};
use frontend_content::{create_branch, delete_branch};
use frontend_core::Committer;
use frontend_core::api::ApiError;
use frontend_core::new_commit::branch_name;
use frontend_core::permission::{Repo, Write};
use git_id::{ObjectId, RefName};
use git_store::{CommitWriteError, CommitWriter, View};
use http::StatusCode;
use review_protection::{Protection, RuleMove};
use review_pulls::Pulls;

/// Renames a branch. Its unmerged pull requests and a rule of its name follow it, and the default
/// branch stays the default.
#[boxed::future]
pub async fn rename_branch(
    pulls: &Pulls,
    protection: &Protection,
    committer: &Committer,
    repo: &Repo<Write>,
    old: String,
    new: String,
) -> Result<(), ApiError> {
    let (state, viewer) = (&protection.state, &committer.viewer);
    let view = View::open(&state.git, repo).await?;
    let Some(branch) = RefName::branch(&old)
        .ok()
        .and_then(|name| view.refs().get(&name))
    else {
        return Err(CommitWriteError::BranchNotFound { name: old }.into());
    };
    if view.refs().get(&branch_name(&new)?).is_some() {
        return Err(ApiError::invalid(format!(
            "the branch {new} exists already"
        )));
    }
    let is_default = view.refs().head_target() == Some(&branch.name);
    if is_default && !repo.allows(viewer, Action::Administer, Unit::Code) {
        let message = "only an administrator of the repository may rename its default branch";
        return Err(ApiError::new(StatusCode::FORBIDDEN, message));
    }
    let rule = protection.prepare_rename(viewer, repo, &old, &new).await?;
    let rename = Rename {
        pulls: pulls.clone(),
        protection: protection.clone(),
        writer: committer.writer(state, repo.clone().into_inner(), Unit::Code),
        old,
        new,
        tip: branch.id,
        is_default,
    };
    // The task goes on if the client disconnects between the steps.
    let renaming = domain::read_only::inherit(Box::pin(rename.run(rule)));
    let task = tokio::spawn(Actor::current().scope(renaming));
    task.await.map_err(|_| {
        ApiError::new(
            StatusCode::INTERNAL_SERVER_ERROR,
            "renaming the branch failed",
        )
    })?
}

struct Rename {
    pulls: Pulls,
    protection: Protection,
    writer: CommitWriter,
    old: String,
    new: String,
    tip: ObjectId,
    is_default: bool,
}

impl Rename {
    async fn run(self, rule: Option<RuleMove>) -> Result<(), ApiError> {
        let (new, tip) = (self.new.clone(), self.tip);
        self.writer
            .write(move |context| create_branch(context.refs, &new, tip))
            .await?;
        self.retire_old(rule).await.map_err(|error| {
            let (old, new, cause) = (&self.old, &self.new, error.message());
            let message = format!("the branch {new} was created, but {old} was kept: {cause}");
            ApiError::new(error.status(), message)
        })
    }

    /// Points everything to the new branch, and deletes the old one unless it has moved.
    #[boxed::future]
    async fn retire_old(&self, rule: Option<RuleMove>) -> Result<(), ApiError> {
        let (repository, old, tip) = (&self.writer.repository, self.old.clone(), self.tip);
        if let Some(rule) = rule {
            self.protection.move_rule(repository, rule).await?;
        }
        if self.is_default {
            let repositories = &self.protection.state.forge.repositories;
            repositories.set_head(repository, &self.new).await?;
        }
        self.pulls
            .follow_rename(repository, &old, &self.new)
            .await?;
        let write = self
            .writer
            .write(move |context| match delete_branch(context.refs, &old) {
                Ok(update) if update.old == Some(tip) => Ok(update),
                _ => Err(CommitWriteError::Busy {
                    name: branch_name(&old)?,
                }),
            });
        Ok(write.await.map(drop)?)
    }
}
