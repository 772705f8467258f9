//! The page of aliases in the site administration.

use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::response::IntoResponse;
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Heading, Pager};
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::html;
use serde::Deserialize;

use crate::registries::pages::{PageResult, Server, errors_of, registries_of};

pub(crate) const PATH: &str = "/-/admin/registry-aliases";

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(PATH, get(show).merge(post(create)))
        .route(&format!("{PATH}/{{name}}/delete"), post(delete))
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct AliasForm {
    name: String,
    target: String,
}

async fn page(server: &Server, visitor: &Visitor, input: AliasForm, errors: &Errors) -> PageResult {
    let (title, pager) = ("Registry aliases", Pager::new(visitor));
    let aliases = server.upstreams.address_aliases(pager.slice()).await?;
    let target = Field::text("target", "Registry here").placeholder("/api/registries/acme/npm");
    let form = Form::post(visitor, PATH)
        .errors(errors)
        .field(
            Field::text("name", "Repository at the former server")
                .placeholder("npm-group")
                .value(input.name)
                .required(),
        )
        .field(
            target
                .value(input.target)
                .required()
                .hint("An owner’s own packages are at /api/packages/OWNER/TYPE."),
        )
        .submit("Add");
    let about = "Point the host name of Nexus or Artifactory at this server, and the addresses in lockfiles keep working.";
    let content = html! {
        (Heading::page(title).description(about))
        @if !aliases.items.is_empty() { div.card { ul.list { @for alias in &aliases.items { li.entry {
            div.grow { strong.wrap { (alias.name) } div.meta { span.mono.wrap { (alias.target()) } } }
            (Confirm::new(visitor, format!("{PATH}/{}/delete", alias.name), "Delete").message("Clients that use it fail."))
        } } } } }
        (pager.links(aliases.total))
        (Heading::section("Add an alias"))
        (form)
    };
    Ok((
        errors.status(),
        Page { title, content }.in_administration(visitor),
    )
        .into_response())
}

async fn show(_: AdminUser, server: Server, visitor: Visitor) -> PageResult {
    page(&server, &visitor, AliasForm::default(), &Errors::new()).await
}

async fn create(
    _: AdminUser,
    server: Server,
    visitor: Visitor,
    CsrfForm(input): CsrfForm<AliasForm>,
) -> PageResult {
    let errors = match server.upstreams.address_alias(input.name.trim()).await? {
        Some(_) => Errors::of("name", "This repository already has an alias."),
        None => match registries_of(server.clone(), &visitor)
            .save_alias(input.name.trim(), &input.target)
            .await
        {
            Ok(_) => {
                return Ok(redirect(PATH)
                    .success("The alias was added.")
                    .into_response());
            }
            Err(error) => errors_of(&error),
        },
    };
    page(&server, &visitor, input, &errors).await
}

async fn delete(
    _: AdminUser,
    server: Server,
    visitor: Visitor,
    Path(name): Path<String>,
    _: CsrfForm,
) -> PageResult<Redirect> {
    registries_of(server, &visitor).delete_alias(&name).await?;
    Ok(redirect(PATH).success("The alias was deleted."))
}
