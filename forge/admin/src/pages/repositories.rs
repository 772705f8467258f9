use axum::response::Response;
use domain::quotas::SizedRepository;
use frontend_ui::components::{
    Button, EmptyState, Heading, Pager, Tone, badge, relative_time, search_form,
};
use frontend_ui::error::PageError;
use frontend_ui::format::{byte_size, plural};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};

use super::search_text;

pub(super) async fn list(_: AdminUser, visitor: Visitor) -> Result<Response, PageError> {
    let (forge, pager) = (&visitor.state().forge, Pager::new(&visitor));
    let owner = match visitor.query("owner").filter(|name| !name.is_empty()) {
        Some(name) => {
            let found = forge
                .organizations
                .namespace(&visitor.viewer, &name)
                .await?;
            Some(found.ok_or_else(PageError::not_found)?.owner)
        }
        None => None,
    };
    let by_size = visitor.query("sort").as_deref() == Some("size");
    let (text, id) = (search_text(&visitor), owner.as_ref().map(|owner| owner.id));
    let page = forge
        .quotas
        .list_repositories(&text, id, by_size, pager.slice())
        .await?;
    let content = html! {
        (Heading::page("Repositories").description(html! {
            (plural(page.total, "repository", "repositories"))
            @if let Some(owner) = &owner { " of " (owner.name) ". " a href=(visitor.query_with("owner", "")) { "Show all owners" } }
        }))
        div.tools {
            (search_form(&visitor, "Search by owner or name"))
            div.button-group {
                (Button::link("By name", visitor.query_with("sort", "name")).pressed(!by_size))
                (Button::link("Largest first", visitor.query_with("sort", "size")).pressed(by_size))
            }
        }
        @if page.items.is_empty() {
            (EmptyState::new(icons::LuBookMarked, "No repositories found", "Search for a part of the owner's or the repository's name."))
        } @else { (table(&visitor, &page.items)) }
        (pager.links(page.total))
    };
    Ok(Page {
        title: "Repositories",
        content,
    }
    .in_administration(&visitor))
}

/// Renders repositories with their sizes.
pub(crate) fn table(visitor: &Visitor, repositories: &[SizedRepository]) -> Markup {
    html! {
        div.card.scroll { table.data {
            thead { tr {
                th { "Repository" } th.optional { "Changed" } th.number.optional { "Git" } th.number.optional { "LFS" } th.number { "Total" }
            } }
            tbody {
                @for repository in repositories {
                    tr {
                        td { div.row {
                            a.name href={ "/" (repository.owner) "/" (repository.name) } { (repository.owner) "/" (repository.name) }
                            @if repository.is_internal { (badge(Tone::Info, "internal")) }
                            @else if repository.is_private { (badge(Tone::Neutral, "private")) }
                            @if repository.archived.is_some() { (badge(Tone::Warning, "archived")) }
                        } }
                        td.optional.faint { (relative_time(visitor, repository.changed)) }
                        @if let Some((git, total)) = repository.git_bytes.zip(repository.total_bytes) {
                            td.number.optional { (byte_size(git)) }
                            td.number.optional { (byte_size(total.saturating_sub(git))) }
                            td.number { (byte_size(total)) }
                        } @else {
                            td.optional {} td.optional {} td.number.faint { "not measured yet" }
                        }
                    }
                }
            }
        } }
    }
}
