//! The administration of the advisory database: its page and its REST routes.

use std::collections::BTreeMap;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use domain::DbError;
use domain::audit::Event;
use frontend_core::api::{ApiError, SiteAdmin, json};
use frontend_core::request::BodyStream;
use frontend_core::time::rfc3339;
use frontend_ui::components::{Alert, Button, EmptyState, Heading, Stat, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form, MultipartForm};
use frontend_ui::format::number;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, Visitor};
use futures_util::StreamExt;
use http::StatusCode;
use maud::html;
use platform_db::sql;
use platform_jobs::{Job, Queue};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Advisories;
use crate::import::{FILE_BYTES, ImportError, Outcome};
use crate::sync::Sync;

/// The path of the administration page.
pub const PATH: &str = "/-/admin/advisories";
pub(crate) const OSV_PATH: &str = "/-/admin/advisories/osv";
pub(crate) const SYNC_PATH: &str = "/-/admin/advisories/sync";

/// The name of the source that uploads share.
const UPLOAD: &str = "upload";
/// The most ecosystems that are counted.
const ECOSYSTEMS: u32 = 2000;

/// The content and the sources of the advisory database.
#[derive(Serialize, ToSchema)]
#[schema(as = AdvisoryDatabase)]
pub(crate) struct Status {
    /// For each ecosystem, the number of entries. An advisory has one for each package and release.
    entries: BTreeMap<String, u64>,
    sources: Vec<SourceStatus>,
    /// Whether OSV's database is synced.
    osv: bool,
    /// A sentence that says that advisories are missing or stale.
    warning: Option<String>,
}

/// The settings of the advisory database.
#[derive(Deserialize, ToSchema)]
pub(crate) struct EditAdvisoriesOption {
    /// Whether OSV's database is synced.
    osv: bool,
}

/// The last sync of a URL, or the last upload.
#[derive(Serialize, ToSchema)]
#[schema(as = AdvisorySource)]
struct SourceStatus {
    /// The URL without its query, or `upload`.
    name: String,
    #[schema(format = DateTime)]
    checked_at: Option<String>,
    #[serde(skip)]
    checked: Option<Timestamp>,
    last_import: Outcome,
}

impl Advisories {
    async fn status(&self) -> Result<Status, DbError> {
        let query = "SELECT ecosystem, count(*) AS entries FROM advisory_packages GROUP BY ecosystem \
                     ORDER BY ecosystem LIMIT $1";
        let (mut entries, mut sources) = (BTreeMap::new(), Vec::new());
        for (ecosystem, count) in self
            .db
            .fetch_all::<(String, u64)>(sql!(query, ECOSYSTEMS))
            .await?
        {
            *entries
                .entry(ecosystem.split(':').take(1).collect())
                .or_default() += count;
        }
        let urls = self.addresses().await?;
        let urls = urls.iter().map(|it| (it.to_string(), it.source()));
        for (name, key) in Vec::from_iter(urls.chain([(UPLOAD.to_owned(), UPLOAD.to_owned())])) {
            let source = self.load_source(&key).await?;
            if name != UPLOAD || source.checked.is_some() {
                sources.push(SourceStatus {
                    name,
                    checked_at: source.checked.map(rfc3339),
                    checked: source.checked,
                    last_import: source.outcome,
                });
            }
        }
        let state = self.freshness().await?;
        Ok(Status {
            entries,
            sources,
            osv: state.is_osv_enabled,
            warning: state.warning(),
        })
    }

    async fn import_upload(&self, file: tokio::fs::File) -> Result<Outcome, ImportError> {
        let mut source = self.load_source(UPLOAD).await?;
        source.outcome = Box::pin(self.import_file(file, u64::MAX)).await?;
        // A sync shows that its source has nothing newer. An upload shows only when its file was current.
        self.mark_refreshed(&source.outcome.ecosystems, source.outcome.current_at)
            .await?;
        let audit =
            Event::new("advisories.import", UPLOAD).detail("changed", source.outcome.changed);
        self.db
            .execute(vec![
                source.save(UPLOAD, self.db.now())?,
                audit.statement(&self.db),
            ])
            .await?;
        self.announce().await?;
        Ok(source.outcome)
    }

    async fn render(&self, visitor: &Visitor, errors: &Errors) -> Result<Response, PageError> {
        let Status {
            entries,
            sources,
            osv,
            warning,
        } = self.status().await?;
        let switch = match osv {
            true => Button::submit("Turn off OSV sync").value("osv", "false"),
            false => Button::submit("Turn on OSV sync")
                .value("osv", "true")
                .primary(),
        };
        let sync = Button::submit("Sync now")
            .icon(icons::LuRefreshCw)
            .disabled(!osv && self.config.urls.is_empty());
        let file = Field::file("file", "File").accept(".zip,.json").required();
        let content = html! {
            (Heading::page("Advisories")
                .description("Known vulnerabilities in the OSV format, for scans of dependencies and images.")
                .action(Form::post(visitor, SYNC_PATH).inline(sync))
                .action(Form::post(visitor, OSV_PATH).inline(switch)))
            @if let Some(warning) = warning { (Alert::warning(warning)) }
            @if entries.is_empty() {
                (EmptyState::new(icons::LuShieldAlert, "No advisories", "The OSV sync downloads the public database of osv.dev, and sends nothing about your code. Without internet access, import a file."))
            } @else {
                div.grid { @for (ecosystem, count) in entries { (Stat::new(ecosystem, number(count)).note("entries")) } }
            }
            @if !sources.is_empty() {
                (Heading::section("Sources"))
                div.card { ul.list { @for source in &sources { li { div.grow {
                    @let it = &source.last_import;
                    strong.wrap { @if source.name == UPLOAD { "Last upload" } @else { (source.name) } }
                    div.meta {
                        @if let Some(time) = source.checked {
                            span { (relative_time(visitor, time)) }
                            span { "Last file: " (summary(it)) }
                        } @else { span { "Not synced yet" } }
                    }
                    @if let Some(error) = &it.error { (Alert::error(format!("The last sync failed: {error}."))) }
                    @for cause in &it.invalid_records { p.small.wrap { (cause) } }
                } } } } }
            }
            (Heading::section("Import a file"))
            (Form::post(visitor, PATH)
                .errors(errors)
                .field(file.hint("A zip file of OSV records, one record in JSON, or a JSON list of records."))
                .submit("Import"))
        };
        let page = Page {
            title: "Advisories",
            content,
        };
        Ok((errors.status(), page.in_administration(visitor)).into_response())
    }
}

fn summary(outcome: &Outcome) -> String {
    let [changed, unchanged, invalid] =
        [outcome.changed, outcome.unchanged, outcome.invalid].map(number);
    format!("{changed} changed, {unchanged} unchanged, {invalid} invalid")
}

pub(crate) async fn page(
    _: AdminUser,
    Extension(advisories): Extension<Advisories>,
    visitor: Visitor,
) -> Result<Response, PageError> {
    advisories.render(&visitor, &Errors::new()).await
}

pub(crate) async fn upload(
    _: AdminUser,
    Extension(advisories): Extension<Advisories>,
    visitor: Visitor,
    mut form: MultipartForm,
) -> Result<Response, PageError> {
    let Some(mut upload) = form.next_file(FILE_BYTES).await? else {
        return advisories
            .render(&visitor, &Errors::of("file", "Choose a file."))
            .await;
    };
    let mut file = advisories.temporary_file()?;
    while let Some(chunk) = upload.chunk().await? {
        advisories.append(&mut file, &chunk).await?;
    }
    match advisories.import_upload(file).await {
        Ok(outcome) => Ok(redirect(PATH)
            .success(format!("The file was imported: {}.", summary(&outcome)))
            .into_response()),
        Err(error) => {
            advisories
                .render(&visitor, &Errors::from_failure("file", &error))
                .await
        }
    }
}

pub(crate) async fn sync(
    _: AdminUser,
    Extension(advisories): Extension<Advisories>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let (db, audit) = (&advisories.db, Event::new("job.run", Sync::NAME));
    Ok(
        match Queue(db).run_now(Sync::NAME, audit.statement(db)).await? {
            true => {
                redirect(PATH).success("The sync has started. Reload this page to see its result.")
            }
            false => redirect(PATH).error("The server is still starting. Try again in a minute."),
        },
    )
}

pub(crate) async fn switch(
    _: AdminUser,
    Extension(advisories): Extension<Advisories>,
    CsrfForm(form): CsrfForm<EditAdvisoriesOption>,
) -> Result<Redirect, PageError> {
    advisories.set_osv(form.osv).await?;
    Ok(redirect(PATH).success(match form.osv {
        true => "The OSV sync is on. Reload this page to see its progress.",
        false => "The OSV sync is off. The stored advisories are kept.",
    }))
}

/// Turns the sync of OSV's database on or off.
///
/// Turning it on starts a sync.
#[utoipa::path(
    patch,
    path = "/admin/advisories",
    tag = "admin",
    operation_id = "adminEditAdvisories",
    request_body = EditAdvisoriesOption,
    responses((status = 200, body = Status)),
)]
pub(crate) async fn edit(
    _: SiteAdmin,
    Extension(advisories): Extension<Advisories>,
    json::Body(edit): json::Body<EditAdvisoriesOption>,
) -> Result<Json<Status>, ApiError> {
    advisories.set_osv(edit.osv).await?;
    Ok(Json(advisories.status().await?))
}

/// Describes the advisory database and its sources.
///
/// To sync now, run the cron job `advisories.sync`.
#[utoipa::path(
    get,
    path = "/admin/advisories",
    tag = "admin",
    operation_id = "adminGetAdvisories",
    responses((status = 200, body = Status)),
)]
pub(crate) async fn status(
    _: SiteAdmin,
    Extension(advisories): Extension<Advisories>,
) -> Result<Json<Status>, ApiError> {
    Ok(Json(advisories.status().await?))
}

/// Imports OSV records.
///
/// The body is a zip file of records, one record in JSON, or a JSON list. Invalid records are counted and
/// named, and the others are stored. A file without any valid record is refused.
#[utoipa::path(
    post,
    path = "/admin/advisories",
    tag = "admin",
    operation_id = "adminImportAdvisories",
    request_body(content(("application/zip"), ("application/json"))),
    responses((status = 200, body = Outcome)),
)]
pub(crate) async fn import(
    _: SiteAdmin,
    Extension(advisories): Extension<Advisories>,
    body: Body,
) -> Result<Json<Outcome>, ApiError> {
    let mut body = BodyStream::new(body, advisories.db.runtime().clone());
    let (mut file, mut size) = (advisories.temporary_file()?, 0);
    while let Some(chunk) = body.next().await {
        let chunk =
            chunk.map_err(|error| ApiError::new(StatusCode::BAD_REQUEST, error.to_string()))?;
        size += chunk.len() as u64;
        if size > FILE_BYTES {
            let message = format!("the file is larger than {} GiB", FILE_BYTES >> 30);
            return Err(ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message));
        }
        advisories.append(&mut file, &chunk).await?;
    }
    Ok(Json(advisories.import_upload(file).await?))
}
