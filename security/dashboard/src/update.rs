//! The update pull request of a finding: its REST routes, and its part of the finding's page.

use axum::Json;
use axum::response::{IntoResponse, Response};
use domain::Action;
use frontend_core::api::ApiError;
use frontend_ui::components::{Button, Heading};
use frontend_ui::form::{CsrfForm, Form};
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::StatusCode;
use maud::{Markup, html};
use review_dependencies::{DependencyUpdate, UpdateState};
use review_findings::State;
use serde::Deserialize;

use crate::context::{Context, Result};
use crate::entry::Entry;

async fn load(context: &Context, entry: &Entry) -> Result<Option<DependencyUpdate>> {
    let Some(updates) = &context.updates else {
        return Ok(None);
    };
    Ok(updates
        .get(&context.viewer, context.repository()?, &entry.finding)
        .await?)
}

async fn enqueue(context: &Context, entry: &Entry) -> Result<()> {
    let updates = context.updates.as_ref().ok_or_else(ApiError::not_found)?;
    updates
        .request(&context.viewer, context.repository()?, &entry.finding)
        .await
}

/// Gets the pull request that updates a vulnerable dependency, or the reason why there is none.
#[utoipa::path(get, path = "/findings/{id}/update", operation_id = "GetDependencyUpdate",
    params(("id" = i64, Path)), responses((status = 200, body = DependencyUpdate)))]
pub(crate) async fn get(context: Context) -> Result<Json<DependencyUpdate>> {
    let update = load(&context, &context.entry(&context.id).await?).await?;
    update.map(Json).ok_or_else(ApiError::not_found)
}

/// Queues a pull request that updates a vulnerable dependency.
#[utoipa::path(post, path = "/findings/{id}/update", operation_id = "RequestDependencyUpdate",
    params(("id" = i64, Path)), responses((status = 202)))]
pub(crate) async fn request(context: Context) -> Result<StatusCode> {
    enqueue(&context, &context.entry(&context.id).await?).await?;
    Ok(StatusCode::ACCEPTED)
}

#[derive(Deserialize)]
pub(crate) struct NoFields {}

pub(crate) async fn submit(
    _: CurrentUser,
    context: Context,
    _: CsrfForm<NoFields>,
) -> Result<Response> {
    let entry = context.entry(&context.id).await?;
    enqueue(&context, &entry).await?;
    Ok(redirect(entry.path())
        .success("The update was requested.")
        .into_response())
}

/// Renders the state of a finding's update, with the button that requests one.
pub(crate) async fn section(visitor: &Visitor, context: &Context, entry: &Entry) -> Result<Markup> {
    let is_open = entry.finding.state == State::Open;
    let Some(update) = load(context, entry)
        .await?
        .filter(|it| is_open || it.pull.is_some())
    else {
        return Ok(html! {});
    };
    let (text, button) = match update.state {
        UpdateState::None => ("", Some("Open an update pull request")),
        UpdateState::Queued => (
            "The update is being prepared. Reload this page to see the result.",
            None,
        ),
        UpdateState::Unavailable => ("", Some("Try again")),
        UpdateState::Open => (" updates this dependency.", None),
        UpdateState::Closed => (" was closed.", Some("Open another pull request")),
        UpdateState::Merged => (" was merged.", Some("Open another pull request")),
    };
    Ok(html! {
        (Heading::section("Update"))
        @if !text.is_empty() { p {
            @if let Some(number) = update.pull.filter(|_| update.state != UpdateState::Queued) {
                a href={ "/" (entry.repository) "/pulls/" (number) } { "Pull request #" (number) }
            }
            (text)
        } }
        @if let Some(reason) = update.reason.filter(|_| is_open) { p.wrap { "The update could not be made: " (reason) "." } }
        @if let Some(label) = button.filter(|_| is_open && context.allows(Action::Write)) {
            (Form::post(visitor, entry.path() + "/update").inline(Button::submit(label)))
        }
    })
}
