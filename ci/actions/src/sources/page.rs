//! The administration page of the sources of actions.

use std::sync::Arc;

use axum::Router;
use axum::response::Response;
use domain::site_policy::SitePolicy;
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Button, EmptyState, Heading, Pager, Tone, badge};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Field, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use super::{ActionSource, SourceState};

pub(crate) const PATH: &str = "/-/admin/action-sources";
const POLICY: &str = "/-/admin/action-sources/policy";

#[derive(Deserialize)]
struct PinForm {
    name: String,
    source: String,
}

#[derive(Deserialize)]
struct PolicyForm {
    check_upstream: Option<String>,
}

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(PATH, get(show).merge(post(pin)))
        .route(POLICY, post(set_policy))
}

async fn show(_: AdminUser, visitor: Visitor) -> Result<Response, PageError> {
    let (db, pager) = (&visitor.state().forge.db, Pager::new(&visitor));
    let page = super::list(db, pager.slice()).await?;
    let is_on = SitePolicy::CheckActionUpstream.is_on(db).await?;
    let hint = "When a job first uses another owner’s public action on this server, its name is sent to \
                the upstream. If the upstream has it too, that is a conflict.";
    let check = Field::checkbox("check_upstream", "Check names on the upstream", is_on).hint(hint);
    let name = Field::text("name", "Action")
        .placeholder("OWNER/NAME")
        .required();
    let source = Field::select(
        "source",
        "Source",
        [("upstream", "The upstream"), ("local", "This server")],
    );
    let title = "Action sources";
    let content = html! {
        (Heading::page(title).description("If this server and the upstream both have an action’s name, jobs that use it fail until you choose its source."))
        div.card {
            @if page.items.is_empty() {
                (EmptyState::new(icons::LuStore, "No actions yet", "An action appears here when a job gets it from the upstream or from another owner."))
            } @else {
                ul.list { @for source in &page.items { (row(&visitor, source)) } }
            }
        }
        (pager.links(page.total))
        (Heading::section("Pin another action"))
        (Form::post(&visitor, PATH).field(name).field(source).submit("Pin"))
        (Heading::section("First use"))
        (Form::post(&visitor, POLICY).edit_on(PATH).field(check).submit("Save"))
    };
    Ok(Page { title, content }.in_administration(&visitor))
}

fn row(visitor: &Visitor, source: &ActionSource) -> Markup {
    let (name, state) = (&source.name, source.state);
    let (tone, label) = match state {
        SourceState::Conflict => (Tone::Danger, "conflict"),
        SourceState::Unchecked => (Tone::Warning, "this server, unchecked"),
        SourceState::Local => (Tone::Neutral, "this server"),
        SourceState::Upstream => (Tone::Neutral, "upstream"),
        SourceState::PinnedLocal => (Tone::Info, "pinned to this server"),
        SourceState::PinnedUpstream => (Tone::Info, "pinned to the upstream"),
    };
    let button = |value: &str, label: &str| {
        let form = Form::post(visitor, PATH)
            .hidden("name", name)
            .hidden("source", value);
        form.inline(
            Button::submit(label)
                .small()
                .aria_label(format!("{label} for {name}")),
        )
    };
    html! {
        li.row {
            div.grow { strong.wrap { (name) } " " (badge(tone, label)) }
            @if state != SourceState::PinnedLocal { (button("local", "Use this server")) }
            @if state != SourceState::PinnedUpstream { (button("upstream", "Use the upstream")) }
        }
    }
}

async fn pin(_: AdminUser, visitor: Visitor, CsrfForm(form): CsrfForm<PinForm>) -> Redirect {
    match super::pin(visitor.state(), &form.name, &form.source).await {
        Ok(source) => redirect(PATH).success(format!("{} was pinned.", source.name)),
        Err(error) => redirect(PATH).error(error.message()),
    }
}

async fn set_policy(
    _: AdminUser,
    visitor: Visitor,
    CsrfForm(form): CsrfForm<PolicyForm>,
) -> Result<Redirect, PageError> {
    let is_on = form.check_upstream.is_some();
    SitePolicy::CheckActionUpstream
        .set(&visitor.state().forge.db, is_on)
        .await?;
    Ok(redirect(PATH).success("The policy was saved."))
}
