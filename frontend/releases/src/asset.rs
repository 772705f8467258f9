//! The files of a release.

use domain::{DbError, Repository};
use frontend_core::request::encode_path;
use platform_blobs::{Blob, BlobError, Reference, StagedBlob};
use platform_db::{Batch, Guard, SqlBuilder, Statement, id_type, sql};
use runtime::Timestamp;
use serde::Deserialize;
use storage_node_api::DedupDomain;

use crate::change::event;
use crate::error::ReleaseError;
use crate::limits::{ASSETS_PER_RELEASE, NAME_BYTES, RELEASES_PER_ASSET_QUERY};
use crate::release::{Release, ReleaseId};
use crate::store::ReleaseStore;

/// The kind of the blob references that assets hold.
const REFERENCE_KIND: &str = "release_asset";

const SELECT: &str = "SELECT id, release_id, name, domain, sha256, size, downloads, created \
                      FROM release_assets";

id_type! {
    /// The id of an asset.
    pub(crate) struct AssetId;
}

/// A file of a release.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Asset {
    pub(crate) id: AssetId,
    pub(crate) release_id: ReleaseId,
    pub(crate) name: String,
    domain: i64,
    /// The SHA-256 of the content, in hexadecimal.
    pub(crate) sha256: String,
    pub(crate) size: u64,
    pub(crate) downloads: u64,
    pub(crate) created: Timestamp,
}

impl Asset {
    /// Returns the content's blob.
    pub(crate) fn blob(&self) -> Result<Blob, DbError> {
        let invalid = |_| DbError::Decode(format!("{:?} is not a digest", self.sha256));
        let digest = self.sha256.parse().map_err(invalid)?;
        Ok(Blob::new(
            DedupDomain(self.domain.cast_unsigned()),
            digest,
            self.size,
        ))
    }

    /// Returns the path at which the asset is downloaded.
    pub(crate) fn path(&self, repository: &Repository, release: &Release) -> String {
        let directory = release.path(repository, "download");
        format!("{directory}/{}", encode_path(&self.name))
    }
}

/// Validates an asset's name, and returns it without surrounding spaces.
pub(crate) fn asset_name(name: &str) -> Result<&str, ReleaseError> {
    let name = name.trim();
    let is_forbidden = |c: char| c.is_control() || matches!(c, '/' | '\\');
    if matches!(name, "" | "." | "..") || name.len() > NAME_BYTES || name.contains(is_forbidden) {
        let message = format!(
            "an asset needs a file name of at most {NAME_BYTES} bytes, \
             without slashes or control characters"
        );
        return Err(ReleaseError::invalid("name", message));
    }
    Ok(name)
}

impl ReleaseStore {
    /// Lists the assets of some releases, by name within each.
    pub(crate) async fn assets(&self, releases: &[Release]) -> Result<Vec<Asset>, DbError> {
        let mut assets = Vec::new();
        for releases in releases.chunks(RELEASES_PER_ASSET_QUERY) {
            let query = SqlBuilder::new(sql!(SELECT))
                .push_in("WHERE release_id", releases.iter().map(|it| it.id))
                .push(sql!("ORDER BY release_id, name"))
                .build();
            assets.extend(self.db.fetch_all::<Asset>(query).await?);
        }
        for asset in &mut assets {
            asset.downloads += self.downloads.of(asset.id);
        }
        Ok(assets)
    }

    /// Finds an asset by its name.
    pub(crate) async fn asset_by_name(
        &self,
        release: &Release,
        name: &str,
    ) -> Result<Option<Asset>, DbError> {
        if name.contains('\0') {
            return Ok(None);
        }
        let query = format!("{SELECT} WHERE release_id = $1 AND name = $2");
        self.db.fetch_optional(sql!(query, release.id, name)).await
    }

    /// Finds an asset by its id.
    pub(crate) async fn asset(&self, release: &Release, id: i64) -> Result<Asset, ReleaseError> {
        let query = format!("{SELECT} WHERE release_id = $1 AND id = $2");
        let found = self.db.fetch_optional(sql!(query, release.id, id)).await?;
        let mut asset: Asset = found.ok_or(ReleaseError::NotFound)?;
        asset.downloads += self.downloads.of(asset.id);
        Ok(asset)
    }

    /// Adds a staged upload to a release.
    pub(crate) async fn add_asset(
        &self,
        repository: &Repository,
        release: &Release,
        name: &str,
        staged: &StagedBlob,
    ) -> Result<Asset, ReleaseError> {
        let asset = Asset {
            id: AssetId(self.db.new_id()),
            release_id: release.id,
            name: asset_name(name)?.to_owned(),
            domain: staged.blob.domain.0.cast_signed(),
            sha256: staged.blob.digest.to_string(),
            size: staged.blob.size,
            downloads: 0,
            created: self.db.now(),
        };
        let mut batch = Batch::new();
        let exists = sql!(
            "SELECT l.id FROM releases l JOIN repositories r ON r.id = l.repository_id \
             WHERE l.id = $1 AND r.state = 'active'",
            release.id
        );
        let exists = batch.push(exists.guarded(Guard::Rows(1)));
        let last = sql!(
            "SELECT id FROM release_assets WHERE release_id = $1 ORDER BY name LIMIT 1 OFFSET $2",
            release.id,
            ASSETS_PER_RELEASE - 1
        );
        let has_room = batch.push(last.guarded(Guard::Rows(0)));
        batch.push(insert(repository, &asset));
        let event = event("release_asset.create", repository, release);
        batch.push(event.detail("name", &asset.name).statement(&self.db));
        let reference = Reference::new(REFERENCE_KIND, asset.id);
        match self.blobs.commit(staged, &reference, batch).await {
            Ok(_) => Ok(asset),
            Err(BlobError::Db(error)) => Err(match error.failed_guard() {
                Some(index) if index == exists => ReleaseError::NotFound,
                Some(index) if index == has_room => ReleaseError::TooManyAssets,
                _ => name_conflict(error, asset.name),
            }),
            Err(error) => Err(error.into()),
        }
    }

    /// Renames an asset.
    pub(crate) async fn rename_asset(
        &self,
        repository: &Repository,
        release: &Release,
        asset: &mut Asset,
        name: &str,
    ) -> Result<(), ReleaseError> {
        let name = asset_name(name)?.to_owned();
        let update = sql!(
            "UPDATE release_assets SET name = $2 WHERE id = $1",
            asset.id,
            name
        );
        let event = event("release_asset.rename", repository, release);
        let event = event.detail("from", &asset.name).detail("name", &name);
        let batch = vec![update.guarded(Guard::Rows(1)), event.statement(&self.db)];
        match self.db.execute(batch).await {
            Ok(_) => asset.name = name,
            Err(error) if error.failed_guard().is_some() => return Err(ReleaseError::NotFound),
            Err(error) => return Err(name_conflict(error, name)),
        }
        Ok(())
    }

    /// Deletes an asset.
    pub(crate) async fn delete_asset(
        &self,
        repository: &Repository,
        release: &Release,
        asset: &Asset,
    ) -> Result<(), DbError> {
        let select = sql!("SELECT id FROM release_assets WHERE id = $1", asset.id);
        let mut batch = self.delete_assets(&select);
        let event = event("release_asset.delete", repository, release);
        batch.push(event.detail("name", &asset.name).statement(&self.db));
        self.db.execute(batch).await.map(drop)
    }

    /// Returns the statements that delete the assets whose ids a bounded query selects, and release
    /// their blobs. The deletion is the last.
    pub(crate) fn delete_assets(&self, ids: &Statement) -> Vec<Statement> {
        let condition = format!("FROM release_assets WHERE id IN ({})", ids.sql);
        let holders = format!("SELECT CAST(id AS TEXT) {condition}");
        let mut statements = self
            .blobs
            .release(REFERENCE_KIND, &holders, ids.params.clone());
        statements.push(Statement::new(
            format!("DELETE {condition}"),
            ids.params.clone(),
        ));
        statements
    }
}

fn insert(repository: &Repository, asset: &Asset) -> Statement {
    sql!(
        "INSERT INTO release_assets (id, release_id, repository_id, name, domain, sha256, size, \
         downloads, created) VALUES ($1, $2, $3, $4, $5, $6, $7, 0, $8)",
        asset.id,
        asset.release_id,
        repository.key,
        asset.name,
        asset.domain,
        asset.sha256,
        asset.size,
        asset.created,
    )
}

fn name_conflict(error: DbError, name: String) -> ReleaseError {
    match error.failed_constraint() {
        Some(_) => ReleaseError::AssetNameTaken(name),
        None => error.into(),
    }
}
