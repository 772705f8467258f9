//! Homebrew's bottles by their file names.
//!
//! Homebrew stores a formula's bottles as an image index, but asks only `ghcr.io` for blobs. Below
//! any other `root_url` it asks for `NAME-VERSION.PLATFORM.bottle[.REBUILD].tar.gz`.

use axum::response::Response;
use serde_json::Value;

use crate::context::Context;
use crate::error::{Code, OciError, excerpt};
use crate::limits::MAX_MANIFEST_BYTES;
use crate::name::{ImageName, validate_tag};
use crate::pull;
use crate::summary::MANIFEST_FILE;

/// The most ways to split a file name into a formula and a version that are tried.
const MAX_READINGS: usize = 8;

/// The path of a bottle below `/v2/`.
pub(crate) struct Bottle<'a> {
    root: &'a str,
    /// `NAME-VERSION`, in which both parts can have hyphens.
    stem: &'a str,
    platform: &'a str,
    /// `.REBUILD`, or empty.
    rebuild: &'a str,
}

impl<'a> Bottle<'a> {
    pub(crate) fn parse(path: &'a str) -> Option<Self> {
        let (root, file) = path.strip_suffix(".tar.gz")?.rsplit_once('/')?;
        let (rest, rebuild) = file.rsplit_once(".bottle")?;
        let (stem, platform) = rest.rsplit_once('.')?;
        Some(Self {
            root,
            stem,
            platform,
            rebuild,
        })
    }

    /// Serves the blob that a local image index lists for the platform.
    pub(crate) async fn serve(&self, context: &Context) -> Result<Response, OciError> {
        let message = format!("{} has no such bottle", excerpt(self.root));
        let mut refusal = Code::BlobUnknown.error(message);
        for (at, _) in self.stem.rmatch_indices('-').take(MAX_READINGS) {
            match self
                .find(context, &self.stem[..at], &self.stem[at + 1..])
                .await
            {
                Ok(Some((image, digest))) => {
                    return pull::blob(context, &image, &digest.parse()?).await;
                }
                Ok(None) => {}
                Err(error) if error.code == Code::NameUnknown => {}
                Err(error) if error.code == Code::Unauthorized => refusal = error,
                Err(error) => return Err(error),
            }
        }
        Err(refusal)
    }

    async fn find(
        &self,
        context: &Context,
        name: &str,
        version: &str,
    ) -> Result<Option<(ImageName, String)>, OciError> {
        let image = format!("{}/{}", self.root, name.replace('@', "/").replace('+', "x"));
        let tag = format!("{version}{}", self.rebuild.replace('.', "-"));
        let (Ok(image), Ok(())) = (image.parse::<ImageName>(), validate_tag(&tag)) else {
            return Ok(None);
        };
        let access = context
            .open_for_pull(&context.caller().await?, &image)
            .await?;
        let (registry, limit) = (&context.registry, MAX_MANIFEST_BYTES as u64);
        let Some((download, content)) = registry
            .read_file(&access, &tag, MANIFEST_FILE, limit)
            .await?
        else {
            return Ok(None);
        };
        registry.note_file_use(&download);
        let index: Value = serde_json::from_slice(&content).unwrap_or_default();
        let wanted = format!("{version}.{}{}", self.platform, self.rebuild);
        let manifests = index["manifests"].as_array().into_iter().flatten();
        let digest = manifests
            .map(|manifest| &manifest["annotations"])
            .find(|it| it["org.opencontainers.image.ref.name"] == wanted.as_str())
            .and_then(|it| it["sh.brew.bottle.digest"].as_str());
        Ok(digest.map(|digest| (image, format!("sha256:{digest}"))))
    }
}
