//! `/{owner}`: the page of a user or an organisation.

use axum::extract::Path;
use axum::response::Response;
use domain::permissions::authorize_namespace;
use domain::repositories::Filter;
use domain::social::{Feed, Mark};
use domain::{Access, Namespace};
use frontend_ui::components::{Button, EmptyState, Heading, Link, Menu, Pager, search_form};
use frontend_ui::error::PageError;
use frontend_ui::form::CsrfForm;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect_back};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use crate::pages::lists::{self, no_match, search_text, sort_menu};
use crate::pages::{explore, feed, heatmap};

/// The values of the parameter `type`, with their labels.
const KINDS: [(&str, &str); 6] = [
    ("all", "All"),
    ("public", "Public"),
    ("private", "Private or internal"),
    ("source", "Sources"),
    ("fork", "Forks"),
    ("archived", "Archived"),
];

async fn find(visitor: &Visitor, name: &str) -> Result<Namespace, PageError> {
    let organizations = &visitor.state().forge.organizations;
    let found = organizations.namespace(&visitor.viewer, name).await?;

    found.ok_or_else(PageError::not_found)
}

/// `GET /{owner}`: shows the tab named by the parameter `tab`.
pub(super) async fn show(
    visitor: Visitor,
    Path(name): Path<String>,
) -> Result<Response, PageError> {
    let namespace = find(&visitor, &name).await?;
    let owner = &namespace.owner;
    let (social, viewer, slice) = (
        visitor.state().forge.social(),
        &visitor.viewer,
        Pager::new(&visitor).slice(),
    );
    let people = |title: &str, page: domain::Page<_>, text: &str| {
        let empty = EmptyState::new(icons::LuUsers, "Nobody yet", text);
        html! { (Heading::section(title)) (lists::accounts(&visitor, &page, empty)) }
    };
    let content = match visitor.query("tab").unwrap_or_default().as_str() {
        "activity" => Box::pin(activity(&visitor, &namespace)).await?,
        "stars" => {
            let page = social.marked(viewer, Mark::Star, owner.id, slice).await?;
            let empty = EmptyState::new(
                icons::LuStar,
                "No stars yet",
                "Starred repositories are easy to find again.",
            )
            .action(Button::link("Explore repositories", explore::REPOSITORIES));
            lists::repositories(&visitor, &page, empty).await?
        }
        "followers" => {
            let page = social.followers(viewer, owner.id, slice).await?;
            people(
                "Followers",
                page,
                "Followers see this account’s activity on their dashboards.",
            )
        }
        "following" => {
            let page = social.following(viewer, owner.id, slice).await?;
            people(
                "Following",
                page,
                "Follow an account to see its activity on your dashboard.",
            )
        }
        _ => Box::pin(repositories(&visitor, &namespace)).await?,
    };
    let title = &owner.name;
    Page { title, content }.in_owner(&visitor, owner).await
}

async fn activity(visitor: &Visitor, namespace: &Namespace) -> Result<Markup, PageError> {
    let feed = match namespace.owner.is_organization {
        true => Feed::Owner(namespace.owner.id),
        false => Feed::Actor(namespace.owner.id),
    };
    let text = "Pushes, tags and releases appear here for the repositories that you may see.";
    let empty = EmptyState::new(icons::LuActivity, "No activity yet", text);
    let calendar = heatmap::render(visitor, feed).await?;
    let timeline = feed::render(visitor, feed, empty).await?;
    Ok(html! { (calendar) (timeline) })
}

async fn repositories(visitor: &Visitor, namespace: &Namespace) -> Result<Markup, PageError> {
    let (text, requested) = (
        search_text(visitor),
        visitor.query("type").unwrap_or_default(),
    );
    let (kind, label) = KINDS
        .into_iter()
        .find(|kind| kind.0 == requested)
        .unwrap_or(KINDS[0]);
    let either = |no: &str, yes: &str| (kind == no || kind == yes).then_some(kind == yes);
    let mut filter = Filter {
        owner: Some(namespace.owner.id),
        text: Some(&text),
        in_description: true,
        is_private: either("public", "private"),
        is_fork: either("source", "fork"),
        is_archived: (kind == "archived").then_some(true),
        ..Filter::default()
    };
    let orders = sort_menu(visitor, &mut filter);
    let kinds = KINDS.map(|(value, label)| {
        Link::new(label, visitor.query_with("type", value)).current(value == kind)
    });
    let repositories = &visitor.state().forge.repositories;
    let page = repositories
        .list(&visitor.viewer, &filter, Pager::new(visitor).slice())
        .await?;
    let may_create = authorize_namespace(&visitor.viewer, namespace) == Access::Granted
        && visitor.has_link("/repo/create");
    let create = Button::link(
        "New repository",
        format!("/repo/create?owner={}", namespace.owner.name),
    );
    let create = create.icon(icons::LuPlus).primary();
    let is_filtered = !text.is_empty() || kind != "all";
    let none = |text| EmptyState::new(icons::LuBookMarked, "No repositories yet", text);
    let empty = match (is_filtered, may_create) {
        (true, _) => no_match("repositories"),
        (false, true) => none("Create one here, or push to its address with git.").action(&create),
        (false, false) => none("Those that you may see appear here."),
    };
    let list = lists::repositories(visitor, &page, empty).await?;
    Ok(html! {
        @if is_filtered || page.total > 0 {
            div.tools {
                (search_form(visitor, "Find a repository"))
                (Menu::new(html! { span.faint { "Type:" } (label) }).right().links(kinds))
                (orders)
                @if may_create { (create) }
            }
        }
        (list)
    })
}

#[derive(Deserialize)]
pub(super) struct FollowForm {
    follow: bool,
}

/// `POST /{owner}`: follows the account, or stops following.
pub(super) async fn follow(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Path(name): Path<String>,
    CsrfForm(form): CsrfForm<FollowForm>,
) -> Result<Redirect, PageError> {
    let owner = find(&visitor, &name).await?.owner;
    let social = visitor.state().forge.social();
    social.set_following(user.id, owner.id, form.follow).await?;
    Ok(redirect_back(&visitor, format!("/{}", owner.name)))
}
