//! Removes purged commits from pull requests.
//!
//! A pull request whose head is purged keeps its state and its conversation. It has no refs, and its analysis is that
//! of an empty change to a commit that still exists, so all that reads it keeps working. An open one follows its branch
//! again once that has another head.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use async_trait::async_trait;
use domain::{DbError, Repository, Slice};
use frontend_content::{read_decoded_commit, truncate_lossy};
use frontend_core::content_purge::{ContentPurgeStep, Holder, PurgedContent};
use frontend_core::purge_steps::{Copies, delete_refs, purged_refs, refs_below};
use git_id::{ObjectId, RefName};
use git_pack::ReadError;
use git_services::Services;
use git_store::View;
use platform_db::{Batch, RowScan};
use platform_jobs::{Job, JobError, Progress};
use tracker_core::MessageLines;

use crate::jobs::SyncPull;
use crate::refs::{PREFIX, existing, number_of, tip};
use crate::{Analysis, Mergeability, Pull, Pulls};

/// The sentence with which pages and the API explain a pull request whose head was purged.
pub const PURGED_NOTICE: &str = "The commits of this pull request were removed by a purge.";

/// The pull requests that a preview names.
const LISTED_PULLS: usize = 50;

/// The revisions and the commits of one pull request whose messages are compared with its title and description.
const COMPARED_MESSAGES: u32 = 250;

/// The number and the analysis of each pull request.
const ANALYSES: RowScan = RowScan {
    candidates: "SELECT issue_id AS id FROM pulls WHERE repository_id = $1",
    texts: "SELECT number, analysis FROM pulls WHERE issue_id IN ({ids})",
    removal: &[],
    rows_per_query: RowScan::SHORT_TEXTS,
};

/// The number of each revision's pull request, and its head.
const REVISIONS: RowScan = RowScan {
    candidates: "SELECT id FROM pull_revisions WHERE repository_id = $1",
    texts: "SELECT p.number, r.head FROM pull_revisions r JOIN pulls p ON p.issue_id = r.issue_id WHERE r.id IN ({ids})",
    ..ANALYSES
};

impl Pull {
    /// Returns whether its head was purged. [`Self::head`] is then another commit, and it has no changes.
    pub fn is_purged(&self) -> bool {
        self.analysis.purged_head.is_some()
    }

    /// Returns the id to report as its head, which may be that of a purged commit.
    pub fn recorded_head(&self) -> ObjectId {
        self.analysis.purged_head.unwrap_or(self.head())
    }
}

impl Analysis {
    fn has_purged_changes(&self, content: &PurgedContent) -> bool {
        content.includes(&self.head) || content.includes(&self.merge_base)
    }

    /// Returns whether its test merge, and so the paths of its conflicts, come from a purged base.
    fn has_purged_merge(&self, content: &PurgedContent) -> bool {
        let has_merge = self.test_merge.is_some() || !self.conflicts.is_empty();
        has_merge && content.includes(&self.base)
    }

    fn emptied(&self, substitute: ObjectId) -> Self {
        Self {
            head: substitute,
            base: substitute,
            merge_base: substitute,
            commits: 0,
            behind: 0,
            changed_files: 0,
            additions: 0,
            deletions: 0,
            mergeability: Mergeability::UpToDate,
            conflicts: Vec::new(),
            conflict_count: 0,
            test_merge: None,
            purged_head: self.purged_head.or(Some(self.head)),
        }
    }
}

/// Returns the messages of the commits in some ranges, each from a merge base to a head.
fn read_messages(
    services: &dyn Services,
    ranges: &[[ObjectId; 2]],
) -> Result<HashMap<ObjectId, String>, ReadError> {
    let mut messages = HashMap::new();
    for [base, head] in ranges {
        let commits = match services.compare(base, head) {
            Err(ReadError::Missing { .. }) => continue,
            compared => compared?.ahead,
        };
        for id in commits {
            if messages.len() < COMPARED_MESSAGES as usize
                && !messages.contains_key(&id)
                && let Some(commit) = read_decoded_commit(services.objects(), &id)?
            {
                messages.insert(id, truncate_lossy(&commit.message));
            }
        }
    }
    Ok(messages)
}

fn numbers_of(refs: &[(RefName, ObjectId)]) -> BTreeSet<u64> {
    refs.iter()
        .filter_map(|(name, _)| number_of(name))
        .collect()
}

impl Pulls {
    /// Returns the step that removes rows of pull requests that have had a purged head. The text of each row is the
    /// number of its pull request, or ends with `/` and that number.
    pub fn rows_step(&self, copies: &'static [Copies]) -> Arc<dyn ContentPurgeStep> {
        let pulls = self.clone();
        Arc::new(PullRowsStep { pulls, copies })
    }

    /// Returns the numbers in the rows of a scan whose text passes a test.
    async fn scan_numbers(
        &self,
        scan: RowScan,
        content: &PurgedContent,
        is_purged: fn(&PurgedContent, &str) -> bool,
    ) -> Result<BTreeSet<u64>, DbError> {
        let (mut cursor, mut numbers) = (scan.start(&content.repository.key), BTreeSet::new());
        while let Some(rows) = cursor.next(self.db()).await? {
            let purged = rows.iter().filter(|(_, text)| is_purged(content, text));
            numbers.extend(purged.map(|(number, _)| number.cast_unsigned()));
        }
        Ok(numbers)
    }

    /// Removes from the title and the description what they took from the pull request's own purged commits. One that
    /// merely started after the leak keeps its texts: the rewritten history has its messages too.
    async fn redact_texts(
        &self,
        view: &View,
        content: &PurgedContent,
        pull: &Pull,
    ) -> Result<(), JobError> {
        let slice = Slice {
            limit: COMPARED_MESSAGES,
            offset: 0,
        };
        let revisions = self.revisions(pull, slice).await?.items;
        let mut ranges = vec![[pull.analysis.merge_base, pull.head()]];
        ranges.extend(revisions.iter().rev().map(|it| [it.merge_base, it.head]));
        ranges.retain(|[base, _]| !content.includes(base));
        if !ranges.iter().any(|[_, head]| content.includes(head)) {
            return Ok(());
        }
        let read = view.run(move |services| read_messages(services, &ranges));
        let (purged, kept): (Vec<_>, Vec<_>) = read
            .await?
            .into_iter()
            .partition(|(id, _)| content.includes(id));
        let mut lines = MessageLines::default();
        for (_, message) in purged {
            lines.add(&message);
        }
        for (_, message) in kept {
            lines.subtract(&message);
        }
        if !lines.is_empty() {
            self.tracker.redact(&pull.issue, &lines).await?;
        }
        Ok(())
    }

    /// Stores an analysis that needs none of the content, so that no synchronization writes the refs again.
    async fn forget_commits(
        &self,
        view: &View,
        content: &PurgedContent,
        mut pull: Pull,
    ) -> Result<(), JobError> {
        let mut batch = Batch::new();
        if pull.analysis.has_purged_changes(content) {
            let (refs, objects) = (view.refs(), view.objects().await?);
            let choices = [
                Some(pull.analysis.merge_base),
                tip(refs, &pull.base_branch),
                refs.head_id(),
            ];
            let mut choices = choices.into_iter().flatten();
            let substitute = choices.find(|it| !content.includes(it) && objects.contains(it));
            pull.analysis = pull.analysis.emptied(substitute.unwrap_or(pull.head()));
            pull.refusal = None;
            batch.push(pull.set_restack(None)?);
        } else if pull.analysis.has_purged_merge(content) {
            pull.analysis.test_merge = None;
            pull.analysis.conflicts.clear();
        } else {
            return Ok(());
        }
        batch.push(pull.save()?.build());
        self.db().execute(batch).await?;
        Ok(())
    }
}

#[async_trait]
impl ContentPurgeStep for Pulls {
    async fn holders(&self, content: &PurgedContent) -> Result<Vec<Holder>, JobError> {
        let repository = &content.repository;
        let numbers = numbers_of(&purged_refs(self.state(), content, &[PREFIX]).await?);
        let listed = Vec::from_iter(numbers.iter().copied().take(LISTED_PULLS));
        let listed = BTreeSet::from_iter(existing(self.db(), repository.key, listed).await?);
        let mut holders = Vec::from_iter(listed.iter().map(|number| Holder {
            kind: "pull_request",
            description: format!("Pull request #{number}"),
            path: Some(format!("/{}/pulls/{number}", repository.full_name())),
        }));
        let others = numbers.len() - listed.len();
        holders.extend((others > 0).then(|| Holder {
            kind: "pull_request",
            description: format!("Refs of other pull requests: {others}"),
            path: None,
        }));
        Ok(holders)
    }

    async fn own_refs(&self, _: &Repository, refs: &[RefName]) -> Result<Vec<RefName>, JobError> {
        Ok(refs_below(refs, &[PREFIX]))
    }

    async fn release(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        let (state, repository) = (self.state(), &content.repository);
        let is_purged = |content: &PurgedContent, json: &str| {
            let analysis = serde_json::from_str::<Analysis>(json);
            analysis.is_ok_and(|it| it.has_purged_changes(content) || it.has_purged_merge(content))
        };
        let mut numbers = self.scan_numbers(ANALYSES, content, is_purged).await?;
        let refs = purged_refs(state, content, &[PREFIX]).await?;
        numbers.extend(numbers_of(&refs));
        let (view, mut open) = (View::open(&state.git, repository).await?, Vec::new());
        for number in numbers {
            if let Some(pull) = self.find(repository, number).await? {
                open.extend(pull.is_open().then_some(pull.issue.id));
                Box::pin(self.redact_texts(&view, content, &pull)).await?;
                Box::pin(self.forget_commits(&view, content, pull)).await?;
            }
        }
        delete_refs(state, repository, &refs).await?;
        for issue in open {
            let mut batch = Batch::new();
            SyncPull { issue }.enqueue(self.db(), &mut batch)?;
            self.db().execute(batch).await?;
        }
        Ok(Progress::Done)
    }

    async fn remove(&self, _: &PurgedContent) -> Result<Progress, JobError> {
        Ok(Progress::Done)
    }
}

#[derive(Debug)]
struct PullRowsStep {
    pulls: Pulls,
    copies: &'static [Copies],
}

#[async_trait]
impl ContentPurgeStep for PullRowsStep {
    /// The pull requests themselves are listed.
    async fn holders(&self, _: &PurgedContent) -> Result<Vec<Holder>, JobError> {
        Ok(Vec::new())
    }

    async fn remove(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        let scan = self
            .pulls
            .scan_numbers(REVISIONS, content, PurgedContent::is_mentioned_in);
        let numbers = scan.await?;
        let is_purged = |text: &str| {
            let number = text.rsplit('/').next().and_then(|it| it.parse().ok());
            number.is_some_and(|it: u64| numbers.contains(&it))
        };
        if numbers.is_empty() {
            return Ok(Progress::Done);
        }
        for copies in self.copies {
            let removal = copies.remove(&self.pulls.state().forge, &content.repository, &is_purged);
            if removal.await? == Progress::More {
                return Ok(Progress::More);
            }
        }
        Ok(Progress::Done)
    }
}
