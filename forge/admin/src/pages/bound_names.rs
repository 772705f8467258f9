//! The names that stay with their first source.

use axum::response::Response;
use domain::name_bindings::{self, BoundName, Kind};
use frontend_ui::components::{Button, EmptyState, Heading, Pager, Tone, badge, search_form};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use super::search_text;

pub(super) const PATH: &str = "/-/admin/bound-names";

#[derive(Deserialize)]
pub(super) struct FreeForm {
    id: String,
}

pub(super) async fn list(_: AdminUser, visitor: Visitor) -> Result<Response, PageError> {
    let (pager, text) = (Pager::new(&visitor), search_text(&visitor));
    let page = name_bindings::list(&visitor.state().forge.db, &text, pager.slice()).await?;
    let title = "Bound names";
    let content = html! {
        (Heading::page(title).description("Builds and cloud providers trust these names, so each stays with its first source until you free it."))
        div.tools { (search_form(&visitor, "Search names")) }
        div.card {
            @if page.items.is_empty() {
                (EmptyState::new(icons::LuLock, "No bound names found", "A name appears here when an action or a mirrored image is served, a package is purged, or a repository or account gives up its name."))
            } @else {
                ul.list { @for name in &page.items { (row(&visitor, name)) } }
            }
        }
        (pager.links(page.total))
    };
    Ok(Page { title, content }.in_administration(&visitor))
}

/// Returns the label of a kind, and what freeing such a name allows.
fn describe(kind: Kind) -> (&'static str, &'static str) {
    match kind {
        Kind::Action => (
            "action",
            "Jobs then run the action of whichever repository has this name, here or on the upstream.",
        ),
        Kind::IdToken => (
            "ID token",
            "The jobs of whoever has this name then get the cloud access that was granted to it.",
        ),
        Kind::Image => (
            "mirrored images",
            "An account can then take this name, and decides what clients of the mirror pull.",
        ),
        Kind::Package => (
            "purged package",
            "Virtual registries then serve an upstream’s package of this name, which anyone may have published.",
        ),
        Kind::Remote => (
            "upstream package",
            "The virtual registry then serves this name from the first of its remotes that has it.",
        ),
    }
}

fn row(visitor: &Visitor, bound: &BoundName) -> Markup {
    let (name, id) = (&bound.name, bound.id());
    let (label, consequence) = describe(bound.kind);
    let free = Confirm::new(visitor, PATH, "Free name")
        .title(format!("Free {name}?"))
        .message(consequence)
        .hidden("id", &id)
        .trigger(
            Button::plain("Free")
                .danger()
                .small()
                .aria_label(format!("Free {name}")),
        );
    html! {
        li.row {
            div.grow {
                strong.wrap { (name) }
                div.meta {
                    span { "Bound to " (bound.source) }
                    @if let Some(owner) = &bound.owner { a href={ "/" (owner) } { (owner) } }
                }
            }
            @if bound.is_refused { (badge(Tone::Danger, "conflict")) }
            @if !bound.package_type.is_empty() { (badge(Tone::Neutral, bound.package_type.as_str())) }
            (badge(Tone::Neutral, label))
            (free)
        }
    }
}

pub(super) async fn free(
    _: AdminUser,
    visitor: Visitor,
    CsrfForm(form): CsrfForm<FreeForm>,
) -> Result<Redirect, PageError> {
    let is_freed = name_bindings::free(&visitor.state().forge.db, &form.id).await?;
    Ok(match is_freed {
        true => redirect(PATH).success("The name is free."),
        false => redirect(PATH).error("This name is not bound."),
    })
}
