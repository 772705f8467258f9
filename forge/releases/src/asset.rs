//! The files of a release.

use domain::{AccountId, DbError, Page, Repository, Slice};
use frontend_core::request::encode_path;
use platform_blobs::{Blob, BlobError, Reference};
use platform_db::{Batch, Guard, SqlBuilder, Statement, id_type, sql};
use runtime::Timestamp;
use serde::Deserialize;
use storage_node_api::DedupDomain;

use crate::change::event;
use crate::error::ReleaseError;
use crate::limits::{ASSETS_PER_RELEASE, NAME_BYTES, RELEASES_PER_ASSET_QUERY};
use crate::release::{Release, ReleaseId, Scope, Selector};
use crate::store::ReleaseStore;
use crate::upload::StagedFile;

/// The kind of the blob references that assets hold.
pub const REFERENCE_KIND: &str = "release_asset";

const SELECT: &str = "SELECT id, release_id, name, domain, sha256, size, downloads, created, \
                      label, content_type, uploader_id, updated FROM release_assets";

id_type! {
    /// The id of an asset.
    pub struct AssetId;
}

/// A file of a release.
#[derive(Clone, Debug, Deserialize)]
pub struct Asset {
    /// Its id.
    pub id: AssetId,
    /// Its release.
    pub release_id: ReleaseId,
    /// Its file name.
    pub name: String,
    domain: i64,
    /// The SHA-256 of the content, in hexadecimal.
    pub sha256: String,
    /// Its size in bytes.
    pub size: u64,
    /// The number of its downloads.
    pub downloads: u64,
    /// When it was uploaded.
    pub created: Timestamp,
    /// A short description; may be empty.
    pub label: String,
    /// The media type that its uploader stated. Downloads do not use it.
    pub content_type: String,
    /// The account that uploaded it, if that is known.
    pub uploader_id: Option<AccountId>,
    /// When its name or label was last changed.
    pub updated: Option<Timestamp>,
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
    pub fn path(&self, repository: &Repository, release: &Release) -> String {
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

/// Validates an asset's label or media type.
pub(crate) fn one_line(field: &'static str, text: &str) -> Result<String, ReleaseError> {
    if text.len() > NAME_BYTES || text.contains(char::is_control) {
        let message = format!("`{field}` is one line of at most {NAME_BYTES} bytes");
        return Err(ReleaseError::invalid(field, message));
    }
    Ok(text.trim().to_owned())
}

impl ReleaseStore {
    /// Lists one page of a release's assets, by name.
    #[boxed::future]
    pub async fn asset_page(
        &self,
        release: &Release,
        slice: Slice,
    ) -> Result<Page<Asset>, DbError> {
        let query = sql!(
            format!("{SELECT} WHERE release_id = $1 ORDER BY name"),
            release.id
        );
        let mut page: Page<Asset> = self.db.fetch_page(query, slice).await?;
        for asset in &mut page.items {
            asset.downloads += self.downloads.of(asset.id);
        }
        Ok(page)
    }

    /// Finds an asset of any release in a scope.
    #[boxed::future]
    pub async fn find_asset(
        &self,
        scope: Scope,
        id: i64,
    ) -> Result<(Release, Asset), ReleaseError> {
        let query = sql!("SELECT release_id FROM release_assets WHERE id = $1", id);
        let release = self
            .db
            .fetch_optional(query)
            .await?
            .ok_or(ReleaseError::NotFound)?;
        let release = self.get(scope, Selector::Id(release)).await?;
        let asset = self.asset(&release, id).await?;
        Ok((release, asset))
    }

    /// Lists the assets of some releases, by name within each.
    #[boxed::future]
    pub async fn assets(&self, releases: &[Release]) -> Result<Vec<Asset>, DbError> {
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

    /// Adds a staged upload to a release. `first` is run before it, in the same batch.
    pub(crate) async fn add_asset(
        &self,
        repository: &Repository,
        release: &Release,
        file: &StagedFile,
        uploader_id: Option<AccountId>,
        first: Vec<Statement>,
    ) -> Result<Asset, ReleaseError> {
        let staged = &file.blob;
        let asset = Asset {
            id: AssetId(self.db.new_id()),
            release_id: release.id,
            name: file.name.clone(),
            domain: staged.blob.domain.0.cast_signed(),
            sha256: staged.blob.digest.to_string(),
            size: staged.blob.size,
            downloads: 0,
            created: self.db.now(),
            label: file.label.clone(),
            content_type: file.content_type.clone(),
            uploader_id,
            updated: None,
        };
        let mut batch = Batch::from(first);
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

    /// Returns the statements that free an asset's name, by appending the lowest unused number.
    pub(crate) async fn plan_set_aside(
        &self,
        repository: &Repository,
        release: &Release,
        asset: &Asset,
    ) -> Result<Vec<Statement>, ReleaseError> {
        let query = sql!(
            "SELECT name FROM release_assets WHERE release_id = $1",
            release.id
        );
        let taken: Vec<String> = self.db.fetch_all(query).await?;
        let name = (1..=ASSETS_PER_RELEASE)
            .map(|number| format!("{}.{number}", asset.name))
            .find(|name| !taken.contains(name) && name.len() <= NAME_BYTES)
            .ok_or_else(|| ReleaseError::AssetNameTaken(asset.name.clone()))?;
        let update =
            "UPDATE release_assets SET name = $3, updated = $4 WHERE id = $1 AND name = $2";
        let event = event("release_asset.rename", repository, release);
        let event = event.detail("from", &asset.name).detail("name", &name);
        Ok(vec![
            sql!(update, asset.id, asset.name, name, self.db.now()),
            event.statement(&self.db),
        ])
    }

    /// Changes an asset's name or label.
    #[boxed::future]
    pub async fn edit_asset(
        &self,
        repository: &Repository,
        release: &Release,
        asset: &mut Asset,
        name: Option<&str>,
        label: Option<&str>,
    ) -> Result<(), ReleaseError> {
        let name = asset_name(name.unwrap_or(&asset.name))?.to_owned();
        let (label, now) = (
            one_line("label", label.unwrap_or(&asset.label))?,
            self.db.now(),
        );
        let update = sql!(
            "UPDATE release_assets SET name = $2, label = $3, updated = $4 WHERE id = $1",
            asset.id,
            name,
            label,
            now
        );
        let event = event("release_asset.rename", repository, release);
        let event = event.detail("from", &asset.name).detail("name", &name);
        let batch = vec![update.guarded(Guard::Rows(1)), event.statement(&self.db)];
        match self.db.execute(batch).await {
            Ok(_) => (asset.name, asset.label, asset.updated) = (name, label, Some(now)),
            Err(error) if error.failed_guard().is_some() => return Err(ReleaseError::NotFound),
            Err(error) => return Err(name_conflict(error, name)),
        }
        Ok(())
    }

    /// Deletes an asset.
    #[boxed::future]
    pub async fn delete_asset(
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
         downloads, created, label, content_type, uploader_id) \
         VALUES ($1, $2, $3, $4, $5, $6, $7, 0, $8, $9, $10, $11)",
        asset.id,
        asset.release_id,
        repository.key,
        asset.name,
        asset.domain,
        asset.sha256,
        asset.size,
        asset.created,
        asset.label,
        asset.content_type,
        asset.uploader_id,
    )
}

fn name_conflict(error: DbError, name: String) -> ReleaseError {
    match error.failed_constraint() {
        Some(_) => ReleaseError::AssetNameTaken(name),
        None => error.into(),
    }
}
