//! The page of the calls to GitHub's APIs that this server could not answer.

use axum::response::Response;
use frontend_core::api::SiteAdmin;
use frontend_ui::components::{EmptyState, Heading, Pager, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;

pub(crate) const PATH: &str = "/-/admin/unserved-calls";

pub(crate) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    _: SiteAdmin,
) -> Result<Response, PageError> {
    let (title, pager) = ("Unserved API calls", Pager::new(&visitor));
    let page = github_core::unserved_calls(&visitor.state().forge.db, pager.slice()).await?;
    let content = html! {
        (Heading::page(title).description("Signed-in clients asked for these routes and GraphQL fields of GitHub’s APIs."))
        @if page.total == 0 {
            (EmptyState::new(icons::LuPlug, "None so far", "A call appears here within a minute."))
        } @else {
            div.card { ul.list { @for call in &page.items {
                li {
                    code.wrap { (call.operation) }
                    div.meta { span { (call.client) } span { "Calls: " (call.total) } (relative_time(&visitor, call.last_seen)) }
                }
            } } }
        }
        (pager.links(page.total))
    };
    Ok(Page { title, content }.in_administration(&visitor))
}
