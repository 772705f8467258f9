//! Scans of upstreams' images.
//!
//! The first pull starts a task that caches the layers and stores their inventory in the remote's
//! cache, with which it expires. Later checks only match that inventory.

use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use frontend_core::AppState;
use frontend_core::admission::{Admission, Slots};
use platform_blobs::Blob;
use platform_db::scope;
use platform_jobs::JobError;
use platform_resources::Work;
use quick_cache::sync::Cache;
use registry_core::RegistryError;
use registry_oci::{ImageFirewall, Refusal, SigningKey, StoredImage, UpstreamImage};
use registry_upstream::{Fetch, RegistryId, Remote, UpstreamError};
use runtime::run_blocking;
use tokio::sync::watch;

use super::licenses::LicenseFault;
use super::policy::FirewallPolicy;
use super::violations::summarize;
use super::{Firewall, REMEMBERED, is_exempt};
use crate::inventory::Inventory;
use crate::limits::{KEPT_BYTES, READ_TIME};
use crate::signatures::stored_keys;

/// How long a pull waits for its check. containerd gives up after 30 s.
const WAIT: Duration = Duration::from_secs(20);

/// The most images that one frontend downloads for a tenant's scans at a time.
const MAX_DOWNLOADS: u32 = 64;

/// The most images that it unpacks for them at a time.
const MAX_READS: u32 = 2;

/// The remote and its policy, the revision of the advisories, and the image with its digest.
type Key = (RegistryId, Arc<FirewallPolicy>, String, String);

/// The state of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Check {
    Started,
    Passed,
    Violated(String),
}

/// The running and recent checks of one frontend.
#[derive(Debug)]
pub(super) struct Scans {
    checks: Cache<Key, watch::Receiver<Check>>,
    downloads: Slots,
    reads: Admission,
}

impl Scans {
    pub(super) fn new(state: &AppState) -> Self {
        Self {
            checks: Cache::new(REMEMBERED),
            downloads: state.slots("firewall_download", MAX_DOWNLOADS),
            reads: state
                .workers("firewall_scan", MAX_READS)
                .with_timeout(READ_TIME * MAX_DOWNLOADS),
        }
    }
}

#[async_trait]
impl ImageFirewall for Firewall {
    async fn signing_keys(&self, image: &UpstreamImage) -> Result<Vec<SigningKey>, RegistryError> {
        let policy = self.policy(image.remote.id).await?;
        match is_exempt(&policy.exempt, &image.name, &image.digest) {
            true => Ok(Vec::new()),
            false => Ok(stored_keys(&policy.signing_keys)?),
        }
    }

    async fn checks_content(&self, image: &UpstreamImage) -> Result<bool, RegistryError> {
        let policy = self.policy(image.remote.id).await?;
        Ok(policy.checks_content() && !is_exempt(&policy.exempt, &image.name, &image.digest))
    }

    async fn is_enforced(&self, remote: &Remote, name: &str) -> Result<bool, RegistryError> {
        let policy = self.policy(remote.id).await?;
        let has_rules = policy.checks_content() || !policy.signing_keys.is_empty();
        Ok(has_rules && !policy.report_only && !is_exempt(&policy.exempt, name, ""))
    }

    async fn refusal(&self, image: UpstreamImage) -> Result<Option<Refusal>, RegistryError> {
        let policy = self.policy(image.remote.id).await?;
        let (name, digest) = (image.name.as_str(), image.digest.as_str());
        let check = match &image.signature_fault {
            _ if is_exempt(&policy.exempt, name, digest) => Check::Passed,
            Some(fault) => Check::Violated(fault.clone()),
            None if image.config.is_none() || !policy.checks_content() => Check::Passed,
            // The shared check has a task of its own, which cannot read offline.
            None if scope::offline_age().is_some() => {
                let reason = Box::pin(self.assess(&image, &policy)).await;
                reason.map_or(Check::Started, |it| {
                    it.map_or(Check::Passed, Check::Violated)
                })
            }
            None => {
                let revision = self.scanner.advisories.revision().await?;
                let mut check = self.join_check(&image, &policy, revision);
                let is_settled = |it: &Check| {
                    policy.report_only || matches!(it, Check::Passed | Check::Violated(_))
                };
                let settled = async { check.wait_for(is_settled).await.is_ok() };
                tokio::select! {
                    _ = settled => {}
                    () = self.db.runtime().clock.sleep(WAIT) => {}
                }
                Check::clone(&check.borrow())
            }
        };
        Ok(match check {
            Check::Passed => None,
            Check::Violated(reason) => self
                .violate((&image.remote, &*policy), (name, digest), &reason)
                .await
                .map(Refusal::Denied),
            Check::Started if policy.report_only => None,
            Check::Started => Some(Refusal::Pending(format!(
                "the firewall is still scanning {name}@{digest}. Try again in a minute"
            ))),
        })
    }
}

impl Firewall {
    /// Returns the check of an image, and starts it unless this frontend has done so.
    fn join_check(
        &self,
        image: &UpstreamImage,
        policy: &Arc<FirewallPolicy>,
        revision: String,
    ) -> watch::Receiver<Check> {
        let subject = format!("{}@{}", image.name, image.digest);
        let key = (image.remote.id, Arc::clone(policy), revision, subject);
        let (sender, new) = watch::channel(Check::Started);
        let Ok(check) =
            (self.scans.checks).get_or_insert_with(&key, || Ok::<_, Infallible>(new.clone()));
        if check.same_channel(&new) {
            let task = self.clone().run_check(image.clone(), key, sender);
            self.db
                .runtime()
                .tasks
                .spawn("firewall scan", Box::pin(task));
        }
        check
    }

    async fn run_check(self, image: UpstreamImage, key: Key, state: watch::Sender<Check>) {
        let policy = &*key.1;
        let reason = Box::pin(self.assess(&image, policy))
            .await
            .unwrap_or_else(|error| {
                tracing::warn!(%error, image = %key.3, "an upstream's image was not scanned");
                self.scans.checks.remove(&key);
                let is_upstream = matches!(
                    error.downcast_ref(),
                    Some(UpstreamError::Unavailable { .. })
                );
                // `allow_unchecked` does not cover this server's own failures, which could hide a known violation.
                match is_upstream || error.is::<io::Error>() {
                    true => (!policy.allow_unchecked)
                        .then(|| format!("it cannot be scanned now: {error}")),
                    false => {
                        Some("it cannot be scanned now; the server's log has the cause".to_owned())
                    }
                }
            });
        // The client may not have waited for this.
        if let Some(reason) = &reason {
            (self.violate(
                (&image.remote, policy),
                (&image.name, &image.digest),
                reason,
            ))
            .await;
        }
        state.send_replace(reason.map_or(Check::Passed, Check::Violated));
    }

    /// Returns the reason why an image breaks a policy.
    async fn assess(
        &self,
        image: &UpstreamImage,
        policy: &FirewallPolicy,
    ) -> Result<Option<String>, JobError> {
        let inventory = Box::pin(self.inventory(image)).await?;
        let (mut reason, mut warnings) = (None, inventory.warnings.clone());
        if policy.severity.is_some() {
            let (result, mut found) = Box::pin(inventory.assess(&self.scanner.advisories)).await?;
            found.retain(|it| policy.counts(&it.to_vulnerability()));
            let faults = (found.iter()).map(|it| {
                format!(
                    "{} ({}) in {}",
                    it.id,
                    it.to_vulnerability().label(),
                    it.package
                )
            });
            reason = summarize("it is affected by", &Vec::from_iter(faults));
            warnings.extend(result.warnings);
        }
        let warning = warnings.first().filter(|_| !policy.allow_unchecked);
        let unchecked =
            warning.map(|it| format!("its scan is incomplete. {}", it.trim_end_matches('.')));
        Ok(reason
            .or_else(|| license_reason(&inventory, policy))
            .or(unchecked))
    }

    async fn inventory(&self, image: &UpstreamImage) -> Result<Inventory, JobError> {
        let (scope, key) = (&image.remote.scope, format!("inventory {}", image.digest));
        if let Some(entry) = self.upstreams.cached(scope, &key).await? {
            let blobs = &self.upstreams.registry.state.forge.blobs;
            let json = blobs.read_to_bytes(&entry.blob, KEPT_BYTES as u64).await?;
            let decode = move || serde_json::from_slice::<Inventory>(&json);
            return Ok(run_blocking(&*self.db.runtime().tasks, "decode scan", decode).await??);
        }
        let _download = (self.scans.downloads.try_take(Work::current_tenant()))
            .ok_or("too many images are being scanned")?;
        let config = self.download(&image.remote, image.config.as_ref()).await?;
        let mut stored = StoredImage {
            config: config.ok_or("the manifest has no configuration")?,
            layers: Vec::new(),
        };
        for layer in &image.layers {
            (stored.layers).push(self.download(&image.remote, layer.as_ref()).await?);
        }
        let _read = self.scans.reads.enter_step().await?;
        let read = tokio::select! {
            read = Box::pin(self.scanner.read(&stored)) => read,
            () = self.db.runtime().clock.sleep(READ_TIME) => return Err(io::Error::other("it takes too long to read").into()),
        };
        let inventory = match read {
            Err(error) if error.is::<io::Error>() => {
                let mut empty = Inventory::default();
                empty
                    .warnings
                    .push(format!("The image cannot be read: {error}."));
                empty
            }
            read => read?,
        };
        let json = serde_json::to_vec(&inventory)?;
        self.upstreams
            .cache_bytes(scope, &key, "", json.into())
            .await?;
        Ok(inventory)
    }

    async fn download(
        &self,
        remote: &Remote,
        fetch: Option<&Fetch>,
    ) -> Result<Option<Blob>, UpstreamError> {
        let Some(fetch) = fetch else { return Ok(None) };
        let found = self.upstreams.fetch(remote, fetch).await?;
        Ok(Some(
            found
                .ok_or_else(|| remote.failed("it lacks a blob of the image"))?
                .blob,
        ))
    }
}

/// Checks the licence in the image's label and those of its packages.
fn license_reason(inventory: &Inventory, policy: &FirewallPolicy) -> Option<String> {
    if !policy.checks_licenses() {
        return None;
    }
    let (mut forbidden, mut unknown) = (Vec::new(), Vec::new());
    let has_own = !inventory.license.is_empty() || inventory.packages.is_empty();
    let own = has_own.then_some(("the image", &inventory.license));
    let packages = inventory.packages.iter().map(|it| (&*it.name, &it.license));
    for (name, license) in own.into_iter().chain(packages) {
        match policy.license_fault(std::slice::from_ref(license)) {
            Some(LicenseFault::Forbidden(license)) => forbidden.push(format!("{name} ({license})")),
            Some(LicenseFault::Unknown(_)) => unknown.push(name.to_owned()),
            None => {}
        }
    }
    summarize("the licence is not allowed for", &forbidden)
        .or_else(|| summarize("the licence is unknown for", &unknown))
}
