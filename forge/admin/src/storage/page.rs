//! The administrator's storage page.

use std::sync::Arc;

use axum::response::Response;
use axum::{Extension, Router};
use frontend_core::AppState;
use frontend_core::cluster::ClusterReport;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Alert, Button, EmptyState, Heading, Stat, meter, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Form};
use frontend_ui::format::{byte_size, plural};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};
use platform_db::sql;

use super::history::{History, Sample, Series};
use super::reclaim::Reclaimer;
use super::{archives, sample, space};
use crate::cluster::Cluster;
use crate::quotas::page::limits_path;

pub(super) const PATH: &str = "/-/admin/storage";

/// The series of the chart that compares logical and stored bytes.
pub(crate) const GROWTH: [(&str, Series); 2] = [
    ("Logical", |sample| Some(sample.logical_bytes())),
    ("On disk", |sample| sample.stored_bytes),
];

const KINDS: [(&str, Series); 3] = [
    ("Git", |sample| Some(sample.git_bytes)),
    ("LFS", |sample| Some(sample.lfs_bytes)),
    ("Packages", |sample| Some(sample.package_bytes)),
];

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(PATH, get(show).merge(post(measure)))
        .route(space::COLLECT_PATH, post(space::collect))
        .route(space::PURGE_PATH, post(space::purge))
}

async fn show(
    _: AdminUser,
    visitor: Visitor,
    Extension(cluster): Extension<Cluster>,
    Extension(reclaimer): Extension<Arc<Reclaimer>>,
) -> Result<Response, PageError> {
    let report = cluster.report().await;
    let history = History::read(&visitor, report.as_ref().ok()).await?;
    let owners = sql!(
        "SELECT u.name, o.git_bytes, o.lfs_bytes, o.package_bytes FROM largest_owners o \
         JOIN users u ON u.id = o.owner_id ORDER BY o.git_bytes + o.lfs_bytes + o.package_bytes DESC"
    );
    let owners: Vec<(String, u64, u64, u64)> = visitor.state().forge.db.fetch_all(owners).await?;
    let space = space::section(&visitor, &reclaimer).await;
    let archives = archives::section(&visitor, None).await;
    let latest = history.latest();
    let heading = Heading::page("Storage")
        .description(
            html! { "Measured " (relative_time(&visitor, latest.taken)) ", and every hour." },
        )
        .action(
            Form::post(&visitor, PATH)
                .inline(Button::submit("Measure now").icon(icons::LuRefreshCw)),
        );
    let content = html! {
        (heading)
        @if let Err(message) = &report { (Alert::warning(message)) }
        (tiles(&latest, report.as_ref().ok()))
        (Heading::section("Over time").action(history.range_switch(&visitor)))
        div.grid {
            @if latest.stored_bytes.is_some() { (history.chart("Logical and on disk", &GROWTH).format(byte_size)) }
            (history.chart("Logical size by kind", &KINDS).format(byte_size))
        }
        (archives)
        (space)
        (Heading::section("Largest owners"))
        (largest_owners(&owners, latest.logical_bytes()))
    };
    Ok(Page {
        title: "Storage",
        content,
    }
    .in_administration(&visitor))
}

async fn measure(
    _: AdminUser,
    visitor: Visitor,
    Extension(cluster): Extension<Cluster>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let forge = &visitor.state().forge;
    forge.quotas.refresh_old_sizes().await?;
    sample::take(forge, cluster.report().await.ok().as_ref()).await?;
    Ok(redirect(PATH).success("The storage was measured."))
}

fn tiles(latest: &Sample, report: Option<&ClusterReport>) -> Markup {
    let logical = Stat::new("Logical size", byte_size(latest.logical_bytes()))
        .icon(icons::LuLayers)
        .note("Repositories, LFS, packages and assets");
    html! {
        div.grid {
            (logical)
            @if let Some(report) = report {
                @if let Some(stored) = latest.stored_bytes {
                    (Stat::new("On disk", byte_size(stored)).icon(icons::LuDatabase)
                        .note(html! { "All nodes, " (plural(report.copies, "copy", "copies")) " of each chunk" }))
                    (deduplication(latest, stored, report))
                }
                @let usage = report.usage();
                @let capacity = usage.stored_bytes + usage.available_bytes;
                (Stat::new("Free space", byte_size(usage.available_bytes)).icon(icons::LuHardDrive).href("/-/admin/cluster")
                    .note(html! { (meter("Capacity used", usage.stored_bytes, capacity)) "of " (byte_size(capacity)) }))
            }
        }
    }
}

fn deduplication(latest: &Sample, stored: u64, report: &ClusterReport) -> Stat {
    let has_all_nodes = latest.nodes_up == Some(report.nodes.len() as u64);
    let one_copy = stored / report.copies.max(1);
    let (ratio, note) = match (has_all_nodes, one_copy) {
        (false, _) => ("–".to_owned(), "Unknown while a node is down"),
        (true, 0) => ("–".to_owned(), "Nothing is stored yet"),
        (true, _) => (
            format!("{:.2}×", latest.logical_bytes() as f64 / one_copy as f64),
            "Logical size against one copy on disk",
        ),
    };
    Stat::new("Deduplication", ratio)
        .icon(icons::LuPercent)
        .note(note)
}

fn largest_owners(owners: &[(String, u64, u64, u64)], site_bytes: u64) -> Markup {
    html! {
        @if owners.is_empty() {
            (EmptyState::new(icons::LuHardDrive, "Nothing is stored yet", "Push a repository or publish a package, then measure again."))
        } @else {
            div.card.scroll { table.data {
                thead { tr {
                    th { "Owner" } th.optional { "Share" } th.number.optional { "Git" } th.number.optional { "LFS" }
                    th.number.optional { "Packages" } th.number { "Total" }
                } }
                tbody {
                    @for (name, git, lfs, packages) in owners {
                        @let total = git + lfs + packages;
                        tr {
                            td { a.name href=(limits_path(name)) { (name) } }
                            td.optional { (total.saturating_mul(100) / site_bytes.max(1)) "%" }
                            @for bytes in [git, lfs, packages] { td.number.optional { (byte_size(*bytes)) } }
                            td.number { (byte_size(total)) }
                        }
                    }
                }
            } }
        }
    }
}
