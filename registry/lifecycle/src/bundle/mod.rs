//! Bundles: tar archives of packages or of [caches], which are written and read as streams.
//!
//! docs/packages/lifecycle.md describes the format. The order of the entries matters: each belongs
//! to the `package.json` before it, and a version follows its content and its parts.

mod caches;
mod export;
mod import;
pub(crate) mod names;
mod reader;
mod report;
mod upload;

use bytes::Bytes;
use chunking::BlobId;
use platform_blobs::Blob;
use registry_core::{AliasRecord, VersionRecord, Visibility};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

pub use self::caches::SiteData;
pub(crate) use self::caches::{CacheQuery, ExpireSeries};
pub(crate) use self::export::ExportQuery;
pub(crate) use self::import::ImportQuery;
pub(crate) use self::reader::Input;
pub(crate) use self::report::{Problem, ProblemKind, Report};
pub(crate) use self::upload::{Received, UploadQuery};

/// The name of the format in `bundle.json`.
const FORMAT: &str = "devflow-packages";

/// The version of the format. A new field that older servers may ignore does not change it.
const FORMAT_VERSION: u32 = 1;

/// The version of a bundle of caches, which a server that knows only packages must refuse.
const CACHES_VERSION: u32 = 2;

/// The unit of a tar archive.
const BLOCK: usize = 512;

/// The content of `bundle.json`, the first entry.
#[derive(Serialize, Deserialize)]
struct Start {
    format: String,
    version: u32,
}

/// The content of `end.json`, the last entry.
#[derive(Serialize, Deserialize)]
struct End {
    /// The number of entries before this one.
    entries: u64,
    /// For caches, the [`checksum`] of the JSON entries before this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    checksum: Option<String>,
}

/// Extends the checksum of a bundle's JSON entries. The other entries are named by their hashes.
fn checksum(earlier: &str, path: &str, text: &[u8]) -> String {
    let line = format!("{earlier} {path} {}", BlobId::of(text));
    BlobId::of(line.as_bytes()).to_string()
}

/// The content of `package.json`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct PackageRecord {
    #[serde(rename = "type")]
    pub(crate) package_type: String,
    pub(crate) name: String,
    /// The visibility in effect at the source.
    pub(crate) visibility: Visibility,
    /// The versions and tags that the source's policy kept out of the bundle.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) refused: Vec<String>,
}

/// An item of `deletions.json`, which only replication writes.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Deletion {
    /// The version or tag. `None` stands for the whole package.
    pub(crate) version: Option<String>,
    /// The time of the deletion; for a package, the time at which its last version was published.
    /// Nothing that is newer is deleted.
    pub(crate) time: Timestamp,
}

/// Encodes the entries of one bundle.
#[derive(Default)]
pub(crate) struct Writer {
    entries: u64,
    /// The number of the current package, or of the current part of caches.
    packages: u64,
    /// The checksum so far, in a bundle of caches.
    checksum: Option<String>,
}

/// Returns the zeros that follow an entry of this size.
fn padding(size: u64) -> Bytes {
    Bytes::from(vec![
        0;
        (size.next_multiple_of(BLOCK as u64) - size) as usize
    ])
}

impl Writer {
    fn for_caches() -> Self {
        Self {
            checksum: Some(String::new()),
            ..Self::default()
        }
    }

    pub(crate) fn start(&mut self) -> Bytes {
        let start = Start {
            format: FORMAT.to_owned(),
            version: match self.checksum {
                Some(_) => CACHES_VERSION,
                None => FORMAT_VERSION,
            },
        };
        self.json("bundle.json", &start)
    }

    pub(crate) fn package(&mut self, package: &PackageRecord) -> Bytes {
        self.packages += 1;
        self.json(&format!("{}/package.json", self.packages), package)
    }

    pub(crate) fn version(&mut self, version: &VersionRecord) -> Bytes {
        let path = format!("{}/versions/{}.json", self.packages, self.entries);
        self.json(&path, version)
    }

    pub(crate) fn aliases(&mut self, aliases: &[AliasRecord]) -> Bytes {
        self.json(&format!("{}/aliases.json", self.packages), &aliases)
    }

    pub(crate) fn deletions(&mut self, deletions: &[Deletion]) -> Bytes {
        self.json(&format!("{}/deletions.json", self.packages), &deletions)
    }

    pub(crate) fn end(&mut self) -> Bytes {
        let (entries, checksum) = (self.entries, self.checksum.take());
        let end = self.json("end.json", &End { entries, checksum });
        [&end[..], &[0; 2 * BLOCK]].concat().into()
    }

    fn items(&mut self, items: &impl Serialize) -> Bytes {
        let path = format!("{}/items/{}.json", self.packages, self.entries);
        self.json(&path, items)
    }

    /// Returns only the header. The content and its [`padding`] must follow.
    fn blob(&mut self, blob: &Blob) -> Bytes {
        self.header(
            &format!("{}/blobs/{}", self.packages, blob.digest),
            blob.size,
        )
    }

    fn json(&mut self, path: &str, value: &impl Serialize) -> Bytes {
        let text = serde_json::to_vec(value).expect("a record is plain data");
        let size = text.len() as u64;
        self.checksum = (self.checksum.take()).map(|earlier| checksum(&earlier, path, &text));
        [self.header(path, size), text.into(), padding(size)]
            .concat()
            .into()
    }

    fn header(&mut self, path: &str, size: u64) -> Bytes {
        self.entries += 1;
        let mut header = tar::Header::new_gnu();
        header
            .set_path(path)
            .expect("the path is short and relative");
        header.set_entry_type(tar::EntryType::Regular);
        header.set_size(size);
        header.set_mode(0o644);
        header.set_uid(0);
        header.set_gid(0);
        header.set_cksum();
        Bytes::copy_from_slice(header.as_bytes())
    }
}
