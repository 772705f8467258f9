//! Annotations, both those added to check runs and those from the logs of jobs.

use std::cmp::Reverse;
use std::collections::HashSet;

use ci_engine::Json;
use ci_protocol::extension::{self, Severity};
use domain::{DbError, Page, Slice};
use platform_db::{SqlBuilder, Statement, sql, text_enum};
use serde::Deserialize;

use crate::edit::cut;
use crate::limits::{DIFF_ANNOTATIONS, DIFF_CANDIDATES, LINE_BYTES, MESSAGE_BYTES};
use crate::{CheckRun, Checks};

text_enum! {
    /// The severity of an annotation.
    #[derive(PartialOrd, Ord)]
    pub enum AnnotationLevel {
        /// Information.
        Notice = "notice",
        /// A warning.
        Warning = "warning",
        /// An error.
        Failure = "failure",
    }
}

/// A message about lines of a file.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Annotation {
    /// The check run that has it. It is not read when the annotation is added.
    pub check_run_id: i64,
    /// The file's path in the repository. It may be empty for a message from a log.
    pub path: String,
    /// Its severity.
    pub level: AnnotationLevel,
    /// The first line, from 1; or 0 for the whole file.
    pub start_line: u32,
    /// The last line.
    pub end_line: u32,
    /// The first column.
    pub start_column: Option<u32>,
    /// The last column.
    pub end_column: Option<u32>,
    /// Its title; may be empty.
    pub title: String,
    /// Its plain text.
    pub message: String,
    /// Further plain text, such as a stack trace; may be empty.
    pub raw_details: String,
}

const COLUMNS: &str = "check_run_id, path, level, start_line, end_line, start_column, end_column, \
                       title, message, raw_details";

impl Annotation {
    fn from_log((job, Json(logged)): (i64, Json<extension::Annotation>)) -> Self {
        Self {
            check_run_id: job,
            path: logged.path.trim_start_matches("./").to_owned(),
            level: match logged.level {
                Severity::Notice => AnnotationLevel::Notice,
                Severity::Warning => AnnotationLevel::Warning,
                Severity::Error => AnnotationLevel::Failure,
            },
            start_line: logged.line.unwrap_or(0),
            end_line: logged.end_line.max(logged.line).unwrap_or(0),
            start_column: logged.column,
            end_column: None,
            title: logged.title,
            message: logged.message,
            raw_details: String::new(),
        }
    }

    /// Returns whether the path can be part of a link. A browser would resolve dot segments.
    pub fn is_in_repository(&self) -> bool {
        self.path
            .split('/')
            .all(|part| !matches!(part, "" | "." | ".."))
    }

    /// Returns the statement that stores it `index` places after the annotations that a run counts.
    pub(crate) fn insert(&self, run: i64, index: usize) -> Statement {
        let insert = format!(
            "INSERT INTO check_annotations ({COLUMNS}, number) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, \
             $9, $10, (SELECT annotation_count + $11 FROM check_runs WHERE id = $1))"
        );
        sql!(
            insert,
            run,
            self.path.trim_start_matches("./"),
            self.level,
            self.start_line,
            self.end_line,
            self.start_column,
            self.end_column,
            cut(&self.title, LINE_BYTES),
            cut(&self.message, MESSAGE_BYTES),
            cut(&self.raw_details, MESSAGE_BYTES),
            index
        )
    }
}

impl Checks {
    /// Lists a check run's annotations: those of a job's log, then the added ones.
    #[boxed::future]
    pub async fn annotations(
        &self,
        run: &CheckRun,
        slice: Slice,
    ) -> Result<Page<Annotation>, DbError> {
        let logged = self.logged(&[run]).await?;
        let offset = slice.offset.saturating_sub(logged.len() as u64);
        let skipped = usize::try_from(slice.offset).unwrap_or(usize::MAX);
        let mut items = Vec::from_iter(logged.into_iter().skip(skipped).take(slice.limit as usize));
        let query = format!(
            "SELECT {COLUMNS} FROM check_annotations WHERE check_run_id = $1 AND number >= $2 \
             ORDER BY number LIMIT $3"
        );
        let query = sql!(query, run.id, offset, slice.limit as usize - items.len());
        items.append(&mut self.db.fetch_all(query).await?);
        Ok(Page {
            items,
            total: run.annotation_count,
        })
    }

    /// Returns the most severe annotations that check runs have for the files on a page of a diff. One
    /// that several jobs repeat is returned once.
    #[boxed::future]
    pub async fn annotations_in(
        &self,
        runs: &[CheckRun],
        paths: &[&str],
    ) -> Result<Vec<Annotation>, DbError> {
        let runs = Vec::from_iter(
            runs.iter()
                .filter(|run| run.annotation_count > 0)
                .take(DIFF_CANDIDATES),
        );
        if runs.is_empty() {
            return Ok(Vec::new());
        }
        let order = "ORDER BY CASE level WHEN 'failure' THEN 0 WHEN 'warning' THEN 1 ELSE 2 END, \
                     number, check_run_id LIMIT $1";
        let query = SqlBuilder::new(sql!(format!("SELECT {COLUMNS} FROM check_annotations")))
            .push_in("WHERE check_run_id", runs.iter().map(|run| run.id))
            .push_in("AND path", paths)
            .push(sql!(order, DIFF_CANDIDATES))
            .build();
        let mut all: Vec<Annotation> = self.db.fetch_all(query).await?;
        all.extend(self.logged(&runs).await?);
        all.retain(|it| paths.contains(&it.path.as_str()));
        all.sort_by_key(|it| Reverse(it.level));
        let mut seen = HashSet::new();
        let distinct = all
            .iter()
            .filter(|&it| seen.insert((&it.path, it.end_line, &it.title, &it.message)));
        Ok(distinct.take(DIFF_ANNOTATIONS).cloned().collect())
    }

    async fn logged(&self, runs: &[&CheckRun]) -> Result<Vec<Annotation>, DbError> {
        let jobs = Vec::from_iter(runs.iter().filter(|run| run.is_job()).map(|run| run.id));
        if jobs.is_empty() {
            return Ok(Vec::new());
        }
        let query = SqlBuilder::new(sql!("SELECT job_id, annotation FROM ci_annotations"))
            .push_in("WHERE job_id", jobs)
            .push(sql!("ORDER BY number, job_id LIMIT $1", DIFF_CANDIDATES))
            .build();
        let rows = self.db.fetch_all(query).await?;
        Ok(rows.into_iter().map(Annotation::from_log).collect())
    }
}
