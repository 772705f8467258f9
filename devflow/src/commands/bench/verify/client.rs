//! The requests that write and read each kind of register.

use anyhow::{Context, ensure};
use bytes::Bytes;
use http::{Method, StatusCode};
use http_body_util::{BodyExt, Limited};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::commands::bench::forge::call;
use crate::commands::bench::http::{Body, Connection};

const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
const BINARY: &str = "application/octet-stream";
const MAX_RESPONSE_BYTES: usize = 1 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Ref,
    Package,
    Image,
    Comment,
}

impl Kind {
    pub(super) const ALL: [Self; 4] = [Self::Ref, Self::Package, Self::Image, Self::Comment];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Ref => "ref",
            Self::Package => "package",
            Self::Image => "image",
            Self::Comment => "comment",
        }
    }
}

/// The name that the repository, the package and the image of a run share.
pub(super) struct Subject {
    pub(super) owner: String,
    pub(super) name: String,
}

impl Subject {
    pub(super) async fn put_package(
        &self,
        connection: &mut Connection,
        version: &str,
        text: &str,
    ) -> anyhow::Result<()> {
        upload(
            connection,
            Method::PUT,
            &self.package_path(version),
            BINARY,
            text,
        )
        .await
    }

    /// Pushes an image whose configuration holds the text.
    pub(super) async fn put_image(
        &self,
        connection: &mut Connection,
        tag: &str,
        text: &str,
    ) -> anyhow::Result<()> {
        let image = format!("/v2/{}/{}", self.owner, self.name);
        let config = json!({ "os": "linux", "architecture": "amd64", "author": text }).to_string();
        let digest = format!("sha256:{}", hex::encode(Sha256::digest(&config)));
        upload(
            connection,
            Method::POST,
            &format!("{image}/blobs/uploads/?digest={digest}"),
            BINARY,
            &config,
        )
        .await?;
        let config = json!({ "mediaType": "application/vnd.oci.image.config.v1+json", "digest": digest, "size": config.len() });
        let manifest =
            json!({ "schemaVersion": 2, "mediaType": MANIFEST, "config": config, "layers": [] });
        upload(
            connection,
            Method::PUT,
            &format!("{image}/manifests/{tag}"),
            MANIFEST,
            &manifest.to_string(),
        )
        .await
    }

    /// Returns the id of the new comment.
    pub(super) async fn put_comment(
        &self,
        connection: &mut Connection,
        issue: usize,
        text: &str,
    ) -> anyhow::Result<String> {
        let path = format!(
            "/api/v1/repos/{}/{}/issues/{issue}/comments",
            self.owner, self.name
        );
        Ok(call(
            connection,
            Method::POST,
            &path,
            Some(&json!({ "body": text })),
        )
        .await?["id"]
            .to_string())
    }

    /// Reads the register with a key such as `image 1.2.0`. `None` means that the site says it does not exist.
    pub(super) async fn read(
        &self,
        connection: &mut Connection,
        key: &str,
    ) -> anyhow::Result<Option<String>> {
        let (name, (kind, id)) = (
            format!("{}/{}", self.owner, self.name),
            key.split_once(' ').context("invalid key")?,
        );
        match kind {
            "ref" => {
                field(
                    connection,
                    &format!("/api/v1/repos/{name}/branches/{id}"),
                    "/commit/id",
                )
                .await
            }
            "comment" => {
                field(
                    connection,
                    &format!("/api/v1/repos/{name}/issues/comments/{id}"),
                    "/body",
                )
                .await
            }
            "image" => match field(
                connection,
                &format!("/v2/{name}/manifests/{id}"),
                "/config/digest",
            )
            .await?
            {
                Some(digest) => {
                    field(connection, &format!("/v2/{name}/blobs/{digest}"), "/author").await
                }
                None => Ok(None),
            },
            _ => get(connection, &self.package_path(id)).await,
        }
    }

    fn package_path(&self, version: &str) -> String {
        format!(
            "/api/packages/{}/generic/{}/{version}/value.txt",
            self.owner, self.name
        )
    }
}

async fn upload(
    connection: &mut Connection,
    method: Method,
    path: &str,
    content_type: &'static str,
    text: &str,
) -> anyhow::Result<()> {
    let body = Body {
        bytes: Bytes::from(text.to_owned()),
        content_type,
        git_protocol: None,
    };
    let (status, response) = connection.call(method, path, body).await?;
    ensure!(
        status == StatusCode::CREATED,
        "{status}: {:.200}",
        String::from_utf8_lossy(&response).trim()
    );
    Ok(())
}

async fn get(connection: &mut Connection, path: &str) -> anyhow::Result<Option<String>> {
    let (head, body) = connection
        .send(Method::GET, path, Body::default())
        .await?
        .into_parts();
    let body = Limited::new(body, MAX_RESPONSE_BYTES)
        .collect()
        .await
        .map_err(anyhow::Error::from_boxed)?;
    let text = String::from_utf8_lossy(&body.to_bytes()).into_owned();
    // Data that is marked as old proves neither a loss nor its absence.
    ensure!(
        !head.headers.contains_key("x-devflow-data-age"),
        "the frontend is cut off, and serves older data"
    );
    ensure!(
        matches!(head.status, StatusCode::OK | StatusCode::NOT_FOUND),
        "{}: {:.200}",
        head.status,
        text.trim()
    );
    Ok(head.status.is_success().then_some(text))
}

async fn field(
    connection: &mut Connection,
    path: &str,
    pointer: &str,
) -> anyhow::Result<Option<String>> {
    let parse = |text: String| {
        let json: Value = serde_json::from_str(&text)?;
        Ok(json
            .pointer(pointer)
            .and_then(Value::as_str)
            .with_context(|| format!("the response lacks {pointer}"))?
            .to_owned())
    };
    get(connection, path).await?.map(parse).transpose()
}
