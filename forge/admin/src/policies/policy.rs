//! The settings of a policy and their row.

use std::time::Duration;

use domain::AccountId;
use domain::accounts::Owner;
use domain::audit::Event;
use globset::{GlobBuilder, GlobSet, GlobSetBuilder};
use platform_db::{Db, DbError, sql};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(super) const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// The longest period.
const MAX_DAYS: u32 = 3650;

/// The most patterns of exempt repositories, and the most bytes of each.
const MAX_PATTERNS: usize = 100;

pub(super) fn days(count: u32) -> Duration {
    DAY * count
}

/// The rules for archiving and deleting an owner's repositories. An absent rule is off.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
#[schema(as = RepositoryPolicy)]
pub(super) struct Policy {
    /// The days without activity after which a repository is archived.
    pub(super) archive_after_days: Option<u32>,
    /// The days after which an archived repository is deleted.
    pub(super) delete_after_days: Option<u32>,
    /// The names of the repositories that these two rules skip; `*` matches any text.
    pub(super) exempt: Vec<String>,
    /// Whether people may delete only archived repositories.
    pub(super) require_archived: bool,
    /// The days for which a deleted repository can be restored, if the server's time is shorter.
    pub(super) restore_days: Option<u32>,
}

impl Policy {
    pub(super) fn exemptions(&self) -> Result<GlobSet, globset::Error> {
        let mut set = GlobSetBuilder::new();
        for pattern in &self.exempt {
            set.add(GlobBuilder::new(pattern).case_insensitive(true).build()?);
        }
        set.build()
    }

    /// Returns the first invalid field with its problem.
    pub(super) fn fault(&self) -> Option<(&'static str, String)> {
        for (field, value) in [
            ("archive_after_days", self.archive_after_days),
            ("delete_after_days", self.delete_after_days),
            ("restore_days", self.restore_days),
        ] {
            if value.is_some_and(|days| !(1..=MAX_DAYS).contains(&days)) {
                return Some((
                    field,
                    format!("use a whole number of days from 1 to {MAX_DAYS}"),
                ));
            }
        }
        let is_pattern = |text: &String| {
            let is_plain = text
                .chars()
                .all(|it| it.is_ascii_alphanumeric() || "._-*".contains(it));
            is_plain && (1..=MAX_PATTERNS).contains(&text.len())
        };
        let is_valid = self.exempt.len() <= MAX_PATTERNS
            && self.exempt.iter().all(is_pattern)
            && self.exemptions().is_ok();
        let problem = format!(
            "list up to {MAX_PATTERNS} names without their owner, in which * matches any text"
        );
        (!is_valid).then_some(("exempt", problem))
    }

    /// Stores the policy, which must have no [`fault`](Self::fault).
    pub(super) async fn save(&self, db: &Db, owner: &Owner) -> Result<(), DbError> {
        let text = serde_json::json!(self).to_string();
        let upsert = "INSERT INTO repository_policies (owner_id, policy, created, updated) VALUES ($1, $2, $3, $3) \
                      ON CONFLICT (owner_id) DO UPDATE SET policy = $2, updated = $3";
        let event = Event::new("repository_policy.update", &owner.name).owner(owner.id);
        let event = event.detail("policy", &text).statement(db);
        db.execute(vec![sql!(upsert, owner.id, text, db.now()), event])
            .await
            .map(drop)
    }
}

/// A policy with the times of its first and its latest version.
pub(super) struct StoredPolicy {
    pub(super) policy: Policy,
    pub(super) created: Timestamp,
    pub(super) updated: Timestamp,
}

impl StoredPolicy {
    /// Reads an owner's policy. Without one, all rules are off.
    pub(super) async fn read(db: &Db, owner: AccountId) -> Result<Self, DbError> {
        let query = "SELECT policy, created, updated FROM repository_policies WHERE owner_id = $1";
        let row: Option<(String, Timestamp, Timestamp)> =
            db.fetch_optional(sql!(query, owner)).await?;
        let (text, created, updated) = row.unwrap_or_else(|| ("{}".to_owned(), db.now(), db.now()));
        let policy =
            serde_json::from_str(&text).map_err(|error| DbError::Encode(error.to_string()))?;
        Ok(Self {
            policy,
            created,
            updated,
        })
    }
}
