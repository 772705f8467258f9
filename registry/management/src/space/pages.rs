//! The pages of the space that owners and packages take, and the confirmation of a purge.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, Query};
use axum::response::Response;
use domain::accounts::Owner;
use frontend_core::AppState;
use frontend_core::permission::{Administer, Write};
use frontend_core::routing::{get, post};
use frontend_core::time::rfc3339;
use frontend_ui::components::{
    Alert, Button, EmptyState, Heading, Pager, Stat, Tone, badge, icon, relative_time,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Form};
use frontend_ui::format::{byte_size, encode_query, plural};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, CurrentUser, Visitor};
use maud::{Markup, html};
use registry_core::OwnerAccess;
use registry_core::pages::{owner_path, type_menu};
use registry_protocol::encode_segment;
use runtime::Timestamp;

use super::list::{Measured, Order, Sort, Sorting, Space};
use super::reclaim::PurgeOptions;
use crate::packages::Packages;

/// The path of the list of owners.
pub(crate) const SITE_PATH: &str = "/-/admin/package-storage";

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(SITE_PATH, get(of_site))
        .route("/{owner}/-/package-storage", get(of_owner))
        .route(
            "/{owner}/-/package-storage/purge",
            get(confirm_purge).merge(post(purge)),
        )
}

fn storage_path(owner: &str) -> String {
    format!("/{owner}/-/package-storage")
}

fn purge_path(owner: &str, options: &PurgeOptions) -> String {
    let [package_type, name, since, until] = [
        &options.package_type,
        &options.name,
        &options.since,
        &options.until,
    ]
    .map(|it| encode_query(it));
    let path = storage_path(owner);
    let run = (options.retention_run).map_or_else(String::new, |it| format!("&retention_run={it}"));
    format!("{path}/purge?type={package_type}&name={name}&since={since}&until={until}{run}")
}

/// Renders a page in the owner's frame, under the tab of the packages.
async fn frame(page: Page<'_>, visitor: &Visitor, owner: &Owner) -> Result<Response, PageError> {
    let visitor = visitor.under_tab(owner_path(owner));
    page.in_owner(&visitor, owner).await
}

fn last_use(visitor: &Visitor, time: Option<Timestamp>) -> Markup {
    html! { @if let Some(time) = time { (relative_time(visitor, time)) } @else { "Never" } }
}

/// Renders a header that sorts by its column, or reverses the order.
fn header(visitor: &Visitor, sorting: Sorting, sort: Sort, label: &str) -> Markup {
    let (shown, next) = match (sorting.sort == sort).then(|| sorting.order()) {
        Some(Order::Ascending) => (Some(("ascending", icons::LuArrowUp)), Order::Descending),
        Some(Order::Descending) => (Some(("descending", icons::LuArrowDown)), Order::Ascending),
        None => (None, sort.default_order()),
    };
    let mut href = format!("?sort={}&order={}", sort.as_str(), next.as_str());
    if let Some(package_type) = visitor.query("type") {
        href = format!("{href}&type={}", encode_query(&package_type));
    }
    html! {
        th.number[sort != Sort::Name] scope="col" aria-sort=[shown.map(|it| it.0)] {
            a href=(href) { (label) @if let Some((_, symbol)) = shown { (icon(symbol)) } }
        }
    }
}

/// Renders a list. `subject` gives a row's first cell, and the path of its purge if the visitor may start one.
fn table(
    visitor: &Visitor,
    sorting: Sorting,
    list: Measured<platform_db::Page<Space>>,
    subject: &dyn Fn(&Space) -> (Markup, Option<String>),
) -> Markup {
    let Some((page, measured)) = list else {
        return html! { (Alert::info("The packages are being measured. Reload in a minute.")) };
    };
    let columns = [
        (Sort::Name, "Name"),
        (Sort::Size, "Size"),
        (Sort::UniqueSize, "Unique"),
        (Sort::DeletedSize, "Deleted"),
        (Sort::LastUsed, "Last used"),
    ];
    html! {
        div.card.scroll {
            @if page.items.is_empty() {
                (EmptyState::new(icons::LuPackage, "No packages", "A package appears here when it is first published."))
            } @else {
                table.data {
                    thead { tr {
                        @for (sort, label) in columns { (header(visitor, sorting, sort, label)) }
                        th { span.visually-hidden { "Actions" } }
                    } }
                    tbody { @for space in &page.items {
                        @let (name, purge) = subject(space);
                        tr {
                            td { (name) }
                            td.number { (byte_size(space.size)) }
                            td.number { (byte_size(space.unique_size)) }
                            td.number { (byte_size(space.deleted_size)) }
                            td.number { (last_use(visitor, space.last_used)) }
                            td.number {
                                @if let Some(path) = purge.filter(|_| space.deleted_size > 0) {
                                    (Button::link("Purge", path).small().aria_label(format!("Purge deleted versions of {}", space.name)))
                                }
                            }
                        }
                    } }
                }
            }
        }
        (Pager::new(visitor).links(page.total))
        @if let Some(time) = measured { p.faint { "Measured in the background " (relative_time(visitor, time)) "." } }
    }
}

async fn of_site(
    _: AdminUser,
    visitor: Visitor,
    packages: Packages,
    Query(sorting): Query<Sorting>,
) -> Result<Response, PageError> {
    let slice = Pager::new(&visitor).slice();
    let list = packages.space_by_owner(sorting, slice).await?;
    let subject = |space: &Space| {
        let name = html! { a.name href=(storage_path(&space.name)) { (space.name) } };
        (
            name,
            Some(purge_path(&space.name, &PurgeOptions::default())),
        )
    };
    let title = "Package storage";
    let description =
        "Identical files count once. Unique bytes are stored for no other owner or feature.";
    let content = html! {
        (Heading::page(title).description(description))
        (table(&visitor, sorting, list, &subject))
    };
    Ok(Page { title, content }.in_administration(&visitor))
}

async fn of_owner(
    CurrentUser(user): CurrentUser,
    visitor: Visitor,
    packages: Packages,
    Path(name): Path<String>,
    Query(sorting): Query<Sorting>,
) -> Result<Response, PageError> {
    let access: OwnerAccess<Write> = packages.open_owner(&name).await?;
    let (owner, slice) = (access.owner(), Pager::new(&visitor).slice());
    let package_type = visitor.query("type").unwrap_or_default();
    let total = packages.space_of_owner(&access).await?;
    let list = packages
        .space_by_package(&access, &package_type, sorting, slice)
        .await?;
    let content = {
        let subject = |space: &Space| {
            let options = PurgeOptions {
                package_type: space.package_type.clone(),
                name: space.name.clone(),
                ..PurgeOptions::default()
            };
            let name = html! {
                @if space.id.is_some() {
                    a.name href={ (owner_path(owner)) "/" (space.package_type) "/" (encode_segment(&space.name)) } { (space.name) }
                } @else {
                    span.name { (space.name) } " " (badge(Tone::Warning, "deleted"))
                }
                " " (badge(Tone::Neutral, &space.package_type))
            };
            (
                name,
                user.is_admin.then(|| purge_path(&owner.name, &options)),
            )
        };
        let current = packages.stored_type(&package_type).unwrap_or_default();
        let mut heading = Heading::section("Storage")
            .description(
                "Identical files count once. Unique bytes are in no other package of this owner.",
            )
            .action(type_menu(&visitor, current, packages.types()));
        if user.is_admin {
            let path = purge_path(&owner.name, &PurgeOptions::default());
            heading = heading.action(Button::link("Purge deleted versions", path).danger());
        }
        html! {
            (heading)
            @if let Some((total, _)) = &total {
                div.grid {
                    (Stat::new("Size", byte_size(total.size)).icon(icons::LuHardDrive))
                    (Stat::new("Deleted", byte_size(total.deleted_size)).note("Kept until it is purged"))
                    (Stat::new("Last used", last_use(&visitor, total.last_used)))
                }
            }
            (table(&visitor, sorting, list, &subject))
        }
    };
    let title = &format!("Package storage of {}", owner.name);
    frame(Page { title, content }, &visitor, owner).await
}

async fn confirm_purge(
    _: AdminUser,
    visitor: Visitor,
    service: Packages,
    Path(name): Path<String>,
    Query(mut options): Query<PurgeOptions>,
) -> Result<Response, PageError> {
    let access: OwnerAccess<Administer> = service.open_owner(&name).await?;
    let (owner, selection) = (access.owner(), service.deletions(&access, &options)?);
    let (packages, versions) = service.registry().count_deleted(&selection).await?;
    // The form must not cover what is deleted after this page was shown.
    options.until = rfc3339(selection.until.unwrap_or_default());
    let title = "Purge deleted versions";
    let content = html! {
        (Heading::section(title))
        div.card { div.inside {
            p {
                "This removes " strong { (plural(packages, "deleted package", "deleted packages")) } " and "
                strong { (plural(versions, "deleted version or tag", "deleted versions and tags")) } " of "
                @match (&selection.package_type, &selection.name) {
                    (Some(package_type), Some(name)) => { "the " (package_type) " package " code { (name) } }
                    (Some(package_type), None) => { "all " (package_type) " packages of " (owner.name) }
                    (None, _) => { "all packages of " (owner.name) }
                }
                " for good."
                @if selection.retention_run.is_some() { " One run of a retention rule deleted them." }
                @if let Some(since) = selection.since { " They were deleted from " (rfc3339(since)) " to " (options.until) "." }
            }
            p { "Everything else stays restorable. The storage nodes then rewrite their files to free the space." }
            (Form::post(&visitor, purge_path(&owner.name, &options))
                .button(Button::submit("Purge and free the space").danger().primary())
                .cancel(storage_path(&owner.name)))
        } }
    };
    frame(Page { title, content }, &visitor, owner).await
}

async fn purge(
    _: AdminUser,
    service: Packages,
    Path(name): Path<String>,
    Query(options): Query<PurgeOptions>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let access: OwnerAccess<Administer> = service.open_owner(&name).await?;
    let selection = service.deletions(&access, &options)?;
    service.reclaim(&access, selection).await?;
    let message =
        "The purge has started. The space returns when the job registry.reclaim has ended.";
    Ok(redirect(storage_path(&access.owner().name)).success(message))
}
