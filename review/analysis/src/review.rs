//! The result of a review, put together from the row, the scans and the findings.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use domain::{AccountId, DbError, Repository, Slice};
use frontend_core::time::rfc3339;
use platform_db::sql;
use review_findings::{FindingId, Gate, JOINED, STATE, Scan, ScanStatus, Scope, StoredFinding};
use review_pulls::Pull;
use scan_core::{Category, Level, Severity, Skipped};
use scan_quality::{BreakingChange, CoverageDelta};
use serde::Serialize;
use utoipa::ToSchema;

use crate::analyze::Analyze;
use crate::limits::OPEN_FINDINGS;
use crate::store::Row;
use crate::{Analyzer, ConfigError, UncheckedFile, analyze, model};

/// The state of a review, or of one of its parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = AiReviewStatus)]
pub enum Status {
    /// It has not started.
    Queued,
    /// It has not ended.
    Running,
    /// It covers the whole change.
    Completed,
    /// It covers some of the change.
    Partial,
    /// It ended without a result.
    Failed,
    /// It does not run.
    Disabled,
}

impl Status {
    /// Returns whether a result is still to come.
    pub fn is_pending(self) -> bool {
        matches!(self, Self::Queued | Self::Running)
    }
}

/// The analysis, the model or a scan.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = AiReviewPart)]
pub struct Part {
    /// `analysis`, `model` or the name of a scanner.
    pub name: String,
    /// Its state.
    pub status: Status,
    /// Sentences that explain the state.
    pub messages: Vec<String>,
}

/// An open finding. Its texts are plain.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = AiReviewFinding)]
pub struct ReviewFinding {
    /// Its id, by which it is dismissed.
    pub id: i64,
    /// Its review type, such as `security`.
    #[schema(value_type = String)]
    pub r#type: &'static str,
    /// `error`, `warning` or `info`.
    #[schema(value_type = String)]
    pub severity: Level,
    /// The rule.
    pub rule: String,
    /// The file.
    pub file: String,
    /// The first line; 0 for a whole file.
    pub line: u32,
    /// `new`, or `old` for a removed line, which is numbered as in the merge base.
    #[schema(value_type = String)]
    pub side: review_reviews::Side,
    /// One line that says what is wrong.
    pub message: String,
    /// Details.
    pub description: String,
    /// How to fix it.
    pub suggestion: String,
    /// Whether its comment offers a fix that one click applies.
    pub auto_fix_available: bool,
    /// The impact that the model gives its finding: `high`, `medium` or `low`. Empty for other findings.
    #[schema(value_type = String)]
    pub impact: &'static str,
    /// The model's opinion on the finding of a rule, or empty. It changes nothing.
    pub advice: String,
}

impl ReviewFinding {
    fn new(it: StoredFinding, (id, severity, auto_fix_available): Open, row: &Row) -> Self {
        let state = &row.model_state;
        Self {
            id: id.0,
            side: crate::comments::side(&it),
            r#type: it.category.review_type(),
            severity,
            impact: state
                .ranks
                .get(&it.fingerprint)
                .map_or("", |it| review_model::impact(*it)),
            advice: state
                .advice
                .get(&it.fingerprint)
                .cloned()
                .unwrap_or_default(),
            rule: it.rule,
            file: it.path,
            line: it.line,
            message: it.title,
            description: it.description,
            suggestion: it.remediation,
            auto_fix_available,
        }
    }
}

/// The review of a pull request's current changes.
#[derive(Debug, Serialize, ToSchema)]
pub struct Review {
    /// The state of all parts together.
    pub status: Status,
    /// One page of the open findings, errors first.
    pub findings: Vec<ReviewFinding>,
    /// The number of all open findings.
    pub total_count: u64,
    /// Their levels, as in `3 errors, 5 warnings, 2 info`, and the number of files not checked, if any.
    pub summary: String,
    /// When the last part ended.
    pub completed_at: Option<String>,
    /// The head.
    pub commit: String,
    /// Whether it sets the commit status `devflow/code-review`.
    pub blocking: bool,
    /// The state of each part.
    pub parts: Vec<Part>,
    /// The highest cyclomatic complexity of a changed function.
    pub complexity_score: u32,
    /// The change of the total complexity of the changed files.
    pub complexity_delta: i64,
    /// Removed and changed public items, with `path`, `name`, `before` and `after`.
    #[schema(value_type = Vec<Object>)]
    pub breaking_changes: Vec<BreakingChange>,
    /// Sentences about documentation that needs updating.
    pub notes: Vec<String>,
    /// `total`, `delta` and `changed_lines` in percent, if the head has a coverage report.
    #[schema(value_type = Option<Object>)]
    pub coverage: Option<CoverageDelta>,
    /// The first files that a part left out, with `path`, `reason` and `detail`.
    #[schema(value_type = Vec<Object>)]
    pub skipped_files: Vec<Skipped>,
    /// Those of them that needed a check, also with `part`, `accepted` and `preexisting`.
    #[schema(value_type = Vec<Object>)]
    pub not_checked: Vec<UncheckedFile>,
    /// Whether they must be accepted before a gate passes.
    pub needs_acceptance: bool,
    /// The reason why the base branch's configuration was not used.
    pub config_errors: Vec<ConfigError>,
    /// The name of the model, or empty.
    pub model: String,
    /// The model's description of the change, as plain text.
    pub ai_summary: String,
    /// Its note on each file, by path.
    pub walkthrough: BTreeMap<String, String>,
    /// The cost of all its reviews of this pull request: `requests`, `tool_calls`, `prompt_tokens`,
    /// `completion_tokens` and `is_estimated`.
    #[schema(value_type = Object)]
    pub usage: review_model::Usage,
}

/// An open finding's id and level, and whether it has a fix to offer.
pub(crate) type Open = (FindingId, Level, bool);

/// Counts levels, as in `3 errors, 1 warning, 2 info`.
pub(crate) fn summary(open: &[Open]) -> String {
    let count = |level: &Level| {
        let count = open.iter().filter(|it| it.1 == *level).count();
        let is_plural = count != 1 && *level != Level::Info;
        format!("{count} {level}{}", if is_plural { "s" } else { "" })
    };
    Vec::from_iter(Level::ALL.iter().rev().map(count)).join(", ")
}

/// The state of a review, without the texts of its findings.
pub(crate) struct Overview {
    pub(crate) row: Row,
    /// The analysis, the model, and then the scans.
    pub(crate) parts: Vec<Part>,
    /// The completed scans of the current changes.
    pub(crate) scans: Vec<Scan>,
    pub(crate) open: Vec<Open>,
    pub(crate) gate: Gate,
}

impl Overview {
    pub(crate) fn status(&self) -> Status {
        let any = |wanted| self.parts.iter().any(|part| part.status == wanted);
        match self.parts[0].status {
            own @ (Status::Queued | Status::Disabled) => own,
            _ if any(Status::Queued) || any(Status::Running) => Status::Running,
            Status::Failed => Status::Failed,
            _ if any(Status::Partial) || any(Status::Failed) => Status::Partial,
            _ => Status::Completed,
        }
    }
}

fn part(name: &str, status: Status) -> Part {
    Part {
        name: name.to_owned(),
        status,
        messages: Vec::new(),
    }
}

fn disabled(name: &str, reason: &str) -> Part {
    let mut part = part(name, Status::Disabled);
    part.messages.push(reason.to_owned());
    part
}

fn part_of_scan(scan: &Scan, pull: &Pull) -> Part {
    let status = match scan.status {
        _ if !scan.is_of(pull) => Status::Queued,
        ScanStatus::Queued => Status::Queued,
        ScanStatus::Scanning => Status::Running,
        ScanStatus::Failed => Status::Failed,
        ScanStatus::Completed if scan.is_partial || scan.unchecked_count > 0 => Status::Partial,
        ScanStatus::Completed => Status::Completed,
    };
    let mut part = part(&scan.source, status);
    if !status.is_pending() {
        part.messages.clone_from(&scan.warnings);
    }
    part
}

impl Analyzer {
    /// Lists the open findings that the settings leave in, errors first.
    async fn open(&self, pull: &Pull, row: &Row) -> Result<Vec<Open>, DbError> {
        let query = format!(
            "SELECT f.id, f.category, f.severity, f.file_path, f.fingerprint, CASE WHEN f.fix IS NULL THEN 0 ELSE 1 END AS has_fix \
             FROM {JOINED} WHERE f.repository_id = $1 AND f.pull_number = $2 AND {STATE} = 'open' \
             ORDER BY f.severity_rank DESC, f.file_path, f.line_number, f.id LIMIT $3"
        );
        let query = sql!(
            query,
            pull.issue.repository_id,
            pull.number(),
            OPEN_FINDINGS
        );
        let mut rows: Vec<(FindingId, Category, Severity, String, String, bool)> =
            self.db.fetch_all(query).await?;
        rows.sort_by_key(|it| row.model_state.ranks.get(&it.4).map(Reverse));
        let (settings, mut open) = (&row.settings, Vec::new());
        for (id, category, severity, path, _, has_fix) in rows {
            let level = settings
                .level(category, severity)
                .filter(|_| !settings.ignore.1.is_match(&path));
            open.extend(level.map(|level| (id, level, has_fix && settings.offers_fix(category))));
        }
        open.sort_by_key(|it| Reverse(it.1));
        Ok(open)
    }

    /// Loads findings by id, in no order.
    pub(crate) async fn stored(&self, ids: Vec<FindingId>) -> Result<Vec<StoredFinding>, DbError> {
        let query = StoredFinding::select().push_in("WHERE f.id", ids).build();
        self.db.fetch_all(query).await
    }

    /// Returns the state of the analysis and of the model.
    fn own_parts(&self, pull: &Pull, row: &Row, scans: &[Scan]) -> Vec<Part> {
        let revision = row.revision(pull);
        let own = |name: &str, finished: &str| match scans.iter().find(|it| it.source == name) {
            _ if row.started != revision => part(name, Status::Queued),
            Some(scan) if finished == revision => part_of_scan(scan, pull),
            _ => part(name, Status::Running),
        };
        let mut analysis = own(analyze::SOURCE, &row.analyzed);
        if row.started == revision && !row.settings.enabled {
            let reason = "The base branch's code-review.yml has `enabled: false`.";
            analysis = disabled(analyze::SOURCE, reason);
        } else if row.has_failed && !analysis.status.is_pending() {
            analysis.status = Status::Failed;
        }
        if !row.settings.types.is_empty() {
            let types = Vec::from_iter(row.settings.types.iter().map(|it| it.0.as_str()));
            let message = format!("A request limited the review to: {}.", types.join(", "));
            analysis.messages.push(message);
        }
        let skip_reason = row
            .model_state
            .skip_reason
            .as_deref()
            .filter(|_| row.model_reviewed == revision);
        match skip_reason.map_or(self.model_for(row, pull), Err) {
            Ok(_) => {
                let mut part = own(model::SOURCE, &row.model_reviewed);
                part.messages.extend_from_slice(&row.model_state.notes);
                vec![analysis, part]
            }
            Err(reason) => vec![analysis, disabled(model::SOURCE, reason)],
        }
    }

    /// Loads the state of a review, and starts the parts that nothing has started for the current changes.
    pub(crate) async fn overview(
        &self,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<Overview, DbError> {
        let (key, number) = (repository.key, pull.number());
        // The row is read first: a job records its findings before it notes that it has finished.
        let row = self.row(pull).await?;
        let gate = match pull.is_open() {
            true => self.findings.gate(repository, pull).await?,
            false => Gate::Clear,
        };
        let is_off = gate == Gate::Disabled;
        let mut scans = self.findings.scans(key, Scope::Pull(number)).await?;
        if pull.is_open() && row.started != row.revision(pull) {
            self.enqueue(Analyze(key, number)).await?;
        }
        let mut parts = self.own_parts(pull, &row, &scans);
        if is_off {
            parts.push(disabled("security", "Scanning is switched off."));
        } else if !scans.iter().any(|it| it.is_required) {
            parts.push(part("security", Status::Queued));
        }
        for scan in &scans {
            let is_own = [analyze::SOURCE, model::SOURCE].contains(&&*scan.source);
            if !is_own && (scan.is_of(pull) || scan.is_required) && !(is_off && scan.is_required) {
                parts.push(part_of_scan(scan, pull));
            }
        }
        for part in &mut parts {
            if !pull.is_open() && part.status.is_pending() {
                *part = disabled(&part.name, "The pull request is closed.");
            }
        }
        scans.retain(|it| it.is_of(pull) && it.status == ScanStatus::Completed);
        let open = self.open(pull, &row).await?;
        Ok(Overview {
            row,
            parts,
            scans,
            open,
            gate,
        })
    }

    /// Returns the review of a pull request with one page of its findings. Checks no permission.
    #[boxed::future]
    pub async fn review(
        &self,
        repository: &Repository,
        pull: &Pull,
        slice: Slice,
    ) -> Result<Review, DbError> {
        let overview = Box::pin(self.overview(repository, pull)).await?;
        let (status, summary) = (overview.status(), overview.headline());
        let not_checked = overview.unchecked_files();
        let (mut row, parts) = (overview.row, overview.parts);
        let (scans, open) = (overview.scans, overview.open);
        let offset = usize::try_from(slice.offset).unwrap_or(usize::MAX);
        let page = Vec::from_iter(open.iter().skip(offset).take(slice.limit as usize));
        let stored = self.stored(page.iter().map(|it| it.0).collect()).await?;
        let findings = Vec::from_iter(page.into_iter().filter_map(|open| {
            Some(ReviewFinding::new(
                stored.iter().find(|it| it.id == open.0)?.clone(),
                *open,
                &row,
            ))
        }));
        let ended = scans.iter().filter_map(|it| it.completed_at).max();
        let skipped = scans.into_iter().flat_map(|it| it.skipped);
        let skipped: BTreeMap<_, _> = skipped.map(|it| (it.path.clone(), it)).collect();
        let (blocking, error) = (
            row.settings.blocking && row.settings.enabled,
            row.config_error.take(),
        );
        if !matches!(parts[0].status, Status::Completed | Status::Partial) {
            // Its figures are those of other changes.
            row = Row::default();
        }
        Ok(Review {
            status,
            findings,
            total_count: open.len() as u64,
            summary,
            completed_at: ended.filter(|_| !status.is_pending()).map(rfc3339),
            commit: pull.head().to_string(),
            blocking,
            parts,
            complexity_score: row.complexity_score,
            complexity_delta: row.complexity_delta,
            breaking_changes: row.breaking_changes,
            notes: row.notes,
            coverage: row.test_coverage_delta,
            skipped_files: skipped.into_values().collect(),
            not_checked,
            needs_acceptance: matches!(overview.gate, Gate::Unchecked(_)),
            config_errors: Vec::from_iter(error),
            model: row.model_state.name,
            ai_summary: row.ai_summary,
            walkthrough: row.model_state.walkthrough,
            usage: row.model_state.total_usage,
        })
    }

    /// Returns the number of open findings in a pull request's review.
    #[boxed::future]
    pub async fn open_count(&self, pull: &Pull) -> Result<u64, DbError> {
        Ok(self.open(pull, &self.row(pull).await?).await?.len() as u64)
    }

    /// Returns the reviewers that were suggested at the last analysis, the best first.
    #[boxed::future]
    pub async fn stored_reviewers(&self, pull: &Pull) -> Result<Vec<AccountId>, DbError> {
        Ok(self.row(pull).await?.reviewers)
    }
}
