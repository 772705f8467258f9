//! One run of a replication: finding what the target lacks, sending it, and recording that.

use std::collections::{BTreeMap, HashMap, HashSet};

use http::StatusCode;
use platform_blobs::Blob;
use platform_db::{SqlBuilder, Statement, sql};
use platform_jobs::Progress;
use registry_core::query::{JOIN_REPOSITORY, VISIBILITY};
use registry_core::{PackageId, VersionRecord, Visibility};
use runtime::Timestamp;

use super::Replication;
use super::target::Target;
use crate::bundle::{Deletion, PackageRecord, Problem, ProblemKind, Report};
use crate::error::{Error, Result};
use crate::limits::{
    PACKAGES_PER_BATCH, PIECE_BYTES, RUN_DURATION, VERSIONS_PER_QUERY, VERSIONS_PER_REQUEST,
};
use crate::module::Lifecycle;
use crate::outline::{Item, Outline};
use crate::refusal::Refused;
use crate::rules::{Rule, Status, one_line};
use crate::selection::Selection;

/// The rows of one package that a rule has sent.
const SENT: &str = "rule_id = $1 AND package_id = $2";

/// The fingerprints of the versions that were sent, and whether the target accepted them.
pub(super) type Sent = BTreeMap<String, (String, bool)>;

pub(super) struct Push<'a> {
    pub(super) service: &'a Lifecycle,
    pub(super) rule: &'a Rule<Replication>,
    pub(super) status: &'a mut Status,
    target: Target<'a>,
    deadline: Timestamp,
}

impl Lifecycle {
    /// Sends the changes of some packages.
    pub(super) async fn push(
        &self,
        rule: &Rule<Replication>,
        status: &mut Status,
    ) -> Result<Progress> {
        let selection = self.select(
            rule.owner_id,
            &rule.settings.package_type,
            &rule.settings.name,
        )?;
        let mut push = Push {
            service: self,
            target: Target::new(self, rule).await?,
            deadline: self.db.now().plus(RUN_DURATION),
            rule,
            status,
        };
        // An empty bundle shows whether the target can be used, before anything is read for it.
        let is_in_doubt = push.status.last_success.is_none() || push.status.failures > 0;
        if is_in_doubt {
            push.target.import(|_| Vec::new()).await?;
        }
        push.recheck_withheld().await?;
        // Deletions come first, because a new package may have the name of a deleted one.
        let has_worked =
            push.deleted_packages(&selection).await? || push.changed_packages(&selection).await?;
        if has_worked || is_in_doubt {
            (status.last_success, status.failures) = (Some(self.db.now()), 0);
        }
        Ok(Progress::more_if(has_worked))
    }
}

impl Push<'_> {
    fn is_out_of_time(&self) -> bool {
        self.service.db.now() > self.deadline
    }

    /// Keeps the last problem of a report as the rule's last error.
    fn note(&mut self, package: &PackageRecord, report: &Report) {
        if let Some(problem) = report.problems.iter().rfind(|problem| is_lasting(problem)) {
            let message = format!("{} {}: {}", package.name, problem.version, problem.message);
            self.status.set_error(self.service.db.now(), &message);
        }
    }

    /// Forgets some packages that no longer exist, and returns whether there were any.
    async fn deleted_packages(&mut self, selection: &Selection) -> Result<bool> {
        let (db, rule) = (&self.service.db, self.rule);
        let select = "SELECT s.package_id, s.type, s.name, (SELECT max(v.copied) FROM registry_sent_versions v \
             WHERE v.rule_id = s.rule_id AND v.package_id = s.package_id) AS newest \
             FROM registry_sent_packages s WHERE s.rule_id = $1 AND NOT EXISTS (SELECT 1 \
             FROM registry_packages p WHERE p.id = s.package_id AND p.tombstone = 0) LIMIT $2";
        let deleted: Vec<(PackageId, String, String, Option<Timestamp>)> = db
            .fetch_all(sql!(select, rule.id, PACKAGES_PER_BATCH))
            .await?;
        let has_any = !deleted.is_empty();
        for (id, package_type, name, newest) in deleted {
            let follows = rule.settings.deletions && selection.covers(&package_type, &name);
            if let Some(time) = newest.filter(|_| follows) {
                let package = PackageRecord {
                    package_type,
                    name,
                    visibility: Visibility::Private,
                    refused: Vec::new(),
                };
                self.send_deletions(
                    &package,
                    &[Deletion {
                        version: None,
                        time,
                    }],
                )
                .await?;
            }
            let forget =
                |table: &str| sql!(format!("DELETE FROM {table} WHERE {SENT}"), rule.id, id);
            let batch = vec![
                forget("registry_sent_versions"),
                forget("registry_sent_packages"),
            ];
            db.execute(batch).await?;
        }
        Ok(has_any)
    }

    /// Sends some packages that have a new revision, and returns whether there were any.
    async fn changed_packages(&mut self, selection: &Selection) -> Result<bool> {
        let (db, rule) = (&self.service.db, self.rule.id);
        let select = format!(
            "SELECT p.id, p.revision, p.type, p.name, {VISIBILITY} AS visibility \
             FROM registry_packages p {JOIN_REPOSITORY} WHERE NOT EXISTS (SELECT 1 \
             FROM registry_sent_packages s WHERE s.rule_id = $1 AND s.package_id = p.id \
             AND s.revision = p.revision) AND"
        );
        let query = SqlBuilder::new(sql!(select, rule))
            .push(selection.condition())
            .push(sql!(
                "ORDER BY p.updated, p.id LIMIT $1",
                PACKAGES_PER_BATCH
            ))
            .build();
        let changed: Vec<(PackageId, i64, String, String, Visibility)> =
            db.fetch_all(query).await?;
        let has_any = !changed.is_empty();
        for (id, revision, package_type, name, visibility) in changed {
            let insert = "INSERT INTO registry_sent_packages (rule_id, package_id, type, name, revision) \
                 VALUES ($1, $2, $3, $4, -1) ON CONFLICT DO NOTHING";
            db.execute(sql!(insert, rule, id, package_type, name))
                .await?;
            let package = PackageRecord {
                package_type,
                name,
                visibility,
                refused: Vec::new(),
            };
            if !Box::pin(self.package(id, &package)).await? {
                break;
            }
            let done = format!("UPDATE registry_sent_packages SET revision = $3 WHERE {SENT}");
            db.execute(sql!(done, rule, id, revision)).await?;
        }
        Ok(has_any)
    }

    /// Sends the changes of a package. Returns false if the time ran out.
    async fn package(&mut self, id: PackageId, package: &PackageRecord) -> Result<bool> {
        let aliases = self.service.aliases(id).await?;
        let (outline, sent) = (self.service.outline(id).await?, self.sent(id).await?);
        let mut changed = outline.live();
        changed.retain(|item| {
            sent.get(&item.version)
                .is_none_or(|(old, _)| *old != item.fingerprint())
        });
        let mut items = outline.with_parts(&changed);
        let started = self.service.db.now();
        let refused = self.withhold((id, package), &mut items, &sent).await?;
        // Otherwise judging a large package could use up every run.
        self.deadline = self.deadline.plus(self.service.db.now().since(started));
        for items in items.chunks(VERSIONS_PER_REQUEST) {
            if self.is_out_of_time()
                || !Box::pin(self.versions(id, package, items, &refused)).await?
            {
                return Ok(false);
            }
        }
        if !aliases.is_empty() {
            let report = self
                .target
                .import(|it| vec![it.package(package), it.aliases(&aliases)])
                .await?;
            self.note(package, &report);
        }
        let deleted = deleted_versions(&outline, &sent, self.service.db.now());
        for deleted in deleted.chunks(VERSIONS_PER_REQUEST) {
            let mut deletions = Vec::new();
            for (version, time) in deleted {
                if self.rule.settings.deletions && sent[version].1 {
                    let (version, time) = (Some(version.clone()), *time);
                    deletions.push(Deletion { version, time });
                }
            }
            let mut problems = Vec::new();
            if !deletions.is_empty() {
                problems = self.send_deletions(package, &deletions).await?.problems;
            }
            // A withheld tag may still point at a version there, so its deletion is sent again later.
            problems.retain(|it| is_lasting(it) && !refused.is_empty());
            let done = deleted
                .iter()
                .map(|it| &it.0)
                .filter(|version| problems.iter().all(|it| it.version != **version));
            let forget = format!("DELETE FROM registry_sent_versions WHERE {SENT}");
            let forget = SqlBuilder::new(sql!(forget, self.rule.id, id))
                .push_in("AND version", done)
                .build();
            self.service.db.execute(forget).await?;
        }
        Ok(true)
    }

    async fn sent(&self, package: PackageId) -> Result<Sent> {
        let select = format!(
            "SELECT version, fingerprint, copied FROM registry_sent_versions \
             WHERE {SENT} AND version > $3 ORDER BY version LIMIT $4"
        );
        let (mut sent, mut last) = (Sent::new(), String::new());
        loop {
            let query = sql!(
                select.as_str(),
                self.rule.id,
                package,
                last,
                VERSIONS_PER_QUERY
            );
            let rows: Vec<(String, String, Option<Timestamp>)> =
                self.service.db.fetch_all(query).await?;
            let Some((version, ..)) = rows.last() else {
                return Ok(sent);
            };
            last.clone_from(version);
            for (version, fingerprint, copied) in rows {
                sent.insert(version, (fingerprint, copied.is_some()));
            }
        }
    }

    async fn send_deletions(
        &mut self,
        package: &PackageRecord,
        deletions: &[Deletion],
    ) -> Result<Report> {
        let report = self
            .target
            .import(|it| vec![it.package(package), it.deletions(deletions)])
            .await?;
        self.note(package, &report);
        Ok(report)
    }

    async fn send_records(
        &self,
        package: &PackageRecord,
        records: &[VersionRecord],
    ) -> Result<Report> {
        let report = self.target.import(|writer| {
            let mut entries = vec![writer.package(package)];
            entries.extend(records.iter().map(|record| writer.version(record)));
            entries
        });
        report.await
    }

    /// Sends records, then the content that the target reports as missing, then the records again.
    /// Returns false if the time ran out.
    async fn versions(
        &mut self,
        id: PackageId,
        package: &PackageRecord,
        items: &[&Item],
        refused: &Refused,
    ) -> Result<bool> {
        let (mut records, mut blobs, mut read) = (Vec::new(), HashMap::new(), Vec::new());
        for item in items {
            if let Some((record, content)) = self.service.record(item.id).await? {
                blobs.extend(
                    content
                        .into_iter()
                        .filter(|_| !refused.contains_key(&item.id))
                        .map(|blob| (blob.digest.to_string(), blob)),
                );
                records.push(record);
                read.push(*item);
            }
        }
        let mut report = self.send_records(package, &records).await?;
        let hashes = report.problems.iter().flat_map(|problem| &problem.missing);
        let missing: Vec<Blob> = hashes.filter_map(|hash| blobs.remove(hash)).collect();
        let mut refusals = HashMap::new();
        for blob in &missing {
            match self.upload(package, blob).await {
                Ok(true) => {}
                Ok(false) => return Ok(false),
                // A file that is too large for the target must not hold up the others.
                Err(Error::Target(Some(StatusCode::UNPROCESSABLE_ENTITY), cause)) => {
                    refusals.insert(blob.digest.to_string(), cause);
                }
                Err(error) => return Err(error),
            }
        }
        if !missing.is_empty() {
            report = self.send_records(package, &records).await?;
        }
        for problem in &mut report.problems {
            if let Some(cause) = problem.missing.iter().find_map(|hash| refusals.get(hash)) {
                problem.message.clone_from(cause);
            }
        }
        self.note(package, &report);
        let batch: Vec<_> = read
            .iter()
            .map(|item| self.mark_sent(id, item, &report))
            .collect();
        if !batch.is_empty() {
            self.service.db.execute(batch).await?;
        }
        Ok(true)
    }

    fn mark_sent(&self, package: PackageId, item: &Item, report: &Report) -> Statement {
        let mut problems = report.problems.iter();
        let problem =
            problems.find(|problem| problem.version == item.version && is_lasting(problem));
        sql!(
            "INSERT INTO registry_sent_versions AS sent (rule_id, package_id, version, fingerprint, copied, problem) \
             VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (rule_id, package_id, version) DO UPDATE SET \
             fingerprint = excluded.fingerprint, problem = excluded.problem, \
             copied = coalesce(excluded.copied, sent.copied)",
            self.rule.id,
            package,
            item.version,
            item.fingerprint(),
            problem.is_none().then_some(item.created),
            problem.map_or(String::new(), |problem| one_line(&problem.message)),
        )
    }

    /// Sends a file, continuing an earlier upload. Returns false if the time ran out.
    async fn upload(&self, package: &PackageRecord, blob: &Blob) -> Result<bool> {
        let mut offset = (blob.size <= PIECE_BYTES).then_some(0);
        while !self.is_out_of_time() {
            let progress = self.target.upload(package, blob, offset).await?;
            if progress.complete {
                return Ok(true);
            }
            if offset >= Some(progress.received) {
                return Err(Error::Target(
                    None,
                    "the target did not store a piece of a file".to_owned(),
                ));
            }
            offset = Some(progress.received);
        }
        Ok(false)
    }
}

/// Whether a problem stays. A later change at the target is no problem: it has won.
fn is_lasting(problem: &Problem) -> bool {
    problem.kind != ProblemKind::Outdated
}

/// Returns the sent versions that are gone with the times of their deletion, each before its parts.
fn deleted_versions(outline: &Outline, sent: &Sent, now: Timestamp) -> Vec<(String, Timestamp)> {
    let stored: HashSet<_> = outline.items.iter().map(|item| &item.version).collect();
    let purged = sent.keys().filter(|version| !stored.contains(version));
    let mut deleted: Vec<_> = purged.map(|version| (version.clone(), now)).collect();
    let all = outline.with_parts(&Vec::from_iter(&outline.items));
    let gone = all
        .iter()
        .rev()
        .filter(|item| !item.is_live() && sent.contains_key(&item.version));
    deleted.extend(gone.map(|item| (item.version.clone(), item.changed)));
    deleted
}
