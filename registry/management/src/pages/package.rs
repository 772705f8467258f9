//! The page of a package that is not an image: its heading, tabs and side bar.

use std::sync::Arc;

use axum::extract::Path;
use axum::response::Response;
use domain::Repository;
use domain::accounts::Owner;
use frontend_core::api::ApiError;
use frontend_core::permission::Read;
use frontend_ui::components::{
    Alert, Link, Pager, breadcrumbs, external_link, icon, relative_time, tabs,
};
use frontend_ui::format::{byte_size, number};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use futures_util::future::{Either, select};
use maud::{Markup, html};
use platform_db::Slice;
use registry_core::pages::{RecentDownloads, badges, owner_path, state_badge, version_path};
use registry_core::{
    Authorized, Dependency, Details, Package, Registry, RegistryError, Release, Version,
    VersionState,
};
use serde::Deserialize;

use crate::limits::{CHECKSUM_WAIT, VERSION_ITEMS};
use crate::packages::Packages;
use crate::pages::properties;
use crate::pages::readme::web_address;
use crate::pages::tabs::Tab;
use crate::versions::{Index, Versions};

#[derive(Deserialize)]
pub(super) struct PackagePath {
    owner: String,
    #[serde(rename = "type")]
    package_type: String,
    name: String,
    version: Option<String>,
}

/// The package that a page shows.
pub(super) struct PackagePage<'a> {
    pub(super) packages: &'a Packages,
    pub(super) visitor: &'a Visitor,
    pub(super) access: &'a Authorized<Read>,
    pub(super) owner: &'a Owner,
    pub(super) package: &'a Package,
    pub(super) versions: &'a Versions<'a>,
    pub(super) index: &'a Index,
    pub(super) repository: Option<Repository>,
    /// `None` if all versions are deleted.
    pub(super) selected: Option<Selected<'a>>,
    /// The requested page of them on their tab; otherwise only the total matters.
    pub(super) dependents: platform_db::Page<Package>,
}

/// The version that a page shows.
pub(super) struct Selected<'a> {
    pub(super) release: &'a Release,
    pub(super) version: Version,
    pub(super) details: Details,
    pub(super) dependencies: Vec<Dependency>,
}

impl<'a> Selected<'a> {
    async fn read(
        registry: &Registry,
        access: &Authorized<Read>,
        release: &'a Release,
    ) -> Result<Self, RegistryError> {
        let version = registry.version(access, &release.version).await?;
        let details = registry.details(&version).await?;
        let dependencies = registry.dependencies(&version, VERSION_ITEMS).await?.items;
        Ok(Self {
            release,
            version,
            details,
            dependencies,
        })
    }
}

/// Adds a version's files if its index leaves them out.
async fn with_files(
    packages: &Packages,
    index: &Index,
    release: Option<&Release>,
) -> Result<Option<Arc<Release>>, ApiError> {
    let Some(release) = release else {
        return Ok(None);
    };
    let whole = packages.server.whole_release(&index.package, release).await;
    (whole.map(Some)).map_err(|error| ApiError::new(error.status, error.message))
}

/// Reads a version's files with all checksums that can be had soon. The others appear on a later visit.
async fn with_checksums(
    registry: &Registry,
    access: &Authorized<Read>,
    index: &Index,
    release: &Release,
) -> Result<Arc<Release>, RegistryError> {
    let version = registry.version(access, &release.version).await?;
    let (complete, timeout) = (
        registry.complete_checksums(&version),
        registry.state.runtime.clock.sleep(CHECKSUM_WAIT),
    );
    if let Either::Left((result, _)) = select(complete, timeout).await {
        result?;
    }
    let head = index.package.head().ok_or(RegistryError::VersionNotFound)?;
    let files = registry.read_files(head, &release.version).await?;
    Ok(Arc::new(Release {
        files,
        ..release.clone()
    }))
}

/// Returns the name in `Name <email> (url)`.
fn author_name(author: &str) -> &str {
    let end = [" <", " (http"]
        .into_iter()
        .filter_map(|start| author.find(start))
        .min();
    &author[..end.unwrap_or(author.len())]
}

/// `GET /{owner}/-/packages/{type}/{name}` and `…/{version}`.
pub(super) async fn show(
    visitor: Visitor,
    packages: Packages,
    Path(path): Path<PackagePath>,
) -> Result<Response, ApiError> {
    let key = packages.key(&path.owner, &path.package_type, &path.name)?;
    let access = packages.open::<Read>(key).await?;
    let (registry, owner, package) = (packages.registry(), access.owner(), access.package()?);
    let versions = Versions::read(&packages, &access).await?;
    let index = versions.index.as_ref().ok_or_else(ApiError::not_found)?;
    let (release, own_path) = match &path.version {
        Some(name) => {
            let release = index
                .package
                .release(name)
                .ok_or_else(ApiError::not_found)?;
            (Some(release), version_path(owner, package, name))
        }
        None => (
            index.latest().or(index.package.releases.last()),
            package.path(),
        ),
    };
    let requested = visitor.query("tab").unwrap_or_default();
    let shows_files = requested == Tab::Files.name();
    let release = match release.filter(|it| shows_files && !it.files.is_empty()) {
        Some(release) => Some(with_checksums(registry, &access, index, release).await?),
        None => with_files(&packages, index, release).await?,
    };
    let selected = match &release {
        Some(release) => Some(Selected::read(registry, &access, release).await?),
        None => None,
    };
    let offered = Tab::offered(selected.is_some(), access.may_write());
    let tab = offered.iter().find(|tab| tab.name() == requested);
    let tab = *tab.unwrap_or(&offered[0]);
    let slice = match tab {
        Tab::Dependents => Pager::new(&visitor).slice(),
        _ => Slice {
            limit: 1,
            offset: 0,
        },
    };
    let page = PackagePage {
        packages: &packages,
        visitor: &visitor,
        access: &access,
        owner,
        package,
        versions: &versions,
        index,
        repository: registry.repository(&visitor.viewer, package).await?,
        selected,
        dependents: packages.dependents(package, slice).await?,
    };
    let body = Box::pin(page.tab(tab)).await?;
    let sidebar = page.sidebar().await?;
    let links = offered
        .iter()
        .map(|offered| page.link(*offered, &own_path).current(*offered == tab));
    let content = html! {
        (page.heading())
        (tabs("Package", links))
        div.columns { div.package-tab { (body) } (sidebar) }
    };
    let title = &format!(
        "{} · {} package of {}",
        package.name,
        index.format.title(),
        owner.name
    );
    Ok(Page { title, content }.render(&visitor))
}

impl PackagePage<'_> {
    pub(super) fn path_of(&self, version: &str) -> String {
        version_path(self.owner, self.package, version)
    }

    fn heading(&self) -> Markup {
        let (owner, package) = (self.owner, self.package);
        let selected = self.selected.as_ref();
        let description = selected.map_or(&package.description, |it| &it.details.description);
        let version = selected.map(|it| &it.version);
        let latest = self.index.latest().map(|release| &release.version);
        html! {
            header.package-heading {
                (breadcrumbs([
                    Link::new(&owner.name, format!("/{}", owner.name)),
                    Link::new("Packages", owner_path(owner)),
                    Link::new(&package.name, package.path()),
                ]))
                div.row {
                    span.symbol { (icon(icons::LuPackage)) }
                    h1 { (package.name) @if let Some(version) = version { " " span.faint { (version.name) } } }
                    (badges(package))
                    @if let Some(version) = version { (state_badge(version)) }
                }
                @if !description.is_empty() { p.lead { (description) } }
            }
            @if let Some(version) = version {
                @let other = html! {
                    @if let Some(latest) = latest.filter(|latest| **latest != version.name) {
                        " The latest version is " a href=(self.path_of(latest)) { (latest) } "."
                    }
                };
                @if version.state != VersionState::Active {
                    (Alert::warning(html! {
                        p { strong { "This version is " (version.state.as_str()) "." } (other) }
                        @if !version.reason.is_empty() { p { (version.reason) } }
                    }))
                } @else if !other.0.is_empty() {
                    (Alert::info(other))
                }
            }
            @if let Some(selected) = selected { (properties::warnings(&selected.details.properties)) }
        }
    }

    async fn sidebar(&self) -> Result<Markup, RegistryError> {
        let recent = RecentDownloads::read(self.packages.registry(), self.access).await?;
        let none = Details::default();
        let details = self.selected.as_ref().map_or(&none, |it| &it.details);
        Ok(html! {
            aside.package-sidebar aria-label="About this package" {
                dl {
                    @if let Some(repository) = self.repository.as_ref().map(Repository::full_name) {
                        div.package-wide { dt { "Repository" } dd { a href={ "/" (repository) } { (repository) } } }
                    } @else if !details.repository_url.is_empty() {
                        div.package-wide { dt { "Repository" } dd { (external_link(&web_address(&details.repository_url))) } }
                    }
                    @if !details.homepage.is_empty() {
                        div.package-wide { dt { "Homepage" } dd { (external_link(&details.homepage)) } }
                    }
                    @if let Some(Selected { version, .. }) = &self.selected {
                        div { dt { "Published" } dd { (relative_time(self.visitor, version.created)) } }
                        div { dt { "Size" } dd { (byte_size(version.size)) } }
                    }
                    @if !details.license.is_empty() { div.package-wide { dt { "Licence" } dd { (details.license) } } }
                    @if !details.authors.is_empty() {
                        div.package-wide { dt { "Authors" } @for author in &details.authors { dd { (author_name(author)) } } }
                    }
                    @if !details.keywords.is_empty() {
                        div.package-wide { dt { "Keywords" } dd.topics { @for word in &details.keywords { span.topic { (word) } } } }
                    }
                    div { dt { "Total downloads" } dd { (number(self.package.downloads)) } }
                    div { dt { "Last 30 days" } dd { (number(recent.total())) } }
                }
                (recent)
            }
        })
    }
}
