//! The record of a change to a package: a new revision for its indexes, and an event.

use domain::{AccountId, Viewer};
use platform_db::{Batch, DbError, sql};
use platform_jobs::Event;
use serde::{Deserialize, Serialize};

use crate::{PackageId, Registry};

/// The number of distinct revisions. The sum over all packages of an owner fits in 63 bits.
const REVISIONS: i64 = 1 << 40;

/// The kind of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    /// A version was published.
    Published,
    /// A version's files or state, or the package's aliases, changed.
    Updated,
    /// A version or the package was deleted.
    Deleted,
    /// A version or the package was restored.
    Restored,
}

/// The event of a change to a package's content.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PackageChanged {
    /// A number that tells this change from others.
    #[serde(default)]
    pub id: i64,
    /// The package.
    pub package: PackageId,
    /// The version, unless the change concerns the whole package.
    pub version: Option<String>,
    /// The tags that were published with the version.
    #[serde(default)]
    pub tags: Vec<String>,
    /// The kind of change.
    pub change: Change,
    /// The account that made it.
    pub actor: Option<AccountId>,
    /// Whether a repository import made it. Then it sends no webhook and starts no workflow.
    #[serde(default)]
    pub is_migrated: bool,
}

impl Event for PackageChanged {
    const NAME: &'static str = "package.changed";
}

/// Returns the assignment that moves `changed`, whose old value is `old`, to the time `now`. It
/// always grows, so a change also wins over one that was imported from a clock that is ahead.
pub(crate) fn stamp(old: &str, now: &str) -> String {
    format!("changed = CASE WHEN {old} < {now} THEN {now} ELSE {old} + 1 END")
}

impl Registry {
    /// Adds the record of a change to the batch that makes it, after the package's row exists.
    pub(crate) fn record_change(
        &self,
        batch: &mut Batch,
        viewer: &Viewer,
        (package, version): (PackageId, Option<&str>),
        change: Change,
    ) -> Result<(), DbError> {
        self.record_tagged_change(batch, viewer, (package, version, Vec::new()), change)
    }

    /// Like [`record_change`](Self::record_change), with the tags of a published version.
    pub(crate) fn record_tagged_change(
        &self,
        batch: &mut Batch,
        viewer: &Viewer,
        (package, version, tags): (PackageId, Option<&str>, Vec<String>),
        change: Change,
    ) -> Result<(), DbError> {
        batch.push(sql!(
            "UPDATE registry_packages SET revision = $1 WHERE id = $2",
            self.db.new_id() % REVISIONS,
            package,
        ));
        batch.push(sql!(
            "INSERT INTO registry_catalogs (owner_id, type, changed) \
             SELECT owner_id, type, CAST($1 AS BIGINT) FROM registry_packages WHERE id = $2 \
             ON CONFLICT (owner_id, type) DO UPDATE SET changed = CASE \
             WHEN excluded.changed > registry_catalogs.changed THEN excluded.changed \
             ELSE registry_catalogs.changed END",
            self.db.now(),
            package,
        ));
        let is_migrated = crate::Migration::current().is_some();
        if let Some(version) = version.filter(|_| is_migrated && change == Change::Published) {
            // It keeps the source's date but not its uses, so retention counts from its arrival.
            batch.push(sql!(
                "UPDATE registry_versions SET downloaded = $1 WHERE package_id = $2 AND version = $3",
                self.db.now(),
                package,
                version,
            ));
        }
        let event = PackageChanged {
            id: self.db.new_id(),
            package,
            version: version.map(str::to_owned),
            tags,
            change,
            actor: viewer.account(),
            is_migrated,
        };
        event.publish(&self.db, batch)
    }
}
