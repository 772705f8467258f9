//! The pages of boards. All of them work without scripts; `boards.js` adds dragging.

mod add;
mod burndown;
mod card;
mod columns;
mod forms;
mod list;
mod new_card;
mod parts;
mod settings;
mod side_bar;
mod table;
mod timeline;
mod view;

use std::sync::Arc;

use axum::Router;
use axum::response::{IntoResponse, Response};
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Link, breadcrumbs};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors};
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tracker_core::TrackerError;

pub(crate) use side_bar::SideBar;

use crate::extract::Target;
use crate::layout::{ColumnInput, FieldInput, FilterInput, RuleInput};
use crate::limits::FORM_BYTES;
use crate::owner::{BoardOwner, Scope};

type Result<T = Response> = std::result::Result<T, PageError>;
type Submitted = CsrfForm<Fields, FORM_BYTES>;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let mut router = Router::new()
        .route(
            "/{owner}/{repo}/issues/{index}/projects",
            post(side_bar::save),
        )
        .route(
            "/{owner}/{repo}/milestones/{milestone}/burndown",
            get(burndown::show),
        );
    for list in ["/{owner}/{repo}/projects", "/{owner}/-/projects"] {
        let board = |rest: &str| format!("{list}/{{project}}{rest}");
        router = router
            .route(list, get(list::show))
            .route(
                &format!("{list}/new"),
                get(list::show_new).merge(post(list::create)),
            )
            .route(&board(""), get(view::show))
            .route(&board("/export"), get(view::export))
            .route(&board("/add"), get(add::show).merge(post(add::save)))
            .route(
                &board("/cards/{id}"),
                get(card::show).merge(post(card::save)),
            )
            .route(&board("/new-card"), post(new_card::save))
            .route(&board("/cards/{id}/move"), post(card::drop_at))
            .route(&board("/cards/{id}/remove"), post(card::remove))
            .route(
                &board("/settings"),
                get(settings::show).merge(post(settings::save)),
            )
            .route(&board("/delete"), post(settings::delete))
            .merge(forms::routes::<ColumnInput>(&board("")))
            .merge(forms::routes::<FieldInput>(&board("")))
            .merge(forms::routes::<FilterInput>(&board("")))
            .merge(forms::routes::<RuleInput>(&board("")));
    }
    router
}

/// The fields of a form, in their order. Their names depend on the board.
#[derive(Debug, Default, Deserialize)]
#[serde(transparent)]
struct Fields(Vec<(String, String)>);

impl Fields {
    fn with(mut self, name: &str, value: impl ToString) -> Self {
        self.0.push((name.to_owned(), value.to_string()));
        self
    }

    fn all(&self, name: &str) -> Vec<&str> {
        let named = self.0.iter().filter(|(key, _)| key == name);
        named.map(|(_, value)| value.as_str()).collect()
    }

    fn get(&self, name: &str) -> Option<String> {
        self.all(name).first().map(|value| (*value).to_owned())
    }

    /// Returns a value, or an empty text.
    fn text(&self, name: &str) -> String {
        self.get(name).unwrap_or_default()
    }

    fn choice<T: DeserializeOwned>(&self, name: &'static str) -> crate::Result<Option<T>> {
        self.get(name).map(|text| parse(name, &text)).transpose()
    }
}

/// Parses a text as it would be in JSON, such as the name of an enum's variant.
fn parse<T: DeserializeOwned>(name: &'static str, text: &str) -> crate::Result<T> {
    let parsed = serde_json::from_value(text.into());
    parsed.map_err(|error| TrackerError::invalid(name, error.to_string()))
}

/// Returns a use case's error as that of the field that caused it.
fn refusal(error: &TrackerError) -> Errors {
    Errors::from_failure(error.field().unwrap_or_default(), error)
}

/// Converts an error so that a hidden card looks like any other missing page.
fn page_error(error: TrackerError) -> PageError {
    match error {
        TrackerError::NotFound => PageError::not_found(),
        error => error.into(),
    }
}

/// Renders a page in the repository's frame. An organisation's frame would leave too little room.
async fn page(
    (visitor, scope): (&Visitor, &Scope),
    title: &str,
    content: Markup,
    errors: &Errors,
) -> Result {
    let title = &format!("{title} · {}", scope.name());
    let page = Page { title, content };
    let page = match &scope.owner {
        BoardOwner::Repository(repository) => page.in_repository(visitor, repository).await?,
        BoardOwner::Organization(..) => page.render(visitor),
    };
    Ok((errors.status(), page).into_response())
}

/// Renders the path from the owner's boards to a page.
fn path(scope: &Scope, rest: impl IntoIterator<Item = Link>) -> Markup {
    let owner = Link::new(scope.name(), format!("/{}", scope.name()));
    let links = scope.is_organization().then_some(owner).into_iter();
    let links = links.chain([Link::new("Projects", scope.path())]);
    html! { div.board-path { (breadcrumbs(links.chain(rest))) } }
}

/// Renders a page with a form that belongs to a board.
async fn form_page(
    (visitor, target): (&Visitor, &Target),
    title: &str,
    content: Markup,
    errors: &Errors,
) -> Result {
    let links = [
        Link::new(&target.board.name, target.path("")),
        Link::new(title, ""),
    ];
    let content = html! { div.medium { (path(&target.scope, links)) (content) } };
    let title = format!("{title} · {}", target.board.name);
    page((visitor, &target.scope), &title, content, errors).await
}
