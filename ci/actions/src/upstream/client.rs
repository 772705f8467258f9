//! Requests to the upstream, which GitHub, Gitea and this server all answer.

use std::fmt::Display;

use git_id::ObjectId;
use http::{HeaderValue, Method, StatusCode, header};
use platform_blobs::{Expected, StagedBlob, WriteOptions};
use platform_outbound::{HttpRequest, HttpResponse, Url};
use storage_node_api::DedupDomain;

use super::Upstream;
use crate::error::{Error, Result};
use crate::limits::{ADVERTISEMENT_BYTES, ARCHIVE_BYTES, ARCHIVE_TIMEOUT, PROBE_TIMEOUT};

const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

fn failed(cause: impl Display) -> Error {
    let message = format!("cannot get it from the upstream (ci.actions_upstream): {cause}");
    Error::new(StatusCode::BAD_GATEWAY, message)
}

/// Returns the ids and names in a ref advertisement of git's protocol version 0; `None` if it is not one.
fn parse_refs(mut rest: &[u8]) -> Option<Vec<(&[u8], &[u8])>> {
    let (mut refs, mut flushes) = (Vec::new(), 0);
    // One flush packet follows the service's name, and another the refs.
    while flushes < 2 {
        let length = usize::from_str_radix(str::from_utf8(rest.get(..4)?).ok()?, 16).ok()?;
        let line = if length == 0 {
            &[]
        } else {
            rest.get(4..length)?
        };
        let mut words = line.split(|byte| b" \0\n".contains(byte));
        refs.extend(words.next().zip(words.next()));
        flushes += usize::from(length == 0);
        rest = &rest[length.max(4)..];
    }
    Some(refs)
}

impl Upstream {
    async fn get(
        &self,
        url: String,
        missing: fn() -> Error,
        limit: impl FnOnce(&mut HttpRequest),
    ) -> Result<HttpResponse> {
        let mut request = HttpRequest::new(Method::GET, Url::parse(&url).map_err(failed)?);
        request.headers.insert(
            header::USER_AGENT,
            HeaderValue::from_static("git/2 (DevFlow Code actions)"),
        );
        limit(&mut request);
        let response = self.http.send(request).await.map_err(failed)?;
        match response.status() {
            StatusCode::OK => Ok(response),
            // Git servers ask for credentials if a repository is private or missing.
            StatusCode::NOT_FOUND | StatusCode::UNAUTHORIZED => Err(missing()),
            status => Err(failed(format_args!("it responded with {status}"))),
        }
    }

    /// Returns whether the upstream has a public repository `OWNER/NAME`.
    pub(crate) async fn has_repository(&self, name: &str) -> Result<bool> {
        let url = format!("{}/{name}.git/info/refs?service=git-upload-pack", self.url);
        let limit = |it: &mut HttpRequest| {
            (it.max_response_bytes, it.timeout) = (ADVERTISEMENT_BYTES, Some(PROBE_TIMEOUT));
        };
        let body = match self.get(url, Error::no_repository, limit).await {
            Err(error) if error.status == StatusCode::NOT_FOUND => return Ok(false),
            response => response?.bytes().await.map_err(failed)?,
        };
        parse_refs(&body).ok_or_else(|| failed("its response is not a list of git refs"))?;
        Ok(true)
    }

    /// Returns the commit of a tag, or else of a branch.
    pub(super) async fn resolve(&self, url: &str, reference: &str) -> Result<String> {
        let url = format!("{url}.git/info/refs?service=git-upload-pack");
        let response = self
            .get(url, Error::no_repository, |it| {
                it.max_response_bytes = ADVERTISEMENT_BYTES
            })
            .await?;
        let body = response.bytes().await.map_err(failed)?;
        let refs =
            parse_refs(&body).ok_or_else(|| failed("its response is not a list of git refs"))?;
        let is_full = reference.starts_with("refs/heads/") || reference.starts_with("refs/tags/");
        let prefixes: &[&str] = if is_full {
            &[""]
        } else {
            &["refs/tags/", "refs/heads/"]
        };
        let mut names = prefixes
            .iter()
            .flat_map(|prefix| ["^{}", ""].map(|peeled| format!("{prefix}{reference}{peeled}")));
        let found = names.find_map(|name| refs.iter().find(|(_, it)| *it == name.as_bytes()));
        Ok(ObjectId::from_hex(found.ok_or_else(Error::no_reference)?.0)
            .map_err(failed)?
            .to_string())
    }

    pub(super) async fn download(&self, url: &str, commit: &str) -> Result<StagedBlob> {
        let limit = |it: &mut HttpRequest| {
            (it.max_response_bytes, it.timeout) = (ARCHIVE_BYTES, Some(ARCHIVE_TIMEOUT))
        };
        let mut response = self
            .get(
                format!("{url}/archive/{commit}.tar.gz"),
                Error::no_repository,
                limit,
            )
            .await?;
        let mut writer = self
            .blobs
            .writer(&WriteOptions::new(DedupDomain(0)), &Expected::default())
            .await?;
        let mut start = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(failed)? {
            start.extend(chunk.iter().take(GZIP_MAGIC.len() - start.len()).copied());
            writer.write(chunk).await?;
        }
        // A sign-in page must not be cached as the commit.
        if start != GZIP_MAGIC {
            return Err(failed("its response is not an archive"));
        }
        Ok(self.blobs.stage(&writer.finish().await?).await?)
    }
}
