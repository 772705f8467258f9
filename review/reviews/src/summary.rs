//! The state of a pull request's reviews, for merging.

use std::collections::HashSet;

use domain::{AccountId, DbError, Repository};
use platform_db::sql;
use review_pulls::Pull;
use tracker_core::query::{concat, is_in};

use crate::error::Result;
use crate::limits::{PULLS_PER_QUERY, REVIEWERS};
use crate::span::has_same_changes;
use crate::{Review, ReviewSummary, Reviews, Span, StandingVerdict};

impl Reviews {
    /// Summarises the reviews for the head and the merge base that `pull` has. Checks no permission.
    #[boxed::future]
    pub async fn summary(&self, repository: &Repository, pull: &Pull) -> Result<ReviewSummary> {
        let (db, issue) = (self.db(), &pull.issue);
        let reviewers = db.fetch_all::<AccountId>(sql!(
            "SELECT author_id FROM reviews WHERE issue_id = $1 AND sequence > 0 AND author_id <> $2 \
             GROUP BY author_id ORDER BY min(sequence) LIMIT $3",
            issue.id, issue.author_id, REVIEWERS
        ));
        let pulls = [pull];
        let (mut commenters, mut unresolved, reviews) = futures_util::try_join!(
            reviewers,
            self.unresolved_threads(&pulls),
            self.latest(pull)
        )?;
        let verdicts = self.standing(repository, pull, reviews).await?;
        commenters.retain(|account| verdicts.iter().all(|it| it.reviewer != *account));
        Ok(ReviewSummary {
            verdicts,
            commenters,
            unresolved_threads: unresolved.pop().unwrap_or(0),
        })
    }

    /// Returns the [verdicts](ReviewSummary::verdicts) on each of some pull requests. Checks no permission.
    #[boxed::future]
    pub async fn verdicts(
        &self,
        repository: &Repository,
        pulls: &[&Pull],
    ) -> Result<Vec<Vec<StandingVerdict>>> {
        let mut all = Vec::new();
        for pulls in pulls.chunks(PULLS_PER_QUERY) {
            let reviews = self.latest_of_all(pulls).await?;
            for pull in pulls {
                let own = Vec::from_iter(
                    reviews
                        .iter()
                        .filter(|it| it.issue_id == pull.issue.id)
                        .cloned(),
                );
                all.push(self.standing(repository, pull, own).await?);
            }
        }
        Ok(all)
    }

    /// Picks the verdicts that stand from a pull request's latest reviews. It runs no query.
    async fn standing(
        &self,
        repository: &Repository,
        pull: &Pull,
        mut reviews: Vec<Review>,
    ) -> Result<Vec<StandingVerdict>> {
        reviews.retain(|review| review.is_latest && !review.is_dismissed);
        let fresh = self.fresh_spans(repository, pull, &reviews).await?;
        let verdicts = reviews.iter().filter_map(|review| {
            Some(StandingVerdict {
                review: review.id,
                reviewer: review.author_id,
                verdict: review.verdict?,
                commit: review.commit,
                is_stale: !fresh.contains(&review.span()),
            })
        });
        Ok(verdicts.collect())
    }

    /// Returns each author's last verdict and last review, without their texts and counts.
    pub(crate) async fn latest(&self, pull: &Pull) -> Result<Vec<Review>, DbError> {
        self.latest_of_all(&[pull]).await
    }

    #[boxed::future]
    async fn latest_of_all(&self, pulls: &[&Pull]) -> Result<Vec<Review>, DbError> {
        const COLUMNS: &str = "id, issue_id, author_id, verdict, commit_id, is_latest, is_official, is_dismissed, \
            submitted, updated, carried_head, carried_base";
        let select = format!(
            "SELECT {COLUMNS}, '' AS body, 0 AS comment_count FROM (SELECT {COLUMNS}, row_number() OVER \
             (PARTITION BY issue_id ORDER BY is_latest DESC, is_official DESC, sequence) AS place FROM reviews r \
             WHERE (is_latest = 1 OR NOT EXISTS (SELECT 1 FROM reviews later WHERE later.issue_id = r.issue_id \
             AND later.author_id = r.author_id AND later.sequence > r.sequence)) AND issue_id"
        );
        let query = concat([
            is_in(sql!(select), pulls.iter().map(|it| it.issue.id)),
            sql!(
                ") ranked WHERE place <= $1 ORDER BY issue_id, place",
                REVIEWERS
            ),
        ]);
        self.db().fetch_all(query).await
    }

    /// Returns those spans of the reviews that have the same changes as the pull request.
    pub(crate) async fn fresh_spans(
        &self,
        repository: &Repository,
        pull: &Pull,
        reviews: &[Review],
    ) -> Result<HashSet<Span>> {
        let current = Span::of(pull);
        let others: HashSet<Span> = reviews
            .iter()
            .map(Review::span)
            .filter(|span| *span != current)
            .collect();
        if others.is_empty() {
            return Ok(HashSet::from([current]));
        }
        self.read_git(repository, move |services| {
            let mut fresh = HashSet::from([current]);
            for span in others {
                if has_same_changes(services, span, current)? {
                    fresh.insert(span);
                }
            }
            Ok(fresh)
        })
        .await
    }
}
