//! Commits the results of a scope's scans in as few batches as their size allows.
//!
//! The end of a scan that changes no finding is held back for the next commit. Changes are committed at once, because
//! the next source's report is matched against them.

use domain::{DbError, Failure};
use platform_db::{Batch, Statement, Value};
use platform_jobs::{Event, JobError};
use runtime::Timestamp;

use crate::limits::{FINDINGS_PER_BATCH, SHARED_BATCH_BYTES};
use crate::record::{Plan, PreparedReport};
use crate::{Findings, FindingsChanged, Report, ScanStatus, Target};

/// The attempts at a report while other sources change the same findings.
const ATTEMPTS: u32 = 4;

/// The unwritten results of one target.
pub(crate) struct Recorder<'a> {
    pub(crate) findings: &'a Findings,
    pub(crate) target: &'a Target,
    /// Whether the sources are the server's scanners.
    pub(crate) is_required: bool,
    pub(crate) started: Timestamp,
    /// Whether subscribers need the end of a scan that changes no finding.
    is_awaited: bool,
    held: Vec<Statement>,
    /// Whether the commit of `held` publishes [`FindingsChanged`].
    is_news: bool,
}

fn bytes<'a>(statements: impl IntoIterator<Item = &'a Statement>) -> usize {
    let of_value = |value: &Value| match value {
        Value::Text(text) => text.len(),
        _ => size_of::<i64>(),
    };
    let of_statement =
        |it: &Statement| it.sql.len() + it.params.iter().map(of_value).sum::<usize>();
    statements.into_iter().map(of_statement).sum()
}

impl Findings {
    /// Stores the report of a source, completes its scan and publishes [`FindingsChanged`]. Repeating it changes
    /// nothing. The caller makes sure that the reports of one source and scope come in order.
    #[boxed::future]
    pub async fn record(
        &self,
        target: &Target,
        source: &str,
        report: Report,
    ) -> Result<(), JobError> {
        let mut recorder = Recorder {
            is_required: false,
            ..Recorder::for_scanners(self, target, true)
        };
        let report = PreparedReport::new(target, source, String::new(), report);
        recorder.complete(&report, None).await?;
        Ok(recorder.commit(Batch::new()).await?)
    }
}

impl<'a> Recorder<'a> {
    pub(crate) fn for_scanners(
        findings: &'a Findings,
        target: &'a Target,
        is_awaited: bool,
    ) -> Self {
        Self {
            findings,
            target,
            is_required: true,
            started: findings.db.now(),
            is_awaited,
            held: Vec::new(),
            is_news: false,
        }
    }

    /// Adds a small statement to the next commit.
    pub(crate) fn hold(&mut self, statement: Statement) {
        self.held.push(statement);
    }

    /// Ends a scan with its report. `plan` is that of the report, if no finding was written since it was made.
    #[boxed::future]
    pub(crate) async fn complete(
        &mut self,
        report: &PreparedReport,
        mut plan: Option<Plan>,
    ) -> Result<(), JobError> {
        let end = self.completion(report).await?;
        let mut attempt = 1;
        loop {
            // The last attempt does not compete with other scopes for new fingerprints.
            let is_last = attempt == ATTEMPTS;
            let current = match plan.take() {
                Some(plan) => plan,
                None => self.findings.plan(report, is_last).await?,
            };
            match self.apply(report, current, end.clone()).await {
                Err(error) if error.failure() == Failure::Conflict && !is_last => attempt += 1,
                result => return Ok(result?),
            }
        }
    }

    /// Ends a scan with a message for users. Some of its findings may have been written.
    pub(crate) fn fail(&mut self, source: &str, message: &str) -> Result<(), DbError> {
        let end = self.failure(source, message)?;
        self.held.extend(end);
        self.is_news = true;
        Ok(())
    }

    #[boxed::future]
    async fn apply(
        &mut self,
        report: &PreparedReport,
        plan: Plan,
        end: Vec<Statement>,
    ) -> Result<(), DbError> {
        let (findings, target) = (self.findings, self.target);
        let own_bytes = bytes(&end) + bytes(plan.changes.iter().flatten());
        if bytes(&self.held) + own_bytes > SHARED_BATCH_BYTES {
            self.commit(Batch::new()).await?;
        }
        if plan.changes.is_empty() {
            let pusher = report.report.pusher;
            Box::pin(findings.judge_markers(target, pusher, &plan.marked)).await?;
            self.is_news |= self.is_awaited || !plan.marked.is_empty();
            self.held.extend(end);
            return Ok(());
        }
        let mut last = Batch::new();
        let is_small = plan.changes.len() <= FINDINGS_PER_BATCH && own_bytes <= SHARED_BATCH_BYTES;
        // Markers are judged on stored findings, before their scan ends.
        if is_small && plan.marked.is_empty() {
            last.extend(plan.changes.concat());
        } else {
            for changes in plan.changes.chunks(FINDINGS_PER_BATCH) {
                let mut batch = Batch::from(changes.concat());
                // After a crash, this tells the next run that changes were never published.
                if self.is_required {
                    batch.push(self.status(&report.source, ScanStatus::Scanning));
                }
                findings.write(target, batch).await?;
            }
            let pusher = report.report.pusher;
            Box::pin(findings.judge_markers(target, pusher, &plan.marked)).await?;
        }
        last.extend(end);
        self.is_news = true;
        self.write(last, plan.has_announced).await
    }

    /// Commits what is held, followed by `last`. It writes nothing if both are empty.
    #[boxed::future]
    pub(crate) async fn commit(&mut self, last: Batch) -> Result<(), DbError> {
        if self.held.is_empty() && last.is_empty() {
            return Ok(());
        }
        self.write(last, false).await
    }

    /// After a failure, the held statements are still held.
    async fn write(&mut self, last: Batch, has_announced: bool) -> Result<(), DbError> {
        let (findings, target) = (self.findings, self.target);
        let mut batch = Batch::from(self.held.clone());
        batch.append(last);
        if self.is_news {
            let event = FindingsChanged {
                repository: target.repository.key,
                scope: target.scope,
            };
            event.publish(&findings.db, &mut batch)?;
            findings
                .request_announcement(target, has_announced, &mut batch)
                .await?;
        }
        findings.write(target, batch).await?;
        (self.held, self.is_news) = (Vec::new(), false);
        Ok(())
    }
}
