//! Response bodies.

use domain::Repository;
use frontend_core::api::user::User;
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use serde::Serialize;
use utoipa::ToSchema;

use crate::asset::Asset;
use crate::details::{Details, ghost};
use crate::release;

/// A file of a release.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Attachment {
    id: i64,
    name: String,
    size: u64,
    download_count: u64,
    created_at: String,
    /// The id in the form of a UUID.
    uuid: String,
    browser_download_url: String,
    /// `sha256:` and the digest of the content, as on GitHub. Gitea has no such field.
    digest: String,
}

impl Attachment {
    pub(super) fn new(
        asset: &Asset,
        release: &release::Release,
        repository: &Repository,
        base: &BaseUrl,
    ) -> Self {
        let id = asset.id.0;
        Self {
            id,
            name: asset.name.clone(),
            size: asset.size,
            download_count: asset.downloads,
            created_at: rfc3339(asset.created),
            uuid: format!(
                "{:08x}-0000-8000-8000-{:012x}",
                id >> 48,
                id & 0xffff_ffff_ffff
            ),
            browser_download_url: format!("{}{}", base.as_str(), asset.path(repository, release)),
            digest: format!("sha256:{}", asset.sha256),
        }
    }
}

/// A release.
#[derive(Debug, Serialize, ToSchema)]
pub struct Release {
    id: i64,
    tag_name: String,
    target_commitish: String,
    name: String,
    /// The notes, in Markdown.
    body: String,
    url: String,
    html_url: String,
    tarball_url: String,
    zipball_url: String,
    upload_url: String,
    draft: bool,
    prerelease: bool,
    created_at: String,
    /// For a draft, the time of its creation or last publication.
    published_at: String,
    author: User,
    assets: Vec<Attachment>,
}

impl Release {
    pub(crate) fn new(details: Details, repository: &Repository, base: &BaseUrl) -> Self {
        let (release, root) = (details.release, base.as_str());
        let url = format!(
            "{root}/api/v1/repos/{}/releases/{}",
            repository.full_name(),
            release.id
        );
        let assets = details.assets.iter();
        Self {
            id: release.id.0,
            html_url: format!("{root}{}", release.path(repository, "tag")),
            tarball_url: format!("{root}{}", release.archive_path(repository, "tar.gz")),
            zipball_url: format!("{root}{}", release.archive_path(repository, "zip")),
            upload_url: format!("{url}/assets"),
            url,
            draft: release.is_draft,
            prerelease: release.is_prerelease,
            created_at: rfc3339(release.created),
            published_at: rfc3339(release.published),
            author: User::owner(&details.author.unwrap_or_else(ghost), base),
            assets: assets
                .map(|it| Attachment::new(it, &release, repository, base))
                .collect(),
            tag_name: release.tag,
            target_commitish: release.target,
            name: release.title,
            body: release.notes,
        }
    }
}
