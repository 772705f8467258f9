use domain::repositories::Filter;
use domain::{Page, Repository, Slice, Viewer};
use frontend_core::AppState;
use frontend_core::limits::PAGE_MAX;
use frontend_ui::error::PageError;
use maud::{Markup, html};
use serde::Deserialize;

/// The query parameters of a repository list.
#[derive(Clone, Copy, Debug, Deserialize)]
pub(super) struct ListQuery {
    page: Option<u64>,
}

impl ListQuery {
    fn page(self) -> u64 {
        self.page.unwrap_or(1).clamp(1, u64::from(u32::MAX))
    }
}

/// Renders a page of the repositories that the viewer may see.
pub(super) async fn repository_list(
    state: &AppState,
    viewer: &Viewer,
    filter: &Filter<'_>,
    query: ListQuery,
) -> Result<Markup, PageError> {
    let offset = (query.page() - 1) * u64::from(PAGE_MAX);
    let slice = Slice {
        limit: PAGE_MAX,
        offset,
    };
    let page = state.forge.repositories.list(viewer, filter, slice).await?;
    Ok(html! {
        div.card {
            @if page.items.is_empty() {
                div.inside { p.faint { "No repositories to see here." } }
            } @else {
                ul.list { @for repo in &page.items { (item(repo)) } }
            }
        }
        (pagination(&page, query.page()))
    })
}

fn item(repo: &Repository) -> Markup {
    html! {
        li {
            a.name href={ "/" (repo.full_name()) } { (repo.full_name()) }
            @if repo.is_private() { " " span.badge.private { "private" } }
            @if repo.fork_of.is_some() { " " span.badge { "fork" } }
            @if repo.archived.is_some() { " " span.badge { "archived" } }
            @if !repo.description.is_empty() { p { (repo.description) } }
        }
    }
}

fn pagination(page: &Page<Repository>, number: u64) -> Markup {
    let last = page.total.div_ceil(PAGE_MAX.into());
    html! {
        @if last > 1 {
            nav.pages aria-label="Pages" {
                @if number > 1 { a rel="prev" href={ "?page=" (number - 1) } { "Previous" } }
                @else { span {} }
                @if number < last { a rel="next" href={ "?page=" (number + 1) } { "Next" } }
            }
        }
    }
}
