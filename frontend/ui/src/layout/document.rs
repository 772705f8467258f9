use axum::response::Response;
use frontend_core::NavigationArea;
use frontend_core::reads::offline_notice;
use maud::{DOCTYPE, Markup, html};
use platform_db::read_only::SITE;

use crate::components::Alert;
use crate::in_place::Rendered;
use crate::layout::top_bar;
use crate::theme::THEME_PATH;
use crate::visitor::Visitor;

/// Returns why the site, or the owner that `scope` begins with, is read-only.
fn read_only_notice(visitor: &Visitor, scope: Option<&str>) -> Option<String> {
    let state = visitor.state();
    offline_notice().or_else(|| {
        let windows = state.forge.db.windows();
        let of_owner = || windows.named(scope?.split('/').next()?);
        let window = windows.covering(SITE).or_else(of_owner)?;
        let subject = match window.owner {
            _ if state.must_sign_in(&visitor.viewer) => return None,
            SITE => "This site",
            _ => window.name.as_str(),
        };
        Some(format!("{subject} is read-only: {}", window.message))
    })
}

/// Renders the HTML document. `banner` spans the window between the top bar and the content.
/// `scope` names the owner or the repository that the page is about, for the search box.
pub(super) fn render(
    visitor: &Visitor,
    title: &str,
    scope: Option<&str>,
    banner: &Markup,
    content: &Markup,
) -> Response {
    let context = &visitor.context;
    let page = html! {
        (DOCTYPE)
        html lang="en" data-theme=(context.theme.as_str()) data-user=[visitor.user().map(|user| user.id.to_string())] {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) " · DevFlow Code" }
                (context.site.assets.head)
            }
            body {
                a.skip href="#content" { "Skip to the content" }
                header.site-header { (top_bar::render(visitor, scope)) (banner) }
                main #content .container {
                    @let site = visitor.state().site();
                    @if !site.announcement.is_empty() && !visitor.state().must_sign_in(&visitor.viewer) {
                        div #announcement { (Alert::info(&site.announcement)) }
                    }
                    @if let Some(notice) = read_only_notice(visitor, scope) { div #read-only { (Alert::warning(notice)) } }
                    @if let Some(flash) = &context.flash { div #flash { (Alert::new(flash.tone, &flash.message)) } }
                    (content)
                }
                footer.site-footer.container {
                    span { "DevFlow Code " (env!("CARGO_PKG_VERSION")) }
                    @for link in visitor.site_links(NavigationArea::Footer) { (link) }
                    a href=(THEME_PATH) { "Theme" }
                    button #show-hotkeys .needs-script type="button" { "Keyboard shortcuts" }
                }
            }
        }
    };
    Rendered::Page.respond(visitor, page)
}
