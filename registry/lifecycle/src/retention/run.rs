//! The job that applies a retention rule, wholly or as far as a preview has shown it.

use std::sync::Arc;

use domain::AccountId;
use domain::audit::Actor;
use frontend_core::error::public_message;
use platform_db::{Batch, Slice, SqlBuilder, sql};
use platform_jobs::{Job, JobError, Progress};
use registry_core::{Package, RemovalSet, VersionId};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use super::Retention;
use super::plan::{Extent, Name, Plan, Removal};
use crate::error::{Error, Result};
use crate::limits::{
    BATCHES_PER_PACKAGE, DELETIONS_PER_RUN, IDS_PER_QUERY, PACKAGES_PER_BATCH, RUN_DURATION,
};
use crate::module::Lifecycle;
use crate::rules::{Access, Rule, RuleId, Status, event, write_status};

/// The job that applies one rule. It acts as the server, so it does not depend on the account that
/// saved the rule, and the audit log names the rule as the actor.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Retain {
    pub(super) rule: RuleId,
    /// Whether it only finishes a run that the rule's status has begun.
    #[serde(default)]
    pub(super) continues: bool,
}

impl Job for Retain {
    const NAME: &'static str = "registry.retain";

    fn dedup_key(&self) -> Option<String> {
        Some(self.rule.to_string())
    }
}

impl Retain {
    pub(crate) async fn run(service: Arc<Lifecycle>, job: Self) -> Result<Progress, JobError> {
        let Some(rule) = service.find_rule::<Retention>(job.rule).await? else {
            return Ok(Progress::Done);
        };
        if job.continues && rule.status.cursor.is_none() {
            return Ok(Progress::Done);
        }
        service.db.check_writable(rule.owner_id.0).await?;
        let mut status = rule.status.clone();
        let actor = Actor {
            name: format!("retention rule {}", rule.id),
            ..Actor::default()
        };
        let result = actor
            .scope(Box::pin(service.retain(&rule, &mut status)))
            .await;
        match &result {
            Ok(()) => status.failures = 0,
            Err(error) => {
                status.failures = status.failures.saturating_add(1);
                status.set_error(service.db.now(), &public_message(error));
            }
        }
        service.db.execute(write_status(rule.id, &status)).await?;
        result?;
        Ok(Progress::more_if(status.cursor.is_some()))
    }
}

impl Status {
    fn begin_run(&mut self, id: i64) {
        (self.cursor, self.run, self.shown) = (Some(0), Some(id), None);
        (self.removed, self.removed_tags, self.removed_bytes) = (0, 0, 0);
    }

    fn count(&mut self, package: &Package, removal: &Removal) {
        self.removed += u64::from(removal.has_content);
        self.removed_tags += removal.count_tags();
        if let Some(shown) = &mut self.shown
            && let Some(rest) = shown.packages.get_mut(&package.id.0)
        {
            *rest = rest.wrapping_sub(removal.fingerprint());
        }
    }

    /// Asks for a new preview if the run follows one.
    fn report_change(&mut self, now: Timestamp, package: &Package) {
        if self.shown.is_some() {
            let advice = "has changed since the preview, so the run left it; preview and run again";
            self.set_error(now, &format!("{} {advice}", package.name));
        }
    }
}

impl Lifecycle {
    /// Starts a run that removes what the preview with this `plan` has shown, if that is still the rule's plan.
    pub(crate) async fn run_plan(&self, access: &Access, id: RuleId, plan: &str) -> Result<()> {
        let rule = self.runnable_rule::<Retention>(access, id).await?;
        let mut status = rule.status;
        if status.cursor.is_some() && status.failures == 0 {
            return Err(Error::Running);
        }
        let no_page = Slice {
            offset: 0,
            limit: 0,
        };
        let preview = self.preview(access, &rule.settings, no_page).await?;
        if preview.plan != plan {
            return Err(Error::PlanChanged);
        }
        status.begin_run(self.db.new_id());
        status.shown = Some(preview.shown);
        let event = event::<Retention>("package_rule.run", access, id);
        let mut batch = Batch::from(vec![write_status(id, &status), event.statement(&self.db)]);
        let job = Retain {
            rule: id,
            continues: true,
        };
        job.enqueue(&self.db, &mut batch)?;
        self.db.execute(batch).await?;
        Ok(())
    }

    /// Runs one batch of a rule, and leaves the cursor set if more remains.
    async fn retain(&self, rule: &Rule<Retention>, status: &mut Status) -> Result<()> {
        if rule.settings.paused {
            (status.cursor, status.shown) = (None, None);
            return Ok(());
        }
        if status.cursor.is_none() {
            status.begin_run(self.db.new_id());
        }
        self.registry.flush_downloads().await;
        let mut plan = Plan::new(self, rule.owner_id, &rule.settings)?;
        plan.now = status.shown.as_ref().map_or(plan.now, |it| it.time);
        let packages = (self.packages_after(&plan.selection, status.cursor.unwrap_or(0))).await?;
        let clock = &self.registry.state.runtime.clock;
        let (deadline, mut done) = (clock.monotonic() + RUN_DURATION, 0);
        for package in &packages {
            let shown = (status.shown.as_ref()).map(|it| it.packages.get(&package.id.0).copied());
            if shown == Some(None) {
                status.cursor = Some(package.id.0);
                continue;
            }
            let mut removals = Box::pin(self.removals(&plan, package)).await?;
            if shown
                .flatten()
                .is_some_and(|it| it != removals.fingerprint())
            {
                status.report_change(self.db.now(), package);
                removals.list.clear();
            }
            // Each batch reads the package again, so its size must grow with the package.
            let allowance = DELETIONS_PER_RUN.max(removals.examined / BATCHES_PER_PACKAGE);
            for chunk in removals.list.chunks(DELETIONS_PER_RUN) {
                if done >= allowance || (done > 0 && clock.monotonic() > deadline) {
                    return Ok(());
                }
                // A large package takes minutes, in which clients may use what was chosen.
                self.registry.flush_downloads().await;
                let (count, is_valid) = match self.are_offered(&removals.defaults).await? {
                    true => {
                        self.remove_all((rule.owner_id, &plan), package, chunk, status)
                            .await?
                    }
                    false => (0, false),
                };
                done += count;
                if !is_valid {
                    status.report_change(self.db.now(), package);
                    break;
                }
            }
            status.cursor = Some(package.id.0);
        }
        if packages.len() < PACKAGES_PER_BATCH as usize {
            (status.cursor, status.shown) = (None, None);
            status.last_success = Some(self.db.now());
        }
        Ok(())
    }

    /// Returns the number of removals that were made, and false if it stopped at one that has changed.
    async fn remove_all(
        &self,
        (owner, plan): (AccountId, &Plan<'_>),
        package: &Package,
        removals: &[Removal],
        status: &mut Status,
    ) -> Result<(usize, bool)> {
        let (mut all, mut left) = (RemovalSet::default(), RemovalSet::default());
        removals.iter().for_each(|it| it.add_to(&mut all));
        let mut bytes = self.registry.freed_bytes(owner, &all).await?.bytes;
        let (run, mut count, mut is_valid) = (status.run, 0, true);
        for removal in removals {
            if is_valid {
                match Box::pin(self.remove(plan, package, removal, run)).await {
                    Ok(true) => {
                        count += 1;
                        status.count(package, removal);
                        continue;
                    }
                    Ok(false) => is_valid = false,
                    Err(error) if error.is_refusal() => {
                        let (name, version) = (&package.name, &removal.names[0].version);
                        status.set_error(self.db.now(), &format!("{name} {version}: {error}"));
                    }
                    Err(error) => return Err(error),
                }
            }
            removal.add_to(&mut left);
        }
        if count < removals.len() {
            bytes = bytes.saturating_sub(self.registry.freed_bytes(owner, &left).await?.bytes);
        }
        status.removed_bytes = status.removed_bytes.saturating_add(bytes);
        Ok((count, is_valid))
    }

    /// Deletes a build, a version or the tags of an image. Returns false if one has changed since it was chosen.
    async fn remove(
        &self,
        plan: &Plan<'_>,
        package: &Package,
        removal: &Removal,
        run: Option<i64>,
    ) -> Result<bool> {
        let registry = &self.registry;
        for name in &removal.names {
            let target = registry.open_for_job(package.key()).await?;
            if target.package()?.id != package.id {
                return Ok(false);
            }
            match &removal.extent {
                Extent::Build(_, files) => {
                    registry.delete_files(target, &name.version, files).await?
                }
                Extent::Versions(cascade, _) => {
                    if !self.is_unchanged(plan, name).await? {
                        return Ok(false);
                    }
                    registry
                        .delete_version_in_run(target, &name.version, *cascade, run)
                        .await?;
                }
            }
        }
        Ok(true)
    }

    /// Whether a version or tag has not been changed, used, aliased, tagged or listed by an index since it was chosen.
    async fn is_unchanged(&self, plan: &Plan<'_>, name: &Name) -> Result<bool> {
        let query = "SELECT t.downloaded AS used, v.changed FROM registry_versions v \
             JOIN registry_versions t ON t.id = v.target_id WHERE v.id = $1 AND v.deletion IS NULL \
             AND NOT EXISTS (SELECT 1 FROM registry_aliases a \
             WHERE a.package_id = v.package_id AND a.version = v.version) \
             AND NOT EXISTS (SELECT 1 FROM registry_edges e JOIN registry_versions parent ON parent.id = e.parent_id \
             WHERE e.child_id = v.id AND parent.deletion IS NULL)";
        let found: Option<(Option<Timestamp>, Timestamp)> =
            self.db.fetch_optional(sql!(query, name.id)).await?;
        Ok(found.is_some_and(|(used, changed)| changed == name.changed && !plan.is_in_use(used)))
    }

    /// Whether none of these versions has been deleted or yanked, which would make another the default.
    async fn are_offered(&self, versions: &[VersionId]) -> Result<bool> {
        let select =
            "SELECT count(*) FROM registry_versions WHERE deletion IS NULL AND state <> 'yanked'";
        for ids in versions.chunks(IDS_PER_QUERY) {
            let query = SqlBuilder::new(sql!(select))
                .push_in("AND id", ids.iter().copied())
                .build();
            if self.db.fetch_one::<u64>(query).await? != ids.len() as u64 {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
