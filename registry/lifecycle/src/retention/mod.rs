//! Retention rules: their settings, what they remove, the preview and the job.

mod defaults;
mod expiry;
mod plan;
mod preview;
mod run;

use domain::AccountId;
use platform_db::{Batch, Db, DbError};
use platform_jobs::Job;
use serde::{Deserialize, Serialize};

use self::plan::Plan;
pub(crate) use self::preview::{Preview, ShownPlan};
pub(crate) use self::run::Retain;
use crate::error::Result;
use crate::module::Lifecycle;
use crate::rules::{RuleId, Settings};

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
    /// Keeps this many of a package's most recently published versions. The tags of one image count once.
    pub(crate) keep_last: Option<u32>,
    /// Removes builds of Maven snapshots instead of versions, and keeps this many of each snapshot.
    pub(crate) keep_builds: Option<u32>,
    /// Removes only versions that were published more than this many days ago.
    pub(crate) older_than_days: Option<u32>,
    /// Removes only versions that were neither published nor used for this many days. Without it, a version
    /// stays for seven days after its last use.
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
        let continues = false;
        Retain { rule, continues }.enqueue(db, batch)
    }

    fn is_paused(&self) -> bool {
        self.paused
    }
}
