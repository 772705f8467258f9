//! The page of an audit stream.

use std::sync::Arc;

use axum::Router;
use axum::response::{IntoResponse, Response};
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Alert, Button, Heading, Stat, pause_note, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form, NoFields};
use frontend_ui::format::number;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use platform_db::{Db, DbError, ReadSet, sql};

use super::Manager;
use super::error::StreamError;
use super::format::Format;
use super::settings::AuditStreamSettings;
use super::store::{COUNTED_EVENTS, Stream};

pub(super) const SITE_PATH: &str = "/-/admin/audit-stream";

/// The most failing streams of organisations that the site's page lists.
const LISTED_STREAMS: u32 = 50;

const FORMATS: [(Format, &str); 3] = [
    (Format::Ndjson, "NDJSON, for Vector and Logstash"),
    (Format::Json, "JSON array, for Fluent Bit"),
    (Format::Splunk, "Splunk HTTP Event Collector"),
];

pub(super) fn routes() -> Router<Arc<AppState>> {
    let mut router = Router::new();
    for path in [SITE_PATH, "/org/{org}/settings/audit-stream"] {
        router = router
            .route(path, get(show).merge(post(save)))
            .route(&format!("{path}/test"), post(send_test))
            .route(&format!("{path}/delete"), post(delete));
    }
    router
}

/// Returns the path of another page in the same settings.
fn sibling(manager: &Manager, page: &str) -> String {
    match &manager.organization {
        Some(it) => format!("/org/{}/settings/{page}", it.owner.name),
        None => format!("/-/admin/{page}"),
    }
}

fn path(manager: &Manager) -> String {
    sibling(manager, "audit-stream")
}

async fn show(_: CurrentUser, manager: Manager, visitor: Visitor) -> Result<Response, PageError> {
    render(&visitor, &manager, None, &Errors::new()).await
}

async fn save(
    _: CurrentUser,
    manager: Manager,
    visitor: Visitor,
    CsrfForm(input): CsrfForm<AuditStreamSettings>,
) -> Result<Response, PageError> {
    let errors = match manager.save(&input).await {
        Ok(()) => {
            let saved = redirect(path(&manager)).success("The stream was saved.");
            return Ok(saved.into_response());
        }
        Err(StreamError::Invalid(field, rule)) => Errors::of(field, rule),
        Err(error) => return Err(error.into()),
    };
    render(&visitor, &manager, Some(input), &errors).await
}

async fn send_test(
    _: CurrentUser,
    manager: Manager,
    _: CsrfForm<NoFields>,
) -> Result<Response, PageError> {
    let (stream, back) = (manager.test().await?, redirect(path(&manager)));
    let back = match stream.last_error {
        Some(error) => back.error(format!("The test failed: {error}.")),
        None => back.success("The collector accepted the events."),
    };
    Ok(back.into_response())
}

async fn delete(
    _: CurrentUser,
    manager: Manager,
    _: CsrfForm<NoFields>,
) -> Result<Response, PageError> {
    manager.delete().await?;
    let deleted = redirect(path(&manager)).success("The stream was deleted.");
    Ok(deleted.into_response())
}

async fn render(
    visitor: &Visitor,
    manager: &Manager,
    input: Option<AuditStreamSettings>,
    errors: &Errors,
) -> Result<Response, PageError> {
    let stream = manager.find().await?;
    let state = match &stream {
        Some(stream) => Some(status(visitor, manager, stream).await?),
        None => None,
    };
    let others = match manager.organization {
        Some(_) => None,
        None => Some(failing_organizations(manager.db()).await?),
    };
    let form = Form::post(visitor, path(manager)).edit_if(stream.is_some());
    let stored = stream.map(|it| AuditStreamSettings {
        url: it.url,
        format: it.format,
        header: it.header,
        secret: String::new(),
    });
    let description =
        "Sends each new event of the audit log to a collector, and keeps it until that succeeds.";
    let content = html! {
        (Heading::page("Audit stream").description(description))
        @if let Some(others) = others { (others) }
        @if let Some(state) = state { (state) }
        (Heading::section("Collector"))
        (fields(form.errors(errors), input.or(stored).unwrap_or_default()))
    };
    let page = Page {
        title: "Audit stream",
        content,
    };
    let response = match &manager.organization {
        Some(organization) => page.in_organization_settings(visitor, organization),
        None => page.in_administration(visitor),
    };
    Ok((errors.status(), response).into_response())
}

fn fields(form: Form, input: AuditStreamSettings) -> Form {
    let url = Field::input("url", "url", "URL")
        .value(input.url)
        .placeholder("https://splunk.example.org:8088/services/collector/event")
        .required();
    let formats = FORMATS.map(|(format, label)| (format.as_str(), label));
    let header = Field::text("header", "Header")
        .value(input.header)
        .hint("Leave it empty to send no secret.");
    let secret = Field::password("secret", "Secret")
        .autocomplete("new-password")
        .hint("The header's whole value, such as \"Bearer TOKEN\" or \"Splunk TOKEN\". Leave it empty to keep the stored one.");
    form.linked(&["url", "secret"])
        .field(url)
        .field(Field::select("format", "Format", formats).value(input.format.as_str()))
        .field(header)
        .field(secret)
        .submit("Save stream")
}

async fn status(visitor: &Visitor, manager: &Manager, stream: &Stream) -> Result<Markup, DbError> {
    // New events must not count as a conflicting edit of the form.
    let backlog = ReadSet::outside(Box::pin(stream.backlog(manager.db()))).await?;
    let path = path(manager);
    let succeeded = match stream.succeeded {
        Some(time) => relative_time(visitor, time),
        None => html! { "Never" },
    };
    let count = html! { (number(backlog.events)) @if backlog.events == COUNTED_EVENTS { "+" } };
    let mut unsent = Stat::new("Unsent events", count);
    if let Some(oldest) = backlog.oldest {
        unsent = unsent.note(html! { "The oldest was recorded " (relative_time(visitor, oldest)) });
    }
    let failure = stream.last_error.as_ref().zip(stream.first_failure);
    let delete = Confirm::new(visitor, format!("{path}/delete"), "Delete stream")
        .message("Unsent events stay in the log, but no later stream sends them.");
    Ok(html! {
        (pause_note(stream.pause, &sibling(manager, "automations")))
        @if let Some((error, since)) = failure {
            (Alert::error(html! { "Deliveries began to fail " (relative_time(visitor, since)) ". Last error: " (error) "." }))
        }
        div.grid { (Stat::new("Last success", succeeded)) (unsent) }
        div.row {
            (Form::post(visitor, format!("{path}/test")).inline(Button::submit("Send a test event")))
            (delete)
        }
    })
}

async fn failing_organizations(db: &Db) -> Result<Markup, DbError> {
    let select = "SELECT u.name FROM audit_streams t JOIN audit_queues q ON q.id = t.id \
         JOIN users u ON u.id = q.owner_id WHERE t.is_failing = 1 ORDER BY t.first_failure LIMIT $1";
    let names: Vec<String> = db.fetch_all(sql!(select, LISTED_STREAMS)).await?;
    Ok(html! {
        @for name in &names {
            (Alert::warning(html! { "The stream of " a href={ "/org/" (name) "/settings/audit-stream" } { (name) } " is failing." }))
        }
    })
}
