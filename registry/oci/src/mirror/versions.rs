//! Tags and digests as the versions of an upstream image, which can be denied and purged.

use http::Method;
use registry_upstream::{Tracking, VersionRecord};

use super::remote::{RemoteImage, RemoteManifest};
use crate::digest::Digest;
use crate::error::{Code, OciError};
use crate::limits::{MAX_JUDGED_VERSIONS, MAX_RECORDED_BLOBS};
use crate::manifest::Descriptor;
use crate::name::Reference;

impl RemoteManifest {
    fn blobs(&self) -> impl Iterator<Item = &Descriptor> {
        self.parsed.config.iter().chain(&self.parsed.layers)
    }

    fn lists(&self, blob: &Digest) -> bool {
        self.blobs().any(|it| it.digest == *blob)
    }
}

impl RemoteImage<'_> {
    /// Fails if the remote denies a tag or a digest.
    pub(super) async fn check_denied(&self, version: &str) -> Result<(), OciError> {
        let denials = self.context.upstreams.denials(self.remote).await?;
        self.denial(&denials, version)
            .map_or(Ok(()), |message| Err(Code::Denied.error(message)))
    }

    pub(super) fn denial(
        &self,
        denials: &registry_upstream::Denials,
        version: &str,
    ) -> Option<String> {
        // Docker Hub's official images have two names.
        let short = self.name.strip_prefix("library/");
        denials
            .refusal(&self.name, version)
            .or_else(|| denials.refusal(short?, version))
    }

    /// Fails if a manifest may not be served, and records the content that belongs to it.
    pub(super) async fn check_manifest(
        &self,
        reference: &Reference,
        manifest: &RemoteManifest,
    ) -> Result<(), OciError> {
        let digest = manifest.digest.to_string();
        let version = match reference {
            Reference::Tag(tag) => tag,
            Reference::Digest(_) => &digest,
        };
        let manifests =
            [reference, &Reference::Digest(manifest.digest)].map(|it| self.manifest_request(it));
        let (upstreams, is_firewalled) = (&self.context.upstreams, self.is_firewalled().await?);
        let mut requests = Vec::new();
        for blob in manifest.blobs().take(MAX_RECORDED_BLOBS) {
            // A record makes the digest readable in this image, so a foreign layer needs the upstream's word.
            if !blob.is_foreign() || is_firewalled && self.context.parts.method == Method::GET {
                requests.extend(self.layer_request(blob).await?);
            }
        }
        requests.extend(manifests);
        let record = VersionRecord {
            tracking: Tracking::Part {
                manifest: digest.clone(),
                is_required: is_firewalled || !upstreams.denials(self.remote).await?.is_empty(),
            },
            ..VersionRecord::new(&self.name, version)
        };
        for fetch in &requests {
            upstreams.record_file((self.remote, fetch), &record).await;
        }
        self.check_denied(&digest).await?;
        Box::pin(self.check_firewall(reference, manifest)).await
    }

    /// Fails if all known manifests with a blob are refused. Behind a firewall, it also fails if none is known.
    pub(super) async fn check_blob(&self, blob: &Digest) -> Result<(), OciError> {
        let upstreams = &self.context.upstreams;
        let (denials, is_firewalled) = (
            upstreams.denials(self.remote).await?,
            self.is_firewalled().await?,
        );
        if self.context.parts.method != Method::GET || denials.is_empty() && !is_firewalled {
            return Ok(());
        }
        let fetch = self.by_digest("blobs", blob);
        let mut refusal = None;
        let versions = upstreams.versions_of_part((self.remote, &fetch), MAX_JUDGED_VERSIONS);
        for (version, manifest) in versions.await? {
            let denial =
                (self.denial(&denials, &version)).or_else(|| self.denial(&denials, &manifest));
            // A record of release 1.1.0 has only the version.
            let reference = if manifest.is_empty() {
                &version
            } else {
                &manifest
            };
            let verdict = match (denial, reference.parse::<Reference>()) {
                (Some(message), _) => Err(Code::Denied.error(message)),
                _ if !is_firewalled => Ok(()),
                (None, Ok(reference))
                    if let Some(manifest) = self.manifest(&reference).await?
                        && manifest.lists(blob) =>
                {
                    Box::pin(self.check_firewall(&reference, &manifest)).await
                }
                _ => continue,
            };
            match verdict {
                Ok(()) => return Ok(()),
                Err(error) => refusal = refusal.or(Some(error)),
            }
        }
        let unknown = || {
            let message = format!(
                "the firewall serves a blob of {} only after a manifest that lists it",
                self.name
            );
            Code::Denied.error(message)
        };
        refusal
            .or_else(|| is_firewalled.then(unknown))
            .map_or(Ok(()), Err)
    }
}
