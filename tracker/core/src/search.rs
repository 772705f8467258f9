//! Keeps this frontend's full-text index up to date, and searches it.
//!
//! A batch that changes text gives its issue the next revision in `issue_revisions`. The index applies
//! the revisions after its position, so a search sees every write that was acknowledged before it.

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;

use domain::{DbError, Repository};
use frontend_core::error::error_chain;
use platform_db::{Counter, Statement, scope, sql};
use platform_search::{Document, Index, Position, Query, SearchError};
use runtime::{Timestamp, run_blocking};

use crate::error::Result;
use crate::limits::{
    BACKGROUND_BATCHES, INDEX_BATCH, INDEX_BATCH_BYTES, INDEX_BATCH_COMMENTS,
    INDEXED_COMMENT_BYTES, QUERY_CHARS, SEARCH_BATCHES,
};
use crate::query::{concat, exists, fetch_in, is_in};
use crate::{Tracker, TrackerError, input};

const REVISIONS: Counter = Counter {
    name: "issue_revision",
    scope: 0,
};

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
        // Release 1.0's index lacks the reviews.
        Index::new(cache_directory.join("search/issues.db")).clear();
        let path = cache_directory.join("search/issues-2.db");
        Self {
            index: Index::new(path.clone()),
            path,
            updating: tokio::sync::Mutex::default(),
        }
    }
}

/// Returns the statements that make all indexes read some issues again. They precede a deletion.
pub fn reindex(ids: Statement, deleted: Option<Timestamp>) -> [Statement; 2] {
    let upsert = concat([
        sql!(
            "INSERT INTO issue_revisions (issue_id, deleted, revision) SELECT i.id, $1,",
            deleted
        ),
        REVISIONS.current(),
        sql!("FROM issues i WHERE i.id IN ("),
        ids,
        sql!(
            ") ON CONFLICT (issue_id) DO UPDATE SET revision = excluded.revision, deleted = excluded.deleted"
        ),
    ]);
    [REVISIONS.increment(), upsert]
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
            if exists(&self.db, sql!("SELECT revision FROM issue_revisions")).await? {
                self.catch_up(BACKGROUND_BATCHES).await?;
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

    async fn with_index<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Index) -> Result<T, SearchError> + Send + 'static,
    ) -> Result<T> {
        let search = Arc::clone(&self.search);
        Ok(
            run_blocking(&*self.state.runtime.tasks, "search index", move || {
                work(&search.index)
            })
            .await??,
        )
    }

    /// Applies all changes in at most so many batches, and returns the position reached.
    async fn catch_up(&self, batches: usize) -> Result<Position> {
        const CHANGES: &str = "SELECT revision, issue_id FROM issue_revisions WHERE revision >= $1 \
             AND (revision > $1 OR issue_id >= $2) ORDER BY revision, issue_id LIMIT $3";
        const IS_KNOWN: &str =
            "SELECT revision FROM issue_revisions WHERE revision >= $1 AND issue_id = $2";
        let _updating = self.search.updating.lock().await;
        for _ in 0..batches {
            let from = self.with_index(Index::position).await?;
            let rows: Vec<(i64, i64)> = self
                .db
                .fetch_all(sql!(CHANGES, from.revision, from.id, INDEX_BATCH))
                .await?;
            let mut is_last = rows.len() < INDEX_BATCH;
            let mut changes: Vec<Position> = rows
                .into_iter()
                .map(|(revision, id)| Position { revision, id })
                .collect();
            if changes.first() == Some(&from) {
                changes.remove(0);
            } else if from != Position::default()
                && !exists(&self.db, sql!(IS_KNOWN, from.revision, from.id)).await?
            {
                // The index may merely be ahead of a read scope.
                scope::require_unscoped().await;
                // The index is of another database, or of a later state than a restored backup.
                self.with_index(|index| {
                    index.clear();
                    Ok(())
                })
                .await?;
                continue;
            }
            let ids: Vec<i64> = changes.iter().map(|change| change.id).collect();
            let documents = self.documents(&ids).await?;
            is_last &= documents.len() == ids.len();
            let Some(to) = changes[..documents.len()].last().copied() else {
                return Ok(from);
            };
            self.with_index(move |index| index.apply(from, to, documents))
                .await?;
            if is_last {
                return Ok(to);
            }
        }
        Err(TrackerError::Indexing)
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
