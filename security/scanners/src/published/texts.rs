//! Searches issues, pull requests, reviews and releases, with their earlier versions.

use std::collections::BTreeMap;

use domain::{Repository, RepositoryKey};
use frontend_releases::{ReleaseAction, ReleaseChanged};
use platform_db::{Batch, SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Lane, Progress};
use runtime::run_blocking;
use serde::{Deserialize, Serialize};
use tracker_core::{Change, IssueChanged};

use super::PublishedModule;
use super::candidates::Candidates;
use super::files::{ListFiles, Source};

/// The texts that one query reads.
const TEXTS_PER_QUERY: usize = 50;

/// The issues that one job searches.
const ISSUES_PER_JOB: u64 = 50;

/// Queries for the texts of the issues `i`. Each gives the issue's number, an order and the text, and takes further conditions.
const TITLES: &str = "SELECT i.number, i.id, i.title AS body FROM issues i WHERE 1 = 1";
const POSTS: &str = "SELECT i.number, t.id, t.body FROM issues i JOIN issue_posts t ON t.issue_id = i.id WHERE 1 = 1";
const VERSIONS: &str = "SELECT i.number, t.post_id + t.version AS id, t.body FROM issues i \
    JOIN issue_post_versions t ON t.issue_id = i.id WHERE 1 = 1";
/// An entry with a source may quote a private repository.
const TIMELINE: &str = "SELECT i.number, t.id, t.change AS body FROM issues i JOIN issue_timeline t ON t.issue_id = i.id \
    WHERE t.source_issue_id IS NULL AND t.source_repository_id IS NULL";
/// A review without a verdict is a draft.
const REVIEWS: &str = "SELECT i.number, r.id, r.body FROM issues i JOIN reviews r ON r.issue_id = i.id \
    WHERE r.verdict IS NOT NULL";
const REVIEW_COMMENTS: &str = "SELECT i.number, t.id, t.body FROM issues i JOIN reviews r ON r.issue_id = i.id \
    JOIN review_comments t ON t.review_id = r.id WHERE r.verdict IS NOT NULL";
const ALL_TEXTS: [&str; 6] = [TITLES, POSTS, VERSIONS, TIMELINE, REVIEWS, REVIEW_COMMENTS];

/// The same for releases, which have the number 0.
const RELEASES: &str = "SELECT CAST(0 AS BIGINT) AS number, id, title || ' ' || notes AS body FROM releases \
    WHERE repository_id = $1 AND is_draft = 0";

/// Searches the next issues and pull requests of a repository.
#[derive(Serialize, Deserialize)]
pub(super) struct SearchIssues {
    pub(super) repository: RepositoryKey,
    /// The number of the last one that was searched.
    pub(super) after: u64,
}

impl Job for SearchIssues {
    const NAME: &'static str = "credentials.search_issues";
    const LANE: Lane = Lane::Bulk;

    fn owner(&self) -> Option<Statement> {
        Some(self.repository.owner_query())
    }
}

/// Joins queries for texts, each with the same further conditions.
fn union(sources: &[&str], conditions: &[Statement]) -> Statement {
    let mut query = SqlBuilder::new(sql!(""));
    for (index, source) in sources.iter().enumerate() {
        let joint = if index == 0 { "" } else { "UNION ALL " };
        query.push(sql!(format!("{joint}{source}")));
        for condition in conditions {
            query.push(condition.clone());
        }
    }
    query.build()
}

impl PublishedModule {
    /// Searches the texts that a query selects. `extra` counts as a part of the first one.
    async fn search_texts(
        &self,
        repository: &Repository,
        texts: Statement,
        mut extra: String,
    ) -> Result<(), JobError> {
        for offset in (0_u64..).step_by(TEXTS_PER_QUERY) {
            let query = SqlBuilder::new(sql!("SELECT number, body FROM"))
                .push_subquery(texts.clone())
                .push(sql!(
                    "texts ORDER BY number, id LIMIT $1 OFFSET $2",
                    TEXTS_PER_QUERY,
                    offset
                ))
                .build();
            let mut rows: Vec<(u64, String)> = self.db.fetch_all(query).await?;
            let is_last = rows.len() < TEXTS_PER_QUERY;
            rows.extend(rows.first().map(|it| (it.0, std::mem::take(&mut extra))));
            let search = move || {
                let mut found = BTreeMap::<u64, Candidates>::new();
                for (number, text) in rows {
                    found.entry(number).or_default().search(text.as_bytes());
                }
                found
            };
            for (number, candidates) in
                run_blocking(&*self.db.runtime().tasks, "search texts", search).await?
            {
                let page = match number {
                    0 => "releases".to_owned(),
                    number => format!("issues/{number}"),
                };
                self.report(repository, &page, candidates).await?;
            }
            if is_last {
                break;
            }
        }
        Ok(())
    }

    pub(super) async fn search_releases(
        &self,
        repository: &Repository,
        id: Option<i64>,
    ) -> Result<(), JobError> {
        let texts = match id {
            Some(id) => sql!(format!("{RELEASES} AND id = $2"), repository.key, id),
            None => sql!(RELEASES, repository.key),
        };
        self.search_texts(repository, texts, String::new()).await
    }

    pub(super) async fn release_changed(self, event: ReleaseChanged) -> Result<Progress, JobError> {
        if let Some(repository) = self.exposed(event.repository).await? {
            self.search_releases(&repository, Some(event.release_id()))
                .await?;
            if event.action == ReleaseAction::Published {
                let release = Some(event.release_id());
                self.request_list(ListFiles::new(repository.key, Source::Assets, release))
                    .await?;
            }
        }
        Ok(Progress::Done)
    }

    pub(super) async fn search_issues(self, job: SearchIssues) -> Result<Progress, JobError> {
        let Some(repository) = self.exposed(job.repository).await? else {
            return Ok(Progress::Done);
        };
        let select = "SELECT number FROM issues WHERE repository_id = $1 AND number > $2 ORDER BY number LIMIT $3";
        let numbers: Vec<u64> = self
            .db
            .fetch_all(sql!(select, job.repository, job.after, ISSUES_PER_JOB))
            .await?;
        if let Some(&last) = numbers.last() {
            let among = "AND i.repository_id = $1 AND i.number > $2 AND i.number <= $3";
            let texts = union(&ALL_TEXTS, &[sql!(among, job.repository, job.after, last)]);
            self.search_texts(&repository, texts, String::new()).await?;
            let mut batch = Batch::new();
            SearchIssues { after: last, ..job }.enqueue(&self.db, &mut batch)?;
            self.db.execute(batch).await?;
        }
        Ok(Progress::Done)
    }

    /// Searches the text that a change shows, and the one that it replaces, which its event has.
    pub(super) async fn issue_changed(self, event: IssueChanged) -> Result<Progress, JobError> {
        if let Some(repository) = self.exposed(event.repository).await? {
            let (texts, replaced) = Self::texts_of(&event)?;
            self.search_texts(&repository, texts, replaced).await?;
            if matches!(event.change, Change::Transferred { .. }) {
                let issue = Some(event.issue.0);
                self.request_list(ListFiles::new(repository.key, Source::Attachments, issue))
                    .await?;
            }
        }
        Ok(Progress::Done)
    }

    /// Returns false for a private repository, and for a new text without a possible credential.
    pub(super) async fn may_expose(self, event: IssueChanged) -> Result<bool, JobError> {
        if self.exposed(event.repository).await?.is_none() {
            return Ok(false);
        } else if !matches!(event.change, Change::Opened | Change::Commented) {
            return Ok(true);
        }
        let rows: Vec<(u64, i64, String)> = self.db.fetch_all(Self::texts_of(&event)?.0).await?;
        let search = move || {
            let mut found = Candidates::default();
            rows.iter().for_each(|it| found.search(it.2.as_bytes()));
            !found.hashes.is_empty() || !found.public_keys.is_empty()
        };
        Ok(run_blocking(&*self.db.runtime().tasks, "search texts", search).await?)
    }

    /// Returns a query for the texts that a change shows, and the text that it replaces.
    fn texts_of(event: &IssueChanged) -> Result<(Statement, String), JobError> {
        let issue = sql!(
            "AND i.id = $1 AND i.repository_id = $2",
            event.issue,
            event.repository
        );
        let (sources, part): (&[&str], Statement) = match &event.change {
            Change::Opened | Change::BodyEdited { .. } => (&[POSTS], sql!("AND t.id = i.id")),
            Change::Commented => (&[POSTS], sql!("AND t.id = $1", event.entry)),
            Change::CommentEdited { comment, .. } => (&[POSTS], sql!("AND t.id = $1", comment)),
            Change::ReviewSubmitted { review, .. } | Change::ReviewEdited { review, .. } => {
                (&[REVIEWS, REVIEW_COMMENTS], sql!("AND r.id = $1", review))
            }
            Change::ReviewCommentEdited { comment, .. } => {
                (&[REVIEW_COMMENTS], sql!("AND t.id = $1", comment))
            }
            Change::Transferred { .. } => (&ALL_TEXTS, sql!("")),
            _ => (&[TITLES], sql!("")),
        };
        let texts = SqlBuilder::new(union(&[TITLES], std::slice::from_ref(&issue)))
            .push(sql!("UNION ALL"))
            .push(union(sources, &[issue, part]))
            .build();
        // A source may be private.
        let replaced = match event.change.source() {
            Some(_) => String::new(),
            None => serde_json::to_string(&event.change)?,
        };
        Ok((texts, replaced))
    }
}
