//! Generates small images whose layers are partly shared, and partly similar enough to be converted.

use std::io::Read;

use flate2::Compression;
use flate2::read::GzEncoder;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

pub(super) const MANIFEST_TYPE: &str = "application/vnd.oci.image.manifest.v1+json";
const CONFIG_TYPE: &str = "application/vnd.oci.image.config.v1+json";
const LAYER_TYPE: &str = "application/vnd.oci.image.layer.v1.tar";
const GZIP_LAYER_TYPE: &str = "application/vnd.oci.image.layer.v1.tar+gzip";

/// The number of shared layers. With about as many live images, a push often names a layer that
/// is in use elsewhere, or one that is being collected.
const SHARED_LAYERS: u64 = 6;
const SHARED_LAYER_BYTES: usize = 200 << 10;
const UNIQUE_LAYER_BYTES: std::ops::Range<usize> = 1 << 10..100 << 10;

/// An image without its content. Its manifest and its tag are unique.
#[derive(Clone, Debug)]
pub(super) struct Image {
    pub(super) package: String,
    pub(super) tag: String,
    pub(super) manifest: Vec<u8>,
    /// The digests of the configuration, the shared layer and the unique layer.
    pub(super) blobs: [String; 3],
}

impl Image {
    /// Returns a new image and the content of its blobs.
    pub(super) fn generate(package: String) -> (Self, [Vec<u8>; 3]) {
        let mut random = rand::rng();
        let shared = noise(random.random_range(0..SHARED_LAYERS), SHARED_LAYER_BYTES);
        let mut text = noise(SHARED_LAYERS, random.random_range(UNIQUE_LAYER_BYTES));
        text.iter_mut().for_each(|byte| *byte = b'0' + *byte % 64);
        text.extend(noise(random.random(), 64));
        let mut unique = Vec::new();
        let mut encoder = GzEncoder::new(&text[..], Compression::best());
        (encoder.read_to_end(&mut unique)).expect("memory can be read");
        let config = json!({
            "os": "linux",
            "architecture": "amd64",
            "rootfs": {"type": "layers", "diff_ids": [digest(&shared), digest(&text)]},
        });
        let config = config.to_string().into_bytes();
        let manifest = json!({
            "schemaVersion": 2,
            "mediaType": MANIFEST_TYPE,
            "config": descriptor(CONFIG_TYPE, &config),
            "layers": [descriptor(LAYER_TYPE, &shared), descriptor(GZIP_LAYER_TYPE, &unique)],
        });
        let contents = [config, shared, unique];
        let image = Self {
            package,
            tag: format!("t{:016x}", random.random::<u64>()),
            manifest: manifest.to_string().into_bytes(),
            blobs: contents.each_ref().map(|content| digest(content)),
        };
        (image, contents)
    }
}

pub(super) fn digest(content: &[u8]) -> String {
    format!("sha256:{}", hex::encode(Sha256::digest(content)))
}

fn descriptor(media_type: &str, content: &[u8]) -> Value {
    json!({"mediaType": media_type, "digest": digest(content), "size": content.len()})
}

fn noise(seed: u64, length: usize) -> Vec<u8> {
    let mut content = vec![0; length];
    StdRng::seed_from_u64(seed).fill(&mut content[..]);
    content
}
