//! The rules of one remote, their validation and their storage.

use std::sync::Arc;
use std::time::Duration;

use domain::audit::Event;
use frontend_core::permission::Administer;
use platform_db::scope;
use platform_db::{Batch, DbError, sql};
use registry_core::OwnerAccess;
use registry_upstream::{NamedRegistry, RegistryId, Settings, UpstreamError};
use scan_core::{Severity, excerpt};
use scan_dependencies::{Vulnerability, normalize_license};
use serde::{Deserialize, Serialize};

use super::Firewall;
use crate::CONTAINER;
use crate::limits::{ACCEPTED, UNGATED_TIME};
use crate::signatures::parse_keys;
use crate::store::parse;

/// The longest entry of a list.
const ENTRY_BYTES: usize = 400;

/// A policy, and the monotonic time until which it is used without asking the database.
pub(super) type Remembered = (Arc<FirewallPolicy>, Duration);

/// The rules by which a remote refuses versions of its upstream.
#[derive(Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default, deny_unknown_fields)]
pub(super) struct FirewallPolicy {
    /// The lowest severity that is refused: `info`, `low`, `medium`, `high` or `critical`. Null refuses none.
    #[schema(value_type = Option<String>)]
    pub(super) severity: Option<Severity>,
    /// The severity that an advisory without a rating counts as. The default is `medium`.
    #[schema(value_type = Option<String>)]
    pub(super) unrated_severity: Option<Severity>,
    /// For Debian, Alpine and RPM: the release whose advisories apply, such as `debian 12`.
    pub(super) distribution: String,
    /// Whether only vulnerabilities that have a fixed version count. Malicious packages always do.
    pub(super) only_fixed: bool,
    /// The ids of advisories that do not count.
    pub(super) accepted: Vec<String>,
    /// The SPDX ids of the only licences that are served. Empty allows all.
    pub(super) allowed_licenses: Vec<String>,
    /// The SPDX ids of licences that are refused.
    pub(super) denied_licenses: Vec<String>,
    /// Whether a version without a recognised licence passes the rules on licences.
    pub(super) allow_unknown_license: bool,
    /// Whether a version passes that has no advisories to be checked against, or no complete scan.
    pub(super) allow_unchecked: bool,
    /// For images: public keys in PEM, one of which must have signed with cosign.
    pub(super) signing_keys: Vec<String>,
    /// Exceptions from all rules: `NAME`, `NAME@VERSION`, or the beginning of either followed by `*`.
    pub(super) exempt: Vec<String>,
    /// Whether violations are recorded but served.
    pub(super) report_only: bool,
}

/// Whether one of the exceptions covers a version.
pub(crate) fn is_exempt(patterns: &[String], name: &str, version: &str) -> bool {
    let full = format!("{name}@{version}").to_lowercase();
    patterns.iter().any(|it| match it.strip_suffix('*') {
        Some(start) => full.starts_with(&start.to_lowercase()),
        None => it.eq_ignore_ascii_case(name) || it.eq_ignore_ascii_case(&full),
    })
}

pub(super) fn invalid(field: &'static str, rule: impl Into<String>) -> UpstreamError {
    let rule = rule.into();
    UpstreamError::Invalid { field, rule }
}

fn check_list(
    field: &'static str,
    list: &[String],
    (is_valid, expected): (fn(&str) -> bool, &str),
) -> Result<(), UpstreamError> {
    let is_wrong = |it: &&String| !(1..=ENTRY_BYTES).contains(&it.len()) || !is_valid(it);
    match list.iter().find(is_wrong) {
        _ if list.len() > ACCEPTED => {
            Err(invalid(field, format!("the limit is {ACCEPTED} entries")))
        }
        Some(entry) => Err(invalid(
            field,
            format!("{:?} is not {expected}", excerpt(entry, 80)),
        )),
        None => Ok(()),
    }
}

/// Checks the patterns of the field `exempt`.
pub(crate) fn check_patterns(patterns: &[String]) -> Result<(), UpstreamError> {
    let is_pattern = |it: &str| {
        let mut characters = it.strip_suffix('*').unwrap_or(it).chars();
        characters.all(|it| it.is_ascii_graphic() && !"*?<>^".contains(it))
    };
    let expected = "a name or NAME@VERSION, which may end in *";
    check_list("exempt", patterns, (is_pattern, expected))
}

impl FirewallPolicy {
    pub(super) fn checks_licenses(&self) -> bool {
        !self.allowed_licenses.is_empty() || !self.denied_licenses.is_empty()
    }

    pub(super) fn checks_content(&self) -> bool {
        self.severity.is_some() || self.checks_licenses()
    }

    /// Whether a vulnerability counts.
    pub(super) fn counts(&self, it: &Vulnerability) -> bool {
        let is_malicious = it
            .aliases
            .iter()
            .chain([&it.id])
            .any(|id| id.starts_with("MAL-"));
        self.severity
            .is_some_and(|lowest| it.counts_as(self.unrated_severity) >= lowest)
            && (!self.only_fixed || it.fixed_version.is_some() || is_malicious)
            && !it.is_listed(&self.accepted)
    }

    fn check(&self, remote: &NamedRegistry) -> Result<(), UpstreamError> {
        let is_id =
            |id: &str| (id.chars()).all(|it| it.is_ascii_alphanumeric() || "-_.:".contains(it));
        check_list(
            "accepted",
            &self.accepted,
            (is_id, "an id such as CVE-2024-1234"),
        )?;
        let is_license = |id: &str| {
            let is_single = !id.replace(" WITH ", "").contains([' ', '/', '(']);
            is_single
                && normalize_license(id).is_some_and(|it| it == id || it == format!("{id}-only"))
        };
        for (field, list) in [
            ("allowed_licenses", &self.allowed_licenses),
            ("denied_licenses", &self.denied_licenses),
        ] {
            check_list(field, list, (is_license, "an SPDX id such as Apache-2.0"))?;
        }
        if !self.signing_keys.is_empty() && remote.package_type != CONTAINER {
            return Err(invalid(
                "signing_keys",
                "only container images have cosign signatures",
            ));
        }
        parse_keys(&self.signing_keys).map_err(|rule| invalid("signing_keys", rule))?;
        check_patterns(&self.exempt)
    }
}

impl Firewall {
    /// Finds a registry that the viewer administers.
    pub(super) async fn registry(
        &self,
        access: &OwnerAccess<Administer>,
        name: &str,
    ) -> Result<NamedRegistry, UpstreamError> {
        let found = self.upstreams.find(&access.owner().name, name).await?;
        found.ok_or(UpstreamError::NotFound)
    }

    /// Returns OSV's ecosystem of a registry of packages.
    pub(super) fn ecosystem(&self, named: &NamedRegistry) -> Option<&'static str> {
        let format = self
            .formats
            .iter()
            .find(|it| it.name() == named.package_type);
        Some(format?.inspector()?.ecosystem())
    }

    /// Returns `deb`, `apk` or `rpm` for a registry of such packages.
    pub(super) fn system_kind(&self, named: &NamedRegistry) -> Option<&'static str> {
        let format = self
            .formats
            .iter()
            .find(|it| it.name() == named.package_type);
        Some(format?.system_inspector()?.kind)
    }

    /// Fails for a registry whose downloads no rule would check.
    pub(super) fn check_supported(&self, named: &NamedRegistry) -> Result<(), UpstreamError> {
        let kind = &named.package_type;
        if !matches!(named.settings, Settings::Remote(_)) {
            Err(invalid(
                "registry",
                "a virtual registry applies the firewalls of its remotes; set the rules there",
            ))
        } else if kind != CONTAINER && self.ecosystem(named).or(self.system_kind(named)).is_none() {
            Err(invalid(
                "registry",
                format!("the firewall cannot check {kind} packages"),
            ))
        } else {
            Ok(())
        }
    }

    pub(super) async fn stored_policy(
        &self,
        remote: RegistryId,
    ) -> Result<FirewallPolicy, DbError> {
        let query = sql!(
            "SELECT settings FROM firewall_policies WHERE remote_id = $1",
            remote
        );
        let row: Option<String> = self.db.fetch_optional(query).await?;
        parse(row.as_deref().unwrap_or("{}"))
    }

    /// Returns a policy as it was a moment ago.
    pub(super) async fn policy(&self, remote: RegistryId) -> Result<Arc<FirewallPolicy>, DbError> {
        let now = self.db.runtime().clock.monotonic();
        if let Some((policy, _)) = self.policies.get(&remote).filter(|it| now < it.1) {
            return Ok(policy);
        }
        let policy = Arc::new(self.stored_policy(remote).await?);
        if !scope::is_stale() {
            (self.policies).insert(remote, (Arc::clone(&policy), now + UNGATED_TIME));
        }
        Ok(policy)
    }

    pub(super) async fn save_policy(
        &self,
        remote: &NamedRegistry,
        policy: &FirewallPolicy,
    ) -> Result<(), UpstreamError> {
        self.check_supported(remote)?;
        policy.check(remote)?;
        policy.check_system(self.system_kind(remote))?;
        let earlier = self.stored_policy(remote.id).await?;
        let added = |new: &[String], old: &[String]| {
            Vec::from_iter(new.iter().filter(|it| !old.contains(it)).cloned()).join(" ")
        };
        let event = Event::new(
            "registry.set_firewall",
            format!("{}/{}", remote.owner, remote.name),
        )
        .owner(remote.owner_id)
        .detail("severity", policy.severity.map_or("off", Severity::as_str))
        .detail(
            "unrated_severity",
            policy.unrated_severity.map_or("default", Severity::as_str),
        )
        .detail("distribution", policy.distribution.clone())
        .detail("only_fixed", policy.only_fixed)
        .detail("allowed_licenses", policy.allowed_licenses.join(" "))
        .detail("denied_licenses", policy.denied_licenses.join(" "))
        .detail("allow_unknown_license", policy.allow_unknown_license)
        .detail("allow_unchecked", policy.allow_unchecked)
        .detail("report_only", policy.report_only)
        .detail("keys_changed", policy.signing_keys != earlier.signing_keys)
        .detail("newly_accepted", added(&policy.accepted, &earlier.accepted))
        .detail("newly_exempt", added(&policy.exempt, &earlier.exempt));
        let upsert = "INSERT INTO firewall_policies (remote_id, settings) VALUES ($1, $2) \
                      ON CONFLICT (remote_id) DO UPDATE SET settings = excluded.settings";
        let upsert = sql!(upsert, remote.id, serde_json::json!(policy).to_string());
        (self
            .db
            .execute(Batch::from(vec![upsert, event.statement(&self.db)])))
        .await?;
        self.policies.remove(&remote.id);
        Ok(())
    }
}
