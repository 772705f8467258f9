//! Retention rules, and the job that applies them.

mod plan;

use std::sync::Arc;

use domain::AccountId;
use domain::audit::Actor;
use frontend_core::error::public_message;
use platform_db::{Batch, Db, DbError, sql};
use platform_jobs::{Job, JobError, Progress};
use registry_core::{Cascade, Package};
use serde::{Deserialize, Serialize};

use self::plan::Plan;
pub(crate) use self::plan::{Preview, Removal};
use crate::error::{Error, Result};
use crate::limits::{DELETIONS_PER_RUN, PACKAGES_PER_BATCH};
use crate::module::Lifecycle;
use crate::rules::{Rule, RuleId, Settings, Status, write_status};

/// The settings of a retention rule. A version is removed if it meets all conditions.
#[derive(Clone, Debug, Default, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default, deny_unknown_fields)]
#[schema(as = PackageRetentionSettings)]
pub(crate) struct Retention {
    /// The package type. Empty means all types.
    #[serde(rename = "type")]
    pub(crate) package_type: String,
    /// Patterns of package names, separated by spaces. `*` matches any text. Empty means all names.
    pub(crate) name: String,
    /// Keeps this many of a package's most recently published versions.
    pub(crate) keep_last: Option<u32>,
    /// Removes builds of Maven snapshots instead of versions, and keeps this many of each snapshot.
    pub(crate) keep_builds: Option<u32>,
    /// Removes only versions that were published more than this many days ago.
    pub(crate) older_than_days: Option<u32>,
    /// Removes only versions that were neither published nor downloaded for this many days.
    pub(crate) not_downloaded_days: Option<u32>,
    /// Removes only versions that match one of these patterns.
    pub(crate) remove_pattern: String,
    /// Keeps versions that match one of these patterns.
    pub(crate) keep_pattern: String,
    /// Removes only pre-releases.
    pub(crate) prereleases_only: bool,
    /// Stops the rule from running.
    pub(crate) paused: bool,
}

impl Settings for Retention {
    const KIND: &'static str = "retention";
    const STARTS_AT_ONCE: bool = false;

    fn check(&mut self, service: &Lifecycle, owner: AccountId, _: Option<&Self>) -> Result<()> {
        let package_type = Plan::new(service, owner, self)?.selection.package_type;
        self.package_type = package_type.to_owned();
        Ok(())
    }

    fn enqueue(rule: RuleId, db: &Db, batch: &mut Batch) -> Result<(), DbError> {
        Retain { rule }.enqueue(db, batch)
    }

    fn is_paused(&self) -> bool {
        self.paused
    }
}

/// The job that applies one rule. It acts as the server, so it does not depend on the account that
/// saved the rule, and the audit log names the rule as the actor.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Retain {
    rule: RuleId,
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

impl Lifecycle {
    /// Runs one batch of a rule, and leaves the cursor set if more remains.
    async fn retain(&self, rule: &Rule<Retention>, status: &mut Status) -> Result<()> {
        if rule.settings.paused {
            status.cursor = None;
            return Ok(());
        }
        if status.cursor.is_none() {
            (status.removed, status.removed_bytes) = (0, 0);
            self.registry.flush_downloads().await;
        }
        let plan = Plan::new(self, rule.owner_id, &rule.settings)?;
        let after = *status.cursor.get_or_insert(0);
        let packages = self.packages_after(&plan.selection, after).await?;
        let mut allowance = DELETIONS_PER_RUN;
        for package in &packages {
            for removal in self.removals(&plan, package).await? {
                if allowance == 0 {
                    return Ok(());
                }
                match Box::pin(self.remove(package, &removal)).await {
                    Ok(false) => {}
                    Ok(true) => {
                        allowance -= 1;
                        status.removed += 1;
                        status.removed_bytes = status.removed_bytes.saturating_add(removal.size);
                    }
                    Err(error) if error.is_refusal() => {
                        let message = format!("{} {}: {error}", package.name, removal.version);
                        status.set_error(self.db.now(), &message);
                    }
                    Err(error) => return Err(error),
                }
            }
            status.cursor = Some(package.id.0);
        }
        if packages.len() < PACKAGES_PER_BATCH as usize {
            (status.cursor, status.last_success) = (None, Some(self.db.now()));
        }
        Ok(())
    }

    /// Deletes a build, or a version that was neither pushed again nor aliased since it was chosen.
    async fn remove(&self, package: &Package, removal: &Removal) -> Result<bool> {
        let target = self.registry.open_for_job(package.key()).await?;
        if removal.build.is_some() {
            let (version, files) = (&removal.version, &removal.files);
            self.registry.delete_files(target, version, files).await?;
            return Ok(true);
        }
        let unchanged = sql!(
            "SELECT v.id FROM registry_versions v WHERE v.package_id = $1 AND v.id = $2 \
             AND v.changed = $3 AND v.deletion IS NULL AND NOT EXISTS (SELECT 1 \
             FROM registry_aliases a WHERE a.package_id = $1 AND a.version = v.version)",
            target.package()?.id,
            removal.row.0,
            removal.row.1,
        );
        if self.db.fetch_optional::<i64>(unchanged).await?.is_none() {
            return Ok(false);
        }
        let cascade = match removal.has_kept_part {
            true => Cascade::No,
            false => Cascade::Unused,
        };
        let deleted = self
            .registry
            .delete_version(target, &removal.version, cascade);
        deleted.await.map(|()| true).map_err(Error::from)
    }
}
