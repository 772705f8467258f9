//! The record of versions that broke a policy, and the message that refuses one.

use std::time::Duration;

use domain::{Page, Slice};
use platform_db::scope;
use platform_db::{Batch, DbError, sql};
use registry_upstream::{RegistryId, Remote};
use runtime::Timestamp;
use scan_core::excerpt;
use serde::{Deserialize, Serialize, Serializer};

use super::Firewall;
use super::policy::FirewallPolicy;

/// The violations that are kept for a remote.
const KEPT: u32 = 1000;

/// The most characters of a stored name, version or reason.
const TEXT_CHARS: usize = 300;

/// The time for which a frontend does not record the same violation again.
const RECORD_INTERVAL: Duration = Duration::from_secs(600);

/// The faults that a reason names. Several clients print only the first 300 characters of a message.
const NAMED: usize = 2;

/// A version that broke the policy when it was requested.
#[derive(Debug, Serialize, Deserialize, utoipa::ToSchema)]
pub(super) struct FirewallViolation {
    pub(super) name: String,
    /// The version, or an image's digest.
    pub(super) version: String,
    pub(super) reason: String,
    /// False if the policy only reported it.
    pub(super) is_refused: bool,
    #[serde(serialize_with = "rfc3339")]
    #[schema(value_type = String)]
    pub(super) requested_at: Timestamp,
}

fn rfc3339<S: Serializer>(time: &Timestamp, out: S) -> Result<S::Ok, S::Error> {
    out.serialize_str(&frontend_core::time::rfc3339(*time))
}

/// Returns `lead` followed by the first faults, if there are any.
pub(super) fn summarize(lead: &str, faults: &[String]) -> Option<String> {
    match faults.len() {
        0 => None,
        1..=NAMED => Some(format!("{lead} {}", faults.join(" and "))),
        count => Some(format!(
            "{lead} {} and {} more",
            faults[..NAMED].join(", "),
            count - NAMED
        )),
    }
}

pub(super) fn refusal_message(
    remote: &Remote,
    (name, version): (&str, &str),
    reason: &str,
) -> String {
    let (owner, reason) = (
        &remote.owner,
        excerpt(&reason.replace(char::is_control, " "), TEXT_CHARS),
    );
    format!(
        "the firewall refuses {name}@{version}: {reason}. Use another version, or ask {owner} for an exception"
    )
}

impl Firewall {
    /// Records a violation, and returns the message for the client unless the policy only reports.
    pub(super) async fn violate(
        &self,
        (remote, policy): (&Remote, &FirewallPolicy),
        (name, version): (&str, &str),
        reason: &str,
    ) -> Option<String> {
        let [name, version, reason] = [name, version, reason]
            .map(|it| excerpt(&it.replace(char::is_control, " "), TEXT_CHARS));
        let (is_refused, now) = (!policy.report_only, self.db.runtime().clock.monotonic());
        let key = (remote.id, format!("{name} {version} {is_refused} {reason}"));
        if self.recorded.get(&key).is_none_or(|until| until <= now)
            && scope::offline_age().is_none()
        {
            scope::require_unscoped().await;
            self.recorded.insert(key, now + RECORD_INTERVAL);
            let upsert = "INSERT INTO firewall_violations (remote_id, name, version, reason, is_refused, requested_at) \
                 VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (remote_id, name, version) DO UPDATE SET \
                 reason = excluded.reason, is_refused = excluded.is_refused, requested_at = excluded.requested_at";
            let trim = "DELETE FROM firewall_violations WHERE remote_id = $1 AND requested_at < (SELECT requested_at \
                 FROM firewall_violations WHERE remote_id = $1 ORDER BY requested_at DESC LIMIT 1 OFFSET $2)";
            let batch = Batch::from(vec![
                sql!(
                    upsert,
                    remote.id,
                    name,
                    version,
                    reason,
                    is_refused,
                    self.db.now()
                ),
                sql!(trim, remote.id, KEPT - 1),
            ]);
            if let Err(error) = self.db.execute(batch).await {
                tracing::warn!(%error, "a violation of a firewall was not recorded");
            }
        }
        is_refused.then(|| refusal_message(remote, (&name, &version), &reason))
    }

    pub(super) async fn violations(
        &self,
        remote: RegistryId,
        slice: Slice,
    ) -> Result<Page<FirewallViolation>, DbError> {
        let query = "SELECT name, version, reason, is_refused, requested_at FROM firewall_violations \
                     WHERE remote_id = $1 ORDER BY requested_at DESC, name, version";
        self.db.fetch_page(sql!(query, remote), slice).await
    }
}
