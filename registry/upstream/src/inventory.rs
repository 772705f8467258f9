//! What a remote can serve without its upstream.

use std::collections::HashMap;

use platform_db::{DbError, SqlBuilder, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use storage_node_api::limits::MAX_ROWS;

use crate::limits::{EXPIRY_ROWS, MAX_LISTED_FILES};
use crate::versions::{name_key, version_key};
use crate::{Remote, UpstreamError, Upstreams};

/// A cached file of a version.
#[derive(Debug, Deserialize)]
pub struct CachedFile {
    name_key: String,
    version_key: String,
    /// Its name in the index; empty if no index lists it.
    pub file_path: String,
    /// The address that it came from, if that is known.
    pub source_url: Option<String>,
    /// The SHA-256 of its content.
    pub sha256: String,
}

/// The cached files of a remote, by package and version.
#[derive(Debug, Default)]
pub struct Inventory(HashMap<String, HashMap<String, Vec<CachedFile>>>);

impl Inventory {
    /// Whether a package has cached files.
    pub fn has(&self, name: &str) -> bool {
        self.0.contains_key(&name_key(name))
    }

    /// Returns the cached files of a version.
    pub fn files(&self, name: &str, version: &str) -> &[CachedFile] {
        let versions = self.0.get(&name_key(name));
        let files = versions.and_then(|it| it.get(&version_key(version)));
        files.map_or(&[][..], Vec::as_slice)
    }
}

/// Selects from the records `f` of one package or of all, and their readable entries `c`.
fn select(columns: &str, remote: &Remote, name: Option<&str>) -> SqlBuilder {
    let select = format!(
        "SELECT {columns} FROM registry_cached_files f JOIN registry_cache c ON c.id = f.entry_id \
         WHERE f.scope = $1 AND NOT {}",
        platform_blobs::is_lost_sql("c")
    );
    let mut query = SqlBuilder::new(sql!(select, remote.scope.id));
    if let Some(name) = name {
        query.push(sql!("AND f.name_key = $1", name_key(name)));
    }
    query
}

impl Upstreams {
    /// Returns the first rows of an ordered query of cached files, which may be more than one result holds.
    pub(crate) async fn fetch_files<T: DeserializeOwned>(
        &self,
        query: Statement,
    ) -> Result<Vec<T>, DbError> {
        let mut files = Vec::new();
        for offset in (0..MAX_LISTED_FILES).step_by(MAX_ROWS) {
            let page = SqlBuilder::new(query.clone())
                .push(sql!("LIMIT $1 OFFSET $2", MAX_ROWS, offset))
                .build();
            let page: Vec<T> = self.registry.db.fetch_all(page).await?;
            let is_last = page.len() < MAX_ROWS;
            files.extend(page);
            if is_last {
                break;
            }
        }
        Ok(files)
    }

    /// Returns the address that any one of a remote's cached files came from.
    pub(crate) async fn sample_address(&self, remote: &Remote) -> Result<Option<String>, DbError> {
        let query = select("c.source_url", remote, None)
            .push(sql!("AND c.source_url LIKE 'http%' LIMIT 1"))
            .build();
        self.registry.db.fetch_optional(query).await
    }

    /// Returns the cached files of one package or of all, as far as the limit allows.
    #[boxed::future]
    pub async fn inventory(
        &self,
        remote: &Remote,
        name: Option<&str>,
    ) -> Result<Inventory, UpstreamError> {
        let columns = "f.name_key, f.version_key, f.file_path, c.source_url, c.sha256";
        let query = select(columns, remote, name)
            .push(sql!("ORDER BY f.checked DESC, f.id"))
            .build();
        let files: Vec<CachedFile> = self.fetch_files(query).await?;
        let mut inventory = Inventory::default();
        for file in files {
            let versions = inventory.0.entry(file.name_key.clone()).or_default();
            versions
                .entry(file.version_key.clone())
                .or_default()
                .push(file);
        }
        Ok(inventory)
    }

    /// Returns a value that changes with the [`inventory`](Self::inventory).
    #[boxed::future]
    pub async fn inventory_revision(
        &self,
        remote: &Remote,
        name: Option<&str>,
    ) -> Result<(u64, Option<Timestamp>), UpstreamError> {
        let query = select("count(*) AS files, max(c.stored) AS latest", remote, name).build();
        Ok(self.registry.db.fetch_one(query).await?)
    }

    /// Returns up to `limit` cached manifests that an image's tag has stood for, the latest first.
    #[boxed::future]
    pub async fn manifests_of_tag(
        &self,
        remote: &Remote,
        (name, tag): (&str, &str),
        limit: u32,
    ) -> Result<Vec<String>, UpstreamError> {
        let rest = "AND f.version_key = $1 AND f.version = $2 AND substr(f.document, 8) = c.sha256 \
             GROUP BY f.document ORDER BY min(c.stored) DESC, f.document LIMIT $3";
        let query = select("f.document", remote, Some(name))
            .push(sql!(rest, version_key(tag), tag, limit))
            .build();
        Ok(self.registry.db.fetch_all(query).await?)
    }

    /// Returns those of some SHA-256 digests whose content a remote has at any address.
    #[boxed::future]
    pub async fn cached_digests(
        &self,
        remote: &Remote,
        digests: &[String],
    ) -> Result<Vec<String>, UpstreamError> {
        let (scope, mut cached) = (&remote.scope, Vec::new());
        let select =
            "SELECT DISTINCT sha256 FROM registry_cache WHERE owner_id = $1 AND scope + 0 = $2";
        for digests in digests.chunks(EXPIRY_ROWS as usize) {
            let query = SqlBuilder::new(sql!(select, scope.charged_to, scope.id))
                .push_in("AND sha256", digests)
                .build();
            let found: Vec<String> = self.registry.db.fetch_all(query).await?;
            cached.extend(found);
        }
        Ok(cached)
    }
}
