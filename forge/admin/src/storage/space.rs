//! The part of the storage page that shows which space returns when, and reclaims it sooner.

use std::sync::Arc;

use axum::Extension;
use domain::audit::Event;
use frontend_ui::components::{Alert, Button, Heading, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Form};
use frontend_ui::format::byte_size;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};

use super::page::PATH;
use super::reclaim::Reclaimer;

pub(super) const COLLECT_PATH: &str = "/-/admin/space/collect";
pub(super) const PURGE_PATH: &str = "/-/admin/space/purge";

pub(super) async fn section(visitor: &Visitor, reclaimer: &Reclaimer) -> Markup {
    let state = visitor.state();
    let mut rows = vec![(
        "Deleted repositories",
        state.forge.repositories.removed_size().await,
    )];
    for source in state.space.sources() {
        rows.push((source.name(), source.measure().await));
    }
    rows.push(("Purged files", state.forge.blobs.released().await));
    let disk = state.config.disk.clone();
    let local = runtime::run_blocking(&*state.runtime.tasks, "measure the disk", move || {
        disk.usage()
    })
    .await;
    let purge = Confirm::new(visitor, PURGE_PATH, "Purge")
        .trigger(Button::plain("Purge deleted content").danger())
        .title("Purge all deleted content?")
        .message(
            "No repository or package that has been deleted so far can be restored afterwards.",
        );
    html! {
        (Heading::section("Space that can be reclaimed").action(html! {
            (Form::post(visitor, COLLECT_PATH).inline(Button::submit("Collect garbage now"))) (purge)
        }))
        @if reclaimer.is_running() { (Alert::info("Garbage is being collected.")) }
        div.card.scroll { table.data {
            thead { tr { th { "Content" } th.number { "Logical size" } th { "The last expires" } } }
            tbody {
                @for (name, measured) in rows {
                    tr {
                        td { (name) }
                        @if let Ok((bytes, expiry)) = measured {
                            td.number { (byte_size(bytes)) }
                            td { @match expiry { Some(time) => (relative_time(visitor, time.max(visitor.now()))), None => "–" } }
                        } @else { td.faint colspan="2" { "It could not be measured." } }
                    }
                }
            }
        } }
        p.faint { "Expired content leaves the disks at the next garbage collection. One starts by itself when space is low." }
        (Heading::section("Caches of this frontend").description("They shrink as the disk fills."))
        div.card.scroll { table.data {
            thead { tr { th { "Data" } th.number { "Size" } } }
            tbody { @for (name, bytes) in local.into_iter().flatten() { tr { td { (name) } td.number { (byte_size(bytes)) } } } }
        } }
    }
}

pub(super) async fn collect(
    _: AdminUser,
    Extension(reclaimer): Extension<Arc<Reclaimer>>,
    _: CsrfForm,
) -> Redirect {
    reclaimer.request();
    redirect(PATH)
}

pub(super) async fn purge(
    _: AdminUser,
    visitor: Visitor,
    Extension(reclaimer): Extension<Arc<Reclaimer>>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let (state, db) = (visitor.state(), &visitor.state().forge.db);
    db.execute(Event::new("storage.purge", "deleted content").statement(db))
        .await?;
    state.forge.repositories.purge_all_removed().await?;
    for source in state.space.sources() {
        source.purge_deleted().await?;
    }
    reclaimer.request();
    Ok(redirect(PATH).success("The deleted content is being purged."))
}
