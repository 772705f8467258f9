//! The registry requests of the image workload, spread over all frontends.

use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::Context;
use rand::RngExt;

use super::image::{Image, MANIFEST_TYPE, digest};
use crate::chaos::background::{require, use_token};
use crate::chaos::load::Load;
use crate::chaos::workload::{Answer, Door, Request};
use crate::harness::ADMINISTRATOR;

const BYTES: &str = "Content-Type: application/octet-stream";

/// A registry client. An unexpected response is an error; no request is retried.
pub(super) struct Client {
    frontends: Vec<Door>,
    /// Uploads that were completed with parts sent to different frontends.
    pub(super) moved_uploads: AtomicU64,
    /// Layers that were mounted from another package.
    pub(super) mounts: AtomicU64,
}

/// The definite result of a pull.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Pull {
    Whole,
    /// The manifest was not found, or was deleted during the pull.
    Absent,
    /// Content was wrong, or a blob was missing while the manifest was visible.
    Broken(String),
}

impl Client {
    /// Creates a client with an access token of its own.
    pub(super) fn connect(mut frontends: Vec<Door>) -> anyhow::Result<Self> {
        let scopes = ["write:package", "write:user", "read:admin"];
        use_token(&mut frontends, "images", &scopes)?;
        Ok(Self {
            frontends,
            moved_uploads: AtomicU64::new(0),
            mounts: AtomicU64::new(0),
        })
    }

    pub(super) fn load(&self) -> &Load {
        &self.frontends[0].load
    }

    pub(super) fn frontend_count(&self) -> usize {
        self.frontends.len()
    }

    pub(super) fn any_frontend(&self) -> usize {
        rand::rng().random_range(0..self.frontends.len())
    }

    /// Uploads a blob in one request.
    pub(super) fn upload_whole(&self, package: &str, content: &[u8]) -> anyhow::Result<()> {
        let path = v2(
            package,
            &format!("blobs/uploads/?digest={}", digest(content)),
        );
        let response = self.send(self.any_frontend(), "POST", &path, &[BYTES], content)?;
        require(response, 201).map(drop)
    }

    /// Uploads a blob in two chunks, and changes the frontend for every request. With a `source`
    /// package it first tries to mount the blob from there.
    pub(super) fn upload_chunked(
        &self,
        package: &str,
        content: &[u8],
        source: Option<&str>,
    ) -> anyhow::Result<()> {
        let (digest, first) = (digest(content), self.any_frontend());
        let query = source.map(|source| format!("?mount={digest}&from={ADMINISTRATOR}/{source}"));
        let path = v2(
            package,
            &format!("blobs/uploads/{}", query.unwrap_or_default()),
        );
        let response = self.send(first, "POST", &path, &[], &[])?;
        if source.is_some() && response.status == 201 {
            self.mounts.fetch_add(1, Ordering::Relaxed);
            return Ok(());
        }
        let mut location = require(response, 202)?.location;
        let cut = rand::rng().random_range(1..content.len());
        for (step, part) in [(1, 0..cut), (2, cut..content.len())] {
            let range = format!("Content-Range: {}-{}", part.start, part.end - 1);
            let headers = [BYTES, &range];
            let response = self.send(first + step, "PATCH", &location, &headers, &content[part])?;
            location = require(response, 202)?.location;
        }
        let path = format!("{location}?digest={digest}");
        require(self.send(first + 3, "PUT", &path, &[], &[])?, 201)?;
        self.moved_uploads.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    pub(super) fn put_manifest(&self, image: &Image) -> anyhow::Result<()> {
        let path = v2(&image.package, &format!("manifests/{}", image.tag));
        let header = format!("Content-Type: {MANIFEST_TYPE}");
        let response = self.send(
            self.any_frontend(),
            "PUT",
            &path,
            &[&header],
            &image.manifest,
        )?;
        require(response, 201).map(drop)
    }

    /// Deletes an image through the REST API.
    pub(super) fn delete(&self, image: &Image) -> anyhow::Result<()> {
        self.delete_package_path(&format!("{}/{}", image.package, image.tag))
    }

    /// Ends the undelete window of a deleted image.
    pub(super) fn purge(&self, image: &Image) -> anyhow::Result<()> {
        self.delete_package_path(&format!("{}/-/deleted/{}", image.package, image.tag))
    }

    /// Pulls an image by its tag and verifies every digest. An error means an unknown result.
    pub(super) fn pull(&self, frontend: usize, image: &Image) -> anyhow::Result<Pull> {
        let get = |rest: String| {
            let response = self.send(frontend, "GET", &v2(&image.package, &rest), &[], &[])?;
            match response.status {
                404 => Ok(None),
                _ => require(response, 200).map(|response| Some(response.body)),
            }
        };
        let Some(manifest) = get(format!("manifests/{}", image.tag))? else {
            return Ok(Pull::Absent);
        };
        if manifest != image.manifest {
            return Ok(Pull::Broken("the manifest differs".to_owned()));
        }
        for blob in &image.blobs {
            match get(format!("blobs/{blob}"))? {
                Some(content) if digest(&content) == *blob => {}
                Some(_) => return Ok(Pull::Broken(format!("{blob} has other content"))),
                // A manifest is pushed once and never restored. If it is visible before and
                // after the blob's request, it was visible during that request.
                None => {
                    return Ok(match get(format!("manifests/{}", digest(&manifest)))? {
                        Some(_) => Pull::Broken(format!("the manifest is visible without {blob}")),
                        None => Pull::Absent,
                    });
                }
            }
        }
        Ok(Pull::Whole)
    }

    /// Returns a counter of a frontend's blob service, which starts at zero with the process.
    pub(super) fn blob_counter(&self, frontend: usize, name: &str) -> anyhow::Result<u64> {
        let text = require(self.send(frontend, "GET", "/metrics", &[], &[])?, 200)?.text();
        let name = format!("devflow_blob_{name}_total ");
        let value = text.lines().find_map(|line| line.strip_prefix(&name));
        Ok(value
            .with_context(|| format!("no metric {name}"))?
            .parse()?)
    }

    fn delete_package_path(&self, rest: &str) -> anyhow::Result<()> {
        let path = format!("/api/v1/packages/{ADMINISTRATOR}/container/{rest}");
        let response = self.send(self.any_frontend(), "DELETE", &path, &[], &[])?;
        require(response, 204).map(drop)
    }

    fn send(
        &self,
        frontend: usize,
        method: &'static str,
        path: &str,
        headers: &[&str],
        body: &[u8],
    ) -> anyhow::Result<Answer> {
        self.frontends[frontend % self.frontends.len()].send(&Request {
            method,
            path: path.to_owned(),
            headers: headers.iter().map(|&header| header.to_owned()).collect(),
            body: body.to_vec(),
            reads: method == "GET",
        })
    }
}

fn v2(package: &str, rest: &str) -> String {
    format!("/v2/{ADMINISTRATOR}/{package}/{rest}")
}
