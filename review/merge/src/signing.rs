//! Which commits of a merge the site signs.

use domain::Viewer;
use domain::repositories::MergeMethod;
use frontend_content::CommitSignatures;
use git_id::ObjectId;
use git_services::Services;
use git_services::limits::PICKED_COMMITS;
use serde::{Deserialize, Serialize};

use crate::Merger;
use crate::error::Result;
use crate::merge::Candidate;

/// The new commits that are signed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Signing {
    /// None, as in a merge that an earlier release began.
    #[default]
    Off,
    /// Those whose author is the user who merges.
    Own,
    /// Also those that keep the author of a squashed or rebased commit.
    All,
}

impl Merger {
    /// Decides what is signed. A squash or rebase is not if it would make an unverified commit in the
    /// name of a third person appear as verified.
    pub(crate) async fn signing(
        &self,
        viewer: &Viewer,
        Candidate { pull, view, .. }: &Candidate,
        base: ObjectId,
        method: MergeMethod,
    ) -> Result<Signing> {
        let kept_authors = match method {
            MergeMethod::FastForward => return Ok(Signing::Off),
            MergeMethod::Merge => return Ok(Signing::Own),
            MergeMethod::Squash => 1,
            MergeMethod::Rebase | MergeMethod::RebaseMerge => PICKED_COMMITS,
        };
        let head = pull.head();
        let read = view.run(move |services| {
            let (mut commits, mut authors) = (Vec::new(), Vec::<String>::new());
            for id in services.compare(&base, &head)?.ahead.iter().rev() {
                if let Some(commit) = services
                    .objects
                    .commit(id)?
                    .filter(|it| it.parents.len() < 2)
                {
                    authors.push(String::from_utf8_lossy(&commit.author.email).to_lowercase());
                    commits.push(*id);
                }
                if commits.len() == kept_authors {
                    break;
                }
            }
            CommitSignatures::read(services.objects, &commits).map(|it| (it, authors))
        });
        let known = Vec::from_iter(viewer.account().into_iter().chain([pull.issue.author_id]));
        let (signatures, authors) = read.await?;
        let state = self.state();
        let emails: Vec<&str> = authors.iter().map(String::as_str).collect();
        let visible = state.forge.accounts.by_emails(viewer, emails).await?;
        let is_claimed = if authors.iter().all(|email| visible.contains_key(email)) {
            signatures
                .claims_other_author(state, viewer, &known)
                .await?
        } else {
            // The address may be that of a hidden account, or of one that is created later.
            signatures.first_unverified(state, viewer).await?.is_some()
        };
        Ok(if is_claimed {
            Signing::Own
        } else {
            Signing::All
        })
    }
}
