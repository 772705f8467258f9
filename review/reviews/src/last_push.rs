//! The pushes that changed what reviewers see.

use domain::Repository;
use git_services::Services;
use review_pulls::{Attribution, Pull, Push};

use crate::error::Result;
use crate::span::has_same_changes;
use crate::{Reviews, Span};

/// The most pushes in a row that are skipped because they keep the changes.
const SKIPPED_PUSHES: u32 = 100;

/// The most revisions whose pushers are read. Those of older ones are unknown.
const ATTRIBUTED_REVISIONS: u32 = 2000;

impl Reviews {
    /// Returns for each pull request everyone who pushed a part of its changes, to its branch or to another one.
    /// Merging the base or rebasing on it is no contribution. Checks no permission.
    #[boxed::future]
    pub async fn contributors(
        &self,
        repository: &Repository,
        pulls: &[&Pull],
    ) -> Result<Vec<Attribution>> {
        let all = self
            .pulls
            .last_revisions(pulls, ATTRIBUTED_REVISIONS)
            .await?;
        let (mut changes, mut complete) = (Vec::new(), Vec::new());
        for (&pull, mut revisions) in pulls.iter().zip(all) {
            complete.push(revisions.last().is_none_or(|it| it.number == 1));
            let current = Span::of(pull);
            let find = self.read_git(repository, move |services| {
                let mut commits = services.compare(&current.base, &current.head)?.ahead;
                let mut skipped = Vec::new();
                for pair in revisions.windows(2).take(SKIPPED_PUSHES as usize) {
                    let [new, old] = [&pair[0], &pair[1]].map(|it| Span {
                        base: it.merge_base,
                        head: it.head,
                    });
                    // After a change of the base branch, what was merged from the former one is among the changes.
                    if services.objects.contains(&new.head)
                        && !commits.contains(&new.base)
                        && has_same_changes(services, old, new)?
                    {
                        skipped.push((pair[0].number, new.head));
                    }
                }
                revisions.retain(|it| !skipped.contains(&(it.number, it.head)));
                commits.retain(|commit| skipped.iter().all(|(_, head)| head != commit));
                Ok((revisions, commits))
            });
            let (revisions, commits) = find.await?;
            changes.push((pull, revisions, commits));
        }
        let mut all = self.pulls.pushers_of(changes).await?;
        for (people, is_complete) in all.iter_mut().zip(complete) {
            people.has_unknown |= !is_complete;
        }
        Ok(all)
    }

    /// Returns for each pull request who made the last push that altered its changes. One that only merges the
    /// base or rebases on it is skipped. Checks no permission.
    #[boxed::future]
    pub async fn last_pushers(
        &self,
        repository: &Repository,
        pulls: &[&Pull],
    ) -> Result<Vec<Attribution>> {
        let (all, mut pushes) = (
            self.pulls.last_revisions(pulls, SKIPPED_PUSHES).await?,
            Vec::new(),
        );
        for (&pull, revisions) in pulls.iter().zip(all) {
            let current = Span::of(pull);
            let find = self.read_git(repository, move |services| {
                let (mut push, mut has_earlier) = (
                    Push {
                        head: current.head,
                        seen: None,
                    },
                    false,
                );
                for revision in revisions.iter().skip_while(|it| it.head != current.head) {
                    let span = Span {
                        base: revision.merge_base,
                        head: revision.head,
                    };
                    if span.head != current.head && !has_same_changes(services, span, current)? {
                        return Ok(Some(push));
                    }
                    has_earlier = revision.number > 1;
                    // The first revision names the author, who need not have pushed it.
                    push = Push {
                        head: revision.head,
                        seen: revision.actor.filter(|_| has_earlier),
                    };
                }
                Ok((!has_earlier).then_some(push))
            });
            pushes.push((pull, find.await?));
        }
        Ok(self.pulls.pushed_by(pushes).await?)
    }
}
