//! The page and the REST route that show scheduled backups.

use std::sync::Arc;

use axum::response::Response;
use axum::{Extension, Json, Router};
use domain::audit::Event;
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::routing::{ApiRouter, get, post};
use frontend_core::time::rfc3339;
use frontend_core::{AppState, routes};
use frontend_ui::components::{Alert, Button, EmptyState, Heading, Tone, badge, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Form};
use frontend_ui::format::byte_size;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};
use platform_jobs::{Job, Queue};
use serde::Serialize;
use utoipa::ToSchema;

use crate::KeyChoice;
use crate::history::{self, Run};
use crate::module::Backups;
use crate::run::TakeBackup;

pub(crate) const PATH: &str = "/-/admin/backups";

/// A run of the backup schedule.
#[derive(Serialize, ToSchema)]
struct BackupRun {
    started_at: String,
    finished_at: Option<String>,
    /// The id of its backup, if that is usable.
    backup: Option<String>,
    /// The bytes that were new to the destination.
    written_bytes: u64,
    /// Whether the backup was read back whole.
    verified: bool,
    /// Whether retention has removed the backup.
    removed: bool,
    error: Option<String>,
}

pub(crate) fn api() -> ApiRouter {
    ApiRouter::new().routes(routes!(list))
}

pub(crate) fn pages() -> Router<Arc<AppState>> {
    Router::new().route(PATH, get(show).merge(post(start)))
}

/// Lists the latest runs of the backup schedule at the present destination.
///
/// Gitea has no such route.
#[utoipa::path(
    get, path = "/admin/backups", tag = "admin", operation_id = "adminListBackups",
    responses((status = 200, body = Vec<BackupRun>)),
)]
async fn list(
    _: SiteAdmin,
    backups: Extension<Arc<Backups>>,
) -> Result<Json<Vec<BackupRun>>, ApiError> {
    let model = |run: Run| BackupRun {
        started_at: rfc3339(run.started),
        finished_at: run.finished.map(rfc3339),
        backup: run.backup,
        written_bytes: run.written_bytes,
        verified: run.is_verified,
        removed: run.is_removed,
        error: run.error,
    };
    Ok(Json(backups.runs().await?.into_iter().map(model).collect()))
}

async fn show(
    _: AdminUser,
    visitor: Visitor,
    backups: Extension<Arc<Backups>>,
) -> Result<Response, PageError> {
    let (title, runs) = ("Backups", backups.runs().await?);
    let (config, keep) = (&backups.config, backups.config.retention());
    let lost = crate::lost::listed(&backups.state.forge.db).await?;
    let content = html! {
        @if let Some(location) = &backups.location {
            (Heading::page(title).action(Form::post(&visitor, PATH).inline(Button::submit("Back up now"))))
            @if let Some(warning) = backups.warning(&runs) { (Alert::error(warning.as_str())) }
            div.card { div.inside { dl.properties {
                dt { "Newest backup" }
                dd { @match history::last_success(&runs) { Some(time) => (relative_time(&visitor, time)), None => "None yet" } }
                dt { "Destination" } dd.wrap { (location) }
                dt { "Schedule" } dd { code { (config.schedule) } " (UTC)" }
                dt { "Retention" }
                @if keep.is_nothing() { dd { "All backups are kept." } } @else {
                    dd { (keep.last) " newest, " (keep.daily) " daily, " (keep.weekly) " weekly and " (keep.monthly) " monthly" }
                }
                dt { "Encryption" }
                dd { @if config.passphrase.is_some() { "On" } @else { "Off" } }
                dt { "Site's encryption key" }
                dd { @match config.key_choice() {
                    Some(KeyChoice::Include) => "Included",
                    Some(KeyChoice::Omit) => "Omitted. Keep a copy of it elsewhere.",
                    None => "Missing",
                } }
            } } }
        } @else {
            (Heading::page(title))
            (EmptyState::new(frontend_ui::icons::LuArchive, "This frontend schedules no backups",
                "Set backup.destination in the configuration file to a directory or a bucket.")
                .action(Button::link("Read how", "/-/help/backups#schedule")))
        }
        @if !lost.is_empty() {
            (Heading::section("Lost content"))
            p {
                "No storage node has an intact copy of a part of each of these. "
                a href="/-/help/lost-content#repair" { "Repair them" } " from a backup, or have them pushed or published again."
            }
            div.card { ul.list { @for name in &lost { li.row { span.wrap { (name) } } } } }
        }
        @if !runs.is_empty() {
            (Heading::section("Runs"))
            div.card { ul.list { @for run in &runs { (row(&visitor, run)) } } }
        }
    };
    Ok(Page { title, content }.in_administration(&visitor))
}

fn row(visitor: &Visitor, run: &Run) -> Markup {
    let (tone, label) = match (run.finished, &run.backup) {
        (None, _) => (Tone::Info, "Running"),
        (_, None) => (Tone::Danger, "Failed"),
        _ if run.is_removed => (Tone::Neutral, "Removed"),
        _ if run.error.is_some() => (Tone::Warning, "Incomplete"),
        _ if run.is_verified => (Tone::Success, "Verified"),
        _ => (Tone::Neutral, "Not verified"),
    };
    html! {
        li.row {
            div.grow {
                strong { (relative_time(visitor, run.started)) }
                @if let Some(id) = &run.backup { div.meta { code { (id) } span { (byte_size(run.written_bytes)) " new" } } }
                @if let Some(error) = &run.error { div.meta.wrap { (error) } }
            }
            (badge(tone, label))
        }
    }
}

async fn start(
    _: AdminUser,
    backups: Extension<Arc<Backups>>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let db = &backups.state.forge.db;
    Ok(
        match Queue(db)
            .run_now(
                TakeBackup::NAME,
                Event::new("backup.start", TakeBackup::NAME).statement(db),
            )
            .await?
        {
            true => redirect(PATH).success("The backup starts shortly."),
            false => redirect(PATH).error("No frontend schedules backups, or one is running."),
        },
    )
}
