//! The former names that no other account may take.

use axum::response::Response;
use domain::accounts::ReservedName;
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

pub(super) const PATH: &str = "/-/admin/reserved-names";

#[derive(Deserialize)]
pub(super) struct FreeForm {
    name: String,
}

pub(super) async fn list(_: AdminUser, visitor: Visitor) -> Result<Response, PageError> {
    let (pager, text) = (Pager::new(&visitor), search_text(&visitor));
    let accounts = &visitor.state().forge.accounts;
    let page = accounts.reserved_names(&text, pager.slice()).await?;
    let title = "Reserved names";
    let content = html! {
        (Heading::page(title).description("Builds may still fetch packages or actions from these former names, so no other account can take them."))
        div.tools { (search_form(&visitor, "Search names")) }
        div.card {
            @if page.items.is_empty() {
                (EmptyState::new(icons::LuLock, "No reserved names found", "A name appears here when an account with packages or actions is renamed or deleted."))
            } @else {
                ul.list { @for name in &page.items { (row(&visitor, name)) } }
            }
        }
        (pager.links(page.total))
    };
    Ok(Page { title, content }.in_administration(&visitor))
}

fn row(visitor: &Visitor, reserved: &ReservedName) -> Markup {
    let name = &reserved.name;
    let consequence = "Addresses with this name stop working. Anyone can then take it, and serve code \
                       to the builds that still use it.";
    let free = Confirm::new(visitor, PATH, "Free name")
        .title(format!("Free {name}?"))
        .message(consequence)
        .hidden("name", name)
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
                    @match &reserved.account {
                        Some(account) => span { "Renamed to " a href={ "/" (account) } { (account) } },
                        None => span { "The account was deleted" },
                    }
                }
            }
            @if reserved.has_packages { (badge(Tone::Neutral, "packages")) }
            @if reserved.has_actions { (badge(Tone::Neutral, "actions")) }
            (free)
        }
    }
}

pub(super) async fn free(
    _: AdminUser,
    visitor: Visitor,
    CsrfForm(form): CsrfForm<FreeForm>,
) -> Result<Redirect, PageError> {
    Ok(
        match visitor.state().forge.accounts.free_name(&form.name).await? {
            true => redirect(PATH).success(format!("The name {} is free.", form.name)),
            false => redirect(PATH).error("This name is not reserved."),
        },
    )
}
