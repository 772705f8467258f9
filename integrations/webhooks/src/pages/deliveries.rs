//! A hook's recent deliveries.

use std::collections::BTreeMap;

use axum::response::{IntoResponse, Response};
use frontend_ui::components::{
    Button, EmptyState, Heading, Link, Pager, Tone, badge, relative_time, tabs,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Form};
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;
use serde_json::Value;

use super::title;
use crate::context::Context;
use crate::delivery::{Cause, Delivery, State};
use crate::hook::{Hook, Scope};

#[derive(Deserialize)]
pub(super) struct TestForm {
    #[serde(default)]
    push: bool,
}

/// Renders a hook's title, test buttons and tabs.
pub(super) fn heading(visitor: &Visitor, context: &Context, hook: &Hook, is_log: bool) -> Markup {
    let buttons = Form::post(visitor, context.path(hook, "/test")).inline(html! {
        (Button::submit("Send a ping"))
        @if matches!(context.scope, Scope::Repository(_)) {
            " " (Button::submit("Send a test push").value("push", "true"))
        }
    });
    let links = [
        Link::new("Settings", context.path(hook, "")).current(!is_log),
        Link::new("Recent deliveries", context.path(hook, "/deliveries")).current(is_log),
    ];
    html! { (Heading::page(html! { span.wrap { (title(hook)) } }).action(buttons)) (tabs("Webhook", links)) }
}

fn queued(context: &Context, hook: &Hook) -> Response {
    let message = "The delivery was queued. Reload the page to see its result.";
    let next = redirect(context.path(hook, "/deliveries"));
    next.success(message).into_response()
}

pub(super) async fn test(
    _: CurrentUser,
    context: Context,
    CsrfForm(form): CsrfForm<TestForm>,
) -> Result<Response, PageError> {
    let hook = context.hook().await?;
    match form.push {
        true => context.test(&hook, None).await?,
        false => context.ping(&hook).await?,
    }
    Ok(queued(&context, &hook))
}

pub(super) async fn replay(
    _: CurrentUser,
    context: Context,
    _: CsrfForm,
) -> Result<Response, PageError> {
    let (hook, id) = (context.hook().await?, context.delivery_id()?);
    context.webhooks.replay(&hook, id).await?;
    Ok(queued(&context, &hook))
}

pub(super) async fn list(
    visitor: Visitor,
    _: CurrentUser,
    context: Context,
) -> Result<Response, PageError> {
    let (hook, pager) = (context.hook().await?, Pager::new(&visitor));
    let page = context.webhooks.deliveries(&hook, pager.slice()).await?;
    let advice = "Send a ping to try the webhook. Deliveries are kept for seven days.";
    let content = html! {
        (heading(&visitor, &context, &hook, true))
        @if page.items.is_empty() {
            (EmptyState::new(icons::LuWebhook, "No recent deliveries", advice))
        } @else {
            div.card { ul.list { @for it in &page.items { (row(&visitor, &context, &hook, it)) } } }
        }
        (pager.links(page.total))
    };
    context.render(&visitor, "Recent deliveries", content).await
}

fn row(visitor: &Visitor, context: &Context, hook: &Hook, delivery: &Delivery) -> Markup {
    let path = context.path(hook, &format!("/deliveries/{}", delivery.id));
    let (tone, state) = match delivery.state {
        _ if delivery.is_skipped() => (Tone::Warning, "not sent"),
        State::Succeeded => (Tone::Success, "succeeded"),
        State::Failed => (Tone::Danger, "failed"),
        State::Pending if delivery.attempts > 0 => (Tone::Warning, "retrying"),
        State::Pending => (Tone::Neutral, "queued"),
    };
    let replay = Button::submit("Redeliver").small();
    let replay = replay.aria_label(format!("Redeliver {}", delivery.guid));
    html! {
        li.row.webhook-row {
            div.grow {
                a.name href=(path) {
                    (delivery.event.as_str())
                    @if let Some(action) = &delivery.event_action { "." (action) }
                }
                " " (badge(tone, state))
                @if delivery.cause == Cause::Replay { " " (badge(Tone::Info, "redelivery")) }
                @if delivery.state != State::Succeeded { p.sentence { (delivery.result()) } }
                div.meta {
                    span.mono { (delivery.guid) }
                    span { (relative_time(visitor, delivery.created)) }
                    @if delivery.attempts > 0 { span { (delivery.millis) " ms" } }
                    @if delivery.attempts > 1 { span { (plural(delivery.attempts.into(), "attempt", "attempts")) } }
                    @if let Some(time) = delivery.next_attempt.filter(|_| delivery.attempts > 0) {
                        @match time.since(visitor.now()).as_secs() {
                            seconds @ 0..60 => span { "next attempt in " (seconds + 1) " s" },
                            _ => span { "next attempt " (relative_time(visitor, time)) },
                        }
                    }
                }
            }
            @if !delivery.is_skipped() { (Form::post(visitor, &path).inline(replay)) }
        }
    }
}

pub(super) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    context: Context,
) -> Result<Response, PageError> {
    let (hook, id) = (context.hook().await?, context.delivery_id()?);
    let delivery = context.webhooks.delivery(&hook, id).await?;
    let exchange = delivery.exchange();
    let payload: Value = serde_json::from_str(&delivery.payload).unwrap_or_default();
    let request = head(&format!("POST {}", exchange.url), &exchange.request_headers);
    let response = head(
        &format!("HTTP {}", delivery.status_code),
        &exchange.response_headers,
    );
    let text = |text: &str| html! { pre.box.webhook-text tabindex="0" { (text) } };
    let content = html! {
        (heading(&visitor, &context, &hook, true))
        div.card { ul.list { (row(&visitor, &context, &hook, &delivery)) } }
        @if delivery.status_code != 0 {
            (Heading::section("Response")) (text(&format!("{response}\n{}", exchange.response_body)))
        }
        (Heading::section(if delivery.is_skipped() { "Skipped refs" } else { "Request" }))
        @if !exchange.url.is_empty() { (text(&request)) }
        (text(&format!("{payload:#}")))
    };
    context.render(&visitor, "Delivery", content).await
}

fn head(first_line: &str, headers: &BTreeMap<String, String>) -> String {
    let lines = headers
        .iter()
        .map(|(name, value)| format!("{name}: {value}\n"));
    format!("{first_line}\n{}", String::from_iter(lines))
}
