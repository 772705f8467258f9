//! Proposing to undo a merged pull request.

use domain::{Repository, Viewer};
use frontend_core::new_commit::{NewCommit, now, signature};
use git_services::merge_trees;
use git_store::{CommitWriteError, PushOrigin};
use review_pulls::{NewPull, Pull};
use tracker_core::limits::{BODY_CHARS, TITLE_CHARS};
use tracker_core::{Kind, NewIssue, authorize_participant, validate_required, validate_text};

use crate::commit::{LABELS, tip, tree};
use crate::error::Result;
use crate::limits::ATTEMPTS;
use crate::merge::authorize;
use crate::{MergeError, Merger};

fn unused_branch(view: &git_store::View, pull: &Pull) -> String {
    let first = format!(
        "revert-{}-{}",
        pull.number(),
        pull.head_branch.replace('/', "-")
    );
    let numbered = (2..=ATTEMPTS).map(|suffix| format!("{first}-{suffix}"));
    let mut names = [first.clone()].into_iter().chain(numbered);
    names
        .find(|name| tip(view, name).is_none())
        .unwrap_or(first.clone())
}

impl Merger {
    /// Creates a branch with one commit that undoes a merged pull request, and opens a pull request
    /// for it.
    #[boxed::future]
    pub async fn revert(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        number: u64,
    ) -> Result<Pull> {
        self.revert_with(viewer, repository, number, None, None, false)
            .await
    }

    /// Like [`Self::revert`], with settings for the new pull request.
    #[boxed::future]
    pub async fn revert_with(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        number: u64,
        pull_title: Option<&str>,
        body: Option<&str>,
        is_draft: bool,
    ) -> Result<Pull> {
        let user = authorize(viewer, repository)?;
        // A refusal after the commit would leave its branch behind.
        authorize_participant(viewer, repository, Kind::Pull)?;
        let pull_title = pull_title
            .map(|it| validate_required("title", it, TITLE_CHARS))
            .transpose()?;
        validate_text("body", body.unwrap_or_default(), BODY_CHARS)?;
        let pull = self.pulls().get(viewer, repository, number).await?;
        let after = pull.merge.as_ref().ok_or(MergeError::NotMerged)?.commit;
        let before = pull.analysis.base;
        let view = self.view(repository).await?;
        let head = unused_branch(&view, &pull);

        let title = format!("Revert \"{}\"", pull.issue.title);
        let message = format!("{title}\n\nThis reverts pull request #{number}, merged as {after}.");
        let commit = NewCommit {
            branch: Some(pull.base_branch.clone()),
            new_branch: Some(head.clone()),
            ..NewCommit::on_default_branch(signature(user, now(self.state())), &message)
        };
        let writer =
            self.state()
                .writer_for(viewer.clone(), repository.clone(), PushOrigin::Client);
        let write = writer.write(move |context| {
            let tree = |id| tree(context.draft.objects(), id);
            commit.create(context, |current| {
                let (draft, cancel) = (context.draft, context.services.cancel);
                let merged = merge_trees(
                    draft,
                    &tree(after)?,
                    current,
                    &tree(before)?,
                    &LABELS,
                    cancel,
                )?;
                if !merged.is_clean() {
                    let conflicts = merged.conflicts;
                    return Err(CommitWriteError::Conflicts { conflicts });
                }
                Some(merged.tree)
                    .filter(|tree| tree != current)
                    .ok_or(CommitWriteError::NoChanges)
            })
        });
        match write.await {
            Err(CommitWriteError::NoChanges) => return Err(MergeError::NothingToRevert),
            result => drop(result?),
        }
        let new = NewPull {
            issue: NewIssue {
                title: pull_title
                    .map_or_else(|| title.chars().take(TITLE_CHARS).collect(), str::to_owned),
                body: body.map_or_else(|| format!("Reverts #{number}."), str::to_owned),
                ..NewIssue::default()
            },
            base: pull.base_branch,
            head,
            is_draft,
            ..NewPull::default()
        };
        Ok(self.pulls().create(viewer, repository, new).await?)
    }
}
