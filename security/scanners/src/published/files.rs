//! Searches attachments, release assets, the logs and artifacts of jobs, and LFS files.
//!
//! An upload does nothing for this search. A scheduled job follows the tables in the order of time instead, and the
//! search of commits names the LFS files. The job starts at the present, and leaves older files to the search of whole
//! repositories.

use std::collections::BTreeMap;
use std::time::Duration;

use ci_engine::JobId;
use domain::{DbError, Repository, RepositoryKey};
use futures_util::TryStreamExt;
use platform_blobs::Reference;
use platform_db::{Batch, SqlBuilder, Statement, sql, text_enum};
use platform_jobs::{Job, JobError, Lane, Progress};
use runtime::run_blocking;
use serde::{Deserialize, Serialize};

use super::candidates::Candidates;
use super::{IS_EXPOSED, PublishedModule, Sweep};

/// How often new files are looked for, and how old they must be. A row's time is taken before its batch commits, and by
/// any frontend's clock.
pub(super) const INTERVAL: Duration = Duration::from_secs(60);

const ROWS_PER_QUERY: usize = 200;
pub(super) const FILES_PER_JOB: usize = 20;

/// The time limit of a job with that many large files.
pub(super) const SEARCH_TIMEOUT: Duration = Duration::from_secs(3600);

/// The time and id of the last row of each [`Source`] that [`FindNewFiles`] has seen.
pub(super) const CURSORS: &str = "
CREATE TABLE credential_cursors (
    kind TEXT NOT NULL PRIMARY KEY,
    pos BIGINT NOT NULL,
    last_id BIGINT NOT NULL
)";

text_enum! {
    /// A table of files.
    pub(super) enum Source {
        /// The attachments of issues and other texts.
        Attachments = "attachments",
        /// The assets of releases.
        Assets = "assets",
        /// The logs, summaries and artifacts of CI jobs.
        Logs = "logs",
    }
}

/// The SQL of a [`Source`], whose rows are `f`.
struct Table {
    from: &'static str,
    /// The time from which a file no longer changes.
    time: &'static str,
    /// The index column that orders a repository's rows before their id.
    order: &'static str,
    parent: &'static str,
    /// Selects a file's page by its id and repository, unless it is a draft's.
    page: &'static str,
}

impl Source {
    pub(super) const EACH: [Self; 3] = [Self::Attachments, Self::Assets, Self::Logs];

    fn table(self) -> Table {
        match self {
            Self::Attachments => Table {
                from: "FROM issue_attachments f",
                time: "f.created",
                order: "f.id",
                parent: "f.issue_id",
                page: "SELECT coalesce('issues/' || CAST(i.number AS TEXT), 'issues') AS page FROM issue_attachments f \
                       LEFT JOIN issues i ON i.id = f.issue_id WHERE f.id = $1 AND f.repository_id = $2",
            },
            Self::Assets => Table {
                from: "FROM release_assets f",
                time: "f.created",
                order: "f.id",
                parent: "f.release_id",
                page: "SELECT 'releases' AS page FROM release_assets f JOIN releases l ON l.id = f.release_id \
                       WHERE f.id = $1 AND f.repository_id = $2 AND l.is_draft = 0",
            },
            Self::Logs => Table {
                from: "FROM ci_jobs f",
                time: "f.completed",
                order: "f.created",
                parent: "f.run_id",
                page: "SELECT 'actions/runs/' || CAST(f.run_id AS TEXT) || '/jobs/' || CAST(f.id AS TEXT) AS page \
                       FROM ci_jobs f WHERE f.id = $1 AND f.repository_id = $2",
            },
        }
    }
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum File {
    Row { source: Source, id: i64 },
    Lfs { oid: String, page: String },
}

/// Requests the search of the site's new files.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct FindNewFiles {}

/// Requests the search of existing files that were never searched or have got more readers.
#[derive(Serialize, Deserialize)]
pub(super) struct ListFiles {
    repository: RepositoryKey,
    source: Source,
    /// The issue or release to which the list is limited.
    parent: Option<i64>,
    after: (i64, i64),
}

/// Searches some files of a repository.
#[derive(Serialize, Deserialize)]
pub(super) struct SearchFiles {
    repository: RepositoryKey,
    files: Vec<File>,
}

impl Job for FindNewFiles {
    const NAME: &'static str = "credentials.find_new_files";
}

impl Job for ListFiles {
    const NAME: &'static str = "credentials.list_files";
    const LANE: Lane = Lane::Bulk;

    fn owner(&self) -> Option<Statement> {
        Some(self.repository.owner_query())
    }
}

impl Job for SearchFiles {
    const NAME: &'static str = "credentials.search_files";
    const IS_SCAN: bool = true;
    const TIMEOUT: Duration = SEARCH_TIMEOUT;
    const LANE: Lane = Lane::Bulk;

    fn owner(&self) -> Option<Statement> {
        Some(self.repository.owner_query())
    }
}

impl ListFiles {
    pub(super) fn new(repository: RepositoryKey, source: Source, parent: Option<i64>) -> Self {
        Self {
            repository,
            source,
            parent,
            after: (0, 0),
        }
    }
}

/// Returns the end of a query for the next rows in the order of a column and the id.
fn next_rows(column: &str, (position, id): (i64, i64)) -> Statement {
    let text = format!(
        "AND {column} >= $1 AND ({column} > $1 OR f.id > $2) ORDER BY {column}, f.id LIMIT $3"
    );
    sql!(text, position, id, ROWS_PER_QUERY)
}

impl PublishedModule {
    pub(super) fn request_files(
        &self,
        repository: RepositoryKey,
        files: &[File],
        batch: &mut Batch,
    ) -> Result<(), DbError> {
        for files in files.chunks(FILES_PER_JOB) {
            let files = files.to_vec();
            SearchFiles { repository, files }.enqueue(&self.db, batch)?;
        }
        Ok(())
    }

    pub(super) async fn request_list(&self, list: ListFiles) -> Result<(), DbError> {
        let mut batch = Batch::new();
        list.enqueue(&self.db, &mut batch)?;
        self.db.execute(batch).await.map(drop)
    }

    /// Returns the time up to which all files are in their tables.
    fn settled_time(&self) -> u64 {
        let now = self.db.now().millis();
        now.saturating_sub(INTERVAL.as_secs() * 1000)
    }

    /// Starts the missing cursors at the present. It must not follow the first [`ListFiles`] of a repository, or the files
    /// between the two are never searched.
    pub(super) fn start_cursors(&self, batch: &mut Batch) {
        let insert = "INSERT INTO credential_cursors (kind, pos, last_id) VALUES ($1, $2, 0) \
                      ON CONFLICT (kind) DO NOTHING";
        for source in Source::EACH {
            batch.push(sql!(insert, source, self.settled_time()));
        }
    }

    pub(super) async fn find_new_files(self, _: FindNewFiles) -> Result<Progress, JobError> {
        let (mut batch, mut has_more) = (Batch::new(), false);
        let until = self.settled_time();
        for source in Source::EACH {
            let cursor = "SELECT pos, last_id FROM credential_cursors WHERE kind = $1";
            let cursor: Option<(i64, i64)> = self.db.fetch_optional(sql!(cursor, source)).await?;
            let Some(cursor) = cursor else {
                self.start_cursors(&mut batch);
                Sweep::default().enqueue(&self.db, &mut batch)?;
                break;
            };
            let Table { from, time, .. } = source.table();
            // Private files are selected too, so that the cursor passes them.
            let select = format!(
                "SELECT {time} AS pos, f.id, (SELECT r.id FROM repositories r JOIN users u ON u.id = r.owner_id \
                 WHERE r.id = f.repository_id AND {IS_EXPOSED}) AS exposed {from} WHERE {time} <= $1"
            );
            let query = SqlBuilder::new(sql!(select, until))
                .push(next_rows(time, cursor))
                .build();
            let rows: Vec<(i64, i64, Option<RepositoryKey>)> = self.db.fetch_all(query).await?;
            let Some(&(position, last, _)) = rows.last() else {
                continue;
            };
            has_more |= rows.len() == ROWS_PER_QUERY;
            let save = "INSERT INTO credential_cursors (kind, pos, last_id) VALUES ($1, $2, $3) \
                        ON CONFLICT (kind) DO UPDATE SET pos = $2, last_id = $3";
            batch.push(sql!(save, source, position, last));
            let mut files = BTreeMap::<RepositoryKey, Vec<File>>::new();
            for (_, id, repository) in rows {
                if let Some(repository) = repository {
                    let file = File::Row { source, id };
                    files.entry(repository).or_default().push(file);
                }
            }
            for (repository, files) in files {
                self.request_files(repository, &files, &mut batch)?;
            }
        }
        if !batch.is_empty() {
            self.db.execute(batch).await?;
        }
        Ok(Progress::more_if(has_more))
    }

    pub(super) async fn list_files(self, job: ListFiles) -> Result<Progress, JobError> {
        if self.exposed(job.repository).await?.is_none() {
            return Ok(Progress::Done);
        }
        let (source, table) = (job.source, job.source.table());
        let (column, value) = match job.parent {
            Some(parent) => (table.parent, parent),
            None => ("f.repository_id", job.repository.0),
        };
        let Table { from, order, .. } = table;
        let select = format!("SELECT {order} AS pos, f.id {from} WHERE {column} = $1");
        let query = SqlBuilder::new(sql!(select, value))
            .push(next_rows(order, job.after))
            .build();
        let (rows, mut batch): (Vec<(i64, i64)>, _) =
            (self.db.fetch_all(query).await?, Batch::new());
        let files = Vec::from_iter(rows.iter().map(|&(_, id)| File::Row { source, id }));
        self.request_files(job.repository, &files, &mut batch)?;
        if let Some(&after) = rows.get(ROWS_PER_QUERY - 1) {
            ListFiles { after, ..job }.enqueue(&self.db, &mut batch)?;
        }
        if !batch.is_empty() {
            self.db.execute(batch).await?;
        }
        Ok(Progress::Done)
    }

    /// A file that cannot be read fails the job, but only after the others were searched.
    pub(super) async fn search_files(self, job: SearchFiles) -> Result<Progress, JobError> {
        let Some(repository) = self.exposed(job.repository).await? else {
            return Ok(Progress::Done);
        };
        let mut result = Ok(());
        for file in job.files {
            let searched = Box::pin(self.search_file(&repository, file)).await;
            result = result.and(searched);
        }
        result.map(|()| Progress::Done)
    }

    async fn search_file(&self, repository: &Repository, file: File) -> Result<(), JobError> {
        let (page, found) = match file {
            File::Lfs { oid, page } => (page, self.search_lfs(repository, &oid).await?),
            File::Row { source, id } => {
                let query = sql!(source.table().page, id, repository.key);
                let Some(page) = self.db.fetch_optional::<String>(query).await? else {
                    return Ok(());
                };
                let found = match source {
                    Source::Attachments => {
                        let kind = tracker_core::ATTACHMENT_REFERENCE_KIND;
                        self.search_upload(Reference::new(kind, id)).await?
                    }
                    Source::Assets => {
                        let kind = frontend_releases::ASSET_REFERENCE_KIND;
                        self.search_upload(Reference::new(kind, id)).await?
                    }
                    Source::Logs => {
                        let found = self.search_log(JobId(id)).await?;
                        self.report(repository, &page, found).await?;
                        return self.search_artifacts(repository, &page, JobId(id)).await;
                    }
                };
                (page, found)
            }
        };
        Ok(self.report(repository, &page, found).await?)
    }

    async fn search_lfs(&self, repository: &Repository, oid: &str) -> Result<Candidates, JobError> {
        let lfs = &self.state.forge.lfs;
        let ids = Vec::from_iter(oid.parse().ok());
        let Some(object) = lfs.find(repository.key, &ids).await?.pop() else {
            return Ok(Candidates::default());
        };
        let blob = lfs.blob(repository, object).await?;
        self.search_blob(blob).await
    }

    async fn search_upload(&self, reference: Reference) -> Result<Candidates, JobError> {
        let blob = self.state.forge.blobs.find_referenced(&reference).await?;
        match blob {
            Some(blob) => self.search_blob(blob).await,
            None => Ok(Candidates::default()),
        }
    }

    async fn search_artifacts(
        &self,
        repository: &Repository,
        page: &str,
        job: JobId,
    ) -> Result<(), JobError> {
        for blob in self.artifacts.uploaded_by(job).await? {
            let found = self.search_blob(blob).await?;
            self.report(repository, page, found).await?;
        }
        Ok(())
    }

    async fn search_log(&self, job: JobId) -> Result<Candidates, JobError> {
        let (tasks, mut found) = (&*self.db.runtime().tasks, Candidates::default());
        let mut pieces = self.logs.download_rows(job, 0..u64::MAX);
        while let Some(piece) = pieces.try_next().await? {
            let search = move || {
                // The time before each line would break a private key.
                let lines = piece.split_inclusive(|it| *it == b'\n');
                let texts = lines.filter_map(|line| line.splitn(2, |it| *it == b' ').last());
                found.search(&Vec::from_iter(texts).concat());
                found
            };
            found = run_blocking(tasks, "search a log", search).await?;
        }
        let summaries = self.logs.summaries(&[job]).await?;
        let search = move || {
            for (_, summary) in summaries {
                found.search(summary.as_bytes());
            }
            found
        };
        Ok(run_blocking(tasks, "search summaries", search).await?)
    }
}
