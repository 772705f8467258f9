use axum::response::Response;
use domain::User;
use domain::accounts::UserFilter;
use frontend_ui::components::{
    Avatar, Button, EmptyState, Heading, Pager, Tone, badge, date, search_form,
};
use frontend_ui::error::PageError;
use frontend_ui::format::{number, plural};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};

use super::organizations::count_by;
use super::search_text;
use super::user::user_path;

const KINDS: [(&str, &str); 4] = [
    ("All", ""),
    ("Admins", "administrators"),
    ("Restricted", "restricted"),
    ("Disabled", "disabled"),
];

pub(super) async fn list(_: AdminUser, visitor: Visitor) -> Result<Response, PageError> {
    let (forge, pager, text) = (
        &visitor.state().forge,
        Pager::new(&visitor),
        search_text(&visitor),
    );
    let kind = visitor.query("kind").unwrap_or_default();
    let filter = UserFilter {
        text: &text,
        is_admin: (kind == "administrators").then_some(true),
        is_active: (kind == "disabled").then_some(false),
        is_restricted: (kind == "restricted").then_some(true),
        ..UserFilter::default()
    };
    let page = forge
        .accounts
        .list(&visitor.viewer, filter, pager.slice())
        .await?;
    let ids: Vec<_> = page.items.iter().map(|user| user.id).collect();
    let repositories = count_by(&forge.db, ("repositories", "owner_id"), &ids).await?;
    let content = html! {
        (Heading::page("Users").description(plural(page.total, "user", "users"))
            .action(Button::link("New user", "/-/admin/users/new").icon(icons::LuPlus).primary()))
        div.tools {
            (search_form(&visitor, "Search by name or whole email address"))
            div.button-group {
                @for (label, value) in KINDS { (Button::link(label, visitor.query_with("kind", value)).pressed(kind == value)) }
            }
        }
        @if page.items.is_empty() {
            (EmptyState::new(icons::LuUsers, "No users found", "Search for a part of a name, or for a whole email address."))
        } @else {
            div.card.scroll { table.data {
                thead { tr { th { "User" } th.optional { "Email address" } th.number { "Repositories" } th.optional { "Joined" } } }
                tbody {
                    @for user in &page.items {
                        tr {
                            td { div.row { (Avatar::from(user)) a.name href=(user_path(user)) { (user.name) } (badges(user)) } }
                            td.optional.wrap { (user.email) }
                            td.number {
                                a href={ "/-/admin/repos?owner=" (user.name) } { (number(repositories.get(&user.id).copied().unwrap_or(0))) }
                            }
                            td.optional.faint { (date(user.created)) }
                        }
                    }
                }
            } }
        }
        (pager.links(page.total))
    };
    Ok(Page {
        title: "Users",
        content,
    }
    .in_administration(&visitor))
}

pub(super) fn badges(user: &User) -> Markup {
    html! {
        @if user.is_admin { (badge(Tone::Info, "administrator")) }
        @if !user.is_active { (badge(Tone::Danger, "disabled")) }
        @if user.is_restricted { (badge(Tone::Warning, "restricted")) }
    }
}
