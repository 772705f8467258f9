use std::sync::Arc;

use axum::Router;
use axum::response::{IntoResponse, Response};
use domain::allow_lists::AllowList;
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::components::Heading;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use serde::Deserialize;

use super::ManagedList;

const FIELD: &str = "networks";

#[derive(Deserialize)]
struct Submission {
    networks: String,
}

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new().route(
        "/org/{org}/settings/ip_allow_list",
        get(show).merge(post(save)),
    )
}

async fn show(
    _: CurrentUser,
    visitor: Visitor,
    managed: ManagedList,
) -> Result<Response, PageError> {
    let lists = &visitor.state().forge.allow_lists;
    let list = lists.get(managed.organization.owner.id).await?;
    Ok(page(
        &visitor,
        &managed,
        &list.entries().join("\n"),
        &Errors::new(),
    ))
}

async fn save(
    _: CurrentUser,
    visitor: Visitor,
    managed: ManagedList,
    CsrfForm(form): CsrfForm<Submission>,
) -> Response {
    let parsed = AllowList::parse(form.networks.lines().filter(|line| !line.trim().is_empty()));
    let saved = match parsed {
        Ok(list) => managed.save(&visitor.state().forge, &list).await,
        Err(error) => Err(error),
    };
    match saved {
        Ok(()) => redirect(visitor.path())
            .success("The IP allow list is saved.")
            .into_response(),
        Err(error) => page(
            &visitor,
            &managed,
            &form.networks,
            &Errors::from_failure(FIELD, &error),
        ),
    }
}

fn page(visitor: &Visitor, managed: &ManagedList, networks: &str, errors: &Errors) -> Response {
    let hint = format!(
        "One address or network per line, such as 192.0.2.0/24 or 2001:db8::/32. An empty list allows all. Your address is {}.",
        managed.address
    );
    let field = Field::textarea(FIELD, "Allowed networks")
        .value(networks)
        .rows(10)
        .monospace()
        .hint(hint);
    let form = Form::post(visitor, visitor.path())
        .edit()
        .errors(errors)
        .field(field)
        .submit("Save");
    let title = "IP allow list";
    let description = "From other addresses, people, apps, deploy keys and CI jobs can only read what is public. Include the addresses of your runners.";
    let content = html! { (Heading::page(title).description(description)) (form) };
    let page = Page { title, content }.in_organization_settings(visitor, &managed.organization);
    (errors.status(), page).into_response()
}
