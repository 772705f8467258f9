//! Lists of repositories and accounts, with their filters.

use domain::accounts::Owner;
use domain::repositories::{Filter, Sort};
use domain::{Page, Repository};
use frontend_ui::components::{EmptyState, Link, Menu, Pager, account_row, repository_row};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

/// The orders of repositories: Gitea's parameter value, the label, the key and whether it descends.
const ORDERS: [(&str, &str, Sort, bool); 5] = [
    ("recentupdate", "Recently updated", Sort::Pushed, true),
    ("moststars", "Most stars", Sort::Stars, true),
    ("newest", "Newest", Sort::Created, true),
    ("oldest", "Oldest", Sort::Created, false),
    ("alphabetically", "Name", Sort::Name, false),
];

/// Returns the search text of the request.
pub(super) fn search_text(visitor: &Visitor) -> String {
    visitor.query("q").unwrap_or_default().trim().to_owned()
}

/// Applies the parameter `sort` to a filter, and returns the menu that changes it.
pub(super) fn sort_menu(visitor: &Visitor, filter: &mut Filter<'_>) -> Menu {
    let requested = visitor.query("sort").unwrap_or_default();
    let current = ORDERS.into_iter().find(|order| order.0 == requested);
    let (current, label, sort, descending) = current.unwrap_or(ORDERS[0]);
    (filter.sort, filter.descending) = (sort, descending);
    let links = ORDERS.map(|(value, label, ..)| {
        Link::new(label, visitor.query_with("sort", value)).current(value == current)
    });
    Menu::new(html! { span.faint { "Sort:" } (label) })
        .right()
        .links(links)
}

/// Renders repositories as the rows of a card, or `empty`.
async fn repository_rows(
    visitor: &Visitor,
    repositories: &[Repository],
    empty: EmptyState,
) -> Result<Markup, PageError> {
    if repositories.is_empty() {
        return Ok(html! { (empty) });
    }
    let keys: Vec<_> = repositories
        .iter()
        .map(|repository| repository.key)
        .collect();
    let classes = visitor.state().forge.repositories.classify(&keys).await?;
    let social = visitor.state().forge.social();
    let repositories = social
        .with_visible_counts(&visitor.viewer, repositories)
        .await?;
    Ok(html! {
        div.card { ul.list {
            @for repository in &repositories {
                @let topics = classes.get(&repository.key).map(|class| class.topics.as_slice());
                (repository_row(visitor, repository, topics.unwrap_or_default(), ""))
            }
        } }
    })
}

/// Renders a page of repositories with its paging links, or `empty`.
pub(super) async fn repositories(
    visitor: &Visitor,
    page: &Page<Repository>,
    empty: EmptyState,
) -> Result<Markup, PageError> {
    let list = repository_rows(visitor, &page.items, empty).await?;
    Ok(html! { (list) (Pager::new(visitor).links(page.total)) })
}

/// Renders the requested page of a list across all owners, which is too long to count each time.
pub(super) async fn all_repositories(
    visitor: &Visitor,
    filter: &Filter<'_>,
    empty: EmptyState,
) -> Result<Markup, PageError> {
    let (pager, repositories) = (Pager::new(visitor), &visitor.state().forge.repositories);
    let mut slice = pager.slice();
    let rows = slice.limit as usize;
    slice.limit += 1;
    let items = repositories
        .list_uncounted(&visitor.viewer, filter, slice)
        .await?;
    let list = repository_rows(visitor, &items[..items.len().min(rows)], empty).await?;
    Ok(html! { (list) (pager.steps(items.len() > rows)) })
}

/// Renders a page of accounts with its paging links, or `empty`.
pub(super) fn accounts(visitor: &Visitor, page: &Page<Owner>, empty: EmptyState) -> Markup {
    html! {
        @if page.items.is_empty() { (empty) }
        @else { div.card { ul.list { @for account in &page.items { (account_row(account, "")) } } } }
        (Pager::new(visitor).links(page.total))
    }
}

/// Returns the placeholder for a search without results.
pub(super) fn no_match(plural: &str) -> EmptyState {
    let advice = "Check the spelling, or try fewer words or filters.";
    EmptyState::new(icons::LuSearchX, format!("No {plural} match"), advice)
}
