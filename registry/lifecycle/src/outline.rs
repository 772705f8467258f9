//! Reading a package: the outline of all its versions, and the full record of one.

use std::collections::{HashMap, HashSet};

use platform_blobs::Blob;
use platform_db::sql;
use registry_core::{AliasRecord, FileRecord, PackageId, VersionId, VersionRecord, VersionState};
use runtime::Timestamp;
use serde::Deserialize;
use storage_node_api::DedupDomain;

use crate::error::Result;
use crate::limits::{MAX_ALIASES, VERSIONS_PER_QUERY};
use crate::module::Lifecycle;

/// A version or tag, live or deleted, without its metadata.
#[derive(Debug, Deserialize)]
pub(crate) struct Item {
    pub(crate) id: VersionId,
    pub(crate) version: String,
    pub(crate) target_id: VersionId,
    pub(crate) state: VersionState,
    pub(crate) subject: Option<String>,
    /// The bytes of its content, also if it is a tag.
    pub(crate) size: u64,
    pub(crate) created: Timestamp,
    pub(crate) changed: Timestamp,
    /// The time of its last use. A tag has none.
    pub(crate) downloaded: Option<Timestamp>,
    files: u64,
    /// The time at which its last file was added.
    extended: Timestamp,
    /// The ids of its target or parts, separated by spaces.
    children: Option<String>,
}

impl Item {
    pub(crate) fn is_live(&self) -> bool {
        self.state != VersionState::Deleted
    }

    pub(crate) fn is_tag(&self) -> bool {
        self.id != self.target_id
    }

    /// Returns the time of its last upload, which for a snapshot is not its first.
    pub(crate) fn published(&self) -> Timestamp {
        self.created.max(self.extended)
    }

    pub(crate) fn children(&self) -> impl Iterator<Item = VersionId> {
        let ids = self.children.as_deref().unwrap_or_default().split(' ');
        ids.filter_map(|id| id.parse().ok().map(VersionId))
    }

    /// Returns a text that changes whenever its record does.
    pub(crate) fn fingerprint(&self) -> String {
        let times = (self.changed.millis(), self.extended.millis());
        format!("{} {} {} {times:?}", self.target_id, self.files, self.size)
    }
}

/// All versions and tags of a package.
#[derive(Debug)]
pub(crate) struct Outline {
    /// The items, oldest first.
    pub(crate) items: Vec<Item>,
    positions: HashMap<VersionId, usize>,
}

impl Outline {
    pub(crate) fn live(&self) -> Vec<&Item> {
        self.items.iter().filter(|item| item.is_live()).collect()
    }

    pub(crate) fn get(&self, id: VersionId) -> Option<&Item> {
        self.positions.get(&id).map(|at| &self.items[*at])
    }

    /// Returns `roots` and all that they need, each after its target or parts.
    pub(crate) fn with_parts<'a>(&'a self, roots: &[&'a Item]) -> Vec<&'a Item> {
        let (mut ordered, mut seen) = (Vec::new(), HashSet::new());
        let mut stack: Vec<_> = roots.iter().rev().map(|item| (*item, false)).collect();
        while let Some((item, is_expanded)) = stack.pop() {
            if is_expanded {
                ordered.push(item);
            } else if seen.insert(item.id) {
                stack.push((item, true));
                let children = item.children().filter_map(|id| self.get(id));
                stack.extend(children.map(|child| (child, false)));
            }
        }
        ordered
    }
}

#[derive(Deserialize)]
struct FileRow {
    domain: DedupDomain,
    #[serde(flatten)]
    file: FileRecord,
}

impl Lifecycle {
    pub(crate) async fn outline(&self, package: PackageId) -> Result<Outline> {
        let select = "SELECT v.id, v.version, v.target_id, v.subject, t.size, v.created, v.changed, \
             v.downloaded, CASE WHEN v.deletion IS NULL THEN v.state ELSE 'deleted' END AS state, \
             (SELECT count(*) FROM registry_files f WHERE f.version_id = v.id) AS files, \
             (SELECT coalesce(max(f.created), 0) FROM registry_files f WHERE f.version_id = v.id) AS extended, \
             (SELECT string_agg(CAST(e.child_id AS TEXT), ' ') FROM registry_edges e \
              WHERE e.parent_id = v.id) AS children \
             FROM registry_versions v JOIN registry_versions t ON t.id = v.target_id \
             WHERE v.package_id = $1 AND v.version > $2 ORDER BY v.version LIMIT $3";
        let mut items: Vec<Item> = Vec::new();
        loop {
            let last = items.last().map_or("", |item| &item.version);
            let query = sql!(select, package, last, VERSIONS_PER_QUERY);
            let page: Vec<Item> = self.db.fetch_all(query).await?;
            let is_last = page.len() < VERSIONS_PER_QUERY as usize;
            items.extend(page);
            if is_last {
                break;
            }
        }
        items.sort_by_key(|item| item.created);
        let positions = items.iter().map(|item| item.id).zip(0..).collect();
        Ok(Outline { items, positions })
    }

    /// Reads a version or tag with the blobs of its files, unless it has been deleted.
    pub(crate) async fn record(&self, id: VersionId) -> Result<Option<(VersionRecord, Vec<Blob>)>> {
        let db = &self.db;
        let version = "SELECT v.version, v.version_key, v.state, v.reason, v.kind, v.subject, v.metadata, \
             v.created AS published, v.changed, CASE WHEN t.id <> v.id THEN t.version END AS target \
             FROM registry_versions v JOIN registry_versions t ON t.id = v.target_id \
             WHERE v.id = $1 AND v.deletion IS NULL";
        let Some(mut record) = db
            .fetch_optional::<VersionRecord>(sql!(version, id))
            .await?
        else {
            return Ok(None);
        };
        if record.target.is_some() {
            return Ok(Some((record, Vec::new())));
        }
        let details = "SELECT details FROM registry_details WHERE version_id = $1";
        let dependencies = "SELECT kind, name, requirement FROM registry_dependencies \
             WHERE version_id = $1 ORDER BY position";
        let parts = "SELECT v.version FROM registry_edges e JOIN registry_versions v ON v.id = e.child_id \
             WHERE e.parent_id = $1 ORDER BY v.version";
        let files = "SELECT b.domain, f.name, f.metadata, f.created AS published, b.size, b.sha256, \
             b.sha512, b.sha1, b.md5 FROM registry_files f JOIN registry_blobs b ON b.id = f.blob_id \
             WHERE f.version_id = $1 ORDER BY f.name";
        let details: Option<String> = db.fetch_optional(sql!(details, id)).await?;
        record.details = details.and_then(|text| serde_json::from_str(&text).ok());
        record.dependencies = db.fetch_all(sql!(dependencies, id)).await?;
        record.parts = db.fetch_all(sql!(parts, id)).await?;
        let mut blobs = Vec::new();
        for FileRow { domain, file } in db.fetch_all::<FileRow>(sql!(files, id)).await? {
            let digest = file.sha256.parse().ok();
            blobs.extend(digest.map(|digest| Blob::new(domain, digest, file.size)));
            record.files.push(file);
        }
        Ok(Some((record, blobs)))
    }

    /// Returns the aliases of live versions, and those that were removed.
    pub(crate) async fn aliases(&self, package: PackageId) -> Result<Vec<AliasRecord>> {
        let select = "SELECT a.name, a.version, a.changed FROM registry_aliases a WHERE a.package_id = $1 \
             AND (a.version = '' OR EXISTS (SELECT 1 FROM registry_versions v \
             WHERE v.package_id = $1 AND v.version = a.version AND v.deletion IS NULL)) \
             ORDER BY a.version DESC, a.changed DESC, a.name LIMIT $2";
        Ok(self
            .db
            .fetch_all(sql!(select, package, MAX_ALIASES))
            .await?)
    }
}
