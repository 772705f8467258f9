//! The pushes that changed what reviewers see.

use domain::{Repository, Slice};
use git_services::Services;
use review_pulls::{Attribution, Pull};

use crate::error::Result;
use crate::span::has_same_changes;
use crate::{Reviews, Span};

/// The most pushes in a row that are skipped because they keep the changes.
const SKIPPED_PUSHES: u32 = 100;

/// The most revisions whose pushers are read. Those of older ones are unknown.
const ATTRIBUTED_REVISIONS: u32 = 2000;

impl Reviews {
    /// Returns everyone who pushed a part of a pull request's changes, to its branch or to another one.
    /// Merging the base or rebasing on it is no contribution. Checks no permission.
    #[boxed::future]
    pub async fn contributors(&self, repository: &Repository, pull: &Pull) -> Result<Attribution> {
        let slice = Slice {
            limit: ATTRIBUTED_REVISIONS,
            offset: 0,
        };
        let mut revisions = self.pulls.revisions(pull, slice).await?.items;
        let is_complete = revisions.last().is_none_or(|it| it.number == 1);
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
        let mut people = self.pulls.pushers_of(pull, &revisions, commits).await?;
        people.has_unknown |= !is_complete;
        Ok(people)
    }

    /// Returns who made the last push that altered a pull request's changes. One that only merges the
    /// base or rebases on it is skipped. Checks no permission.
    #[boxed::future]
    pub async fn last_pushers(&self, repository: &Repository, pull: &Pull) -> Result<Attribution> {
        let slice = Slice {
            limit: SKIPPED_PUSHES,
            offset: 0,
        };
        let (revisions, current) = (
            self.pulls.revisions(pull, slice).await?.items,
            Span::of(pull),
        );
        let find = self.read_git(repository, move |services| {
            let (mut push, mut has_earlier) = ((current.head, None), false);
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
                push = (revision.head, revision.actor.filter(|_| has_earlier));
            }
            Ok((!has_earlier).then_some(push))
        });
        Ok(match find.await? {
            Some((head, seen)) => self.pulls.pushed_by(pull, head, seen).await?,
            None => Attribution {
                has_unknown: true,
                ..Attribution::default()
            },
        })
    }
}
