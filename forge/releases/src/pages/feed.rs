//! The Atom feed of a repository's releases.

use axum::response::{IntoResponse, Response};
use domain::Slice;
use frontend_core::permission::Read;
use frontend_core::time::rfc3339;
use frontend_ui::error::PageError;
use frontend_ui::visitor::Visitor;
use http::header;
use maud::{PreEscaped, html};

use crate::context::Context;
use crate::limits::RELEASES_PER_PAGE;
use crate::pages::view::render_notes;
use crate::release::Scope;

/// `GET /{owner}/{repo}/releases.atom`: lists the newest published releases.
pub(super) async fn show(visitor: Visitor, context: Context<Read>) -> Result<Response, PageError> {
    let (repo, base) = (&context.repo, visitor.base().as_str());
    let scope = Scope {
        with_drafts: false,
        ..context.scope()
    };
    let slice = Slice {
        limit: RELEASES_PER_PAGE,
        offset: 0,
    };
    let releases = context.store.list(scope, None, None, slice).await?.items;
    let url = format!("{base}/{}/releases", repo.full_name());
    let updated = releases.iter().map(|release| release.published).max();
    let mut notes = Vec::new();
    for release in &releases {
        // A feed reader needs absolute links.
        let own = format!("=\"/{}/", repo.full_name());
        let absolute = format!("=\"{base}/{}/", repo.full_name());
        let html = render_notes(&visitor, repo, &release.tag, &release.notes).await;
        notes.push(html.0.replace(&own, &absolute));
    }
    let PreEscaped(mut feed) = html! {
        (PreEscaped("<?xml version=\"1.0\" encoding=\"UTF-8\"?>"))
        feed xmlns="http://www.w3.org/2005/Atom" {
            id { (url) }
            title { "Releases of " (repo.full_name()) }
            link href=(url) {}
            link rel="self" href={ (url) ".atom" } {}
            author { name { (repo.owner.name) } }
            updated { (rfc3339(updated.unwrap_or(repo.created))) }
            @for (release, notes) in releases.iter().zip(&notes) {
                @let page = format!("{base}{}", release.path(repo, "tag"));
                entry {
                    id { (page) }
                    title { (release.display_title()) }
                    link href=(page) {}
                    updated { (rfc3339(release.published)) }
                    content type="html" { (notes) }
                }
            }
        }
    };
    // The characters that XML allows.
    feed.retain(|c| matches!(c, '\t' | '\n' | '\r' | ' '..='\u{fffd}' | '\u{10000}'..));
    let headers = [
        (header::CONTENT_TYPE, "application/atom+xml; charset=utf-8"),
        (
            header::CONTENT_SECURITY_POLICY,
            "default-src 'none'; sandbox",
        ),
        (header::CACHE_CONTROL, "private, no-store"),
    ];
    Ok((headers, feed).into_response())
}
