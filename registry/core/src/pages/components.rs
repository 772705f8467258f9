//! Links, headings and badges for package pages.

use domain::Repository;
use domain::accounts::Owner;
use frontend_ui::components::{Tone, badge, icon, relative_time};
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

pub(super) fn owner_path(owner: &Owner) -> String {
    format!("/{}/-/packages", owner.name)
}

/// The path of a package's page.
pub fn package_path(owner: &Owner, package: &Package) -> String {
    format!(
        "{}/{}/{}",
        owner_path(owner),
        package.package_type,
        escape(&package.name)
    )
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

pub(super) fn badges(package: &Package) -> Markup {
    let tone = match package.visibility {
        Visibility::Internal => Tone::Info,
        _ => Tone::Neutral,
    };
    html! { (badge(Tone::Neutral, &package.package_type)) (badge(tone, package.visibility.as_str())) }
}

pub(super) fn activity(visitor: &Visitor, package: &Package) -> Markup {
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
