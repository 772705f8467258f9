//! The marketplace's list, and the page of an action.

use std::cmp::Reverse;
use std::sync::Arc;

use axum::response::Response;
use axum::{Extension, Router};
use ci_workflow::action::{Action, Runs};
use domain::Repository;
use frontend_core::AppState;
use frontend_core::permission::{Read, Repo};
use frontend_core::request::encode_path;
use frontend_core::routing::get;
use frontend_ui::components::{
    Alert, Button, EmptyState, Heading, Link, Pager, Tone, badge, breadcrumbs, code_block, icon,
    search_form, tabs,
};
use frontend_ui::error::PageError;
use frontend_ui::format::{encode_query, number, plural};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use git_store::View;
use maud::{Markup, html};

use super::index::read_action;
use super::{Listing, Sharing};
use crate::ActionsModule;
use crate::limits::USAGE_DAYS;
use crate::usage::uses_by_reference;

pub(crate) const EXPLORE: &str = "/explore/actions";
const PACKAGES: &str = "/explore/packages";

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(EXPLORE, get(list))
        .route(&format!("{EXPLORE}/{{owner}}/{{repo}}"), get(show))
}

fn sharing_badge(sharing: Sharing, repository: &Repository) -> Markup {
    match sharing {
        Sharing::Public => badge(Tone::Neutral, "public"),
        Sharing::Owner => badge(
            Tone::Info,
            format!("shared within {}", repository.owner.name),
        ),
        Sharing::None => badge(Tone::Warning, "not shared"),
    }
}

async fn list(
    visitor: Visitor,
    Extension(module): Extension<ActionsModule>,
) -> Result<Response, PageError> {
    let (text, pager) = (visitor.query("q").unwrap_or_default(), Pager::new(&visitor));
    let page = module.search(&visitor.viewer, &text, pager.slice()).await?;
    let query = if text.is_empty() {
        String::new()
    } else {
        format!("?q={}", encode_query(&text))
    };
    let sections = [
        ("Repositories", "/explore/repos", icons::LuBookMarked),
        ("Packages", PACKAGES, icons::LuPackage),
        ("Actions", EXPLORE, icons::LuStore),
        ("Users", "/explore/users", icons::LuUser),
        (
            "Organisations",
            "/explore/organizations",
            icons::LuBuilding2,
        ),
    ];
    let sections = sections
        .into_iter()
        .filter(|(_, path, _)| *path != PACKAGES || visitor.has_link(path));
    let sections = sections.map(|(label, path, icon)| {
        Link::new(label, format!("{path}{query}"))
            .icon(icon)
            .current(path == EXPLORE)
    });
    let empty = match text.is_empty() {
        true => EmptyState::new(
            icons::LuStore,
            "No actions yet",
            "Push an action.yml to the top of a repository’s default branch to list it here.",
        ),
        false => EmptyState::new(icons::LuSearch, "No actions found", "Try other words."),
    };
    let content = html! {
        div.home-explore {
            (Heading::page("Explore"))
            (tabs("Kinds", sections))
            div.tools { (search_form(&visitor, "Search actions")) }
            p.faint { (plural(page.total, "action", "actions")) }
            @if page.items.is_empty() { (empty) } @else {
                div.card { ul.list { @for listing in &page.items { (row(listing)) } } }
            }
            (pager.links(page.total))
        }
    };
    Ok(Page {
        title: "Explore actions",
        content,
    }
    .render(&visitor))
}

fn row(listing: &Listing) -> Markup {
    let full_name = listing.repository.full_name();
    html! {
        li.entry {
            span.entry-icon { (icon(icons::LuCirclePlay)) }
            div.grow {
                div.row {
                    a.name.wrap href={ (EXPLORE) "/" (full_name) } { (if listing.name.is_empty() { &full_name } else { &listing.name }) }
                    (sharing_badge(listing.sharing, &listing.repository))
                }
                @if !listing.description.is_empty() { p.wrap { (listing.description) } }
                div.meta {
                    span.mono { (full_name) }
                    span { (plural(listing.uses, "use", "uses")) " in " (USAGE_DAYS) " days" }
                }
            }
        }
    }
}

/// Returns the tags with the highest version first, and pre-releases after their release.
fn versions(view: &View) -> Vec<&str> {
    let tags = view.refs().beginning_with("refs/tags/").iter();
    let mut tags = Vec::from_iter(tags.filter_map(|tag| tag.name.as_tag()));
    tags.sort_by_cached_key(|tag| {
        let release = tag
            .trim_start_matches('v')
            .split('-')
            .next()
            .unwrap_or_default();
        Reverse((
            Vec::from_iter(
                release
                    .split('.')
                    .map_while(|part| part.parse::<u64>().ok()),
            ),
            !tag.contains('-'),
        ))
    });
    tags
}

async fn show(
    visitor: Visitor,
    Extension(module): Extension<ActionsModule>,
    repository: Repo<Read>,
) -> Result<Response, PageError> {
    let view = View::open(&visitor.state().git, &repository).await?;
    let action = read_action(&view).await?.ok_or_else(PageError::not_found)?;
    let (sharing, uses, by_tag) = tokio::try_join!(
        module.sharing(&repository),
        module.count_uses(repository.key),
        uses_by_reference(&module.engine.db, repository.key)
    )?;
    let (full_name, versions, pager) = (
        repository.full_name(),
        versions(&view),
        Pager::new(&visitor),
    );
    let branch = view.refs().head_target().and_then(|head| head.as_branch());
    let latest = versions
        .iter()
        .copied()
        .find(|tag| !tag.contains('-'))
        .or(branch)
        .unwrap_or_default();
    let title = action
        .as_ref()
        .ok()
        .map(|it| &it.name)
        .filter(|it| !it.is_empty())
        .unwrap_or(&full_name);
    let description = action.as_ref().map_or("", |action| &action.description);
    let slice = pager.slice();
    let shown = versions
        .iter()
        .skip(slice.offset as usize)
        .take(slice.limit as usize);
    let source = Button::link("View repository", format!("/{full_name}")).icon(icons::LuBookMarked);
    let content = html! {
        (breadcrumbs([Link::new("Actions", EXPLORE), Link::new(&full_name, "")]))
        (Heading::page(html! { span.wrap { (title) } }).description(html! { span.wrap { (description) } }).action(source))
        div.columns {
            div {
                (code_block(&format!("- uses: {full_name}@{latest}")))
                @match &action {
                    Ok(action) => (interface(action)),
                    Err(faults) => (Alert::error(faults)),
                }
            }
            aside {
                dl.properties {
                    dt { "Access" }
                    dd {
                        (sharing_badge(sharing, &repository))
                        @if matches!(sharing, Sharing::None) { p.faint.small { "Share it in the repository’s Actions settings." } }
                    }
                    dt { "Uses" } dd { (number(uses)) " in " (USAGE_DAYS) " days" }
                    @if let Ok(action) = &action { dt { "Type" } dd { (kind(&action.runs)) } }
                }
                (Heading::section("Versions"))
                @if versions.is_empty() { p.faint { "Push a tag such as v1 to release a version." } } @else {
                    div.card { ul.list { @for tag in shown {
                        li { (version_row(&full_name, tag, by_tag.get(*tag).copied())) }
                    } } }
                }
                (pager.links(versions.len() as u64))
            }
        }
    };
    Ok(Page { title, content }.render(&visitor))
}

fn version_row(repository: &str, tag: &str, uses: Option<u64>) -> Markup {
    html! {
        a.mono.wrap href={ "/" (repository) "/src/tag/" (encode_path(tag)) } { (tag) }
        @if let Some(uses) = uses { " " span.faint.small { (plural(uses, "use", "uses")) } }
    }
}

fn kind(runs: &Runs) -> String {
    match runs {
        Runs::Node { version, .. } => format!("Node.js {version}"),
        Runs::Composite(_) => "Composite".to_owned(),
        Runs::Docker { .. } => "Docker".to_owned(),
    }
}

fn interface(action: &Action) -> Markup {
    html! {
        (Heading::section("Inputs"))
        @if action.inputs.is_empty() { p.faint { "It has no inputs." } } @else {
            div.card { ul.list { @for input in &action.inputs {
                li { div.grow {
                    div.row {
                        strong.mono.wrap { (input.name) }
                        @if input.is_required { (badge(Tone::Info, "required")) }
                        @if input.deprecation.is_some() { (badge(Tone::Warning, "deprecated")) }
                    }
                    p.wrap { (input.description.trim()) }
                    @if let Some(message) = &input.deprecation { p.wrap { (message.trim()) } }
                    @if !input.default.is_null() {
                        div.meta { span { "Default: " code.wrap { (input.default.to_value().to_text()) } } }
                    }
                } }
            } } }
        }
        (Heading::section("Outputs"))
        @if action.outputs.is_empty() { p.faint { "It has no outputs." } } @else {
            div.card { ul.list { @for output in &action.outputs {
                li { div.grow { strong.mono.wrap { (output.name) } p.wrap { (output.description.trim()) } } }
            } } }
        }
    }
}
