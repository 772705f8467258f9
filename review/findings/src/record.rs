//! Reconciling a report with the stored findings.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

use domain::DbError;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{LogOptions, Services};
use platform_db::{Batch, Guard, SqlBuilder, Statement, Value, sql};
use platform_jobs::JobError;
use scan_core::{Finding, MAX_SOURCE_BYTES, Severity, excerpt};

use crate::announce::PENDING;
use crate::identity::Identity;
use crate::limits::{
    FINDINGS_PER_REPORT, FIX_COMMITS, PATH_CHARS, ROWS_PER_QUERY, TEXT_CHARS, TITLE_CHARS,
};
use crate::model::to_json;
use crate::{Extent, FindingId, Findings, Report, Scope, StoredFinding, Target, read_file};

/// The most fixed findings of a report whose fixing commit is searched.
const TRACED_FIXES: usize = 200;

/// A reported finding in the form that is stored.
struct Prepared {
    finding: Finding,
    content_key: String,
    /// The commit whose lines it names.
    commit: ObjectId,
}

/// The report of a source, within the limits.
pub(crate) struct PreparedReport {
    /// The target with the base that the source scanned from.
    target: Target,
    pub(crate) source: String,
    /// The version of its scanner.
    pub(crate) version: String,
    pub(crate) report: Report,
    findings: Vec<Prepared>,
}

impl PreparedReport {
    pub(crate) fn new(target: &Target, source: &str, version: String, mut report: Report) -> Self {
        let findings = prepare(&mut report, target.commit);
        Self {
            target: target.clone(),
            source: source.to_owned(),
            version,
            report,
            findings,
        }
    }
}

/// The changes that a report makes to the stored findings.
#[derive(Default)]
pub(crate) struct Plan {
    /// The statements for each finding that changes.
    pub(crate) changes: Vec<Vec<Statement>>,
    /// The fingerprints of the findings that have a marker.
    pub(crate) marked: Vec<String>,
    /// Whether a new finding is to be announced.
    pub(crate) has_announced: bool,
}

fn is_announced(target: &Target, finding: &Finding) -> bool {
    target.scope == Scope::DefaultBranch
        && finding.category.is_security()
        && finding.severity > Severity::Info
}

/// Keeps the most severe findings of a report within the limits, and returns them with shortened texts.
fn prepare(report: &mut Report, scanned: ObjectId) -> Vec<Prepared> {
    report.deduplicate();
    if report.findings.len() > FINDINGS_PER_REPORT {
        report.findings.truncate(FINDINGS_PER_REPORT);
        report.warnings.push(format!(
            "Only the {FINDINGS_PER_REPORT} most severe findings were stored."
        ));
        (report.is_partial, report.extent) = (true, Extent::Paths(HashSet::new()));
    }
    let mut kept = Vec::new();
    for mut finding in report.findings.iter().cloned() {
        let content_key = finding.fingerprint();
        for (text, limit) in [
            (&mut finding.rule, TITLE_CHARS),
            (&mut finding.title, TITLE_CHARS),
            (&mut finding.path, PATH_CHARS),
            (&mut finding.description, TEXT_CHARS),
            (&mut finding.remediation, TEXT_CHARS),
        ] {
            *text = excerpt(text, limit);
        }
        let is_web = |url: &String| url.starts_with("https://") || url.starts_with("http://");
        finding.advisory = finding.advisory.map(|id| excerpt(&id, TITLE_CHARS));
        finding.url = finding
            .url
            .filter(|url| is_web(url) && excerpt(url, PATH_CHARS) == *url);
        finding.fix = finding.fix.filter(|fix| excerpt(fix, TEXT_CHARS) == *fix);
        let commit = report.commits.get(&content_key).copied().unwrap_or(scanned);
        kept.push(Prepared {
            finding,
            content_key,
            commit,
        });
    }
    kept
}

/// Returns the first commit since a finding was seen that lacks its line, or else the last one that changed
/// its file.
fn fixing_commit(
    services: &dyn Services,
    finding: &StoredFinding,
    head: ObjectId,
) -> Result<Option<ObjectId>, ReadError> {
    let objects = services.objects();
    let seen = finding
        .commit_sha
        .parse()
        .ok()
        .filter(|seen| objects.contains(seen));
    let Some(seen) = seen.filter(|_| !finding.path.is_empty()) else {
        return Ok(None);
    };
    let read = |commit: &ObjectId| {
        let file = read_file(objects, commit, &finding.path, MAX_SOURCE_BYTES);
        file.map(|file| file.and_then(Result::ok))
    };
    let path = finding.path.clone().into_bytes();
    let options = LogOptions {
        path,
        not: vec![seen],
        limit: FIX_COMMITS,
        ..LogOptions::default()
    };
    let commits = services.log(&head, &options)?.commits;
    if let Some(before) = read(&seen)?.filter(|_| commits.len() > 1 && finding.line > 0) {
        let line = before.line(finding.line).trim();
        for commit in commits.iter().rev() {
            if read(commit)?
                .is_none_or(|file| file.text().lines().all(|other| other.trim() != line))
            {
                return Ok(Some(*commit));
            }
        }
    }
    Ok(commits.first().copied())
}

fn is_unchanged(stored: &StoredFinding, new: &Finding) -> bool {
    (stored.line, stored.end_line, stored.severity) == (new.line, new.end_line, new.severity)
        && (&stored.title, &stored.description, &stored.remediation)
            == (&new.title, &new.description, &new.remediation)
        && (&stored.rule, stored.category, &stored.url, &stored.fix)
            == (&new.rule, new.category, &new.url, &new.fix)
        && stored.is_unrated == new.is_unrated
}

/// Returns the sources of a finding, each with the severity that it reports.
fn sources_of(stored: &StoredFinding) -> Vec<(&str, Severity)> {
    let names = stored.sources.iter().map(String::as_str);
    names.zip(stored.severities.iter().copied()).collect()
}

/// Returns a statement that replaces a finding's sources, of which the first supplies the severity. It fails
/// if they changed since the finding was read.
fn set_sources(stored: &StoredFinding, sources: &[(&str, Severity)]) -> Result<Statement, DbError> {
    let update = "UPDATE security_findings SET sources = $1, severities = $2, severity = $3, severity_rank = $4 \
                  WHERE id = $5 AND sources = $6 AND severities = $7 AND coalesce(fixed_sha, '') = $8";
    let (names, severities): (Vec<&str>, Vec<Severity>) = sources.iter().copied().unzip();
    let severity = severities.first().copied().unwrap_or(stored.severity);
    Ok(sql!(
        update,
        to_json(&names)?,
        to_json(&severities)?,
        severity.as_str(),
        severity as u32,
        stored.id,
        to_json(&stored.sources)?,
        to_json(&stored.severities)?,
        stored.fixed_sha.as_deref().unwrap_or_default()
    )
    .guarded(Guard::Rows(1)))
}

impl Findings {
    async fn all_of(&self, target: &Target) -> Result<Vec<StoredFinding>, DbError> {
        let mut all: Vec<StoredFinding> = Vec::new();
        loop {
            let after = all.last().map_or(FindingId(i64::MIN), |last| last.id);
            let rest = "WHERE f.repository_id = $1 AND f.pull_number = $2 AND f.id > $3 ORDER BY f.id LIMIT $4";
            let rest = sql!(
                rest,
                target.repository.key,
                target.scope,
                after,
                ROWS_PER_QUERY
            );
            let page: Vec<_> = self
                .db
                .fetch_all(StoredFinding::select().push(rest).build())
                .await?;
            let is_last = page.len() < ROWS_PER_QUERY as usize;
            all.extend(page);
            if is_last {
                return Ok(all);
            }
        }
    }

    /// Compares a report with the stored findings. With `avoids_keys`, it competes for no new fingerprint.
    #[boxed::future]
    pub(crate) async fn plan(
        &self,
        prepared: &PreparedReport,
        avoids_keys: bool,
    ) -> Result<Plan, JobError> {
        let (target, source, report) = (&prepared.target, &*prepared.source, &prepared.report);
        let identities = Box::pin(self.identify(target, report, avoids_keys)).await?;
        let (all, mut changes, mut fixed) = (self.all_of(target).await?, Vec::new(), Vec::new());
        let mut plan = Plan::default();
        let known: HashMap<_, _> = all.iter().map(|it| (&it.fingerprint, it)).collect();
        for (prepared, identity) in prepared.findings.iter().zip(&identities) {
            let (finding, stored) = (&prepared.finding, known.get(&identity.fingerprint));
            if finding.is_marked {
                plan.marked.push(identity.fingerprint.clone());
            }
            // If a row has taken a new fingerprint meanwhile, the insertion fails and the report is matched again.
            let Some(stored) = stored.filter(|_| !identity.must_be_unused) else {
                changes.push(self.insert(target, source, identity, prepared)?);
                plan.has_announced |= is_announced(target, finding);
                continue;
            };
            let mut sources = sources_of(stored);
            if stored.resolved_at.is_some() {
                sources.clear();
            }
            match sources.iter_mut().find(|it| it.0 == source) {
                Some(own) => own.1 = finding.severity,
                None => sources.push((source, finding.severity)),
            }
            // The most severe report supplies the texts.
            sources.sort_by_key(|it| Reverse(it.1));
            let leads = sources[0].0 == source;
            let is_same = sources == sources_of(stored) && stored.resolved_at.is_none();
            if !is_same || leads && (identity.is_outdated || !is_unchanged(stored, finding)) {
                let update = leads.then(|| rewrite(stored.id, prepared));
                changes.push(
                    [set_sources(stored, &sources)?]
                        .into_iter()
                        .chain(update)
                        .collect(),
                );
            }
        }
        let reported: HashSet<_> = identities.iter().map(|it| &it.fingerprint).collect();
        let unread = report
            .skipped
            .iter()
            .filter(|file| !file.reason.was_read() && !report.followed.contains(&file.path));
        let skipped: HashSet<_> = unread.map(|file| &file.path).collect();
        for stored in all.iter().filter(|it| it.resolved_at.is_none()) {
            let is_covered = match &report.extent {
                Extent::All => true,
                Extent::Paths(paths) => paths.contains(&stored.path),
            };
            let mut others = sources_of(stored);
            others.retain(|it| it.0 != source);
            let is_gone =
                !reported.contains(&stored.fingerprint) && others.len() < stored.sources.len();
            if !is_gone || !is_covered || skipped.contains(&stored.path) {
                continue;
            }
            match others.is_empty() {
                true => fixed.push(stored.clone()),
                false => changes.push(vec![set_sources(stored, &others)?]),
            }
        }
        changes.extend(self.resolve(target, fixed).await?);
        Ok(Plan { changes, ..plan })
    }

    async fn resolve(
        &self,
        target: &Target,
        fixed: Vec<StoredFinding>,
    ) -> Result<Vec<Vec<Statement>>, JobError> {
        if fixed.is_empty() {
            return Ok(Vec::new());
        }
        let (head, traced) = (
            target.commit,
            Vec::from_iter(fixed.iter().take(TRACED_FIXES).cloned()),
        );
        let trace = target.view.run(move |services| {
            traced
                .iter()
                .map(|it| fixing_commit(services, it, head))
                .collect()
        });
        // If the search fails or takes too long, the scanned commit stands for the fix.
        let commits: Vec<Option<ObjectId>> = trace.await.unwrap_or_default();
        let update = "UPDATE security_findings SET resolved_at = $1, fixed_sha = $2 WHERE id = $3";
        let resolve = |(index, stored): (usize, &StoredFinding)| {
            let commit = commits.get(index).copied().flatten().unwrap_or(head);
            Ok(vec![
                set_sources(stored, &sources_of(stored))?,
                sql!(update, self.db.now(), commit.to_string(), stored.id),
            ])
        };
        let mut changes: Vec<Vec<Statement>> = fixed
            .iter()
            .enumerate()
            .map(resolve)
            .collect::<Result<_, JobError>>()?;
        let announced = Vec::from_iter(
            fixed
                .iter()
                .filter(|it| it.scope == Scope::DefaultBranch && it.category.is_security())
                .map(|it| it.id),
        );
        for ids in announced.chunks(100) {
            let mut batch = Batch::new();
            domain::ObjectChanged::new("finding", "fixed", serde_json::json!({ "ids": ids }))
                .of(&target.repository)
                .add_to(&self.db, &mut batch)?;
            changes.push(batch.into_statements());
        }
        Ok(changes)
    }

    fn insert(
        &self,
        target: &Target,
        source: &str,
        identity: &Identity,
        prepared: &Prepared,
    ) -> Result<Vec<Statement>, DbError> {
        let (
            fingerprint,
            Prepared {
                finding, commit, ..
            },
        ) = (&identity.fingerprint, prepared);
        let mut row = sql!(
            "",
            self.db.new_id(),
            target.repository.key,
            target.scope,
            fingerprint,
            to_json(&[source])?,
            to_json(&[finding.severity])?,
            commit.to_string(),
            self.db.now(),
            is_announced(target, finding).then_some(PENDING)
        )
        .params;
        row.extend(details(prepared));
        let insert = format!(
            "INSERT INTO security_findings (id, repository_id, pull_number, fingerprint, sources, severities, \
             first_sha, created_at, announcement, {})",
            DETAILS.join(", ")
        );
        let insert = SqlBuilder::new(sql!(insert)).push_values([row]).build();
        let used = "SELECT id FROM security_findings WHERE repository_id = $1 AND fingerprint = $2 LIMIT 1";
        let unused = sql!(used, target.repository.key, fingerprint).guarded(Guard::Rows(0));
        Ok(match identity.must_be_unused {
            true => vec![unused, insert],
            false => vec![insert],
        })
    }
}

/// The columns that a report supplies.
const DETAILS: [&str; 18] = [
    "rule",
    "category",
    "is_security",
    "severity",
    "severity_rank",
    "title",
    "description",
    "remediation",
    "file_path",
    "line_number",
    "end_line",
    "cwe",
    "cve_id",
    "url",
    "fix",
    "commit_sha",
    "content_key",
    "is_unrated",
];

/// Returns the values of [`DETAILS`].
fn details(prepared: &Prepared) -> Vec<Value> {
    let it = &prepared.finding;
    sql!(
        "",
        it.rule,
        it.category.as_str(),
        it.category.is_security(),
        it.severity.as_str(),
        it.severity as u32,
        it.title,
        it.description,
        it.remediation,
        it.path,
        it.line,
        it.end_line,
        it.cwe,
        it.advisory,
        it.url,
        it.fix,
        prepared.commit.to_string(),
        prepared.content_key,
        it.is_unrated
    )
    .params
}

/// Returns a statement that replaces a finding's details and reopens it.
fn rewrite(id: FindingId, prepared: &Prepared) -> Statement {
    let columns = DETAILS
        .iter()
        .zip(2..)
        .map(|(column, number)| format!("{column} = ${number}"));
    let columns = Vec::from_iter(columns).join(", ");
    let text = format!(
        "UPDATE security_findings SET {columns}, resolved_at = NULL, fixed_sha = NULL WHERE id = $1"
    );
    let mut update = sql!(text, id);
    update.params.extend(details(prepared));
    update
}
