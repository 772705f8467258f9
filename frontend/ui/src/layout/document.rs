use axum::response::{Html, IntoResponse, Response};
use frontend_core::NavigationArea;
use http::{HeaderValue, header};
use maud::{DOCTYPE, Markup, html};

use crate::components::Alert;
use crate::layout::{RenderedPage, top_bar};
use crate::policy::PAGE_POLICY;
use crate::sub_path::prefix_links;
use crate::theme::THEME_PATH;
use crate::visitor::Visitor;

/// Renders the HTML document. `banner` spans the window between the top bar and the content.
pub(super) fn render(
    visitor: &Visitor,
    title: &str,
    banner: &Markup,
    content: &Markup,
) -> Response {
    let context = &visitor.context;
    let page = html! {
        (DOCTYPE)
        html lang="en" data-theme=(context.theme.as_str()) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) " · DevFlow Code" }
                (context.site.assets.head)
            }
            body {
                a.skip href="#content" { "Skip to the content" }
                header.site-header { (top_bar::render(visitor)) (banner) }
                main #content .container {
                    @if let Some(flash) = &context.flash { (Alert::new(flash.tone, &flash.message)) }
                    (content)
                }
                footer.site-footer.container {
                    span { "DevFlow Code " (env!("CARGO_PKG_VERSION")) }
                    @for link in visitor.site_links(NavigationArea::Footer) { (link) }
                    a href=(THEME_PATH) { "Theme" }
                }
            }
        }
    };
    let page = prefix_links(page.into_string(), visitor.base().sub_path());
    let mut response = Html(page).into_response();
    for (name, value) in [
        (header::CONTENT_SECURITY_POLICY, PAGE_POLICY),
        (header::CACHE_CONTROL, "private, no-store"),
    ] {
        response
            .headers_mut()
            .insert(name, HeaderValue::from_static(value));
    }
    response.extensions_mut().insert(RenderedPage);
    response
}
