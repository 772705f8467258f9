//! The use cases that both REST APIs share. The caller checks the permission.

use ci_engine::RunId;
use domain::RepositoryKey;
use frontend_core::api::ApiError;
use frontend_core::request::BaseUrl;
use platform_db::{Page, Slice, SqlBuilder, sql};
use serde::Deserialize;

use crate::Artifacts;
use crate::archive::{Archive, Kind, Result, finished, without_nul};
use crate::caches::key_starts_with;
use crate::limits::{DELETED_CACHES, REST_URL_LIFE};

/// The artifacts to list.
#[derive(Debug)]
pub struct ArtifactFilter {
    /// Their run.
    pub run: Option<RunId>,
    /// Their exact name.
    pub name: Option<String>,
    /// Whether the oldest goes first.
    pub is_oldest_first: bool,
}

/// The caches to list.
#[derive(Debug, Deserialize)]
pub struct CacheFilter {
    /// A full ref, or the name of a branch.
    pub r#ref: Option<String>,
    /// The start of the key.
    pub key: Option<String>,
    /// `last_accessed_at` (the default), `created_at` or `size_in_bytes`.
    pub sort: Option<String>,
    /// `desc` (the default) or `asc`.
    pub direction: Option<String>,
}

fn caches_of(repository: RepositoryKey, git_ref: Option<&str>) -> SqlBuilder {
    let mut query = finished(repository, Kind::Cache);
    if let Some(name) = git_ref.map(without_nul) {
        query.push(sql!(
            "AND scope IN ($1, $2)",
            name,
            format!("refs/heads/{name}")
        ));
    }
    query
}

impl Artifacts {
    /// Lists a repository's artifacts.
    #[boxed::future]
    pub async fn artifacts(
        &self,
        repository: RepositoryKey,
        filter: &ArtifactFilter,
        slice: Slice,
    ) -> Result<Page<Archive>> {
        let mut query = finished(repository, Kind::Artifact);
        if let Some(run) = filter.run {
            query.push(sql!("AND scope = $1 AND run_id = $2", run.to_string(), run));
        }
        if let Some(name) = &filter.name {
            query.push(sql!("AND name = $1", without_nul(name)));
        }
        let direction = if filter.is_oldest_first {
            "ASC"
        } else {
            "DESC"
        };
        query.push(sql!(format!("ORDER BY created {direction}, id")));
        Ok(self.db.fetch_page(query.build(), slice).await?)
    }

    /// Returns a short-lived URL of an artifact's content that needs no credentials, unless it has expired.
    #[boxed::future]
    pub async fn content_url(&self, base: &BaseUrl, artifact: &Archive) -> Result<Option<String>> {
        if !artifact.is_available(self.db.now()) {
            return Ok(None);
        }
        self.download_url(base, artifact.id, REST_URL_LIFE)
            .await
            .map(Some)
    }

    /// Lists a repository's caches.
    #[boxed::future]
    pub async fn caches(
        &self,
        repository: RepositoryKey,
        filter: &CacheFilter,
        slice: Slice,
    ) -> Result<Page<Archive>> {
        let column = match filter.sort.as_deref() {
            None | Some("last_accessed_at") => "expires",
            Some("created_at") => "created",
            Some("size_in_bytes") => "size",
            Some(_) => {
                return Err(ApiError::invalid(
                    "`sort` must be last_accessed_at, created_at or size_in_bytes",
                ));
            }
        };
        let direction = match filter.direction.as_deref() {
            None | Some("desc") => "DESC",
            Some("asc") => "ASC",
            Some(_) => return Err(ApiError::invalid("`direction` must be asc or desc")),
        };
        let query = caches_of(repository, filter.r#ref.as_deref())
            .push(key_starts_with(&without_nul(
                filter.key.as_deref().unwrap_or_default(),
            )))
            .push(sql!(format!("ORDER BY {column} {direction}, id")))
            .build();
        Ok(self.db.fetch_page(query, slice).await?)
    }

    /// Deletes the caches with a key, and returns them. There must be one.
    #[boxed::future]
    pub async fn delete_caches(
        &self,
        repository: RepositoryKey,
        key: &str,
        git_ref: Option<&str>,
    ) -> Result<Vec<Archive>> {
        let key = without_nul(&key.to_lowercase());
        let with_key = sql!(
            "AND name_key = $1 ORDER BY id LIMIT $2",
            key,
            DELETED_CACHES
        );
        let query = caches_of(repository, git_ref).push(with_key).build();
        let caches: Vec<Archive> = self.db.fetch_all(query).await?;
        self.delete(&caches).await?;
        match caches.is_empty() {
            true => Err(Kind::Cache.missing()),
            false => Ok(caches),
        }
    }
}
