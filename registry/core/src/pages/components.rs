//! Links, badges and paging for package pages.

use domain::Repository;
use domain::accounts::Owner;
use frontend_core::time::rfc3339;
use maud::{Markup, html};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use platform_db::Slice;
use runtime::Timestamp;
use serde::Deserialize;

use crate::{Package, Version, VersionState, Visibility};

/// The rows of one page of a list.
const PAGE_ROWS: u32 = 30;

/// The characters to escape in a path segment or a query value.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b':');

pub(super) fn escape(text: &str) -> String {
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

/// The `page` and `deleted_page` query parameters.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default)]
pub struct PageNumber {
    page: u32,
    deleted_page: u32,
}

impl PageNumber {
    /// The rows of the main list.
    pub fn slice(self) -> Slice {
        slice(self.page)
    }

    /// Links to the neighbouring pages of the main list. `query` is empty or ends with `&`.
    pub fn links(self, total: u64, query: &str) -> Markup {
        links(self.page, total, &format!("?{query}page="))
    }

    pub(super) fn deleted_slice(self) -> Slice {
        slice(self.deleted_page)
    }

    pub(super) fn deleted_links(self, total: u64) -> Markup {
        links(self.deleted_page, total, "?deleted_page=")
    }
}

fn slice(page: u32) -> Slice {
    Slice {
        limit: PAGE_ROWS,
        offset: u64::from(page.saturating_sub(1)) * u64::from(PAGE_ROWS),
    }
}

fn links(page: u32, total: u64, prefix: &str) -> Markup {
    let (page, last) = (u64::from(page.max(1)), total.div_ceil(PAGE_ROWS.into()));
    html! {
        @if last > 1 {
            nav.pages aria-label="Pages" {
                @if page > 1 { a rel="prev" href={ (prefix) (page - 1) } { "Previous" } } @else { span {} }
                @if page < last { a rel="next" href={ (prefix) (page + 1) } { "Next" } }
            }
        }
    }
}

/// The title of a package's pages, with its visibility, repository and downloads.
pub fn heading(owner: &Owner, package: &Package, repository: Option<&Repository>) -> Markup {
    html! {
        h1 {
            a href=(owner_path(owner)) { (owner.name) } " / " (package.name) " " (badges(package))
        }
        p.lead {
            (activity(package))
            @if let Some(repository) = repository {
                " · Source: " a href={ "/" (repository.full_name()) } { (repository.full_name()) }
            }
        }
    }
}

pub(super) fn badges(package: &Package) -> Markup {
    html! {
        span.badge { (package.package_type) } " "
        span.badge.private[package.visibility != Visibility::Public] { (package.visibility.as_str()) }
    }
}

pub(super) fn activity(package: &Package) -> Markup {
    let noun = if package.downloads == 1 {
        "download"
    } else {
        "downloads"
    };
    html! { "Published " (date(package.updated)) " · " (package.downloads) " " (noun) }
}

/// A badge for a version that is not active.
pub fn state_badge(version: &Version) -> Markup {
    html! {
        @if version.state != VersionState::Active {
            " " span.badge.private title=(version.reason) { (version.state.as_str()) }
        }
    }
}

/// A date that shows the exact time as its tooltip.
pub fn date(time: Timestamp) -> Markup {
    let exact = rfc3339(time);
    html! { time datetime=(exact) title=(exact) { (exact[..10]) } }
}
