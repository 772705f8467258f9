//! Suggested reviewers.

use domain::{AccountId, Repository, User, Viewer};
use frontend_ui::format::plural;
use platform_db::{ReadPoint, Statement, sql};
use review_pulls::{Pull, PullError};
use tracker_core::{IssueId, Kind};

use crate::Suggestions;
use crate::history::{latest_pulls, past_commits};
use crate::ranking::{Activity, Score, score};

/// The most suggestions.
const SUGGESTIONS: usize = 5;
/// The most people whose access and load are looked up.
const CANDIDATES: usize = 15;

/// An account that could review a pull request.
#[derive(Clone, Debug)]
pub struct SuggestedReviewer {
    /// The account.
    pub user: User,
    /// Its rank relative to the best one, from 0 to 1.
    pub score: f64,
    /// Short phrases that explain the suggestion.
    pub reasons: Vec<String>,
    /// Whether it has changed these files before.
    pub has_committed: bool,
    /// Whether it has reviewed changes to them.
    pub has_reviewed: bool,
}

fn reasons(score: Score, load: u64) -> Vec<String> {
    let changes = |count: u32| plural(count.into(), "change", "changes");
    let mut reasons = Vec::from_iter(
        [
            (
                score.written,
                format!("wrote {} to these files", changes(score.written)),
            ),
            (
                score.reviewed,
                format!("reviewed {} to these files", changes(score.reviewed)),
            ),
            (
                score.for_author,
                format!("reviewed {} by the author", changes(score.for_author)),
            ),
        ]
        .into_iter()
        .filter_map(|(count, reason)| (count > 0).then_some(reason)),
    );
    if reasons.is_empty() {
        reasons.push("worked on nearby files".to_owned());
    }
    reasons.extend((load > 0).then(|| {
        format!(
            "has {} here",
            plural(load, "pending review", "pending reviews")
        )
    }));
    reasons
}

impl Suggestions {
    /// Returns a few active accounts with access to the repository, the best first. Accounts that are not
    /// public are suggested only for their reviews, which every reader of the pull requests sees.
    #[boxed::future]
    pub async fn reviewers(
        &self,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<Vec<SuggestedReviewer>, PullError> {
        let tracker = &self.pulls.tracker;
        let mut scores = Box::pin(self.scores(repository, pull)).await?;
        scores.sort_by(|one, other| {
            other
                .1
                .value
                .total_cmp(&one.1.value)
                .then(one.0.cmp(&other.0))
        });
        let mut suggested = Vec::new();
        for (account, score) in scores.into_iter().take(CANDIDATES) {
            let load = "SELECT count(*) FROM issues i JOIN issue_reviewers r ON r.issue_id = i.id \
                WHERE i.repository_id = $1 AND i.is_pull = 1 AND i.is_closed = 0 AND i.id <> $2 \
                AND r.reviewer_id = $3 AND r.is_requested = 1";
            let (user, has_access, load) = tokio::try_join!(
                tracker
                    .state
                    .forge
                    .accounts
                    .by_id(account, ReadPoint::Linearizable),
                tracker.is_assignable(repository, Kind::Pull, account),
                tracker
                    .db
                    .fetch_one::<u64>(sql!(load, repository.key, pull.issue.id, account)),
            )?;
            let user = user.filter(|_| has_access);
            suggested.extend(user.map(|user| SuggestedReviewer {
                user,
                score: score.under_load(load),
                reasons: reasons(score, load),
                has_committed: score.written > 0,
                has_reviewed: score.reviewed > 0,
            }));
        }
        suggested.sort_by(|one, other| other.score.total_cmp(&one.score));
        suggested.truncate(SUGGESTIONS);
        let best = suggested.first().map_or(1.0, |first| first.score);
        for reviewer in &mut suggested {
            reviewer.score /= best;
        }
        Ok(suggested)
    }

    async fn scores(
        &self,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<Vec<(AccountId, Score)>, PullError> {
        let (tracker, latest, base) = (&self.pulls.tracker, latest_pulls(pull), pull.analysis.base);
        let (view, paths, others) = self.past_pulls(repository, pull).await?;
        let commits = view
            .run(move |services| past_commits(services, base))
            .await?;
        let query = format!(
            "SELECT issue_id, reviewer_id FROM issue_reviewers WHERE has_reviewed = 1 AND is_team = 0 \
             AND issue_id IN ({}) LIMIT 5000",
            latest.sql
        );
        let reviews: Vec<(IssueId, AccountId)> = tracker
            .db
            .fetch_all(Statement::new(query, latest.params))
            .await?;
        let emails = Vec::from_iter(
            commits
                .iter()
                .flat_map(|it| it.reviewers.iter().chain([&it.author]))
                .map(String::as_str),
        );
        let users = tracker
            .state
            .forge
            .accounts
            .by_emails(&Viewer::Anonymous, emails)
            .await?;
        let (account, now) = (
            |email: &String| users.get(email).map(|user| user.id),
            tracker.db.now().seconds() as i64,
        );
        let commits = commits.iter().map(|commit| Activity {
            author: account(&commit.author),
            reviewers: commit.reviewers.iter().filter_map(account).collect(),
            age: now.saturating_sub(commit.seconds),
            paths: &commit.paths.0,
        });
        let others = others.iter().map(|other| Activity {
            author: Some(other.author_id),
            reviewers: reviews
                .iter()
                .filter(|it| it.0 == other.id && it.1 != other.author_id)
                .map(|it| it.1)
                .collect(),
            age: now - other.created.seconds() as i64,
            paths: &other.paths.0,
        });
        let history = Vec::from_iter(commits.chain(others));
        Ok(score(&pull.issue.author_id, &paths.0, &history)
            .into_iter()
            .collect())
    }
}
