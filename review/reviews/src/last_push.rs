//! The last push that changed what reviewers see.

use domain::{Repository, Slice};
use review_pulls::{Attribution, Pull};

use crate::error::Result;
use crate::span::has_same_changes;
use crate::{Reviews, Span};

/// The most pushes in a row that are skipped because they keep the changes.
const SKIPPED_PUSHES: u32 = 100;

impl Reviews {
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
