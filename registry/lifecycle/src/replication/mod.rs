//! Replication rules, and the job that sends their packages to another instance.
//!
//! The job compares packages with what it has sent, so an event only has to wake it. Instances
//! that replicate to each other come to rest, because importing what is there changes nothing.

mod push;
mod target;
mod withheld;

use std::sync::Arc;
use std::time::Duration;

use domain::AccountId;
use domain::automations::{Kind, Origin, Source};
use frontend_core::error::public_message;
use platform_db::{Batch, Db, DbError, Page, Slice, sql};
use platform_jobs::{Job, JobError, Lane, Progress};
use platform_outbound::Url;
use registry_core::PackageChanged;
use serde::{Deserialize, Serialize};

use crate::error::{Result, invalid};
use crate::limits::{JOIN_TIMEOUT, MAX_RETRY, MAX_TEXT_BYTES, MIN_RETRY};
use crate::module::Lifecycle;
use crate::rules::{Access, RuleId, Settings, write_status};

pub(crate) const AUTOMATION: Source = Source {
    kind: Kind::PackageReplication,
    rows: "SELECT id, 0 AS repository_id, owner_id, created, settings AS name, '' AS detail \
           FROM registry_rules WHERE kind = 'replication'",
    exists: "SELECT 1 FROM registry_rules r WHERE r.id = au.id",
    describe: |row| {
        let settings: Replication = serde_json::from_str(&row.name).unwrap_or_default();
        let origin = Origin::Audited("package_rule.create", vec![("rule", row.id.to_string())]);
        (settings.destination().unwrap_or_default(), origin)
    },
    on_take_over: Some(|id, _, db, batch| Replication::enqueue(RuleId(id), db, batch)),
};

/// The settings of a replication rule.
#[derive(Clone, Default, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default, deny_unknown_fields)]
#[schema(as = PackageReplicationSettings)]
pub(crate) struct Replication {
    /// The package type. Empty means all types.
    #[serde(rename = "type")]
    pub(crate) package_type: String,
    /// Patterns of package names, separated by spaces. `*` matches any text. Empty means all names.
    pub(crate) name: String,
    /// The address of the other instance. It cannot be changed.
    pub(crate) target_url: String,
    /// The user or organisation that receives the packages. It cannot be changed.
    pub(crate) target_owner: String,
    /// A token of the other instance with `write:package` and `write:user`. It is never returned.
    /// Leave it out to keep the stored one.
    #[serde(skip_serializing_if = "is_secret")]
    pub(crate) target_token: String,
    /// Deletes and restores versions and packages at the target too.
    pub(crate) deletions: bool,
    /// Gives packages that are new at the target the visibility that they have here.
    pub(crate) keep_visibility: bool,
    /// Stops the rule from running.
    pub(crate) paused: bool,
}

/// Omits a field from JSON. Unlike `skip_serializing`, it leaves the field in the OpenAPI description.
fn is_secret(_: &str) -> bool {
    true
}

impl Settings for Replication {
    const KIND: &'static str = "replication";
    const STARTS_AT_ONCE: bool = true;

    fn check(&mut self, service: &Lifecycle, owner: AccountId, old: Option<&Self>) -> Result<()> {
        let selection = service.select(owner, &self.package_type, &self.name)?;
        self.package_type = selection.package_type.to_owned();
        let url = Url::parse(self.target_url.trim()).ok().filter(|url| {
            let has_credentials = !url.username().is_empty() || url.password().is_some();
            let has_suffix = url.query().is_some() || url.fragment().is_some();
            !has_credentials && !has_suffix && url.as_str().len() <= MAX_TEXT_BYTES
        });
        let url =
            url.ok_or_else(|| invalid("target_url", "use the form https://code.example.org"))?;
        (service.http.check_url(&url)).map_err(|error| invalid("target_url", error))?;
        self.target_url = url.as_str().trim_end_matches('/').to_owned();
        self.target_owner = self.target_owner.trim().to_owned();
        self.target_token = self.target_token.trim().to_owned();
        let (name, token) = (&self.target_owner, &self.target_token);
        let is_name = name.starts_with(|c: char| c.is_ascii_alphanumeric())
            && name
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
        if !is_name || name.len() > MAX_TEXT_BYTES {
            return Err(invalid(
                "target_owner",
                "use the name of a user or an organisation",
            ));
        }
        let is_token = token.len() <= MAX_TEXT_BYTES && token.chars().all(|c| c.is_ascii_graphic());
        if !is_token || (token.is_empty() && old.is_none()) {
            return Err(invalid(
                "target_token",
                "use an access token of the other instance",
            ));
        }
        // Otherwise the stored token could be sent to another server.
        if old.is_some_and(|old| (&old.target_url, &old.target_owner) != (&self.target_url, name)) {
            return Err(invalid(
                "target_url",
                "the target cannot be changed; create another rule",
            ));
        }
        Ok(())
    }

    fn enqueue(rule: RuleId, db: &Db, batch: &mut Batch) -> Result<(), DbError> {
        Replicate { rule }.enqueue(db, batch)
    }

    fn is_paused(&self) -> bool {
        self.paused
    }

    fn destination(&self) -> Option<String> {
        Some(format!("{}/{}", self.target_url, self.target_owner))
    }

    fn secret(&self) -> Option<&str> {
        Some(self.target_token.as_str()).filter(|token| !token.is_empty())
    }
}

/// A version or tag that the target did not accept, or that a policy here withholds.
#[derive(Debug, Serialize, Deserialize, utoipa::ToSchema)]
#[schema(as = PackageReplicationProblem)]
pub(crate) struct Rejected {
    /// The package's type.
    #[serde(rename = "type")]
    pub(crate) package_type: String,
    /// The package's name.
    pub(crate) name: String,
    /// The version or tag.
    pub(crate) version: String,
    /// The cause.
    pub(crate) message: String,
}

impl Lifecycle {
    pub(crate) async fn rejected(
        &self,
        access: &Access,
        id: RuleId,
        slice: Slice,
    ) -> Result<Page<Rejected>> {
        self.rule::<Replication>(access, id).await?;
        let select = "SELECT p.type, p.name, v.version, v.problem AS message FROM registry_sent_versions v \
             JOIN registry_sent_packages p ON p.rule_id = v.rule_id AND p.package_id = v.package_id \
             WHERE v.rule_id = $1 AND v.problem <> '' ORDER BY v.package_id, v.version";
        Ok(self.db.fetch_page(sql!(select, id), slice).await?)
    }
}

/// The job that brings the target of one rule up to date.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Replicate {
    rule: RuleId,
}

impl Job for Replicate {
    const NAME: &'static str = "registry.replicate";
    const TIMEOUT: Duration = JOIN_TIMEOUT.saturating_mul(2);
    const LANE: Lane = Lane::Own(2);

    fn dedup_key(&self) -> Option<String> {
        Some(self.rule.to_string())
    }
}

impl Replicate {
    pub(crate) async fn run(service: Arc<Lifecycle>, job: Self) -> Result<Progress, JobError> {
        let found = service.find_rule::<Replication>(job.rule).await?;
        let Some(rule) = found.filter(|rule| !rule.settings.paused && rule.pause.is_none()) else {
            return Ok(Progress::Done);
        };
        service.db.check_writable(rule.owner_id.0).await?;
        let (db, mut status, mut batch) = (&service.db, rule.status.clone(), Batch::new());
        let progress = match Box::pin(service.push(&rule, &mut status)).await {
            Ok(progress) => {
                if let Some(time) = status.recheck.filter(|_| progress == Progress::Done) {
                    job.enqueue_after(db, &mut batch, time.since(db.now()))?;
                }
                progress
            }
            // The queue's own retries would end, and a corrected token could not bring them forward.
            Err(error) => {
                let delay = MIN_RETRY.saturating_mul(2_u32.saturating_pow(status.failures));
                job.enqueue_after(db, &mut batch, delay.min(MAX_RETRY))?;
                status.failures = status.failures.saturating_add(1);
                status.set_error(db.now(), &public_message(&error));
                Progress::Done
            }
        };
        if status != rule.status {
            batch.push(write_status(rule.id, &status));
        }
        if !batch.is_empty() {
            db.execute(batch).await?;
        }
        Ok(progress)
    }
}

/// Wakes the replications of a changed package's owner.
pub(crate) async fn on_change(
    service: Arc<Lifecycle>,
    event: PackageChanged,
) -> Result<Progress, JobError> {
    let select = "SELECT r.id FROM registry_packages p JOIN registry_rules r ON r.owner_id = p.owner_id \
         WHERE p.id = $1 AND r.kind = $2";
    let query = sql!(select, event.package, Replication::KIND);
    let (db, mut batch) = (&service.db, Batch::new());
    for rule in db.fetch_all::<RuleId>(query).await? {
        Replicate { rule }.enqueue(db, &mut batch)?;
    }
    if !batch.is_empty() {
        db.execute(batch).await?;
    }
    Ok(Progress::Done)
}
