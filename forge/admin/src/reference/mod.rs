//! The API reference, rendered from the server's own OpenAPI description.

mod example;
mod operation;
mod schema;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::response::Response;
use axum::{Extension, Router};
use frontend_core::AppState;
use frontend_core::api::ApiDescription;
use frontend_core::routing::get;
use frontend_ui::components::{Button, EmptyState, Heading, Link, Stat, code_block, search_form};
use frontend_ui::error::PageError;
use frontend_ui::format::encode_query;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use serde_json::Value;

use operation::Operation;

pub(crate) const PATH: &str = "/api/swagger";

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new().route(PATH, get(show))
}

/// Returns the fields of a JSON object; none for any other value.
fn fields(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

/// Returns the items of a JSON array; none for any other value.
fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// Returns a JSON string; the empty one for any other value.
fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Renders a description, whose only markup is `code`.
fn prose(description: &Value) -> Markup {
    html! {
        @for (index, part) in text(description).split('`').enumerate() {
            @if index % 2 == 1 { code { (part) } } @else { (part) }
        }
    }
}

async fn show(
    visitor: Visitor,
    Extension(description): Extension<ApiDescription>,
) -> Result<Response, PageError> {
    let document = description.document();
    let mut by_tag: BTreeMap<&str, Vec<Operation<'_>>> = BTreeMap::new();
    for operation in Operation::all(document) {
        by_tag.entry(operation.tag()).or_default().push(operation);
    }
    let search = visitor.query("q").unwrap_or_default();
    let words: Vec<String> = search.split_whitespace().map(str::to_lowercase).collect();
    let tag = visitor.query("tag").filter(|_| words.is_empty());
    let base = format!("{}/api/v1", visitor.base().as_str());
    let body = match &tag {
        Some(tag) => {
            let operations = by_tag.get(tag.as_str()).ok_or_else(PageError::not_found)?;
            html! { (Heading::section(title(tag))) (details(document, &base, operations)) }
        }
        None if words.is_empty() => introduction(&base, &by_tag),
        None => {
            let all = by_tag.values().flatten().copied();
            let found: Vec<_> = all.filter(|operation| operation.matches(&words)).collect();
            details(document, &base, &found)
        }
    };
    let content = html! {
        div.with-sidebar {
            nav.side-menu aria-label="Groups of operations" {
                (Link::new("Introduction", PATH).current(tag.is_none() && words.is_empty()))
                @for (name, operations) in &by_tag {
                    (Link::new(title(name), tag_path(name)).count(operations.len() as u64).current(tag.as_deref() == Some(*name)))
                }
            }
            div {
                (Heading::page("API reference").action(Button::link("OpenAPI file", "/api/openapi.json").icon(icons::LuDownload)))
                div.tools { (search_form(&visitor, "Filter all operations by path, method or text")) }
                (body)
            }
        }
    };
    Ok(Page {
        title: "API reference",
        content,
    }
    .render(&visitor))
}

fn tag_path(tag: &str) -> String {
    format!("{PATH}?tag={}", encode_query(tag))
}

fn title(tag: &str) -> String {
    let mut letters = tag.chars();
    letters
        .next()
        .into_iter()
        .flat_map(char::to_uppercase)
        .chain(letters)
        .collect()
}

fn introduction(base: &str, by_tag: &BTreeMap<&str, Vec<Operation<'_>>>) -> Markup {
    html! {
        p {
            "The REST API at " code { (base) } " follows Gitea's, so Gitea's SDKs and tools work with it. Create a token under "
            a href="/user/settings/applications" { "your settings" } " and send it with each request:"
        }
        (code_block(&format!("echo \"Authorization: token $TOKEN\" | curl -H @- {base}/user")))
        p {
            "Lists take " code { "page" } " and " code { "limit" } ", and return " code { "X-Total-Count" } " and " code { "Link" }
            ". An error is a JSON object with the cause in " code { "message" } "."
        }
        div.grid {
            @for (tag, operations) in by_tag {
                (Stat::new(title(tag), operations.len()).href(tag_path(tag)).note("operations"))
            }
        }
    }
}

/// Renders operations, followed by the models that they use.
fn details(document: &Value, base: &str, operations: &[Operation<'_>]) -> Markup {
    let mut models = BTreeSet::new();
    for operation in operations {
        schema::collect_models(document, operation.description, &mut models);
    }
    html! {
        @if operations.is_empty() {
            (EmptyState::new(icons::LuSearch, "No operation matches", "Try a part of a path, such as “releases”, or pick a group from the menu."))
        } @else {
            div.card { @for operation in operations { (operation.render(document, base, operations.len() == 1)) } }
        }
        @if !models.is_empty() {
            (Heading::section("Models"))
            div.card { @for name in models { (schema::model(document, name)) } }
        }
    }
}
