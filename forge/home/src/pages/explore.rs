//! Browsing and searching everything that the visitor may see.

use axum::response::Response;
use domain::accounts::{Owner, UserFilter};
use domain::organizations::OrganizationFilter;
use domain::repositories::Filter;
use frontend_ui::components::{Button, EmptyState, Heading, Link, Pager, search_form, tabs};
use frontend_ui::error::PageError;
use frontend_ui::format::{encode_query, plural};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use crate::pages::dashboard::new_repository_button;
use crate::pages::lists::{self, no_match, search_text, sort_menu};

pub(super) const REPOSITORIES: &str = "/explore/repos";
pub(super) const USERS: &str = "/explore/users";
pub(super) const ORGANIZATIONS: &str = "/explore/organizations";

/// The page of the package registry, which may be absent.
const PACKAGES: &str = "/explore/packages";

/// `GET /explore/repos`. With `topic=1`, the search text is the name of a topic. With `mine=1`, only the
/// repositories that the user owns or was granted are listed.
pub(super) async fn repositories(visitor: Visitor) -> Result<Response, PageError> {
    let text = search_text(&visitor);
    let is_topic =
        matches!(visitor.query("topic").as_deref(), Some("1" | "true")) && !text.is_empty();
    let mut filter = Filter {
        text: (!is_topic).then_some(text.as_str()),
        topic: is_topic.then_some(text.as_str()),
        in_description: true,
        granted_to: visitor
            .query("mine")
            .and(visitor.user())
            .map(|user| user.id),
        ..Filter::default()
    };
    let menu = sort_menu(&visitor, &mut filter);
    let empty = match text.is_empty() {
        true => EmptyState::new(
            icons::LuBookMarked,
            "No repositories yet",
            "Those that you may see appear here.",
        )
        .action(new_repository_button(&visitor)),
        false => no_match("repositories"),
    };
    let content = html! {
        div.tools {
            (search_form(&visitor, "Search repositories"))
            @if is_topic {
                (Button::link(format!("Topic: {text}"), REPOSITORIES).icon(icons::LuX).class("truncate"))
            }
            @if filter.granted_to.is_some() { (Button::link("Only yours", REPOSITORIES).icon(icons::LuX)) }
            (menu)
        }
        (lists::all_repositories(&visitor, &filter, empty).await?)
    };
    Ok(render(&visitor, "Explore repositories", &content))
}

/// `GET /explore/users`.
pub(super) async fn users(visitor: Visitor) -> Result<Response, PageError> {
    let text = search_text(&visitor);
    let filter = UserFilter {
        text: &text,
        ..UserFilter::default()
    };
    let accounts = &visitor.state().forge.accounts;
    let page = accounts
        .list(&visitor.viewer, filter, Pager::new(&visitor).slice())
        .await?;
    let items = page.items.iter().map(Owner::from).collect();
    Ok(render_accounts(
        &visitor,
        ("user", "users"),
        items,
        page.total,
    ))
}

/// `GET /explore/organizations`.
pub(super) async fn organizations(visitor: Visitor) -> Result<Response, PageError> {
    let text = search_text(&visitor);
    let filter = OrganizationFilter {
        text: &text,
        ..OrganizationFilter::default()
    };
    let organizations = &visitor.state().forge.organizations;
    let page = organizations
        .list(&visitor.viewer, &filter, Pager::new(&visitor).slice())
        .await?;
    let items = page
        .items
        .into_iter()
        .map(|organization| organization.owner)
        .collect();
    Ok(render_accounts(
        &visitor,
        ("organisation", "organisations"),
        items,
        page.total,
    ))
}

fn render_accounts(
    visitor: &Visitor,
    (one, many): (&str, &str),
    items: Vec<Owner>,
    total: u64,
) -> Response {
    let empty = match search_text(visitor).is_empty() {
        true => EmptyState::new(
            icons::LuUsers,
            format!("No {many} yet"),
            "Those that you may see appear here.",
        ),
        false => no_match(many),
    };
    let content = html! {
        div.tools { (search_form(visitor, &format!("Search {many}"))) }
        p.faint { (plural(total, one, many)) }
        (lists::accounts(visitor, &domain::Page { items, total }, empty))
    };
    render(visitor, &format!("Explore {many}"), &content)
}

fn render(visitor: &Visitor, title: &str, list: &Markup) -> Response {
    let query = match search_text(visitor).as_str() {
        "" => String::new(),
        text => format!("?q={}", encode_query(text)),
    };
    let sections = [
        ("Repositories", REPOSITORIES, icons::LuBookMarked),
        ("Packages", PACKAGES, icons::LuPackage),
        ("Users", USERS, icons::LuUser),
        ("Organisations", ORGANIZATIONS, icons::LuBuilding2),
    ];
    let sections = sections.into_iter();
    let sections = sections.filter(|(_, path, _)| *path != PACKAGES || visitor.has_link(path));
    let sections = sections.map(|(label, path, icon)| {
        Link::new(label, format!("{path}{query}"))
            .icon(icon)
            .current(visitor.path() == path)
    });
    let content =
        html! { div.home-explore { (Heading::page("Explore")) (tabs("Kinds", sections)) (list) } };
    Page { title, content }.render(visitor)
}
