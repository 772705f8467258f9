//! Commits a patch to the branch of its proposal.

use domain::Viewer;
use frontend_core::api::ApiError;
use frontend_core::new_commit::{branch_name, now, signature};
use git_id::ObjectId;
use git_pack::{Commit, Objects, ReadError};
use git_services::{Services, apply_patch};
use git_store::{CommitWriteError, CommitWriter, PushOrigin, RefUpdate, SiteSigner, View};

use crate::job_api::Caller;
use crate::pull::BOT_NAME;
use crate::{Result, config};

/// Returns the first path that configures CI or these runs, and differs between two trees.
fn changed_configuration(
    objects: &Objects,
    [old, new]: [ObjectId; 2],
) -> Result<Option<&'static str>, ReadError> {
    for path in ci_workflow::DIRECTORIES
        .into_iter()
        .chain(config::AGENT)
        .chain(config::DEPENDABOT)
        .chain([".github/actions"])
    {
        let entry = |tree| {
            Ok::<_, ReadError>(
                objects
                    .entry_at_path(tree, path.as_bytes())?
                    .map(|it| (it.id, it.mode)),
            )
        };
        if entry(&old)? != entry(&new)? {
            return Ok(Some(path));
        }
    }
    Ok(None)
}

/// A patch for the commit `base`, which replaces the tip `old`.
struct Patch {
    text: Vec<u8>,
    base: ObjectId,
    old: Option<ObjectId>,
    author: git_pack::Signature,
    message: Vec<u8>,
}

impl Patch {
    /// Returns its commit, or `None` if the tip has the same files.
    fn commit(
        self,
        draft: &git_pack::Draft,
        cancel: &std::sync::atomic::AtomicBool,
    ) -> Result<Option<(ObjectId, git_pack::DraftPack)>> {
        let failed = |error: ReadError| CommitWriteError::from(error);
        let tree_of = |id: ObjectId| {
            draft
                .objects()
                .commit(&id)
                .map(|it| it.map(|it| it.tree))
                .map_err(failed)
        };
        let before = tree_of(self.base)?.ok_or_else(ApiError::not_found)?;
        let tree =
            apply_patch(draft, &before, &self.text, cancel).map_err(CommitWriteError::from)?;
        if let Some(path) =
            changed_configuration(draft.objects(), [before, tree]).map_err(failed)?
        {
            return Err(ApiError::invalid(format!(
                "a proposal may not change {path}"
            )));
        } else if self.old.map(tree_of).transpose()?.flatten() == Some(tree) {
            return Ok(None);
        }
        let commit = Commit {
            tree,
            parents: vec![self.base],
            committer: self.author.clone(),
            author: self.author,
            encoding: None,
            message: self.message,
        };
        let new = draft.make_commit(&commit).map_err(CommitWriteError::from)?;
        Ok(Some((
            new,
            draft.pack(&[new], cancel).map_err(CommitWriteError::from)?,
        )))
    }
}

impl Caller {
    /// Returns a writer, unless a rule protects the branch: the server's own pushes would bypass it.
    async fn branch_writer(&self) -> Result<CommitWriter> {
        let (state, repository) = (&self.module.engine.state, &self.repository);
        let rules = state
            .forge
            .protected_branches
            .describe(&Viewer::Anonymous, repository, &[&self.branch])
            .await?;
        if rules.iter().any(Option::is_some) {
            return Err(ApiError::invalid(format!(
                "a rule protects the branch {}",
                self.branch
            )));
        }
        Ok(state.writer_for(
            self.module.bot(repository).await?,
            repository.clone(),
            PushOrigin::Server,
        ))
    }

    fn base(&self) -> Result<ObjectId> {
        self.run.sha.parse().map_err(|_| ApiError::not_found())
    }

    /// Returns whether replacing a tip loses nothing: it is the run's commit, or one commit of the bot on an ancestor of that.
    async fn is_replaceable(&self, view: &View, tip: ObjectId) -> Result<bool> {
        let (base, is_added) = (self.base()?, self.branch == self.run.head_branch);
        let read = view.run(move |services| {
            let is_own = services
                .objects
                .commit(&tip)?
                .is_some_and(|it| it.committer.name == BOT_NAME.as_bytes());
            Ok(tip == base
                || is_own && !is_added && services.compare(&base, &tip)?.ahead.len() <= 1)
        });
        Ok(read.await?)
    }

    /// Sets the branch to one commit on top of the run's. Returns `false` if it has other commits.
    pub(crate) async fn commit(&self, title: &str, patch: Vec<u8>) -> Result<bool> {
        let (state, name, base) = (
            &self.module.engine.state,
            branch_name(&self.branch)?,
            self.base()?,
        );
        let (writer, view) = (
            self.branch_writer().await?,
            View::open(&state.git, &self.repository).await?,
        );
        let old = view.refs().get(&name).map(|it| it.id);
        let is_replaceable = match old {
            Some(old) => self.is_replaceable(&view, old).await?,
            None => true,
        };
        // On the run's own branch, a repeated request finds its first commit. The trees tell.
        if !is_replaceable && self.branch != self.run.head_branch {
            return Ok(false);
        }
        let (author, message) = (
            signature(&self.module.bot_user(), now(state)),
            format!("{title}\n").into_bytes(),
        );
        let signer = SiteSigner::for_committer(&state.forge, &author, false).await?;
        let patch = Patch {
            text: patch,
            base,
            old,
            author,
            message,
        };
        let build = view.run(move |services| {
            let draft = services.draft().with_signer(signer);
            Ok(patch.commit(&draft, services.cancel))
        });
        if let Some((new, pack)) = build.await?? {
            if !is_replaceable {
                return Ok(false);
            }
            for outcome in writer
                .push_all(
                    &[RefUpdate {
                        name,
                        old,
                        new: Some(new),
                    }],
                    pack,
                )
                .await?
            {
                outcome.map_err(CommitWriteError::Rejected)?;
            }
        }
        Ok(true)
    }

    /// Returns the update that deletes the branch, unless it has other commits than the bot's.
    pub(crate) async fn deletion(&self) -> Result<Option<(CommitWriter, RefUpdate)>> {
        let (name, view) = (
            branch_name(&self.branch)?,
            View::open(&self.module.engine.state.git, &self.repository).await?,
        );
        Ok(match view.refs().get(&name).map(|it| it.id) {
            Some(tip)
                if self.order.branch.ends_with('/') && self.is_replaceable(&view, tip).await? =>
            {
                Some((
                    self.branch_writer().await?,
                    RefUpdate {
                        name,
                        old: Some(tip),
                        new: None,
                    },
                ))
            }
            _ => None,
        })
    }
}
