//! Files that an index locates in a container registry, as `oci://HOST/NAME:TAG?layer=MEDIA_TYPE`.
//!
//! The optional parameter `sha256` must be the hash of the manifest or of one of its layers.

use std::collections::HashMap;

use registry_core::Checksums;
use serde_json::Value;
use url::{Position, Url};

use crate::fetch::Read;
use crate::limits::MAX_ARTIFACT_MANIFEST_BYTES;
use crate::{Fetch, Remote, UpstreamError};

impl Read {
    /// Returns the registry of an `oci://` address. It has credentials only if it is the upstream.
    fn artifact_registry(&self) -> Result<Remote, UpstreamError> {
        let host = match &self.url[Position::BeforeHost..Position::AfterPort] {
            "docker.io" => "registry-1.docker.io",
            host => host,
        };
        let (upstream, mut registry) = (self.remote.url("")?, self.remote.clone());
        // Plain HTTP is only for the host of an upstream that uses it.
        let scheme = if upstream.host_str() == self.url.host_str() {
            upstream.scheme()
        } else {
            "https"
        };
        (registry.is_container, registry.settings.url) = (true, format!("{scheme}://{host}"));
        registry.settings.has_password &=
            Url::parse(&registry.settings.url).is_ok_and(|it| it.origin() == upstream.origin());
        registry.settings.access_check_path.clear();
        Ok(registry)
    }

    /// Returns the read of the layer that an `oci://` address names, which is cached under that address.
    pub(crate) async fn artifact_layer(&self) -> Result<Option<Self>, UpstreamError> {
        let (registry, path) = (self.artifact_registry()?, self.url.path());
        let query = HashMap::<_, _>::from_iter(self.url.query_pairs().into_owned());
        let parts = path.split_once('@').or(path.split_once(':'));
        let (name, reference) =
            parts.ok_or_else(|| registry.failed("it names an artifact without a tag"))?;
        let name = name.split(':').next().unwrap_or_default();
        let manifest = Fetch::index(format!("v2{name}/manifests/{reference}"))
            .accept("application/vnd.oci.image.manifest.v1+json");
        let Some(found) = self.upstreams.fetch(&registry, &manifest).await? else {
            return Ok(None);
        };
        let blobs = &self.upstreams.registry.state.forge.blobs;
        let content = blobs
            .read_to_bytes(&found.blob, MAX_ARTIFACT_MANIFEST_BYTES)
            .await?;
        let json: Value = serde_json::from_slice(&content).unwrap_or_default();
        let invalid = || registry.failed(format!("the manifest of {path} is invalid"));
        let layers = json["layers"].as_array().ok_or_else(invalid)?;
        let own = found.checksums.sha256.as_str();
        let is_known =
            |hash: &String| hash == own || layers.iter().any(|it| sha256_of(it) == Some(hash));
        if !query.get("sha256").is_none_or(is_known)
            || reference.split_once(':').is_some_and(|it| it.1 != own)
        {
            return Err(registry.failed(format!("{path} does not have the checksum in its index")));
        }
        let wanted = query.get("layer").map_or("", String::as_str);
        let Some(layer) = layers.iter().find(|it| it["mediaType"] == wanted) else {
            return Ok(None);
        };
        let sha256 = sha256_of(layer).ok_or_else(invalid)?.to_owned();
        let location = format!("v2{name}/blobs/sha256:{sha256}");
        let expected = Checksums {
            sha256,
            ..self.fetch.expected.clone()
        };
        if !self.fetch.expected.sha256.is_empty() {
            expected
                .verify(&self.fetch.expected)
                .map_err(|cause| registry.failed(cause))?;
        }
        let mut read = Self::new(&self.upstreams, &registry, &Fetch::file(location, expected))?;
        read.key.clone_from(&self.key);
        Ok(Some(read))
    }
}

fn sha256_of(layer: &Value) -> Option<&str> {
    let hash = layer["digest"].as_str()?.strip_prefix("sha256:")?;
    (hash.len() == 64 && hash.bytes().all(|it| it.is_ascii_hexdigit())).then_some(hash)
}
