//! The page of results: an overview of all kinds, or the list of one.

use axum::Extension;
use axum::response::{IntoResponse, Response};
use domain::{Action, Unit};
use frontend_ui::components::{Alert, Button, EmptyState, Heading, icon};
use frontend_ui::format::{encode_query, number, short_number};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use futures_util::future::join_all;
use http::StatusCode;
use maud::{Markup, html};

use crate::kind::Kind;
use crate::kinds::{people, repositories};
use crate::limits::PREVIEW_ROWS;
use crate::query::{Query, join};
use crate::scope::Place;
use crate::search::{Found, Outcome, Purpose, Search};
use crate::{PATH, SearchPagesModule, help};

/// The parameters of the page.
#[derive(Clone, Copy)]
struct Address<'a> {
    text: &'a str,
    scope: &'a str,
    kind: Option<Kind>,
}

impl Address<'_> {
    fn href(self) -> String {
        let mut href = format!("{PATH}?q={}", encode_query(self.text));
        if !self.scope.is_empty() {
            href.extend(["&scope=", &encode_query(self.scope)]);
        }
        if let Some(kind) = self.kind {
            href.extend(["&type=", kind.parameter()]);
        }
        href
    }

    fn of_kind(self, kind: Option<Kind>) -> String {
        Self { kind, ..self }.href()
    }
}

/// `GET /search?q=&scope=&type=&page=`.
pub(crate) async fn show(
    visitor: Visitor,
    Extension(module): Extension<SearchPagesModule>,
) -> Response {
    let parameter = |name| visitor.query(name).unwrap_or_default().trim().to_owned();
    let (text, scope, named_kind) = (parameter("q"), parameter("scope"), parameter("type"));
    let mut address = Address {
        text: &text,
        scope: &scope,
        kind: Kind::parse(&named_kind),
    };
    let is_unknown_kind = address.kind.is_none() && !["", "all"].contains(&named_kind.as_str());
    let (status, body) = match Search::new(&visitor, &module, &text).await {
        Ok(search) => {
            if search.scope.is_typed {
                address.scope = "";
            }
            // GitHub's addresses list pull requests as issues.
            let asks_for_pulls = search.query.0.iter().any(|term| term.is_type("pr"));
            if asks_for_pulls && address.kind == Some(Kind::Issues) {
                address.kind = Some(Kind::Pulls);
            }
            let (status, results) = Box::pin(results(&search, address)).await;
            (status, html! { (scope_line(&search, address)) (results) })
        }
        Err(error) => {
            let everywhere = Address {
                scope: "",
                ..address
            }
            .href();
            let body = html! {
                (Alert::error(&error.message))
                @if !scope.is_empty() { p { a href=(everywhere) { "Search the whole site" } } }
                (help::render(true))
            };
            (error.status, body)
        }
    };
    let content = html! {
        h1.visually-hidden { "Search" }
        (form(address))
        @if is_unknown_kind { (Alert::info(format!("There is no search for “{named_kind}”, so all kinds are shown."))) }
        (body)
    };
    let title = &match text.as_str() {
        "" => "Search".to_owned(),
        text => format!("{text} · Search"),
    };
    (status, Page { title, content }.render(&visitor)).into_response()
}

/// Renders the search box, which takes the place of the one in the top bar.
fn form(address: Address<'_>) -> Markup {
    let placeholder = match address.scope {
        "" => "Search the whole site".to_owned(),
        scope => format!("Search in {scope}"),
    };
    html! {
        form.row.search-form method="get" action=(PATH) role="search" aria-label="Site" {
            div.search-box.grow {
                (icon(icons::LuSearch))
                input #site-search type="search" name="q" value=(address.text) placeholder=(placeholder)
                    aria-label="Search" autofocus[address.text.is_empty()];
            }
            @if !address.scope.is_empty() { input type="hidden" name="scope" value=(address.scope); }
            @if let Some(kind) = address.kind { input type="hidden" name="type" value=(kind.parameter()); }
            (Button::submit("Search").primary())
        }
    }
}

/// Renders where the search looks, with links that widen it.
fn scope_line(search: &Search<'_>, address: Address<'_>) -> Markup {
    if search.scope.is_typed && search.query.is_compound() {
        return html! { p.search-scope { "In the repositories that the query selects" } };
    }
    let names = Vec::from_iter(search.scope.included.iter().map(Place::name));
    let text = join(search.query.unscoped());
    let within = |scope| {
        Address {
            text: &text,
            scope,
            kind: address.kind,
        }
        .href()
    };
    let repository = search.scope.repository();
    let with_code = repository.filter(|it| it.allows(search.viewer(), Action::Read, Unit::Code));
    html! {
        p.search-scope {
            @if names.is_empty() { "In everything that you may see" } @else {
                "In "
                @for (index, name) in names.iter().enumerate() {
                    @if index > 0 { ", " }
                    a href={ "/" (name) } { strong { (name) } }
                }
                @if let Some(owner) = repository.map(|it| it.owner.name.as_str()) {
                    " · " a href=(within(owner)) { "Search all of " (owner) }
                }
                " · " a href=(within("")) { "Search the whole site" }
            }
            @if let Some(repository) = with_code {
                " · " a href={ "/" (repository.full_name()) "/search?" (branch_query(&search.query)) } { "Search another branch" }
            }
        }
    }
}

/// Returns the parameters for a repository's own search, which takes one text or one expression.
fn branch_query(query: &Query) -> String {
    match query.only_word().filter(|word| word.is_regex()) {
        Some(regex) => format!(
            "regex=true&q={}",
            encode_query(&regex.raw[1..regex.raw.len() - 1])
        ),
        None => {
            let words = Vec::from_iter(query.words().map(|word| word.value.as_str()));
            format!("q={}", encode_query(&words.join(" ")))
        }
    }
}

/// Returns the kinds in the order of the overview and the suggestions.
pub(crate) fn order(search: &Search<'_>) -> [Kind; 9] {
    use Kind::{Code, Commits, Files, Issues, Packages, People, Pulls, Repositories, Symbols};
    match search.scope.repository() {
        Some(_) => [
            Symbols,
            Files,
            Code,
            Issues,
            Pulls,
            Commits,
            Packages,
            Repositories,
            People,
        ],
        None => [
            Repositories,
            People,
            Packages,
            Symbols,
            Files,
            Code,
            Issues,
            Pulls,
            Commits,
        ],
    }
}

async fn results(search: &Search<'_>, address: Address<'_>) -> (StatusCode, Markup) {
    if search.query.0.is_empty() {
        return (StatusCode::OK, help::render(true));
    }
    let mut searches = Vec::new();
    for kind in order(search) {
        let purpose = match address.kind {
            None => Purpose::Preview,
            Some(selected) if selected == kind => Purpose::Page,
            Some(_) => Purpose::Count,
        };
        searches.push(search.run(kind, purpose));
    }
    let outcomes = join_all(searches).await;
    let selected = outcomes.iter().find(|it| Some(it.0) == address.kind);
    let (status, content) = match selected {
        Some((kind, Outcome::Found(found))) => (StatusCode::OK, page(search, *kind, found)),
        Some((_, Outcome::Skipped(reason))) => (StatusCode::OK, html! { (Alert::info(reason)) }),
        Some((_, Outcome::Failed(error))) => {
            (error.status, html! { (Alert::error(&error.message)) })
        }
        None => overview(search, address, &outcomes),
    };
    let html = html! {
        div.with-sidebar.search-results {
            (side_bar(address, &outcomes))
            div { (content) (help::render(status == StatusCode::UNPROCESSABLE_ENTITY)) }
        }
    };
    (status, html)
}

fn side_bar(address: Address<'_>, outcomes: &[(Kind, Outcome)]) -> Markup {
    let current = |kind: Option<Kind>| (kind == address.kind).then_some("page");
    html! {
        nav.side-menu aria-label="Kinds of results" {
            a href=(address.of_kind(None)) aria-current=[current(None)] { (icon(icons::LuLayoutList)) "All" }
            @for kind in Kind::ALL {
                a href=(address.of_kind(Some(kind))) aria-current=[current(Some(kind))] {
                    (icon(kind.icon())) (kind.label())
                    @match outcomes.iter().find(|it| it.0 == kind).map(|it| &it.1) {
                        Some(Outcome::Found(found)) => { " " span.counter { (short_number(found.total)) (plus(found)) } }
                        Some(Outcome::Failed(error)) => { " " span.counter title=(error.message) { "failed" } }
                        _ => {}
                    }
                }
            }
        }
    }
}

fn plus(found: &Found) -> &'static str {
    if found.is_lower_bound { "+" } else { "" }
}

fn heading(search: &Search<'_>, kind: Kind, found: &Found) -> Heading {
    let is_site_wide = match kind {
        Kind::Repositories => repositories::is_site_wide(search),
        Kind::People => people::is_site_wide(search),
        _ => false,
    };
    Heading::section(html! {
        (kind.label()) @if is_site_wide { " on the whole site" }
        " " span.counter { (number(found.total)) (plus(found)) }
    })
}

fn no_results(title: &str) -> EmptyState {
    let advice = "Check the spelling, or try fewer words or qualifiers.";
    EmptyState::new(icons::LuSearchX, title, advice)
}

/// Renders the requested page of one kind.
fn page(search: &Search<'_>, kind: Kind, found: &Found) -> Markup {
    let (pager, label) = (search.pager(), kind.label().to_lowercase());
    let slice = pager.slice();
    html! {
        (heading(search, kind, found))
        @for warning in &found.warnings { (Alert::warning(warning)) }
        @if !found.notes.is_empty() { p.faint { (found.notes.join(" ")) } }
        @if found.total == 0 { (no_results(&format!("No results in {label}"))) }
        @else if found.total <= slice.offset { (no_results("No further results")) }
        @else { (found.html) }
        @if found.is_lower_bound { (pager.steps(found.total > slice.offset + u64::from(slice.limit))) }
        @else { (pager.links(found.total)) }
    }
}

/// Renders the best results of each kind. It fails only if no kind could be searched.
fn overview(
    search: &Search<'_>,
    address: Address<'_>,
    outcomes: &[(Kind, Outcome)],
) -> (StatusCode, Markup) {
    let (mut searched, mut failures, mut warnings) = (Vec::new(), Vec::new(), Vec::new());
    for (kind, outcome) in outcomes {
        match outcome {
            Outcome::Found(found) => searched.push((*kind, found)),
            Outcome::Failed(error) => failures.push((kind.label(), error)),
            Outcome::Skipped(_) => {}
        }
    }
    for warning in searched.iter().flat_map(|(_, found)| &found.warnings) {
        if !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }
    let notice = search.lacks_index().or_else(|| search.too_short());
    let status = match (searched.is_empty(), failures.first()) {
        (false, _) => StatusCode::OK,
        (true, Some((_, error))) => error.status,
        (true, None) => StatusCode::UNPROCESSABLE_ENTITY,
    };
    failures.sort_by_key(|&(_, error)| &error.message);
    let is_empty = searched.iter().all(|(_, found)| found.total == 0);
    let html = html! {
        @for same in failures.chunk_by(|one, next| one.1.message == next.1.message) {
            @let labels = Vec::from_iter(same.iter().map(|it| it.0)).join(", ");
            (Alert::error(html! { strong { (labels) " not searched: " } (same[0].1.message) }))
        }
        @for warning in warnings { (Alert::warning(warning)) }
        @if let Some(notice) = notice { (Alert::info(notice)) }
        @if searched.is_empty() && failures.is_empty() && notice.is_none() {
            (Alert::error("These qualifiers belong to different kinds of results, so nothing has them all."))
        }
        @if is_empty && !searched.is_empty() {
            (no_results("Nothing was found"))
            @for note in searched.iter().flat_map(|(_, found)| &found.notes) { p.faint { (note) } }
        }
        @for (kind, found) in searched.iter().filter(|(_, found)| found.total > 0) {
            @let has_more = found.is_lower_bound || found.total > u64::from(PREVIEW_ROWS);
            @let all = Button::link("Show all", address.of_kind(Some(*kind))).small();
            @let all = all.aria_label(format!("Show all {}", kind.label().to_lowercase()));
            section aria-label=(kind.label()) {
                (heading(search, *kind, found).action(html! { @if has_more { (all) } }))
                (found.html)
            }
        }
    };
    (status, html)
}
