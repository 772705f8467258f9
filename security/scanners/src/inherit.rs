//! Lets a fork skip the history in which its parent's search found no secret.
//!
//! No finding is copied. The fork scans those commits of its own history that the parent's findings name, so it learns
//! nothing else about the parent. In any doubt it inherits nothing, and searches for itself.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use domain::Repository;
use git_id::ObjectId;
use git_pack::{History, Objects, ReadError};
use git_services::{Link, Range};
use git_store::View;
use platform_db::sql;
use platform_jobs::{Job, JobError};
use review_findings::{BRANCH_SCAN_JOB, Scope};

use crate::history::{SCAN_TIMEOUT, ScanHistory};
use crate::{SecurityModule, rules};

/// The most findings of a parent from which a fork inherits.
const MAX_FINDINGS: usize = 2000;

/// The most commits that are listed to tell whether the parent's findings are in the fork's history.
const MAX_LISTED: usize = 100_000;

/// The commits of the secrets that the parent `$1` has found and the fork `$2` has not.
const MISSING: &str = "SELECT p.first_sha FROM security_findings p WHERE p.repository_id = $1 AND p.pull_number = 0 \
     AND p.sources LIKE '%\"secrets%' AND NOT EXISTS (SELECT 1 FROM security_findings f \
     WHERE f.repository_id = $2 AND f.fingerprint = p.fingerprint AND f.pull_number = 0) LIMIT $3";

/// The result of consulting a fork's parent.
pub(crate) enum Inheritance {
    Nothing,
    /// The parent's search has not ended.
    Pending,
    /// Only these commits of the range can add a finding.
    Commits(Vec<Link>),
}

impl SecurityModule {
    /// Opens the parent of a fork, if that is scanned.
    pub(crate) async fn open_parent(
        &self,
        fork: &Repository,
    ) -> Result<Option<(Repository, View)>, JobError> {
        let repositories = &self.findings.state.forge.repositories;
        match fork.fork_of {
            Some(key) => self.open(repositories.by_key(key).await?).await,
            None => Ok(None),
        }
    }

    pub(crate) async fn inherit(
        &self,
        fork: &Repository,
        range: &Range,
    ) -> Result<Inheritance, JobError> {
        let (findings, db) = (&self.findings, &self.findings.db);
        let Some((parent, view)) = self.open_parent(fork).await? else {
            return Ok(Inheritance::Nothing);
        };
        let objects = view.objects().await?;
        if !range.tips.iter().all(|it| objects.contains(it)) {
            return Ok(Inheritance::Nothing);
        }
        let states = async |name: &str| {
            let select = "SELECT DISTINCT state FROM jobs WHERE name = $1 AND substr(payload, 1, length($2)) = $2";
            db.fetch_all::<String>(sql!(
                select,
                name,
                format!("{{\"repository\":{},", parent.key)
            ))
            .await
        };
        // A scan is stored after it has enqueued its later rounds, and a round ends after it has stored its findings.
        let scans = findings.scans(parent.key, Scope::DefaultBranch).await?;
        let version = rules::version(&findings.policy(fork).await?);
        let last = scans
            .iter()
            .find(|it| it.source == "secrets" && !it.scanned_sha.is_empty());
        let jobs = states(if last.is_some() {
            ScanHistory::NAME
        } else {
            BRANCH_SCAN_JOB
        })
        .await?;
        if jobs.iter().any(|it| it == "dead") || last.is_some_and(|it| it.version != version) {
            return Ok(Inheritance::Nothing);
        } else if !jobs.is_empty() {
            return Ok(Inheritance::Pending);
        }
        let latest = findings.scans(parent.key, Scope::DefaultBranch).await?;
        let is_whole = !latest
            .iter()
            .any(|it| it.source.starts_with("secrets") && it.is_partial);
        let missing: Vec<String> = db
            .fetch_all(sql!(MISSING, parent.key, fork.key, MAX_FINDINGS))
            .await?;
        let Some(last) = last.filter(|_| is_whole && missing.len() < MAX_FINDINGS) else {
            return Ok(Inheritance::Nothing);
        };
        let suspects: BTreeSet<ObjectId> = missing
            .iter()
            .map(|it| it.parse())
            .collect::<Result<_, _>>()?;
        let checks = [
            Range {
                tips: range.tips.clone(),
                known: vec![last.scanned_sha.parse()?],
            },
            // A secret that the parent found elsewhere may have been added in the range too.
            Range {
                tips: suspects.into_iter().collect(),
                known: range.tips.clone(),
            },
        ];
        Ok(view
            .run_with_timeout(SCAN_TIMEOUT, move |services| {
                decide(services.objects, &checks, services.cancel)
            })
            .await?)
    }
}

/// Returns the tips of the second range, if in both ranges the known commits reach all tips.
fn decide(
    objects: &Objects,
    checks: &[Range; 2],
    cancel: &AtomicBool,
) -> Result<Inheritance, ReadError> {
    for check in checks {
        if !check.tips.iter().all(|it| objects.contains(it))
            || check.list(objects, MAX_LISTED, cancel)? != Default::default()
        {
            return Ok(Inheritance::Nothing);
        }
    }
    let mut history = History::new(objects);
    let links = checks[1]
        .tips
        .iter()
        .map(|id| history.parents(id).map(|it| (*id, it.1)));
    links.collect::<Result<_, _>>().map(Inheritance::Commits)
}
