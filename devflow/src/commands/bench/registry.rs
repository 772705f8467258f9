//! Loads on the registry: npm packages and container images.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::{Context, ensure};
use async_trait::async_trait;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::write::GzEncoder;
use http::Method;
use http_body_util::BodyExt;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tokio::sync::Mutex;

use super::blobs::{Place, Sizes, write_and_read};
use super::forge::{Forge, PREFIX};
use super::http::{Body, Connection};
use super::options::RegistryArguments;
use super::runs::Runs;

/// The versions of one package. A long run makes more packages, so that no index grows with it.
const VERSIONS_PER_PACKAGE: u64 = 100;
/// The largest npm package. Its request is in Base64, and the server takes 256 MiB.
const MAX_NPM_BYTES: usize = 128 << 20;

const MANIFEST_TYPE: &str = "application/vnd.oci.image.manifest.v1+json";
const CONFIG_TYPE: &str = "application/vnd.oci.image.config.v1+json";
const LAYER_TYPE: &str = "application/vnd.oci.image.layer.v1.tar";

/// The type of the packages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PackageType {
    Npm,
    Container,
}

/// The packages of one command.
#[derive(Debug)]
struct Registry {
    package_type: PackageType,
    owner: String,
    prefix: String,
    workers: Vec<Mutex<Connection>>,
    next: AtomicU64,
    /// The names that were published to, with or without success.
    names: Mutex<BTreeSet<String>>,
}

/// Publishes and downloads, and then purges the packages.
pub(super) async fn run(
    package_type: PackageType,
    arguments: &RegistryArguments,
) -> anyhow::Result<()> {
    let (title, type_name, verbs) = match package_type {
        PackageType::Npm => ("packages", "npm", ["publishes", "downloads"]),
        PackageType::Container => ("images", "container", ["pushes", "pulls"]),
    };
    ensure!(
        package_type != PackageType::Npm || arguments.size.iter().all(|&it| it <= MAX_NPM_BYTES),
        "--size: packages have at most 128 MiB; use `devflow bench images` for larger files"
    );
    let mut runs = Runs::new(title, &arguments.load)?;
    let mut forge = Forge::enter_with(&arguments.target, &runs.runtime, "write:package").await?;
    let workers = runs.plans.iter().map(|plan| plan.workers).max();
    let connection = |_| Mutex::new(forge.site.connection());
    let registry = Arc::new(Registry {
        package_type,
        owner: forge.owner.to_lowercase(),
        prefix: format!("{PREFIX}{:016x}", runs.runtime.random.u64()),
        workers: (0..workers.unwrap_or(1)).map(connection).collect(),
        next: AtomicU64::new(0),
        names: Mutex::default(),
    });
    let sizes = Sizes {
        bytes: &arguments.size,
        write_only: arguments.write_only,
        verbs,
    };
    let result = write_and_read(&mut runs, Arc::clone(&registry) as Arc<dyn Place>, sizes).await;
    for name in std::mem::take(&mut *registry.names.lock().await) {
        forge.adopt_package(type_name, name);
    }
    let left = forge.leave().await;
    result.and(runs.finish()).and(left)
}

#[async_trait]
impl Place for Registry {
    async fn write(&self, worker: usize, content: Vec<u8>) -> anyhow::Result<String> {
        let connection = &mut *self.workers[worker].lock().await;
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let name = format!("{}-{}", self.prefix, number / VERSIONS_PER_PACKAGE);
        self.names.lock().await.insert(name.clone());
        let (owner, version) = (&self.owner, format!("1.0.{number}"));
        match self.package_type {
            PackageType::Npm => {
                let path = format!("/api/packages/{owner}/npm/{name}");
                let body = npm_request(&name, &version, &content)?.into_bytes();
                upload(connection, Method::PUT, &path, "application/json", body).await?;
                Ok(format!("{path}/-/{name}-{version}.tgz"))
            }
            PackageType::Container => {
                push_image(
                    connection,
                    &format!("/v2/{owner}/{name}"),
                    &version,
                    content,
                )
                .await
            }
        }
    }

    async fn read(&self, worker: usize, path: &str) -> anyhow::Result<u64> {
        let connection = &mut *self.workers[worker].lock().await;
        match self.package_type {
            PackageType::Npm => download(connection, path).await,
            PackageType::Container => pull_image(connection, path).await,
        }
    }
}

/// Returns the body of `npm publish` for a package with one file.
fn npm_request(name: &str, version: &str, content: &[u8]) -> anyhow::Result<String> {
    let manifest = json!({"name": name, "version": version});
    let text = manifest.to_string();
    // Random bytes do not compress, and the client's CPU time is not the subject.
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::none()));
    for (path, bytes) in [("package.json", text.as_bytes()), ("content", content)] {
        let mut header = tar::Header::new_gnu();
        header.set_size(bytes.len() as u64);
        header.set_mode(0o644);
        archive.append_data(&mut header, format!("package/{path}"), bytes)?;
    }
    let data = STANDARD.encode(archive.into_inner()?.finish()?);
    let body = json!({
        "name": name,
        "dist-tags": {"latest": version},
        "versions": {version: manifest},
        "_attachments": {format!("{name}-{version}.tgz"): {"data": data}},
    });
    Ok(body.to_string())
}

/// Pushes an image of one layer, and returns the path of its manifest.
async fn push_image(
    connection: &mut Connection,
    repository: &str,
    tag: &str,
    layer: Vec<u8>,
) -> anyhow::Result<String> {
    let layer = push_blob(connection, repository, LAYER_TYPE, layer).await?;
    let root = json!({"type": "layers", "diff_ids": [layer["digest"]]});
    let config = json!({"os": "linux", "architecture": "amd64", "rootfs": root}).to_string();
    let config = push_blob(connection, repository, CONFIG_TYPE, config.into_bytes()).await?;
    let manifest = json!({
        "schemaVersion": 2,
        "mediaType": MANIFEST_TYPE,
        "config": config,
        "layers": [layer],
    });
    let path = format!("{repository}/manifests/{tag}");
    let body = manifest.to_string().into_bytes();
    upload(connection, Method::PUT, &path, MANIFEST_TYPE, body).await?;
    Ok(path)
}

/// Uploads a blob in one request, and returns its descriptor.
async fn push_blob(
    connection: &mut Connection,
    repository: &str,
    media_type: &str,
    content: Vec<u8>,
) -> anyhow::Result<Value> {
    let digest = format!("sha256:{}", hex::encode(Sha256::digest(&content)));
    let path = format!("{repository}/blobs/uploads/?digest={digest}");
    let descriptor = json!({"mediaType": media_type, "digest": digest, "size": content.len()});
    let bytes = "application/octet-stream";
    upload(connection, Method::POST, &path, bytes, content).await?;
    Ok(descriptor)
}

/// Downloads a manifest and its blobs, and returns the size of the layer.
async fn pull_image(connection: &mut Connection, path: &str) -> anyhow::Result<u64> {
    let (status, manifest) = connection.call(Method::GET, path, Body::default()).await?;
    ensure!(status.is_success(), "the manifest was refused: {status}");
    let manifest: Value = serde_json::from_slice(&manifest).context("read the manifest")?;
    let (repository, _) = path.rsplit_once("/manifests/").unwrap_or_default();
    let blob = |descriptor: &Value| {
        let digest = descriptor["digest"].as_str().unwrap_or_default();
        format!("{repository}/blobs/{digest}")
    };
    download(connection, &blob(&manifest["config"])).await?;
    download(connection, &blob(&manifest["layers"][0])).await
}

async fn upload(
    connection: &mut Connection,
    method: Method,
    path: &str,
    content_type: &'static str,
    bytes: Vec<u8>,
) -> anyhow::Result<()> {
    let body = Body {
        bytes: bytes.into(),
        content_type,
        git_protocol: None,
    };
    let (status, response) = connection.call(method, path, body).await?;
    let reason = String::from_utf8_lossy(&response);
    ensure!(status.is_success(), "{status}: {reason:.200}");
    Ok(())
}

/// Reads a file without keeping it, and returns its size.
async fn download(connection: &mut Connection, path: &str) -> anyhow::Result<u64> {
    let response = connection.send(Method::GET, path, Body::default()).await?;
    let (status, mut body, mut size) = (response.status(), response.into_body(), 0);
    while let Some(frame) = body.frame().await {
        let frame = frame.context("the download broke off")?;
        size += frame.data_ref().map_or(0, |data| data.len() as u64);
    }
    ensure!(status.is_success(), "the download was refused: {status}");
    Ok(size)
}
