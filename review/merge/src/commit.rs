//! The commits and messages of a merge.

use domain::repositories::MergeMethod;
use domain::{Forge, Repository, User, Viewer};
use frontend_core::new_commit::{now, signature};
use git_id::{ObjectId, RefName};
use git_pack::{DraftPack, Objects, ReadError, Signature};
use git_services::limits::PICKED_COMMITS;
use git_services::{ConflictStyle, Integrated, Integration, MergeStyle, Services};
use git_store::{CommitWriteError, SiteSigner, View};
use review_pulls::{Pull, merged_tree};
use serde::{Deserialize, Serialize};

use crate::error::Result;
use crate::limits::{BUILD_TIMEOUT, MESSAGE_CHARS};
use crate::merge::Candidate;
use crate::signing::Signing;
use crate::{CommitMessage, MergeError, MergeOptions, Merger};

pub(crate) const LABELS: git_services::MergeOptions<'static> = git_services::MergeOptions {
    ours: "base",
    theirs: "head",
    style: ConflictStyle::Merge,
};

/// Everything besides the base and the head that decides the commits of a merge. Building it again
/// gives the same ids.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Recipe {
    method: MergeMethod,
    title: String,
    /// `None` in a squash that an earlier release began.
    body: Option<String>,
    /// The name and the address of a squash's author.
    #[serde(default)]
    author: Option<[String; 2]>,
    committer: String,
    email: String,
    time: i64,
    #[serde(default)]
    signing: Signing,
}

impl MergeOptions {
    pub(crate) fn validate(&self) -> Result<()> {
        let texts = [
            ("merge_title_field", &self.title),
            ("merge_message_field", &self.message),
        ];
        for (field, text) in texts {
            let text = text.as_deref().unwrap_or_default();
            if text.chars().count() > MESSAGE_CHARS || text.contains('\0') {
                let message = format!("must have at most {MESSAGE_CHARS} characters and no NUL");
                return Err(MergeError::invalid(field, message));
            }
        }
        Ok(())
    }
}

impl Merger {
    /// Returns the message that a merge has unless the user writes one. The caller must have loaded
    /// the pull request for a viewer.
    #[boxed::future]
    pub async fn default_message(
        &self,
        repository: &Repository,
        pull: &Pull,
        method: MergeMethod,
    ) -> Result<CommitMessage> {
        let squash = match method {
            MergeMethod::Squash => Some(
                self.squash(&self.view(repository).await?, pull, pull.analysis.base)
                    .await?,
            ),
            _ => None,
        };
        self.message(
            repository.merge_settings,
            pull,
            squash.as_ref(),
            &MergeOptions::default(),
        )
        .await
    }

    /// Decides the message, the author and the signatures of a merge into `base` by the viewer, `user`.
    pub(crate) async fn recipe(
        &self,
        viewer: &Viewer,
        user: &User,
        candidate: &Candidate,
        base: ObjectId,
        method: MergeMethod,
        (options, settings): (&MergeOptions, domain::repositories::MergeSettings),
    ) -> Result<Recipe> {
        let Candidate { pull, view, .. } = candidate;
        let (mut squashed, mut author) = (None, None);
        let signing = match method {
            MergeMethod::FastForward => Signing::Off,
            MergeMethod::Merge => Signing::Own,
            MergeMethod::Squash => {
                let squash = squashed.insert(self.squash(view, pull, base).await?);
                author = squash
                    .author()
                    .map(|it| [it.name.clone(), it.email.clone()]);
                let kept = Vec::from_iter(squash.author().map(|it| it.id));
                self.signing(viewer, candidate, base, kept).await?
            }
            MergeMethod::Rebase | MergeMethod::RebaseMerge => {
                let head = pull.head();
                let kept =
                    view.run(move |services| own_commits(services, base, head, PICKED_COMMITS));
                self.signing(viewer, candidate, base, kept.await?).await?
            }
        };
        let CommitMessage { title, body } = self
            .message(settings, pull, squashed.as_ref(), options)
            .await?;
        let Signature {
            name, email, time, ..
        } = signature(user, now(self.state()));
        Ok(Recipe {
            method,
            title,
            body: Some(body),
            author,
            committer: String::from_utf8_lossy(&name).into_owned(),
            email: String::from_utf8_lossy(&email).into_owned(),
            time,
            signing,
        })
    }
}

impl Recipe {
    /// Merges `head` into `base`, and returns the new tip with the pack of its new objects.
    pub(crate) async fn build(
        &self,
        forge: &Forge,
        view: &View,
        base: ObjectId,
        head: ObjectId,
    ) -> Result<(ObjectId, DraftPack)> {
        let recipe = self.clone();
        let signer = match self.signing {
            Signing::Off => None,
            signing => {
                SiteSigner::for_committer(forge, &self.committer(), signing == Signing::All).await?
            }
        };
        let build = view.run_with_timeout(BUILD_TIMEOUT, move |services| {
            let draft = services.draft().with_signer(signer);
            let integration = recipe.integration(base, head);
            Ok(match services.integrate(&draft, &integration) {
                // A rebase leaves out merge commits, and with them whatever they changed.
                Ok(Integrated::Done(tip))
                    if matches!(
                        recipe.method,
                        MergeMethod::Rebase | MergeMethod::RebaseMerge
                    ) && merged_tree(services, base, head)?
                        != Some(tree(draft.objects(), tip)?) =>
                {
                    Err(MergeError::RebaseDiffers)
                }
                Ok(Integrated::Done(tip)) => Ok((tip, draft.pack(&[tip], services.cancel)?)),
                Ok(Integrated::UpToDate) => Err(MergeError::NothingToMerge),
                Ok(Integrated::NotFastForward) => Err(MergeError::NotFastForward),
                Ok(Integrated::Conflicts { merged, .. }) => {
                    let conflicts = merged.conflicts;
                    Err(CommitWriteError::Conflicts { conflicts }.into())
                }
                Err(error) => Err(CommitWriteError::from(error).into()),
            })
        });
        build.await?
    }

    fn committer(&self) -> Signature {
        Signature {
            name: self.committer.clone().into_bytes(),
            email: self.email.clone().into_bytes(),
            time: self.time,
            offset_minutes: 0,
        }
    }

    fn integration(&self, base: ObjectId, head: ObjectId) -> Integration<'static> {
        let (committer, mut author) = (self.committer(), self.committer());
        if let Some([name, email]) = self.author.clone() {
            (author.name, author.email) = (name.into_bytes(), email.into_bytes());
        }
        let message = format!(
            "{}\n\n{}",
            self.title,
            self.body.as_deref().unwrap_or_default()
        );
        Integration {
            style: match self.method {
                MergeMethod::Merge => MergeStyle::Merge,
                MergeMethod::Rebase => MergeStyle::Rebase,
                MergeMethod::RebaseMerge => MergeStyle::RebaseMerge,
                MergeMethod::Squash => MergeStyle::Squash,
                MergeMethod::FastForward => MergeStyle::FastForward,
            },
            onto: base,
            tip: head,
            author,
            committer,
            message: format!("{}\n", message.trim_end()).into_bytes(),
            options: LABELS,
        }
    }
}

/// Returns the first `limit` commits that `head` adds to `base`, oldest first and without merges.
pub(crate) fn own_commits(
    services: &dyn Services,
    base: ObjectId,
    head: ObjectId,
    limit: usize,
) -> Result<Vec<ObjectId>, ReadError> {
    let mut commits = Vec::new();
    for id in services.compare(&base, &head)?.ahead.iter().rev() {
        let commit = services.objects().commit(id)?;
        commits.extend(
            commit
                .filter(|commit| commit.parents.len() < 2)
                .map(|_| *id),
        );
        if commits.len() == limit {
            break;
        }
    }
    Ok(commits)
}

/// Returns the tree of a commit.
pub(crate) fn tree(objects: &Objects, id: ObjectId) -> Result<ObjectId, ReadError> {
    let missing = ReadError::Missing { id, referrer: None };
    Ok(objects.commit(&id)?.ok_or(missing)?.tree)
}

/// Returns the commit of a branch.
pub(crate) fn tip(view: &View, branch: &str) -> Option<ObjectId> {
    Some(view.refs().get(&RefName::branch(branch).ok()?)?.id)
}

/// Returns whether `commit` is `tip` or one of its ancestors. It need not exist.
pub(crate) fn contains(
    services: &dyn Services,
    tip: ObjectId,
    commit: ObjectId,
) -> Result<bool, ReadError> {
    let header = services.objects().header(&commit)?;
    let is_commit = header.is_some_and(|header| header.kind == git_pack::Kind::Commit);
    Ok(is_commit && services.merge_bases(&tip, &commit)?.contains(&commit))
}
