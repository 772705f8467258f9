//! A minimal OCI client that verifies every byte it pulls.

use std::io::Read;

use anyhow::{Context, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::digest::{SHA256, digest};
use ring::rand::{SecureRandom, SystemRandom};
use serde_json::{Value, json};

use crate::git::http::{Connection, Request, Target};

const MANIFEST_TYPE: &str = "application/vnd.oci.image.manifest.v1+json";

/// Bytes and their digest.
pub(crate) struct Content {
    pub(crate) bytes: Vec<u8>,
    pub(crate) digest: String,
}

impl Content {
    pub(crate) fn new(bytes: Vec<u8>) -> Self {
        let digest = format!("sha256:{}", hex::encode(digest(&SHA256, &bytes)));
        Self { bytes, digest }
    }

    /// Returns incompressible content that no server has seen.
    pub(crate) fn random(size: usize) -> anyhow::Result<Self> {
        let mut bytes = vec![0; size];
        let filled = SystemRandom::new().fill(&mut bytes);
        filled.ok().context("generate random bytes")?;
        Ok(Self::new(bytes))
    }

    fn descriptor(&self, media_type: &str) -> Value {
        json!({ "mediaType": media_type, "digest": self.digest, "size": self.bytes.len() })
    }
}

/// One image repository on one server.
pub(crate) struct Image {
    pub(crate) target: Target,
    /// `/v2/{name}`.
    path: String,
}

impl Image {
    /// Returns the image `{owner}/bench` on a server without authentication.
    pub(super) fn anonymous(address: &str, owner: &str) -> Self {
        Self {
            target: Target {
                address: address.to_owned(),
                tls: None,
                authorization: None,
            },
            path: format!("/v2/{owner}/bench"),
        }
    }

    /// Returns the same image with a bearer token, as clients get it.
    pub(crate) fn log_in(address: &str, user: &str, password: &str) -> anyhow::Result<Self> {
        let mut image = Self::anonymous(address, user);
        let basic = STANDARD.encode(format!("{user}:{password}"));
        image.target.authorization = Some(format!("Basic {basic}"));
        let response: Value = serde_json::from_str(&image.get_text("/v2/token")?)?;
        let token = response["token"].as_str().context("no token was issued")?;
        image.target.authorization = Some(format!("Bearer {token}"));
        Ok(image)
    }

    pub(crate) fn connect(&self) -> anyhow::Result<Connection> {
        Connection::open(&self.target)
    }

    pub(super) fn get_text(&self, path: &str) -> anyhow::Result<String> {
        let read = |body: &mut dyn Read| Ok(std::io::read_to_string(body)?);
        self.connect()?.send(Request::get(path), read)
    }

    /// Pushes a blob as Docker does: `POST`, one `PATCH` and an empty `PUT`.
    pub(super) fn push_blob(&self, blob: &Content) -> anyhow::Result<()> {
        let mut connection = self.connect()?;
        let mut send = |method, path: &str, body: &[u8]| {
            let request = Request {
                method,
                path,
                headers: &[("Content-Type", "application/octet-stream")],
                body,
            };
            connection.send(request, |_| Ok(()))?;
            let start = connection.location.find("/v2/").context("no Location")?;
            anyhow::Ok(connection.location[start..].to_owned())
        };
        let upload = send("POST", &format!("{}/blobs/uploads/", self.path), &[])?;
        let upload = send("PATCH", &upload, &blob.bytes)?;
        let separator = if upload.contains('?') { '&' } else { '?' };
        send(
            "PUT",
            &format!("{upload}{separator}digest={}", blob.digest),
            &[],
        )?;
        Ok(())
    }

    /// Pushes an image with these layers under a tag, and returns its manifest.
    pub(crate) fn push(&self, tag: &str, layers: &[&Content]) -> anyhow::Result<Content> {
        let config = json!({ "architecture": "amd64", "os": "linux" });
        let config = Content::new(config.to_string().into_bytes());
        self.push_blob(&config)?;
        let mut descriptors = Vec::new();
        for layer in layers {
            self.push_blob(layer)?;
            descriptors.push(layer.descriptor("application/vnd.oci.image.layer.v1.tar+gzip"));
        }
        let manifest = json!({
            "schemaVersion": 2,
            "mediaType": MANIFEST_TYPE,
            "config": config.descriptor("application/vnd.oci.image.config.v1+json"),
            "layers": descriptors,
        });
        let manifest = Content::new(manifest.to_string().into_bytes());
        let request = Request {
            method: "PUT",
            path: &self.manifest_path(tag),
            headers: &[("Content-Type", MANIFEST_TYPE)],
            body: &manifest.bytes,
        };
        self.connect()?.send(request, |_| Ok(()))?;
        Ok(manifest)
    }

    pub(crate) fn manifest_path(&self, tag: &str) -> String {
        format!("{}/manifests/{tag}", self.path)
    }

    pub(crate) fn blob_path(&self, blob: &Content) -> String {
        format!("{}/blobs/{}", self.path, blob.digest)
    }

    /// Pulls a blob over a new connection.
    pub(crate) fn pull_blob(&self, blob: &Content) -> anyhow::Result<()> {
        pull(&mut self.connect()?, &self.blob_path(blob), blob)
    }
}

/// Pulls `path` and compares it with the expected content.
pub(crate) fn pull(
    connection: &mut Connection,
    path: &str,
    expected: &Content,
) -> anyhow::Result<()> {
    let request = Request {
        headers: &[("Accept", MANIFEST_TYPE)],
        ..Request::get(path)
    };
    connection.send(request, |body| {
        let mut buffer = vec![0; expected.bytes.len().min(256 << 10)];
        for chunk in expected.bytes.chunks(buffer.len()) {
            let received = &mut buffer[..chunk.len()];
            body.read_exact(received)?;
            ensure!(received == chunk, "the content differs");
        }
        ensure!(body.read(&mut [0])? == 0, "the content is too long");
        Ok(())
    })
}
