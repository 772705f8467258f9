//! The suggestions below the search box. `assets/search-box.js` requests and shows them.

use axum::Extension;
use axum::response::Response;
use frontend_ui::fragment;
use frontend_ui::visitor::Visitor;
use futures_util::future::join_all;
use maud::{Markup, html};

use crate::SearchPagesModule;
use crate::kind::Kind;
use crate::results::order;
use crate::search::{Outcome, Purpose, Search, Suggestion};

/// `GET /-/search-suggestions?q=&scope=`: groups of options for a list box. A query that is wrong
/// has none, since it may be unfinished; the page of results says what is wrong.
pub(crate) async fn show(
    visitor: Visitor,
    Extension(module): Extension<SearchPagesModule>,
) -> Response {
    let text = visitor.query("q").unwrap_or_default();
    let search = Search::new(&visitor, &module, &text).await.ok();
    let mut searches = Vec::new();
    if let Some(search) = search.as_ref().filter(|it| !it.query.0.is_empty()) {
        for kind in order(search) {
            // These read too much to run for every key.
            if !matches!(kind, Kind::Code | Kind::Commits) {
                searches.push(search.run(kind, Purpose::Suggestions));
            }
        }
    }
    let outcomes = join_all(searches).await;
    let groups = html! {
        @if let Some(search) = &search { (group("Pages", &crate::destinations::find(search, &text))) }
        @for (kind, outcome) in &outcomes {
            @if let Outcome::Found(found) = outcome { (group(kind.label(), &found.suggestions)) }
        }
    };
    fragment(&visitor, groups)
}

fn group(label: &str, suggestions: &[Suggestion]) -> Markup {
    html! {
        @if !suggestions.is_empty() {
            div role="group" aria-label=(label) {
                div.search-group-name aria-hidden="true" { (label) }
                @for suggestion in suggestions {
                    a role="option" tabindex="-1" href=(suggestion.href) {
                        (suggestion.icon)
                        span.search-label { (suggestion.label) }
                        span.search-detail { (suggestion.detail) }
                    }
                }
            }
        }
    }
}
