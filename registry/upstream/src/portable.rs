//! A remote's cache as the items of a bundle.
//!
//! The id of an entry is a hash of its remote's id and a key that is not stored. So a remote that imports entries
//! derives its hashes from their *origin*, the remote that downloaded them, and puts its own id before each. With that
//! prefix, no bundle can name another remote's entry. The entries that it had before keep their ids, and are read second.

use std::sync::Arc;

use async_trait::async_trait;
use frontend_core::portable::{
    ExportedItem, ImportedContent, ImportedItem, Portable, PortableError,
};
use platform_blobs::{Blob, Reference, is_lost_sql};
use platform_db::{Batch, DbError, Guard, SqlBuilder, Statement, Value, sql};
use registry_core::Checksums;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use storage_node_api::DedupDomain;
use url::Url;

use crate::cache::REFERENCE_KIND;
use crate::curation::{TOUCH, denial_statement};
use crate::limits::{
    IMPORT_BATCH_BYTES, IMPORT_BATCH_STATEMENTS, MAX_COORDINATE_BYTES, MAX_DENIED_VERSIONS,
    MAX_ITEM_BYTES,
};
use crate::versions::RecordRow;
use crate::{CacheScope, Cached, Remote, UpstreamError, Upstreams};

/// The entries of the remote `$1`. Those without an owner are indexes that this site has rendered and signed.
const ENTRIES: &str = "FROM registry_cache WHERE scope = $1 AND owner_id + 0 <> 0";

/// The entries of the remote `$1` whose ids are derived from an origin.
const IMPORTED: &str = "FROM registry_cache WHERE scope = $1 AND id LIKE '%-%'";

/// The key of a denial in its listing.
const DENIAL_KEY: &str = "name_key || '\t' || version_key";

/// An item in a bundle. This is a stored format.
#[derive(Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
enum Item {
    Denial {
        name: String,
        version: String,
        reason: String,
    },
    Record(Record),
    Entry(Entry),
    Absence {
        id: String,
    },
}

/// A row of `registry_cached_files`.
#[derive(Serialize, Deserialize)]
struct Record {
    #[serde(default, skip_serializing)]
    id: String,
    entry_id: String,
    listing_hash: String,
    name: String,
    version: String,
    file_path: String,
    document: String,
    removed_at: Option<Timestamp>,
}

/// A row of `registry_cache`. An import takes the hashes and the size from the content.
#[derive(Serialize, Deserialize)]
struct Entry {
    id: String,
    #[serde(skip_serializing)]
    domain: Option<DedupDomain>,
    #[serde(default, skip_serializing)]
    sha256: String,
    #[serde(default, skip_serializing)]
    size: u64,
    content_type: String,
    etag: String,
    modified: Option<Timestamp>,
    stored: Timestamp,
    checked: Timestamp,
    removed: Option<Timestamp>,
    source_url: Option<String>,
}

/// The cache of one remote.
#[derive(Debug)]
pub struct RemoteCache {
    upstreams: Arc<Upstreams>,
    scope: CacheScope,
}

/// Returns an address without the parts that may hold credentials.
fn public_address(address: &str) -> Option<String> {
    let mut url = Url::parse(address).ok()?;
    url.set_username("").and(url.set_password(None)).ok()?;
    url.set_query(None);
    url.set_fragment(None);
    Some(url.into())
}

fn invalid(cause: impl ToString) -> PortableError {
    PortableError::Invalid(cause.to_string())
}

/// Returns the parameters that are texts.
fn texts(statements: &[Statement]) -> impl Iterator<Item = &str> {
    let params = statements.iter().flat_map(|it| &it.params);
    params.filter_map(|value| match value {
        Value::Text(text) => Some(text.as_str()),
        _ => None,
    })
}

impl Upstreams {
    /// Returns the content of those keys that a scope has.
    #[boxed::future]
    pub async fn cached_contents(
        &self,
        scope: &CacheScope,
        keys: &[String],
    ) -> Result<Vec<ImportedContent>, DbError> {
        type Row = (DedupDomain, String, u64, String, String, String);
        let select = "SELECT domain, sha256, size, sha512, sha1, md5 FROM registry_cache";
        let query = SqlBuilder::new(sql!(select))
            .push_in("WHERE id", keys.iter().map(|key| scope.entry_id(key)))
            .build();
        let rows: Vec<Row> = self.registry.db.fetch_all(query).await?;
        let content = |(domain, sha256, size, sha512, sha1, md5): Row| {
            Some(ImportedContent {
                blob: Blob::new(domain, sha256.parse().ok()?, size),
                sha512,
                sha1,
                md5,
            })
        };
        Ok(rows.into_iter().filter_map(content).collect())
    }
}

impl RemoteCache {
    /// Opens a remote's cache for an export.
    pub fn new(upstreams: &Arc<Upstreams>, remote: &Remote) -> Self {
        Self {
            upstreams: Arc::clone(upstreams),
            scope: remote.scope.clone(),
        }
    }

    /// Returns the id of the remote that downloaded its content.
    pub fn origin(&self) -> i64 {
        self.scope.origin.unwrap_or(self.scope.id)
    }

    /// Prepares for an import. If the origin is new to the remote, it must have no entries of another one, and the
    /// returned statement must run before the first item is stored.
    #[boxed::future]
    pub async fn adopt(&mut self, origin: i64) -> Result<Option<Statement>, UpstreamError> {
        if self.scope.origin == Some(origin) {
            return Ok(None);
        }
        let (db, id) = (&self.upstreams.registry.db, self.scope.id);
        let select = format!(
            "SELECT name FROM registry_registries WHERE id = $1 AND EXISTS (SELECT 1 {IMPORTED})"
        );
        if let Some(name) = db.fetch_optional::<String>(sql!(select, id)).await? {
            return Err(UpstreamError::Conflict(format!(
                "the remote {name} has imported content from another source; clear its cache, wait until it is empty, and import a whole export"
            )));
        }
        self.scope.origin = Some(origin);
        let update = format!(
            "UPDATE registry_registries SET origin = $2 WHERE id = $1 AND NOT EXISTS (SELECT 1 {IMPORTED})"
        );
        Ok(Some(sql!(update, id, origin).guarded(Guard::Rows(1))))
    }

    /// Returns an id as the origin has it, or `None` if the row is from before the remote had this origin.
    fn export_id(&self, id: &str) -> Option<String> {
        let hash = match self.scope.origin {
            Some(_) if !id.is_empty() => id.strip_prefix(&self.scope.imported_id(""))?,
            _ => id,
        };
        (!hash.contains('-')).then(|| hash.to_owned())
    }

    fn import_id(&self, hash: &str) -> Result<String, PortableError> {
        match hash.len() == 40 && hash.bytes().all(|it| it.is_ascii_hexdigit()) {
            true => Ok(self.scope.imported_id(hash)),
            false => Err(invalid("its id is not a hash")),
        }
    }

    fn export_record(&self, mut record: Record) -> Option<ExportedItem> {
        record.entry_id = self.export_id(&record.entry_id)?;
        record.listing_hash = self.export_id(&record.listing_hash)?;
        Some(exported(record.id.clone(), &Item::Record(record), None))
    }

    fn export_entry(&self, mut entry: Entry) -> Option<ExportedItem> {
        let blob = Blob::new(entry.domain?, entry.sha256.parse().ok()?, entry.size);
        let key = entry.id;
        entry.id = self.export_id(&key)?;
        entry.source_url = entry.source_url.as_deref().and_then(public_address);
        Some(exported(key, &Item::Entry(entry), Some(blob)))
    }

    fn import_record(&self, record: &Record) -> Result<Vec<Statement>, PortableError> {
        if record.name.len().max(record.version.len()) > MAX_COORDINATE_BYTES {
            return Err(invalid("its name or version is too long"));
        }
        let entry = self.import_id(&record.entry_id)?;
        let row = RecordRow {
            entry: &entry,
            listing: match record.listing_hash.as_str() {
                "" => String::new(),
                hash => self.import_id(hash)?,
            },
            name: &record.name,
            version: &record.version,
            file: &record.file_path,
            document: &record.document,
        };
        let mark = "UPDATE registry_cached_files SET removed_at = $1 WHERE id = $2";
        Ok(vec![
            row.upsert(&self.scope, self.upstreams.registry.db.now()),
            sql!(mark, record.removed_at, row.identity(&self.scope).0),
        ])
    }

    fn import_entry(
        &self,
        entry: Entry,
        content: ImportedContent,
    ) -> Result<Vec<Statement>, PortableError> {
        let (id, registry) = (self.import_id(&entry.id)?, &self.upstreams.registry);
        let now = registry.db.now();
        let cached = Cached {
            blob: content.blob,
            checksums: Checksums {
                sha256: content.blob.digest.to_string(),
                sha512: content.sha512,
                sha1: content.sha1,
                md5: content.md5,
            },
            content_type: entry.content_type,
            stored: entry.stored.min(now),
            removed: entry.removed,
            etag: entry.etag,
            modified: entry.modified,
            checked: entry.checked.min(now),
            expires: self.scope.expiry(now),
            unstaged: None,
            last_used: None,
        };
        let source = entry.source_url.as_deref();
        let mut batch = (self.upstreams).replace_entry(&self.scope, &id, &cached, source, false);
        let reference = Reference::new(REFERENCE_KIND, &id);
        batch.extend(registry.state.forge.blobs.link(&cached.blob, &reference));
        Ok(batch.into_statements())
    }

    /// Returns the statements that store an item.
    fn statements(&self, item: &ImportedItem) -> Result<Vec<Statement>, PortableError> {
        let (scope, now) = (&self.scope, self.upstreams.registry.db.now());
        match item.parse::<Item>()? {
            Item::Denial {
                name,
                version,
                reason,
            } => {
                let upsert = denial_statement(scope.id, (&name, &version), &reason, now);
                Ok(vec![upsert.map_err(invalid)?])
            }
            Item::Record(record) => self.import_record(&record),
            Item::Entry(entry) => {
                let content = item.content.clone();
                self.import_entry(entry, content.ok_or_else(|| invalid("it has no content"))?)
            }
            Item::Absence { id } => Ok(vec![scope.absence_statement(&self.import_id(&id)?, now)]),
        }
    }

    /// Runs a batch unless the remote has lost its origin. The remote's new `updated` ends what frontends derived.
    async fn commit(&self, mut batch: Batch) -> Result<(), PortableError> {
        let (db, scope) = (&self.upstreams.registry.db, &self.scope);
        let touch = format!(
            "{TOUCH} AND origin = $3 AND (SELECT count(*) FROM registry_denied_versions WHERE scope = $2) <= $4"
        );
        let touch = sql!(touch, db.now(), scope.id, scope.origin, MAX_DENIED_VERSIONS);
        let last = batch.push(touch.guarded(Guard::Rows(1)));
        match db.execute(batch).await {
            Err(error) if error.failed_guard() == Some(last) => Err(invalid(format!(
                "the remote was cleared or deleted meanwhile, or would deny more than {MAX_DENIED_VERSIONS} versions"
            ))),
            result => Ok(result.map(drop)?),
        }
    }
}

fn exported(key: String, item: &Item, blob: Option<Blob>) -> ExportedItem {
    let data = serde_json::json!(item);
    ExportedItem { key, data, blob }
}

#[async_trait]
impl Portable for RemoteCache {
    /// Denials are in force before their files appear. Records precede entries, so that an export which runs during a
    /// download has no record without its entry: the other site would remove that.
    fn listings(&self) -> Vec<(&'static str, Statement)> {
        let denials = format!(
            "SELECT {DENIAL_KEY} AS item, reason AS revision, 0 AS bytes FROM registry_denied_versions WHERE scope = $1"
        );
        let records = "SELECT f.id AS item, f.digest || ' ' || CAST(coalesce(f.removed_at, 0) AS TEXT) AS revision, \
             octet_length(f.document) AS bytes FROM registry_cached_files f \
             WHERE f.scope = $1 AND EXISTS (SELECT 1 FROM registry_cache c WHERE c.id = f.entry_id)";
        let entries = format!(
            "SELECT id AS item, sha256 || ' ' || CAST(coalesce(removed, 0) AS TEXT) AS revision, 0 AS bytes {ENTRIES}"
        );
        let absences =
            "SELECT id AS item, '' AS revision, 0 AS bytes FROM registry_absences WHERE scope = $1";
        vec![
            ("denial", sql!(denials, self.scope.id)),
            ("record", sql!(records, self.scope.id)),
            ("entry", sql!(entries, self.scope.id)),
            ("absence", sql!(absences, self.scope.id)),
        ]
    }

    async fn load(&self, kind: &str, keys: &[String]) -> Result<Vec<ExportedItem>, PortableError> {
        let db = &self.upstreams.registry.db;
        let among =
            |select: Statement, column: &str| SqlBuilder::new(select).push_in(column, keys).build();
        Ok(match kind {
            "denial" => {
                let select = format!(
                    "SELECT {DENIAL_KEY} AS item, name, version, reason FROM registry_denied_versions WHERE scope = $1"
                );
                let query = among(sql!(select, self.scope.id), &format!("AND {DENIAL_KEY}"));
                let rows: Vec<(String, String, String, String)> = db.fetch_all(query).await?;
                Vec::from_iter(rows.into_iter().map(|(key, name, version, reason)| {
                    let denial = Item::Denial {
                        name,
                        version,
                        reason,
                    };
                    exported(key, &denial, None)
                }))
            }
            "record" => {
                let select = "SELECT id, entry_id, listing_hash, name, version, file_path, document, removed_at \
                     FROM registry_cached_files";
                let query = among(sql!(select), "WHERE id");
                let rows: Vec<Record> = db.fetch_all(query).await?;
                Vec::from_iter(rows.into_iter().filter_map(|it| self.export_record(it)))
            }
            "entry" => {
                let select = format!(
                    "SELECT id, domain, sha256, size, content_type, etag, modified, stored, checked, removed, source_url \
                     FROM registry_cache WHERE NOT {}",
                    is_lost_sql("registry_cache")
                );
                let query = among(sql!(select), "AND id");
                let rows: Vec<Entry> = db.fetch_all(query).await?;
                Vec::from_iter(rows.into_iter().filter_map(|it| self.export_entry(it)))
            }
            _ => Vec::from_iter(keys.iter().filter_map(|key| {
                let id = self.export_id(key)?;
                Some(exported(key.clone(), &Item::Absence { id }, None))
            })),
        })
    }

    fn check(&self, item: &ImportedItem) -> Result<(), PortableError> {
        let statements = self.statements(item)?;
        let bytes: usize = texts(&statements).map(str::len).sum();
        match bytes > MAX_ITEM_BYTES || texts(&statements).any(|it| it.contains('\0')) {
            true => Err(invalid("it is too large, or contains a NUL")),
            false => Ok(()),
        }
    }

    async fn store(&self, items: &[ImportedItem]) -> Result<(), PortableError> {
        let (mut batch, mut bytes) = (Batch::new(), 0);
        for item in items {
            let statements = self.statements(item)?;
            let size: usize = texts(&statements).map(str::len).sum();
            if bytes + size > IMPORT_BATCH_BYTES || batch.len() > IMPORT_BATCH_STATEMENTS {
                self.commit(std::mem::take(&mut batch)).await?;
                bytes = 0;
            }
            bytes += size;
            batch.extend(statements);
        }
        self.commit(batch).await?;
        for hash in items.iter().filter_map(|it| it.data["id"].as_str()) {
            self.upstreams.recent.remove(&self.scope.imported_id(hash));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_exported_address_has_no_credentials() {
        let address = super::public_address("https://user:secret@example.org/a.tgz?token=secret#a");
        assert_eq!(address.as_deref(), Some("https://example.org/a.tgz"));
    }
}
