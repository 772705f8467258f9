//! Showing a page.

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use domain::{Action, Unit};
use frontend_core::permission::Read;
use frontend_core::request::encode_path;
use frontend_markup::text::decode_labelled;
use frontend_ui::components::{
    Alert, Avatar, Button, EmptyState, Heading, copy_field, counter, relative_seconds,
};
use frontend_ui::error::PageError;
use frontend_ui::format::encode_query;
use frontend_ui::icons;
use frontend_ui::layout;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::Visitor;
use git_id::ObjectId;
use http::StatusCode;
use maud::{Markup, html};

use crate::context::Context;
use crate::error::WikiError;
use crate::index::Page;
use crate::limits::SIDEBAR_PAGES;
use crate::name::title_of_slug;
use crate::pages::PagePath;
use crate::pages::raw::find_file;
use crate::pages::render::render;
use crate::wiki::{Revision, Wiki};

/// The title of the start page.
pub(super) const HOME: &str = "Home";

impl<P> Context<P> {
    pub(super) fn may_write(&self) -> bool {
        self.repo
            .allows(&self.committer.viewer, Action::Write, Unit::Wiki)
    }

    /// Returns a button that leads to the form for a new page.
    pub(super) fn new_page_button(&self, label: &str, title: &str) -> Button {
        let href = format!("{}?action=_new&title={}", self.root(), encode_query(title));
        Button::link(label, href).icon(icons::LuPlus).primary()
    }

    /// Renders content in the repository's frame.
    pub(super) async fn frame(
        &self,
        visitor: &Visitor,
        title: &str,
        content: Markup,
    ) -> Result<Response, PageError> {
        let title = &format!("{title} · {} wiki", self.repo.full_name());
        layout::Page { title, content }
            .in_repository(visitor, &self.repo)
            .await
    }
}

/// Returns the commit that the parameter `revision` names.
pub(super) fn requested_revision(visitor: &Visitor) -> Result<Option<ObjectId>, PageError> {
    let revision = visitor.query("revision").map(|id| id.parse());
    revision.transpose().map_err(|_| PageError::not_found())
}

/// Renders a commit's author and age.
pub(super) fn byline(visitor: &Visitor, Revision { commit, .. }: &Revision) -> Markup {
    let name = decode_labelled(&commit.author.name, commit.encoding.as_deref());
    html! { (Avatar::named(&name)) " " (name) " edited " (relative_seconds(visitor, commit.author.time)) }
}

/// `GET /{owner}/{repo}/wiki[/{page}]`
pub(super) async fn show(
    visitor: Visitor,
    context: Context<Read>,
    Path(PagePath { page: slug }): Path<PagePath>,
) -> Result<Response, PageError> {
    let revision = requested_revision(&visitor)?;
    let Some(wiki) = context.open(revision).await? else {
        return match revision {
            Some(_) => Err(PageError::not_found()),
            None => missing(&visitor, &context, &slug).await,
        };
    };
    if let Some(page) = wiki
        .index
        .by_slug(if slug.is_empty() { HOME } else { &slug })
    {
        return show_page(&visitor, &context, &wiki, page, revision.is_some()).await;
    }
    if slug.is_empty() {
        return Ok(redirect(format!("{}?action=_pages", context.root())).into_response());
    }
    let (commit, path) = (wiki.commit, slug.clone());
    match wiki
        .view
        .read(move |objects| find_file(objects, &commit, &path))
        .await?
    {
        Some(_) => {
            Ok(redirect(format!("{}/raw/{}", context.root(), encode_path(&slug))).into_response())
        }
        None => missing(&visitor, &context, &slug).await,
    }
}

/// Shows the start of an empty wiki, or a page that does not exist, and offers to write it.
pub(super) async fn missing(
    visitor: &Visitor,
    context: &Context<Read>,
    slug: &str,
) -> Result<Response, PageError> {
    let (status, title, heading, text) = match slug {
        "" => (
            StatusCode::OK,
            HOME.to_owned(),
            "This wiki has no pages yet",
            "A wiki holds a project's documentation, written in Markdown.",
        ),
        _ => (
            StatusCode::NOT_FOUND,
            title_of_slug(slug),
            "This page does not exist",
            "It may have been renamed, deleted, or not written yet.",
        ),
    };
    let mut empty = EmptyState::new(icons::LuBookOpen, heading, text);
    if context.may_write() {
        let label = if slug.is_empty() {
            "Create the first page"
        } else {
            "Create this page"
        };
        empty = empty.action(context.new_page_button(label, &title));
    }
    if !slug.is_empty() {
        empty = empty.action(Button::link(
            "All pages",
            format!("{}?action=_pages", context.root()),
        ));
    }
    let content = html! { (Heading::page(if slug.is_empty() { "Wiki" } else { &title })) (empty) };
    Ok((status, context.frame(visitor, &title, content).await?).into_response())
}

async fn show_page(
    visitor: &Visitor,
    context: &Context<Read>,
    wiki: &Wiki,
    page: &Page,
    is_old: bool,
) -> Result<Response, PageError> {
    let body = match wiki.read(page).await {
        Err(error @ WikiError::TooLarge) => html! { (Alert::warning(error.to_string())) },
        source => render(visitor, context, &wiki.index, page.directory(), source?).await,
    };
    let (path, history) = (context.path(&page.title), wiki.newest_revision(page).await?);
    let mut heading = Heading::page(&page.title);
    if let Some(last) = history.items.first() {
        heading = heading.description(byline(visitor, last));
    }
    let revisions = Button::link("History", format!("{path}?action=_revision"));
    heading = heading.action(revisions.icon(icons::LuHistory).count(history.total));
    if context.may_write() {
        heading = match is_old {
            true => heading.action(Button::link(
                "Restore this version",
                format!("{path}?action=_edit&revision={}", wiki.commit),
            )),
            false => heading
                .action(Button::link("Edit", format!("{path}?action=_edit")).icon(icons::LuPencil))
                .action(context.new_page_button("New page", "")),
        };
    }
    let (sidebar, footer) = (
        fragment(visitor, context, wiki, "_Sidebar").await?,
        fragment(visitor, context, wiki, "_Footer").await?,
    );
    let content = html! {
        (heading)
        @if is_old {
            (Alert::info(html! { "This is the page as of commit " code { (wiki.commit.to_string()[..7]) } ". " a href=(path) { "See the current version" } "." }))
        }
        div.columns {
            div { (body) @if let Some(footer) = footer { div.card.wiki-footer { div.inside { (footer) } } } }
            aside.wiki-side aria-label="Wiki" {
                @if let Some(sidebar) = sidebar { div.card { div.inside { (sidebar) } } }
                (page_list(context, wiki, page))
                (clone_box(context))
            }
        }
    };
    context.frame(visitor, &page.title, content).await
}

async fn fragment(
    visitor: &Visitor,
    context: &Context<Read>,
    wiki: &Wiki,
    title: &str,
) -> Result<Option<Markup>, WikiError> {
    let Some((page, source)) = wiki.fragment(title).await? else {
        return Ok(None);
    };
    Ok(Some(
        render(visitor, context, &wiki.index, page.directory(), source).await,
    ))
}

fn page_list(context: &Context<Read>, wiki: &Wiki, current: &Page) -> Markup {
    let mut pages = Vec::from_iter(wiki.index.pages().iter().filter(|page| !page.is_fragment()));
    pages.sort_by_key(|page| !page.title.eq_ignore_ascii_case(HOME));
    html! {
        nav.card aria-label="Wiki pages" {
            header { h2 { "Pages" (counter(pages.len() as u64)) } }
            ul.list.wiki-pages {
                @for page in pages.iter().take(SIDEBAR_PAGES) {
                    li { a href=(context.path(&page.title)) aria-current=[(page.path == current.path).then_some("page")] { (page.title) } }
                }
            }
            footer { a href={ (context.root()) "?action=_pages" } { "All pages" } }
        }
    }
}

fn clone_box(context: &Context<Read>) -> Markup {
    let url = |base: &str| format!("{base}/{}.git", context.repo.wiki().full_name());
    html! {
        div.stack {
            strong.small { "Clone this wiki" }
            (copy_field("HTTP address of the wiki", &url(context.base.as_str())))
            @if let Some(ssh) = context.state.ssh_base_url(&context.base) {
                (copy_field("SSH address of the wiki", &url(&ssh)))
            }
        }
    }
}
