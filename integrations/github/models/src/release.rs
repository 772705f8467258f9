//! Releases and their assets.

use std::collections::HashMap;

use domain::accounts::Owner;
use domain::{AccountId, Repository};
use frontend_releases::{self as stored, ReleaseRow, ReleaseStore};
use github_core::models::SimpleUser;
use github_core::{Context, NodeId, Result, Time, encode_path};
use serde::Serialize;

/// A release.
#[derive(Clone, Debug, Serialize)]
pub struct Release {
    url: String,
    assets_url: String,
    upload_url: String,
    html_url: String,
    id: i64,
    node_id: NodeId,
    author: SimpleUser,
    tag_name: String,
    target_commitish: String,
    name: String,
    draft: bool,
    prerelease: bool,
    immutable: bool,
    created_at: Time,
    published_at: Option<Time>,
    assets: Vec<ReleaseAsset>,
    tarball_url: Option<String>,
    zipball_url: Option<String>,
    body: String,
}

/// A file of a release.
#[derive(Clone, Debug, Serialize)]
pub struct ReleaseAsset {
    url: String,
    id: i64,
    node_id: NodeId,
    name: String,
    label: String,
    uploader: Option<SimpleUser>,
    content_type: String,
    state: &'static str,
    size: u64,
    digest: String,
    download_count: u64,
    created_at: Time,
    updated_at: Time,
    browser_download_url: String,
}

impl Release {
    /// Builds the models of a page of releases.
    #[boxed::future]
    pub async fn load(
        cx: &Context,
        repository: &Repository,
        releases: Vec<ReleaseRow>,
    ) -> Result<Vec<Self>> {
        Self::load_from(&ReleaseStore::new(&cx.state), cx, repository, releases).await
    }

    /// Like [`load`](Self::load), with the downloads that a store has counted but not yet saved.
    #[boxed::future]
    pub async fn load_from(
        store: &ReleaseStore,
        cx: &Context,
        repository: &Repository,
        releases: Vec<ReleaseRow>,
    ) -> Result<Vec<Self>> {
        let assets = store.assets(&releases).await?;
        let ids = releases
            .iter()
            .map(|it| it.author_id)
            .chain(assets.iter().filter_map(|it| it.uploader_id))
            .collect();
        let (accounts, urls) = (store.authors(&cx.viewer, ids).await?, &cx.urls);
        let models = releases.into_iter().map(|release| {
            let url = urls.repo_api(repository, format_args!("/releases/{}", release.id));
            let [tarball_url, zipball_url] = ["tarball", "zipball"].map(|kind| {
                let path = format!("/{kind}/{}", encode_path(release.tag_name()));
                (!release.is_draft).then(|| urls.repo_api(repository, path))
            });
            let own = assets.iter().filter(|it| it.release_id == release.id);
            let author = accounts.get(&release.author_id);
            Self {
                assets_url: format!("{url}/assets"),
                upload_url: format!("{url}/assets{{?name,label}}"),
                url,
                html_url: urls.html(release.path(repository, "tag")),
                id: release.id.0,
                node_id: NodeId::Release(repository.key, release.id.0),
                author: author
                    .map_or_else(|| SimpleUser::ghost(urls), |it| SimpleUser::new(it, urls)),
                tag_name: release.tag_name().to_owned(),
                draft: release.is_draft,
                prerelease: release.is_prerelease,
                immutable: false,
                created_at: release.created_at().into(),
                published_at: (!release.is_draft).then(|| release.published.into()),
                assets: own
                    .map(|it| ReleaseAsset::new(cx, repository, &release, it, &accounts))
                    .collect(),
                tarball_url,
                zipball_url,
                target_commitish: release.target,
                name: release.title,
                body: release.notes,
            }
        });
        Ok(models.collect())
    }
}

impl ReleaseAsset {
    /// Builds the models of some assets of one release.
    #[boxed::future]
    pub async fn load(
        cx: &Context,
        repository: &Repository,
        release: &ReleaseRow,
        assets: &[stored::ReleaseAsset],
    ) -> Result<Vec<Self>> {
        let ids = assets.iter().filter_map(|it| it.uploader_id).collect();
        let accounts = ReleaseStore::new(&cx.state)
            .authors(&cx.viewer, ids)
            .await?;
        Ok(assets
            .iter()
            .map(|it| Self::new(cx, repository, release, it, &accounts))
            .collect())
    }

    fn new(
        cx: &Context,
        repository: &Repository,
        release: &ReleaseRow,
        asset: &stored::ReleaseAsset,
        accounts: &HashMap<AccountId, Owner>,
    ) -> Self {
        let (urls, uploader) = (&cx.urls, asset.uploader_id.and_then(|id| accounts.get(&id)));
        Self {
            url: urls.repo_api(repository, format_args!("/releases/assets/{}", asset.id)),
            id: asset.id.0,
            node_id: NodeId::ReleaseAsset(repository.key, asset.id.0),
            name: asset.name.clone(),
            label: asset.label.clone(),
            uploader: uploader.map(|it| SimpleUser::new(it, urls)),
            content_type: asset.content_type.clone(),
            state: "uploaded",
            size: asset.size,
            digest: format!("sha256:{}", asset.sha256),
            download_count: asset.downloads,
            created_at: asset.created.into(),
            updated_at: asset.updated.unwrap_or(asset.created).into(),
            browser_download_url: urls.html(asset.path(repository, release)),
        }
    }
}
