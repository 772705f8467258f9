//! The tabs of a package's page.

use frontend_core::permission::Write;
use frontend_ui::components::{
    Button, EmptyState, Link, Pager, Tone, badge, copy_button, icon, relative_time,
};
use frontend_ui::format::{byte_size, plural};
use frontend_ui::icons;
use maud::{Markup, html};
use registry_core::pages::{
    action_path, delete_version_button, management, package_list, promote_button, state_badge,
    state_buttons,
};
use registry_core::{RegistryError, Version, Visibility};
use registry_protocol::Instruction;

use crate::pages::package::{PackagePage, Selected};
use crate::pages::{download_path, properties, readme, setup};
use crate::versions::cut;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tab {
    Readme,
    Setup,
    Versions,
    Files,
    Dependencies,
    Dependents,
    Settings,
}

impl Tab {
    /// Returns the tabs of a page, the default one first.
    pub(super) fn offered(has_version: bool, may_write: bool) -> Vec<Self> {
        let mut tabs = match has_version {
            true => vec![
                Self::Readme,
                Self::Setup,
                Self::Versions,
                Self::Files,
                Self::Dependencies,
                Self::Dependents,
            ],
            false => vec![Self::Versions],
        };
        tabs.extend(may_write.then_some(Self::Settings));
        tabs
    }

    /// Returns the value of the query parameter `tab`.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Readme => "readme",
            Self::Setup => "setup",
            Self::Versions => "versions",
            Self::Files => "files",
            Self::Dependencies => "dependencies",
            Self::Dependents => "dependents",
            Self::Settings => "settings",
        }
    }
}

impl PackagePage<'_> {
    /// Returns the link to a tab of the page at `path`.
    pub(super) fn link(&self, tab: Tab, path: &str) -> Link {
        let link = |label: &str, symbol| {
            Link::new(label, format!("{path}?tab={}", tab.name())).icon(symbol)
        };
        let counts =
            (self.selected.as_ref()).map(|it| (it.release.files.len(), it.dependencies.len()));
        let (files, dependencies) = counts.unwrap_or_default();
        match tab {
            Tab::Readme => Link::new("README", path).icon(icons::LuBookOpen),
            Tab::Setup => link("Set up and publish", icons::LuTerminal),
            Tab::Versions => {
                link("Versions", icons::LuTags).count(self.index.package.releases.len() as u64)
            }
            Tab::Files => link("Files", icons::LuFiles).count(files as u64),
            Tab::Dependencies => link("Dependencies", icons::LuBoxes).count(dependencies as u64),
            Tab::Dependents => link("Dependents", icons::LuNetwork).count(self.dependents.total),
            Tab::Settings => link("Settings", icons::LuSettings),
        }
    }

    /// Renders the content of a tab.
    pub(super) async fn tab(&self, tab: Tab) -> Result<Markup, RegistryError> {
        match (tab, &self.selected) {
            (Tab::Settings, _) => {
                let target = self.packages.open::<Write>(self.package.key()).await?;
                management(self.packages.registry(), self.visitor, &target).await
            }
            (Tab::Versions, _) | (_, None) => self.version_list().await,
            (Tab::Readme, Some(selected)) => {
                let readme =
                    readme::render(self.visitor, &selected.details, self.repository.as_ref()).await;
                let properties = properties::tables(&selected.details.properties);
                Ok(html! { (self.install(selected)) (properties) (readme) })
            }
            (Tab::Setup, Some(selected)) => Ok(setup::steps(&self.instructions(selected))),
            (Tab::Files, Some(selected)) => Ok(self.files(selected)),
            (Tab::Dependencies, Some(selected)) => self.dependencies(selected).await,
            (Tab::Dependents, _) => Ok(self.dependent_list()),
        }
    }

    fn instructions(&self, selected: &Selected<'_>) -> Vec<Instruction> {
        let is_private = self.package.visibility != Visibility::Public;
        let package = Some((self.package.name.as_str(), selected.release));
        setup::instructions(
            self.packages,
            (self.owner, self.index.format),
            is_private,
            package,
        )
    }

    fn install(&self, selected: &Selected<'_>) -> Markup {
        let instructions = self.instructions(selected);
        let step = instructions
            .iter()
            .find(|step| step.title.starts_with("Install"));
        html! {
            @if let Some(step) = step {
                section.card.package-install {
                    header {
                        h2.grow { (step.title) }
                        a href={ (self.path_of(&selected.version.name)) "?tab=setup" } { "Set up your client first" }
                    }
                    div.inside { (setup::step(step)) }
                }
            }
        }
    }

    async fn version_list(&self) -> Result<Markup, RegistryError> {
        let pager = Pager::new(self.visitor);
        let page = self.versions.page(pager.slice()).await?;
        Ok(html! {
            @if page.items.is_empty() {
                (EmptyState::new(icons::LuTags, "No versions", "Publish one, or restore a deleted one in the package’s settings."))
            } @else {
                div.card { ul.list { @for version in &page.items { (self.version_row(version)) } } }
            }
            (pager.links(page.total))
        })
    }

    fn version_row(&self, version: &Version) -> Markup {
        let (visitor, owner, package, name) =
            (self.visitor, self.owner, self.package, &version.name);
        let is_latest = self
            .index
            .latest()
            .is_some_and(|latest| latest.version == *name);
        let aliases = self.index.package.aliases.iter();
        let aliases = aliases.filter(|(alias, target)| *target == name && *alias != "latest");
        html! {
            li.row {
                div.grow {
                    div.row {
                        a.name href=(self.path_of(name)) { (name) }
                        @if is_latest { (badge(Tone::Success, "latest")) }
                        @for (alias, _) in aliases { (badge(Tone::Info, alias)) }
                        (state_badge(version))
                        @if package.is_immutable(name) { (badge(Tone::Neutral, "immutable")) }
                    }
                    @if !version.reason.is_empty() { p { (version.reason) } }
                    div.meta {
                        span { "Published " (relative_time(visitor, version.created)) }
                        span { (byte_size(version.size)) }
                        span { (icon(icons::LuDownload)) (plural(version.downloads, "download", "downloads")) }
                    }
                }
                @if self.access.may_write() {
                    div.row {
                        @if self.index.format.has_builds() && self.index.format.is_prerelease(name) {
                            (Button::link("Builds", action_path(package, "builds", name)).small().aria_label(format!("Builds of {name}")))
                        }
                        (promote_button(package, name))
                        (state_buttons(visitor, owner, package, version))
                        @if !package.is_immutable(name) { (delete_version_button(visitor, owner, package, name)) }
                    }
                }
            }
        }
    }

    fn files(&self, Selected { release, .. }: &Selected<'_>) -> Markup {
        let pager = Pager::new(self.visitor);
        html! {
            div.card { ul.list {
                @for file in cut(&release.files, pager.slice()) {
                    @let sums = &file.checksums;
                    @let hashes = [("SHA-256", &sums.sha256), ("SHA-512", &sums.sha512), ("SHA-1", &sums.sha1), ("MD5", &sums.md5)];
                    li {
                        div.row {
                            a.name.grow href=(download_path(self.owner, self.package, &release.version, &file.name)) {
                                (icon(icons::LuDownload)) " " (file.name)
                            }
                            span.faint { (byte_size(file.size)) }
                        }
                        dl.package-hashes {
                            @for (label, hash) in hashes.into_iter().filter(|(_, hash)| !hash.is_empty()) {
                                dt { (label) }
                                dd { code.truncate { (hash) } (copy_button(&format!("Copy the {label} of {}", file.name), hash)) }
                            }
                        }
                    }
                }
            } }
            (pager.links(release.files.len() as u64))
        }
    }

    async fn dependencies(&self, selected: &Selected<'_>) -> Result<Markup, RegistryError> {
        let dependencies = &selected.dependencies;
        if dependencies.is_empty() {
            let text = "This version’s manifest names no other package.";
            return Ok(html! { (EmptyState::new(icons::LuBoxes, "No dependencies", text)) });
        }
        let targets = self.packages.resolve(self.package, dependencies).await?;
        Ok(html! {
            div.card.scroll { table.data {
                thead { tr { th { "Package" } th { "Requirement" } th { "Kind" } } }
                @for (dependency, target) in dependencies.iter().zip(&targets) { tr {
                    td.wrap {
                        @if let Some(target) = target {
                            a.name href=(target.path()) { (dependency.name) }
                            @if target.owner != self.owner.name { span.faint { " of " (target.owner) } }
                        } @else {
                            (dependency.name)
                        }
                    }
                    td.wrap { code { (dependency.requirement) } }
                    td.wrap.faint { (dependency.kind) }
                } }
            } }
        })
    }

    fn dependent_list(&self) -> Markup {
        let text =
            "A package appears here if the version that it published last depends on this one.";
        html! {
            @if self.dependents.items.is_empty() {
                (EmptyState::new(icons::LuNetwork, "No dependents", text))
            } @else {
                (package_list(self.visitor, &self.dependents.items, true))
            }
            (Pager::new(self.visitor).links(self.dependents.total))
        }
    }
}
