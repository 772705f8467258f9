//! An owner's policy, and the refusal of pulls that break it.

use async_trait::async_trait;
use domain::accounts::NAMED_OWNER;
use domain::audit::Event;
use frontend_core::permission::{Administer, Read};
use frontend_core::request::BaseUrl;
use maud::Markup;
use platform_db::scope;
use platform_db::{Batch, DbError, sql};
use platform_jobs::Job;
use registry_core::{Authorized, OwnerAccess, PackageKey, RegistryError, Version};
use registry_oci::{ImageSecurity, Refusal, SigningKey, StoredImage};
use scan_core::Severity;
use serde::{Deserialize, Serialize};

use crate::firewall::{check_patterns, is_exempt};
use crate::inventory::{ImageVulnerability, UNREAD_LAYERS};
use crate::jobs::{ScanPackage, Sweep};
use crate::limits::{ACCEPTED, UNGATED_TIME};
use crate::signatures::stored_keys;
use crate::store::{ALL_PLATFORMS, ImageScanStatus, VULNERABILITIES, parse};
use crate::{ImageScanner, pages};

/// The vulnerabilities that a refusal names.
const NAMED: usize = 3;

/// The rules by which pulls of an owner's images are refused.
#[derive(Debug, Default, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ImagePolicy {
    /// The lowest severity that is refused: `info`, `low`, `medium`, `high` or `critical`. Null refuses none.
    #[schema(value_type = Option<String>)]
    pub(crate) severity: Option<Severity>,
    /// The severity that an advisory without a rating counts as. The default is `medium`.
    #[schema(value_type = Option<String>)]
    pub(crate) unrated_severity: Option<Severity>,
    /// Whether only vulnerabilities that have a fixed version count.
    pub(crate) only_fixed: bool,
    /// The ids of advisories that do not count.
    pub(crate) accepted: Vec<String>,
    /// Whether images without a complete scan are refused. A `severity` alone waits for the scan, which may be incomplete.
    pub(crate) require_scan: bool,
    /// The images whose scan may be incomplete, or fail without `require_scan`, as `NAME`, `NAME@DIGEST` or a prefix and `*`.
    /// If it is left out, the stored list stays.
    pub(crate) allow_incomplete: Option<Vec<String>>,
}

impl ImagePolicy {
    /// Returns the patterns of the images that pass with an incomplete scan.
    pub(crate) fn incomplete_patterns(&self) -> Vec<String> {
        self.allow_incomplete.clone().unwrap_or_default()
    }

    pub(crate) fn refuses(&self, it: &ImageVulnerability) -> bool {
        let it = it.to_vulnerability();
        self.severity
            .is_some_and(|lowest| it.counts_as(self.unrated_severity) >= lowest)
            && (!self.only_fixed || it.fixed_version.is_some())
            && !it.is_listed(&self.accepted)
    }
}

impl ImageScanner {
    pub(crate) async fn policy(&self, owner: &str) -> Result<ImagePolicy, DbError> {
        let query = format!("SELECT policy FROM image_policies WHERE owner_id = {NAMED_OWNER}");
        let row: Option<String> = self
            .db
            .fetch_optional(sql!(query, owner.to_ascii_lowercase()))
            .await?;
        let mut policy: ImagePolicy = parse(row.as_deref().unwrap_or("{}"))?;
        policy.allow_incomplete.get_or_insert_default();
        Ok(policy)
    }

    pub(crate) async fn save_policy(
        &self,
        access: &OwnerAccess<Administer>,
        policy: &mut ImagePolicy,
    ) -> Result<(), RegistryError> {
        let is_id = |id: &String| {
            (1..=100).contains(&id.len())
                && id
                    .chars()
                    .all(|it| it.is_ascii_alphanumeric() || "-_.:".contains(it))
        };
        if policy.accepted.len() > ACCEPTED || !policy.accepted.iter().all(is_id) {
            let rule = "it must be a list of at most 500 ids such as CVE-2024-1234";
            return Err(RegistryError::Invalid {
                field: "accepted",
                rule,
            });
        }
        let owner = access.owner();
        let earlier = self.policy(&owner.name).await?;
        if policy.allow_incomplete.is_none() {
            policy.allow_incomplete = earlier.allow_incomplete;
        }
        check_patterns(&policy.incomplete_patterns()).map_err(|_| RegistryError::Invalid {
            field: "allow_incomplete",
            rule: "use at most 500 image names or NAME@DIGEST, each of which may end in *",
        })?;
        let added = Vec::from_iter(
            policy
                .accepted
                .iter()
                .filter(|it| !earlier.accepted.contains(it))
                .cloned(),
        );
        let event = Event::new("package.set_image_policy", &owner.name)
            .owner(owner.id)
            .detail("severity", policy.severity.map_or("off", Severity::as_str))
            .detail(
                "unrated_severity",
                policy.unrated_severity.map_or("default", Severity::as_str),
            )
            .detail("only_fixed", policy.only_fixed)
            .detail("require_scan", policy.require_scan)
            .detail("allow_incomplete", policy.incomplete_patterns().join(" "))
            .detail("newly_accepted", added.join(" "));
        let upsert = "INSERT INTO image_policies (owner_id, policy) VALUES ($1, $2) \
                      ON CONFLICT (owner_id) DO UPDATE SET policy = excluded.policy";
        let json = serde_json::json!(policy).to_string();
        let mut batch = Batch::from(vec![
            sql!(upsert, owner.id, json),
            event.statement(&self.db),
        ]);
        Sweep {
            owner: Some(owner.id),
            ..Sweep::default()
        }
        .enqueue(&self.db, &mut batch)?;
        self.db.execute(batch).await?;
        self.ungated.remove(&owner.name.to_ascii_lowercase());
        Ok(())
    }
}

fn refuse_vulnerable(
    owner: &str,
    lowest: Severity,
    found: &[ImageVulnerability],
    page: &str,
) -> Refusal {
    let named = found.iter().take(NAMED).map(|it| {
        let note = if it.unrated { " (unrated)" } else { "" };
        format!("{}{note} in {}", it.id, it.package.escape_debug())
    });
    let (named, count) = (Vec::from_iter(named).join(", "), found.len());
    let such_as = if count > NAMED { ", such as" } else { ":" };
    Refusal::Denied(format!(
        "{owner} refuses pulls of images with vulnerabilities of {lowest} severity or above, and this one \
         has {count}{such_as} {named}. Use an updated image, or ask {owner} to accept the advisories. See {page}"
    ))
}

#[async_trait]
impl ImageSecurity for ImageScanner {
    async fn is_gated(&self, owner: &str) -> Result<bool, RegistryError> {
        let now = self.db.runtime().clock.monotonic();
        if self.ungated.get(owner).is_some_and(|until| now < until) {
            return Ok(false);
        }
        let policy = self.policy(owner).await?;
        let is_gated = policy.severity.is_some()
            || policy.require_scan
            || !self.signature_policy(owner).await?.signing_keys.is_empty();
        if !is_gated && !scope::is_stale() {
            self.ungated.insert(owner.to_owned(), now + UNGATED_TIME);
        }
        Ok(is_gated)
    }

    async fn signing_keys(
        &self,
        image: PackageKey,
        digest: &str,
    ) -> Result<Vec<SigningKey>, RegistryError> {
        let policy = self.signature_policy(&image.owner).await?;
        match is_exempt(&policy.exempt, &image.name, digest) {
            true => Ok(Vec::new()),
            false => Ok(stored_keys(&policy.signing_keys)?),
        }
    }

    async fn refusal(
        &self,
        image: PackageKey,
        digest: &str,
        base: &BaseUrl,
    ) -> Result<Option<Refusal>, RegistryError> {
        let (owner, name) = (image.owner.clone(), image.name.clone());
        let (policy, access) = tokio::join!(self.policy(&owner), self.registry.open_for_job(image));
        let (policy, access) = (policy?, access?);
        let version = self.registry.version(&access, digest).await?;
        // An index passes. Its images are refused when the client asks for them.
        let scans = self.scans(version.id, false, ALL_PLATFORMS).await?.items;
        let scan = scans.into_iter().find(|it| it.id == version.id);
        let status = scan.as_ref().map(|it| it.status);
        let page = format!("{}{}", base.as_str(), pages::scan_path(&access, digest)?);
        let Some(result) = scan.and_then(|it| it.result) else {
            let is_needed = (policy.require_scan || policy.severity.is_some())
                && StoredImage::find(&self.registry, &access, digest)
                    .await?
                    .is_some();
            let rule = format!("{owner} refuses pulls of images without a finished security scan");
            return Ok(match status {
                _ if !is_needed => None,
                Some(ImageScanStatus::Failed) => {
                    let is_excused = !policy.require_scan
                        && is_exempt(&policy.incomplete_patterns(), &name, digest);
                    let message = format!("{rule}, and the scan of this one failed. See {page}");
                    (!is_excused).then_some(Refusal::Denied(message))
                }
                _ if !self.is_enabled(access.owner().id).await? => Some(Refusal::Denied(format!(
                    "{rule}, and scanning is turned off. Ask {owner} to turn it on"
                ))),
                _ => {
                    // Unusual media types keep an image out of the list until a job has inspected it.
                    if status.is_none() {
                        let (mut batch, package) = (Batch::new(), version.package_id);
                        ScanPackage { package }.enqueue(&self.db, &mut batch)?;
                        self.db.execute(batch).await?;
                    }
                    Some(Refusal::Pending(format!(
                        "{rule}, and this one is still being scanned. Try again in a minute, or see {page}"
                    )))
                }
            });
        };
        if policy.require_scan && result.warnings.iter().any(|it| it == UNREAD_LAYERS) {
            return Ok(Some(Refusal::Denied(format!(
                "{owner} refuses pulls of images without a finished security scan, and this one has layers that \
                 are stored elsewhere. Push its non-distributable layers too, and scan it again at {page}"
            ))));
        }
        if let Some(warning) = result.warnings.first().filter(|_| policy.require_scan)
            && !is_exempt(&policy.incomplete_patterns(), &name, digest)
        {
            return Ok(Some(Refusal::Denied(format!(
                "{owner} refuses pulls of images whose security scan is incomplete. {} Ask {owner} for an \
                 exception, or see {page}",
                warning.replace(char::is_control, " ")
            ))));
        }
        let is_reached = |lowest: &Severity| {
            !result.unrated_counts.is_empty()
                || result.counts.range(lowest..).any(|(_, count)| *count > 0)
        };
        let Some(lowest) = policy.severity.filter(is_reached) else {
            return Ok(None);
        };
        let mut found: Vec<ImageVulnerability> = self.document(version.id, VULNERABILITIES).await?;
        found.retain(|it| policy.refuses(it));
        Ok((!found.is_empty()).then(|| refuse_vulnerable(&owner, lowest, &found, &page)))
    }

    async fn section(
        &self,
        access: &Authorized<Read>,
        version: &Version,
    ) -> Result<Markup, RegistryError> {
        let scans = self.scans(version.target_id, access.may_write(), ALL_PLATFORMS);
        pages::section(access, &scans.await?.items)
    }
}
