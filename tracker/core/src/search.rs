//! Keeps this frontend's full-text index up to date, and searches it.
//!
//! A batch that changes text records a change in the event log, which the index follows. It also applies the changes
//! that have no position yet, so a search sees every write that was acknowledged before it. An index whose position is
//! not in the log starts again at the log's end, and reads all issues in the order of their ids.

use std::collections::{BTreeSet, HashMap};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use domain::{DbError, Repository};
use frontend_core::error::error_chain;
use platform_db::{Batch, Db, Statement, scope, sql};
use platform_jobs::ChangeKind;
use platform_search::{Document, Index, Position, Query, SearchError};
use runtime::run_blocking;

use crate::error::Result;
use crate::limits::{
    BACKGROUND_BATCHES, INDEX_BATCH, INDEX_BATCH_BYTES, INDEX_BATCH_COMMENTS,
    INDEX_ERASURE_INTERVAL, INDEXED_COMMENT_BYTES, QUERY_CHARS, SEARCH_BATCHES, UNNUMBERED_CHANGES,
};
use crate::query::{concat, exists, fetch_in, is_in};
use crate::{IssueId, Tracker, TrackerError, input};

/// The changes of issues' texts. Their subject is that of the issue's events.
const TEXT_CHANGES: ChangeKind = ChangeKind("issue.text_changed");
const SUBJECT_PREFIX: &str = "issue.";

/// The `id` in the position of an index that has read all issues.
const COMPLETE: i64 = i64::MAX;

/// The event log has the rows of `issue_revisions` up to the highest of these. Only frontends of 1.1.0 write that table.
pub(crate) const MIGRATION: &str =
    "CREATE TABLE copied_revisions (revision BIGINT NOT NULL PRIMARY KEY);
INSERT INTO copied_revisions (revision) SELECT revision FROM issue_revisions ORDER BY revision DESC LIMIT 1";

/// The [extension](Tracker::add_extension) with the texts of issues that another module stores. Each query selects an
/// issue's id, a position and a text, and ends with the column of that id.
#[derive(Clone, Copy, Debug)]
pub struct SearchedTexts(pub &'static [&'static str]);

/// A frontend's index of issues. Each issue is one document with its comments.
#[derive(Debug)]
pub(crate) struct SearchIndex {
    index: Index,
    path: std::path::PathBuf,
    /// Held while catching up, so that concurrent searches do not repeat the work.
    updating: tokio::sync::Mutex<()>,
    /// The monotonic time before which removed words are not erased again.
    next_erasure: tokio::sync::Mutex<Duration>,
}

impl platform_resources::LocalStore for SearchIndex {
    fn name(&self) -> &'static str {
        "Issue search index"
    }

    fn bytes(&self) -> u64 {
        self.path.metadata().map_or(0, |it| it.len())
    }

    /// Issue lists need the whole index, so the other stores give way to it.
    fn set_limit(&self, _: u64) {}

    fn is_index(&self) -> bool {
        true
    }
}

impl SearchIndex {
    pub(crate) fn new(cache_directory: &Path) -> Self {
        for earlier_format in ["search/issues.db", "search/issues-2.db"] {
            Index::new(cache_directory.join(earlier_format)).clear();
        }
        let path = cache_directory.join("search/issues-3.db");
        Self {
            index: Index::new(path.clone()),
            path,
            updating: tokio::sync::Mutex::default(),
            next_erasure: tokio::sync::Mutex::default(),
        }
    }
}

/// Adds a statement that makes all indexes read an issue again.
pub fn reindex(db: &Db, batch: &mut Batch, issue: IssueId) {
    TEXT_CHANGES.record(db, batch, [format!("{SUBJECT_PREFIX}{issue}")]);
}

/// Like [`reindex`], for each `id` of a query.
pub fn reindex_selected(db: &Db, batch: &mut Batch, ids: Statement) {
    TEXT_CHANGES.record_selected(db, batch, SUBJECT_PREFIX, ids);
}

impl Tracker {
    /// Returns the sorted ids of the issues that match a text, without checking permissions.
    pub(crate) async fn search(
        &self,
        text: &str,
        repository: Option<&Repository>,
    ) -> Result<Vec<i64>> {
        input::text("q", text, QUERY_CHARS)?;
        let (query, scope) = (Query::parse(text), repository.map(|it| it.key.0));
        match self.search_once(query.clone(), scope).await {
            // A damaged index was discarded, and the second attempt builds it again.
            Err(TrackerError::Search(_)) => self.search_once(query, scope).await,
            result => result,
        }
    }

    async fn search_once(&self, query: Query, scope: Option<i64>) -> Result<Vec<i64>> {
        let reached = self.catch_up(SEARCH_BATCHES).await?;
        let matches = self
            .with_index(move |index| index.search(&query, scope))
            .await?;
        (matches.position >= reached)
            .then_some(matches.ids)
            .ok_or(TrackerError::Indexing)
    }

    /// Applies a bounded number of changes, so that searches seldom have to.
    pub(crate) async fn index_in_background(&self) {
        let work = async {
            self.copy_revisions().await?;
            // An index that exists must also follow the deletion of the last issue.
            if self.search.path.exists() || exists(&self.db, sql!("SELECT id FROM issues")).await? {
                self.catch_up(BACKGROUND_BATCHES).await?;
                self.erase_removed_words().await?;
            }
            Ok::<(), TrackerError>(())
        };
        match Box::pin(work).await {
            Ok(()) | Err(TrackerError::Indexing) => {}
            Err(error) => {
                tracing::warn!(error = %error_chain(&error), "cannot update the search index, retrying later")
            }
        }
    }

    /// Leaves no trace of replaced texts in the index. One that is far behind starts again.
    pub(crate) async fn erase_from_index(&self) -> Result<()> {
        match self.catch_up(BACKGROUND_BATCHES).await {
            Ok(_) => self.with_index(Index::erase_removed).await.map(drop),
            Err(TrackerError::Indexing) => {
                self.with_index(|index| {
                    index.clear();
                    Ok(())
                })
                .await
            }
            Err(error) => Err(error),
        }
    }

    /// Erases the words of deleted and edited texts from the index's files, at most once in [`INDEX_ERASURE_INTERVAL`].
    async fn erase_removed_words(&self) -> Result<()> {
        let mut next = self.search.next_erasure.lock().await;
        let now = self.state.runtime.clock.monotonic();
        if now >= *next && self.with_index(Index::erase_removed).await? {
            *next = now + INDEX_ERASURE_INTERVAL;
        }
        Ok(())
    }

    async fn with_index<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Index) -> Result<T, SearchError> + Send + 'static,
    ) -> Result<T> {
        let search = Arc::clone(&self.search);
        let work = move || work(&search.index);
        let result = run_blocking(&*self.state.runtime.tasks, "search index", work).await?;
        if result.as_ref().is_err_and(SearchError::is_damage) {
            self.state.git.cache.count_damaged_file();
        }
        Ok(result?)
    }

    /// Records what frontends of 1.1.0 have changed during an upgrade.
    async fn copy_revisions(&self) -> Result<(), DbError> {
        const NEW: &str = "FROM issue_revisions WHERE revision > (SELECT coalesce(max(c.revision), 0) FROM copied_revisions c)";
        let last = format!(
            "SELECT max(revision) FROM (SELECT revision {NEW} ORDER BY revision LIMIT $1) AS page"
        );
        while let Some(last) = self
            .db
            .fetch_one::<Option<i64>>(sql!(&last, INDEX_BATCH))
            .await?
        {
            let (ids, mut batch) = (
                format!("SELECT issue_id AS id {NEW} AND revision <= $1"),
                Batch::new(),
            );
            reindex_selected(&self.db, &mut batch, sql!(ids, last));
            batch.push(sql!(
                "INSERT INTO copied_revisions (revision) VALUES ($1) ON CONFLICT DO NOTHING",
                last
            ));
            self.db.execute(batch).await?;
        }
        Ok(())
    }

    /// Applies all changes in at most so many rounds, and returns the position reached.
    async fn catch_up(&self, rounds: usize) -> Result<Position> {
        let (db, _updating) = (&self.db, self.search.updating.lock().await);
        let mut unnumbered = TEXT_CHANGES.unnumbered(db, UNNUMBERED_CHANGES).await?;
        let has_all = unnumbered.len() < UNNUMBERED_CHANGES;
        for _ in 0..rounds {
            let from = self.with_index(Index::position).await?;
            let Some(mut changes) = TEXT_CHANGES.after(db, from.revision).await? else {
                self.restart(from).await?;
                continue;
            };
            changes.subjects.append(&mut unnumbered);
            let ids = changes
                .subjects
                .iter()
                .filter_map(|it| it.strip_prefix(SUBJECT_PREFIX)?.parse().ok());
            let mut ids = BTreeSet::<i64>::from_iter(ids);
            let mut to = Position {
                revision: changes.position,
                ..from
            };
            if from.id != COMPLETE {
                let select = "SELECT id FROM issues WHERE id > $1 ORDER BY id LIMIT $2";
                let unread: Vec<i64> = db.fetch_all(sql!(select, from.id, INDEX_BATCH)).await?;
                to.id = unread.get(INDEX_BATCH - 1).copied().unwrap_or(COMPLETE);
                ids.extend(unread);
            }
            self.apply(from, to, Vec::from_iter(ids)).await?;
            if changes.is_last && to.id == COMPLETE {
                return has_all.then_some(to).ok_or(TrackerError::Indexing);
            }
        }
        Err(TrackerError::Indexing)
    }

    /// Empties an index that is new, too far behind, of another database, or of a state that a restore has undone.
    async fn restart(&self, from: Position) -> Result<()> {
        if from != Position::default() {
            // The index may merely be ahead of a read scope.
            scope::require_unscoped().await;
        }
        let revision = TEXT_CHANGES.end(&self.db).await?;
        self.with_index(move |index| {
            index.clear();
            index.apply(
                Position::default(),
                Position { revision, id: 0 },
                Vec::new(),
            )
        })
        .await
    }

    /// Indexes some issues in batches. The last one moves the position.
    async fn apply(&self, from: Position, to: Position, mut ids: Vec<i64>) -> Result<()> {
        let mut reached = from;
        while !ids.is_empty() || reached != to {
            let documents = self.documents(&ids[..ids.len().min(INDEX_BATCH)]).await?;
            ids.drain(..documents.len());
            if ids.is_empty() {
                reached = to;
            }
            self.with_index(move |index| index.apply(from, reached, documents))
                .await?;
        }
        Ok(())
    }

    /// Returns a subquery with all texts of some issues.
    fn texts_of(&self, ids: &[i64]) -> Statement {
        let mut query = is_in(
            sql!("(SELECT issue_id, sequence, body FROM issue_posts WHERE issue_id"),
            ids,
        );
        for select in self.extension::<SearchedTexts>().map_or(&[][..], |it| it.0) {
            query = concat([query, sql!("UNION ALL"), is_in(sql!(*select), ids)]);
        }
        concat([query, sql!(") AS texts")])
    }

    /// Reads the documents of as many of the first issues as fit in one batch.
    async fn documents(&self, ids: &[i64]) -> Result<Vec<Document>, DbError> {
        const SIZES: &str = "SELECT issue_id, count(*) AS posts, CAST(sum(octet_length(body)) AS BIGINT) AS total \
             FROM";
        const TEXTS: &str = "SELECT issue_id, body FROM (SELECT issue_id, body, \
             row_number() OVER (PARTITION BY issue_id ORDER BY sequence) AS posts, \
             sum(octet_length(body)) OVER (PARTITION BY issue_id ORDER BY sequence) AS total \
             FROM";
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        let sizes: Vec<(i64, u64, u64)> = self
            .db
            .fetch_all(concat([
                sql!(SIZES),
                self.texts_of(ids),
                sql!("GROUP BY issue_id"),
            ]))
            .await?;
        let sizes: HashMap<_, _> = sizes
            .into_iter()
            .map(|(id, posts, bytes)| (id, (posts, bytes)))
            .collect();
        let (mut count, mut posts, mut bytes) = (0, 0, 0);
        while count < ids.len() && posts < INDEX_BATCH_COMMENTS && bytes < INDEX_BATCH_BYTES {
            let size = sizes.get(&ids[count]).copied().unwrap_or_default();
            (count, posts, bytes) = (count + 1, posts + size.0, bytes + size.1);
        }
        let ids = &ids[..count];
        let empty = |id: i64| Document {
            id,
            scope: 0,
            texts: Vec::new(),
        };
        let mut documents: HashMap<_, _> = ids.iter().map(|id| (*id, empty(*id))).collect();
        let select = [
            "SELECT id, repository_id, number, title FROM issues WHERE id",
            "",
        ];
        for (id, scope, number, title) in
            fetch_in::<(i64, i64, u64, String), _>(&self.db, select, ids, INDEX_BATCH).await?
        {
            documents.insert(
                id,
                Document {
                    id,
                    scope,
                    texts: vec![number.to_string(), title],
                },
            );
        }
        let within = sql!(
            ") AS numbered WHERE posts <= $1 AND total <= $2",
            INDEX_BATCH_COMMENTS,
            INDEXED_COMMENT_BYTES
        );
        for (id, body) in self
            .db
            .fetch_all::<(i64, String)>(concat([sql!(TEXTS), self.texts_of(ids), within]))
            .await?
        {
            if let Some(document) = documents.get_mut(&id).filter(|it| !it.texts.is_empty()) {
                document.texts.push(body);
            }
        }
        Ok(documents.into_values().collect())
    }
}
