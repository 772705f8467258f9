//! Whether security findings block a pull request.

use std::collections::{BTreeSet, HashMap};

use domain::audit::{Actor, Event as AuditEvent};
use domain::{DbError, Repository};
use frontend_core::api::ApiError;
use platform_db::{Batch, SqlBuilder, sql, text_enum};
use platform_jobs::Event;
use review_pulls::Pull;
use scan_core::{Severity, SkipReason, excerpt};
use tracker_core::{Change, Tracker};

use crate::limits::{GATES_PER_QUERY, PATH_CHARS, SCOPE_TIME, TEXT_CHARS};
use crate::scans::SELECT;
use crate::schema::OUTDATED;
use crate::skipped::is_shell_script;
use crate::{Filter, Findings, FindingsChanged, JOINED, Scan, ScanStatus, Scope, State};

text_enum! {
    /// The reaction of gates to files that were not checked.
    #[derive(Default)]
    pub enum UncheckedFiles {
        /// Those that a change leaves newly unchecked block until somebody accepts them, except for shell scripts.
        #[default]
        Block = "block",
        /// The same, except for code in unsupported languages.
        AllowLanguages = "allow_languages",
        /// They are only reported.
        Allow = "allow",
    }
}

/// The verdict of the security scans on a pull request's current changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Gate {
    /// All scans completed, and no critical finding is open.
    Clear,
    /// Scanning is switched off for the repository.
    Disabled,
    /// A scan has not finished.
    Pending,
    /// The scans of these sources failed or ended early.
    Incomplete(Vec<String>),
    /// The change leaves these files, and maybe more, newly unchecked, and nobody accepted that.
    Unchecked(BTreeSet<String>),
    /// This many critical findings are open.
    Blocked(u64),
}

impl Scan {
    /// Returns whether the scan is of a pull request's current changes.
    pub fn is_of(&self, pull: &Pull) -> bool {
        self.commit_sha == pull.head().to_string()
            && self.base_sha == pull.analysis.merge_base.to_string()
    }

    /// Returns whether somebody accepted its unchecked files as they are now.
    pub fn is_accepted(&self) -> bool {
        self.accepted_hash.is_some() && self.accepted_hash == self.unchecked_hash
    }
}

/// Returns the paths of the listed files that block a merge.
fn blocking_files(scans: &[Scan], setting: UncheckedFiles) -> BTreeSet<String> {
    let scans = scans
        .iter()
        .filter(|it| it.status == ScanStatus::Completed && !it.is_accepted());
    let files = scans
        .flat_map(|scan| {
            scan.unchecked()
                .filter(|it| !scan.old_gaps.contains(&it.path))
        })
        .filter(|file| match setting {
            UncheckedFiles::Block => !is_shell_script(file),
            UncheckedFiles::AllowLanguages => file.reason != SkipReason::UnsupportedLanguage,
            UncheckedFiles::Allow => false,
        });
    files.map(|file| file.path.clone()).collect()
}

/// Returns the verdict of current scans, with the number of open critical findings.
fn verdict(mut scans: Vec<Scan>, critical: u64, setting: UncheckedFiles) -> Gate {
    if scans.iter().any(|scan| scan.completed_at.is_none()) {
        return Gate::Pending;
    }
    let unchecked = blocking_files(&scans, setting);
    scans.retain(|scan| scan.is_partial || scan.status == ScanStatus::Failed);
    match critical {
        0 if !unchecked.is_empty() => Gate::Unchecked(unchecked),
        0 if scans.is_empty() => Gate::Clear,
        0 => Gate::Incomplete(scans.into_iter().map(|scan| scan.source).collect()),
        count => Gate::Blocked(count),
    }
}

fn validate_comment(comment: &str) -> Result<(), ApiError> {
    if comment.trim().is_empty() || comment.contains('\0') || comment.chars().count() > TEXT_CHARS {
        let message =
            format!("give the reason in a comment of at most {TEXT_CHARS} characters, without NUL");
        return Err(ApiError::invalid(message));
    }
    Ok(())
}

impl Findings {
    /// Returns the verdict on a pull request, and requests a scan if its changes have none.
    #[boxed::future]
    pub async fn gate(&self, repository: &Repository, pull: &Pull) -> Result<Gate, DbError> {
        let gates = self.gates(repository, &[pull]).await?;
        Ok(gates.into_iter().next().unwrap_or(Gate::Pending))
    }

    /// Like [`Self::gate`], for several pull requests in their order.
    #[boxed::future]
    pub async fn gates(
        &self,
        repository: &Repository,
        pulls: &[&Pull],
    ) -> Result<Vec<Gate>, DbError> {
        let policy = self.policy(repository).await?;
        if !policy.scanning {
            return Ok(vec![Gate::Disabled; pulls.len()]);
        }
        let mut gates = Vec::new();
        for pulls in pulls.chunks(GATES_PER_QUERY) {
            let numbers = Vec::from_iter(pulls.iter().map(|it| it.number()));
            let required = format!("{SELECT} WHERE repository_id = $1 AND is_required = 1");
            let required = SqlBuilder::new(sql!(required, repository.key))
                .push_in("AND pull_number", &numbers)
                .push(sql!("ORDER BY pull_number, scan_type"))
                .build();
            // The scans are read first: findings are stored no later than the end of their scan.
            let all: Vec<Scan> = self.db.fetch_all(required).await?;
            let critical = self.count_critical(repository, &numbers).await?;
            let mut batch = Batch::new();
            for pull in pulls {
                let number = pull.number();
                let scans = all.iter().filter(|it| it.pull_number == number);
                let scans = Vec::from_iter(scans.cloned());
                if scans.is_empty() || scans.iter().any(|it| self.is_due(it, pull)) {
                    self.request_scan(&mut batch, repository.key, Scope::Pull(number))?;
                    gates.push(Gate::Pending);
                } else {
                    let critical = critical.get(&number).copied().unwrap_or(0);
                    gates.push(verdict(scans, critical, policy.unchecked_files));
                }
            }
            if !batch.is_empty() {
                self.db.execute(batch).await?;
            }
        }
        Ok(gates)
    }

    fn is_due(&self, scan: &Scan, pull: &Pull) -> bool {
        // A job ends without a result if scanning is off, or the repository deleted, for a while.
        let is_lost =
            scan.completed_at.is_none() && scan.started_at.plus(SCOPE_TIME) < self.db.now();
        let is_outdated =
            pull.is_open() && scan.status == ScanStatus::Completed && scan.version == OUTDATED;
        !scan.is_of(pull) || is_lost || is_outdated
    }

    /// Counts the open critical security findings of pull requests, by their numbers.
    async fn count_critical(
        &self,
        repository: &Repository,
        numbers: &[u64],
    ) -> Result<HashMap<u64, u64>, DbError> {
        let filter = Filter {
            state: Some(State::Open),
            severity: Some(Severity::Critical),
            is_security: Some(true),
            ..Filter::default()
        };
        let select =
            format!("SELECT f.pull_number, count(*) FROM {JOINED} WHERE f.repository_id = $1");
        let select = SqlBuilder::new(sql!(select, repository.key))
            .push_in("AND f.pull_number", numbers)
            .push(filter.conditions())
            .push(sql!("GROUP BY f.pull_number"))
            .build();
        let rows: Vec<(u64, u64)> = self.db.fetch_all(select).await?;
        Ok(rows.into_iter().collect())
    }

    /// Lets the unchecked files of a pull request pass the gate until they change. `commit` is the head that
    /// the user saw. The caller checks that the user may write the code.
    #[boxed::future]
    pub async fn accept_unchecked(
        &self,
        tracker: &Tracker,
        repository: &Repository,
        pull: &Pull,
        commit: &str,
        comment: &str,
    ) -> Result<(), ApiError> {
        validate_comment(comment)?;
        let (key, scope) = (repository.key, Scope::Pull(pull.number()));
        let mut scans = self.scans(key, scope).await?;
        scans.retain(|it| it.is_required);
        if !pull.is_open() {
            return Err(ApiError::invalid("the pull request is closed"));
        } else if commit != pull.head().to_string() {
            return Err(ApiError::invalid(
                "the commit is not the head of the pull request; review its new changes first",
            ));
        } else if scans.is_empty()
            || scans
                .iter()
                .any(|it| !it.is_of(pull) || it.completed_at.is_none())
        {
            return Err(ApiError::invalid("the security scans have not finished"));
        }
        let files = Vec::from_iter(blocking_files(&scans, UncheckedFiles::Block));
        if files.is_empty() {
            return Ok(());
        }
        let audit = AuditEvent::for_repository("unchecked_files.accept", repository)
            .detail("unmet", "findings")
            .detail("pull", pull.number())
            .detail("commit", commit)
            .detail("files", excerpt(&files.join(", "), PATH_CHARS))
            .detail("comment", comment.trim());
        let mut batch = Batch::from(audit.statement(&self.db));
        if let Some(actor) = Actor::current().account {
            let unmet =
                vec!["Files that the security scans did not check were accepted.".to_owned()];
            tracker.record(
                &mut batch,
                &pull.issue,
                actor,
                Change::RulesOverridden { unmet },
            )?;
        }
        let update = "UPDATE security_scans SET accepted_hash = $1 \
                      WHERE repository_id = $2 AND pull_number = $3 AND scan_type = $4";
        for scan in scans
            .iter()
            .filter(|it| it.status == ScanStatus::Completed && it.unchecked_count > 0)
        {
            batch.push(sql!(update, scan.unchecked_hash, key, scope, scan.source));
        }
        FindingsChanged {
            repository: key,
            scope,
        }
        .publish(&self.db, &mut batch)?;
        Ok(self.db.execute(batch).await.map(drop)?)
    }
}
