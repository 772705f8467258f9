//! The list of pages, and a page's history.

use axum::extract::Path;
use axum::response::Response;
use frontend_core::permission::Read;
use frontend_markup::text::decode_labelled;
use frontend_ui::components::{Button, EmptyState, Heading, Pager, search_form};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;
use maud::html;

use crate::context::Context;
use crate::limits::LIST_LENGTH;
use crate::name::key;
use crate::pages::PagePath;
use crate::pages::view::{HOME, byline, missing};

/// `GET /{owner}/{repo}/wiki?action=_pages`
pub(super) async fn pages(visitor: Visitor, context: Context<Read>) -> Result<Response, PageError> {
    let wiki = context.open(None).await?;
    let Some(wiki) = wiki.filter(|wiki| !wiki.index.pages().is_empty()) else {
        return missing(&visitor, &context, "").await;
    };
    let (pager, text) = (
        Pager::new(&visitor).rows(LIST_LENGTH),
        key(&visitor.query("q").unwrap_or_default()),
    );
    let matches = Vec::from_iter(
        wiki.index
            .pages()
            .iter()
            .filter(|page| key(&page.title).contains(&text)),
    );
    let skipped = usize::try_from(pager.slice().offset).unwrap_or(usize::MAX);
    let pages = Vec::from_iter(
        matches
            .iter()
            .skip(skipped)
            .take(LIST_LENGTH as usize)
            .map(|&page| page.clone()),
    );
    let changes = wiki.last_changes(&pages).await?;
    let mut heading = Heading::page("Pages");
    if context.may_write() {
        heading = heading.action(context.new_page_button("New page", ""));
    }
    let content = html! {
        (heading)
        div.tools { (search_form(&visitor, "Find a page by its title")) }
        @if pages.is_empty() {
            (EmptyState::new(icons::LuSearch, "No matching pages", "Try another part of the title."))
        } @else {
            div.card {
                ul.list {
                    @for (page, last) in pages.iter().zip(&changes) {
                        li.row {
                            a.name.grow href=(context.path(&page.title)) { (page.title) }
                            @if let Some(last) = last { span.faint.small { (byline(&visitor, last)) } }
                        }
                    }
                }
            }
        }
        (pager.links(matches.len() as u64))
    };
    context.frame(&visitor, "Pages", content).await
}

/// `GET /{owner}/{repo}/wiki/{page}?action=_revision`
pub(super) async fn history(
    visitor: Visitor,
    context: Context<Read>,
    Path(PagePath { page: slug }): Path<PagePath>,
) -> Result<Response, PageError> {
    let (wiki, page) = context
        .open_page(if slug.is_empty() { HOME } else { &slug })
        .await?;
    let (pager, path) = (
        Pager::new(&visitor).rows(LIST_LENGTH),
        context.path(&page.title),
    );
    let history = wiki.history(&page, pager.slice()).await?;
    let title = format!("History of {}", page.title);
    let content = html! {
        (Heading::page(&title).action(Button::link("Back to the page", &path)))
        div.card {
            ul.list {
                @for revision in &history.items {
                    @let message = decode_labelled(&revision.commit.message, revision.commit.encoding.as_deref());
                    @let subject = message.lines().find(|line| !line.trim().is_empty());
                    li.row {
                        div.grow {
                            a.name href={ (path) "?revision=" (revision.id) } { (subject.unwrap_or("No message")) }
                            div.meta { span { (byline(&visitor, revision)) } }
                        }
                        span.mono.faint.small { (revision.id.to_string()[..7]) }
                    }
                }
            }
        }
        (pager.links(history.total))
    };
    context.frame(&visitor, &title, content).await
}
