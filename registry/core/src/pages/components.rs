//! Links, headings and badges for package pages.

use domain::Repository;
use domain::accounts::Owner;
use frontend_ui::components::{Link, Menu, Tone, badge, icon, relative_time};
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::{Package, Version, VersionState, Visibility};

/// The characters to escape in a path segment.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b':');

fn escape(text: &str) -> String {
    utf8_percent_encode(text, ESCAPED).to_string()
}

/// The path of the list of an owner's packages.
pub fn owner_path(owner: &Owner) -> String {
    format!("/{}/-/packages", owner.name)
}

/// The path of a package's page.
pub fn package_path(owner: &Owner, package: &Package) -> String {
    path_below(&owner.name, package)
}

fn path_below(owner: &str, package: &Package) -> String {
    let name = escape(&package.name);
    format!("/{owner}/-/packages/{}/{name}", package.package_type)
}

impl Package {
    /// Returns the path of its page.
    pub fn path(&self) -> String {
        path_below(&self.owner, self)
    }
}

/// The path of the page that promotes a version (`promote`) or lists its builds (`builds`).
pub fn action_path(package: &Package, action: &str, version: &str) -> String {
    let (name, version) = (escape(&package.name), escape(version));
    let query = format!(
        "type={}&name={name}&version={version}",
        package.package_type
    );
    format!("/{}/-/package-rules/{action}?{query}", package.owner)
}

/// The path of a version's page.
pub fn version_path(owner: &Owner, package: &Package, version: &str) -> String {
    format!("{}/{}", package_path(owner, package), escape(version))
}

/// The title of a package's pages, with its visibility, repository and downloads.
pub fn heading(visitor: &Visitor, package: &Package, repository: Option<&Repository>) -> Markup {
    html! {
        div.heading {
            span.symbol { (icon(icons::LuPackage)) }
            div.grow {
                div.row { h2 { (package.name) } (badges(package)) }
                div.meta {
                    (activity(visitor, package))
                    @if let Some(name) = repository.map(Repository::full_name) {
                        a href={ "/" (name) } { (icon(icons::LuBookMarked)) (name) }
                    }
                }
            }
        }
    }
}

/// A card with a row for each package. `shows_owners` is for packages of several owners.
pub fn package_list(visitor: &Visitor, packages: &[Package], shows_owners: bool) -> Markup {
    html! {
        div.card { ul.list {
            @for package in packages {
                li.entry {
                    span.entry-icon { (icon(icons::LuPackage)) }
                    div.grow {
                        div.row { a.name href=(package.path()) { (package.name) } (badges(package)) }
                        @if !package.description.is_empty() { p { (package.description) } }
                        div.meta {
                            @if shows_owners {
                                a href={ "/" (package.owner) "/-/packages" } { (icon(icons::LuUser)) (package.owner) }
                            }
                            (activity(visitor, package))
                        }
                    }
                }
            }
        } }
    }
}

/// A menu that sets the query parameter `type` to one of `types`. An empty `current` means all.
pub fn type_menu<'a>(
    visitor: &Visitor,
    current: &str,
    types: impl IntoIterator<Item = &'a str>,
) -> Menu {
    let label = |name: &str| if name.is_empty() { "All" } else { name }.to_owned();
    let link = |name: &str| {
        Link::new(label(name), visitor.query_with("type", name)).current(name == current)
    };
    Menu::new(html! { span.faint { "Type:" } (label(current)) })
        .right()
        .links([""].into_iter().chain(types).map(link))
}

/// The badges of a package's type and visibility.
pub fn badges(package: &Package) -> Markup {
    let tone = match package.visibility {
        Visibility::Internal => Tone::Info,
        _ => Tone::Neutral,
    };
    html! { (badge(Tone::Neutral, &package.package_type)) (badge(tone, package.visibility.as_str())) }
}

fn activity(visitor: &Visitor, package: &Package) -> Markup {
    html! {
        span { "Published " (relative_time(visitor, package.updated)) }
        span { (icon(icons::LuDownload)) (plural(package.downloads, "download", "downloads")) }
    }
}

/// A badge for a version that is not active.
pub fn state_badge(version: &Version) -> Markup {
    html! {
        @if version.state != VersionState::Active {
            " " span title=(version.reason) { (badge(Tone::Warning, version.state.as_str())) }
        }
    }
}
