//! Builds a runnable two-platform image as an OCI image layout.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, ensure};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

const INDEX: &str = "application/vnd.oci.image.index.v1+json";
const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
const CONFIG: &str = "application/vnd.oci.image.config.v1+json";
const LAYER: &str = "application/vnd.oci.image.layer.v1.tar+gzip";

/// An image layout with one index. Its images share a busybox layer, and each has a random layer.
/// Only the platform that matches the machine's busybox can run.
pub(super) struct Layout {
    directory: PathBuf,
    /// The digest of the index.
    pub(super) digest: String,
}

/// A layer's descriptor, and the digest of its uncompressed archive.
type Layer = (Value, String);

impl Layout {
    pub(super) fn build(
        directory: &Path,
        busybox: &Path,
        seed: u64,
        layer_bytes: usize,
    ) -> anyhow::Result<Self> {
        fs::create_dir_all(directory.join("blobs/sha256"))?;
        let mut layout = Self {
            directory: directory.to_owned(),
            digest: String::new(),
        };
        let base = layout.add_layer("bin/busybox", &fs::read(busybox)?)?;
        let mut random = StdRng::seed_from_u64(seed);
        let mut manifests = Vec::new();
        for architecture in ["amd64", "arm64"] {
            let mut content = vec![0; layer_bytes];
            random.fill(&mut content[..]);
            let data = layout.add_layer("data/random", &content)?;
            let config = json!({
                "os": "linux",
                "architecture": architecture,
                "config": {"Cmd": ["/bin/busybox", "sha256sum", "/data/random"]},
                "rootfs": {"type": "layers", "diff_ids": [base.1, data.1]},
            });
            let manifest = json!({
                "schemaVersion": 2,
                "mediaType": MANIFEST,
                "config": layout.add_blob(CONFIG, config.to_string().as_bytes())?,
                "layers": [base.0, data.0],
            });
            let mut descriptor = layout.add_blob(MANIFEST, manifest.to_string().as_bytes())?;
            descriptor["platform"] = json!({"os": "linux", "architecture": architecture});
            manifests.push(descriptor);
        }
        let index =
            json!({"schemaVersion": 2, "mediaType": INDEX, "manifests": manifests}).to_string();
        layout.digest = digest(index.as_bytes());
        let root =
            json!({"schemaVersion": 2, "manifests": [layout.add_blob(INDEX, index.as_bytes())?]});
        fs::write(directory.join("index.json"), root.to_string())?;
        fs::write(
            directory.join("oci-layout"),
            r#"{"imageLayoutVersion":"1.0.0"}"#,
        )?;
        Ok(layout)
    }

    /// Checks that another layout has exactly the same blobs and manifests, and returns their size.
    pub(super) fn compare(&self, other: &Path) -> anyhow::Result<usize> {
        let (ours, theirs) = (read_blobs(&self.directory)?, read_blobs(other)?);
        ensure!(
            ours.keys().eq(theirs.keys()),
            "pushed {:?}, pulled {:?}",
            ours.keys(),
            theirs.keys()
        );
        for (name, content) in &ours {
            ensure!(theirs[name] == *content, "the blob {name} differs");
        }
        Ok(ours.values().map(Vec::len).sum())
    }

    fn add_layer(&self, path: &str, content: &[u8]) -> anyhow::Result<Layer> {
        let scratch = tempfile::tempdir()?;
        let file = scratch.path().join(path);
        fs::create_dir_all(file.parent().context("the path has no parent")?)?;
        fs::write(file, content)?;
        let run = |program: &str, arguments: &str| {
            let mut command = Command::new(program);
            let status = command
                .args(arguments.split(' '))
                .current_dir(scratch.path())
                .status()?;
            ensure!(status.success(), "{program} ended with {status}");
            Ok(())
        };
        run(
            "tar",
            &format!("--mtime=@0 --owner=0 --group=0 --mode=755 -cf layer {path}"),
        )?;
        let diff_id = digest(&fs::read(scratch.path().join("layer"))?);
        run("gzip", "--fast --no-name layer")?;
        Ok((
            self.add_blob(LAYER, &fs::read(scratch.path().join("layer.gz"))?)?,
            diff_id,
        ))
    }

    /// Stores a blob and returns its descriptor.
    fn add_blob(&self, media_type: &str, content: &[u8]) -> anyhow::Result<Value> {
        let digest = digest(content);
        fs::write(
            self.directory.join("blobs").join(digest.replace(':', "/")),
            content,
        )?;
        Ok(json!({"mediaType": media_type, "digest": digest, "size": content.len()}))
    }
}

fn digest(content: &[u8]) -> String {
    format!("sha256:{}", hex::encode(Sha256::digest(content)))
}

fn read_blobs(layout: &Path) -> anyhow::Result<BTreeMap<String, Vec<u8>>> {
    let mut blobs = BTreeMap::new();
    for entry in fs::read_dir(layout.join("blobs/sha256"))? {
        let entry = entry?;
        blobs.insert(
            entry.file_name().to_string_lossy().into_owned(),
            fs::read(entry.path())?,
        );
    }
    Ok(blobs)
}
