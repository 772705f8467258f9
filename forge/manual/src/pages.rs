//! The manual's pages: an article, the results of a search, and the page for an unknown address.

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use frontend_ui::components::{EmptyState, Heading, Link, breadcrumbs, icon};
use frontend_ui::error::PageError;
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::Visitor;
use http::{StatusCode, header};
use maud::{Markup, PreEscaped, html};

use crate::article::Article;
use crate::files::{File, INDEX};
use crate::limits::{MAX_QUERY_CHARACTERS, MAX_RESULTS, MAX_SUGGESTIONS};
use crate::search::{Hit, Query};
use crate::{PATH, menu};

/// Shows the index, or the results of the query `q`.
pub(crate) async fn index(visitor: Visitor) -> Result<Response, PageError> {
    match visitor.query("q").filter(|text| !text.trim().is_empty()) {
        Some(text) => results(&visitor, &text).await,
        None => article(&visitor, File::at(INDEX).ok_or_else(PageError::not_found)?).await,
    }
}

/// Shows a page or an image.
pub(crate) async fn show(
    visitor: Visitor,
    Path(name): Path<String>,
) -> Result<Response, PageError> {
    let Some(file) = File::named(&name) else {
        return match File::named_loosely(&name) {
            Some(file) => Ok(redirect(file.url()).into_response()),
            None => missing(&visitor, &name).await,
        };
    };
    let Some(media_type) = file.image_type() else {
        return article(&visitor, file).await;
    };
    let headers = [
        (header::CONTENT_TYPE, media_type),
        (header::CACHE_CONTROL, "private, max-age=3600"),
    ];
    Ok((headers, file.content).into_response())
}

async fn article(visitor: &Visitor, file: &'static File) -> Result<Response, PageError> {
    let article = blocking(visitor, move || Article::render(file)).await?;
    let article = article.map_err(|error| failed(&error))?;
    let headings = article.headings();
    let content = html! {
        @if file.path != INDEX {
            @let group = menu::group_of(file).unwrap_or("Source code");
            (breadcrumbs([Link::new("Manual", PATH), Link::new(group, "")]))
        }
        @if headings.len() > 1 {
            nav.manual-contents aria-label="On this page" {
                strong { "On this page" }
                @for heading in &headings {
                    a.manual-nested[heading.is_subheading] href={ "#" (PreEscaped(heading.anchor)) } {
                        (PreEscaped(&heading.text))
                    }
                }
            }
        }
        article { (article.html) }
    };
    Ok(frame(visitor, file.title(), Some(file), &content))
}

async fn results(visitor: &Visitor, text: &str) -> Result<Response, PageError> {
    let (count, list) = search(visitor, text, MAX_RESULTS).await?;
    let summary = match count > MAX_RESULTS {
        true => format!("The best {MAX_RESULTS} of {count} pages"),
        false => plural(count as u64, "page", "pages"),
    };
    let advice = html! { "Try fewer or other words, or browse the " a href=(PATH) { "index" } "." };
    let content = html! {
        div {
            (Heading::page("Search the manual").description(summary))
            @if count == 0 {
                (EmptyState::new(icons::LuSearch, "No section has all of these words", advice))
            } @else {
                (list)
            }
        }
    };
    Ok(frame(visitor, "Search", None, &content))
}

/// Responds with 404, and suggests the pages that match the last part of the address.
async fn missing(visitor: &Visitor, name: &str) -> Result<Response, PageError> {
    let last = name.trim_end_matches('/').rsplit('/').next();
    let words = last.unwrap_or_default().trim_end_matches(".md");
    let words = words.replace(['-', '_'], " ");
    let (count, list) = search(visitor, &words, MAX_SUGGESTIONS).await?;
    let advice = html! {
        "It may have been renamed. Search the manual, or browse its " a href=(PATH) { "index" } "."
    };
    let content = html! {
        div {
            (Heading::page("The manual has no such page").description(advice))
            @if count > 0 { (Heading::section("Similar pages")) (list) }
        }
    };
    let page = frame(visitor, "Not found", None, &content);
    Ok((StatusCode::NOT_FOUND, page).into_response())
}

/// Returns the number of matching pages, and a list of the best `limit`.
async fn search(visitor: &Visitor, text: &str, limit: usize) -> Result<(usize, Markup), PageError> {
    let query = Query::parse(text);
    let run = move || {
        let hits = query.search();
        let list = html! {
            div.card { ul.list { @for hit in hits.iter().take(limit) { (result_row(&query, hit)) } } }
        };
        (hits.len(), list)
    };
    blocking(visitor, run).await
}

fn result_row(query: &Query, hit: &Hit) -> Markup {
    html! {
        li {
            a.name href=(hit.url()) {
                (hit.file.title())
                @if !hit.section.heading.is_empty() { " › " (hit.section.heading) }
            }
            p { (query.excerpt(&hit.section)) }
        }
    }
}

/// Renders content beside the search box and the menu.
fn frame(visitor: &Visitor, title: &str, current: Option<&File>, content: &Markup) -> Response {
    let label = "Search the manual";
    let content = html! {
        div.manual {
            form.search-box method="get" action=(PATH) role="search" aria-label="Manual" {
                (icon(icons::LuSearch))
                input type="search" name="q" value=[visitor.query("q")] placeholder=(label)
                    aria-label=(label) maxlength=(MAX_QUERY_CHARACTERS);
            }
            div.manual-body { (content) }
            (menu::render(current))
        }
    };
    let title = &format!("{title} · Help");
    Page { title, content }.render(visitor)
}

async fn blocking<T: Send + 'static>(
    visitor: &Visitor,
    call: impl FnOnce() -> T + Send + 'static,
) -> Result<T, PageError> {
    let tasks = &*visitor.state().runtime.tasks;
    let result = runtime::run_blocking(tasks, "manual", call).await;
    result.map_err(|error| failed(&error))
}

fn failed(error: &dyn std::error::Error) -> PageError {
    let message = format!("The manual could not be rendered: {error}.");
    PageError::new(StatusCode::INTERNAL_SERVER_ERROR, message)
}
