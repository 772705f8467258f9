//! Tags and digests as the versions of an upstream image, which can be denied and purged.

use registry_upstream::VersionRecord;

use super::remote::{RemoteImage, RemoteManifest};
use crate::error::{Code, OciError};
use crate::limits::MAX_RECORDED_BLOBS;
use crate::name::Reference;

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
        let blobs = manifest.parsed.config.iter().chain(&manifest.parsed.layers);
        // A record makes the digest readable in this image, and the upstream has not checked that of a foreign layer.
        let blobs = blobs
            .filter(|it| !it.is_foreign())
            .take(MAX_RECORDED_BLOBS)
            .map(|it| self.by_digest("blobs", &it.digest));
        let (upstreams, requests) = (
            &self.context.upstreams,
            Vec::from_iter(blobs.chain(manifests)),
        );
        for fetch in &requests {
            upstreams
                .record_file(
                    (self.remote, fetch),
                    &VersionRecord::new(&self.name, version),
                )
                .await;
        }
        self.check_denied(&digest).await?;
        Box::pin(self.check_firewall(reference, manifest)).await
    }
}
