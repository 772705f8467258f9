//! The page of an image: one version in detail, then all tags, then the owner's forms.

mod details;
mod tags;

use std::sync::Arc;

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Router};
use domain::accounts::Owner;
use frontend_core::AppState;
use frontend_core::permission::{Read, Write};
use frontend_core::request::BaseUrl;
use frontend_core::routing::get;
use frontend_ui::error::PageError;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use registry_core::pages::{RecentDownloads, heading, management, version_path};
use registry_core::{Authorized, Package, Registry, Version};
use serde::Deserialize;

use crate::ImageSecurity;
use crate::name::ImageName;

/// The hexadecimal digits of an abbreviated digest.
const SHORT_DIGEST_CHARS: usize = 12;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/{owner}/-/packages/container/{name}", get(show))
        .route("/{owner}/-/packages/container/{name}/{version}", get(show))
}

#[derive(Deserialize)]
struct ImagePath {
    owner: String,
    name: String,
    version: Option<String>,
}

/// The image that a page shows.
struct ImagePage<'a> {
    registry: &'a Registry,
    security: Option<&'a dyn ImageSecurity>,
    visitor: &'a Visitor,
    access: &'a Authorized<Read>,
    owner: &'a Owner,
    package: &'a Package,
    /// The name that clients pull, with the host.
    full_name: String,
}

async fn show(
    Extension(registry): Extension<Arc<Registry>>,
    Extension(security): Extension<Option<Arc<dyn ImageSecurity>>>,
    Extension(visitor): Extension<Visitor>,
    Extension(base): Extension<BaseUrl>,
    Path(path): Path<ImagePath>,
) -> Result<Response, PageError> {
    let image = ImageName::new(
        path.owner.to_ascii_lowercase(),
        path.name.to_ascii_lowercase(),
    );
    let access = registry.open::<Read>(&visitor.viewer, image.key()).await?;
    let host = base.as_str().split('/').nth(2).unwrap_or_default();
    let page = ImagePage {
        registry: &registry,
        security: security.as_deref(),
        visitor: &visitor,
        access: &access,
        owner: access.owner(),
        package: access.package()?,
        full_name: format!("{host}/{image}"),
    };
    let selected = match &path.version {
        Some(name) => Some(registry.version(&access, name).await?),
        None => page.default_version().await?,
    };
    let repository = registry.repository(&visitor.viewer, page.package).await?;
    let content = html! {
        (heading(&visitor, page.package, repository.as_ref()))
        @if let Some(version) = &selected { (page.details(version).await?) }
        (page.tags().await?)
        (RecentDownloads::read(&registry, &access).await?)
        @if access.may_write() {
            @let target = registry.open::<Write>(&visitor.viewer, image.key()).await?;
            (management(&registry, &visitor, &target).await?)
        }
    };
    let title = &image.to_string();
    Page { title, content }.in_owner(&visitor, page.owner).await
}

impl ImagePage<'_> {
    /// The version that a pull without a tag gets, or else the newest.
    async fn default_version(&self) -> Result<Option<Version>, PageError> {
        let latest = self
            .registry
            .find_versions(self.access, &["latest".to_owned()])
            .await?;
        match latest.into_iter().next() {
            Some(version) => Ok(Some(version)),
            None => Ok(self.registry.latest_version(self.access).await?),
        }
    }

    fn path_of(&self, version: &str) -> String {
        version_path(self.owner, self.package, version)
    }

    fn digest_link(&self, digest: &str) -> Markup {
        html! { a href=(self.path_of(digest)) { (short_digest(digest)) } }
    }
}

fn short_digest(digest: &str) -> Markup {
    let end = digest.find(':').map_or(0, |colon| colon + 1) + SHORT_DIGEST_CHARS;
    html! { code title=(digest) { (digest.get(..end).unwrap_or(digest)) } }
}

/// Classifies a manifest that describes another, by its cosign tag or its artifact type.
fn attachment_label(version: &Version) -> &'static str {
    let suffix = version
        .name
        .rsplit_once('.')
        .map_or("", |(_, suffix)| suffix);
    let kind_has = |words: &[&str]| words.iter().any(|word| version.kind.contains(word));
    if suffix == "sig" || kind_has(&["signature", "sigstore", "cosign.artifact.sig"]) {
        SIGNATURE
    } else if suffix == "sbom" || kind_has(&["sbom", "spdx", "cyclonedx"]) {
        "SBOM"
    } else if suffix == "att" || kind_has(&["in-toto", "dsse", "attestation"]) {
        "Attestation"
    } else {
        "Artifact"
    }
}

const SIGNATURE: &str = "Signature";
