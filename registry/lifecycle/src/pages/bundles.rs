//! The forms that export and import bundles. The REST routes do not accept a browser's session.

use axum::Extension;
use axum::extract::{Path, Query};
use axum::response::{IntoResponse, Response};
use frontend_core::admission::{Cost, Tenant};
use frontend_core::api::ApiError;
use frontend_core::request::Peer;
use frontend_ui::components::{Button, Heading, code_block, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Field, Form, MultipartForm};
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::Extensions;
use maud::{Markup, html};

use super::overview::page;
use super::rule::Values;
use super::{Service, overview_path, selection_fields};
use crate::bundle::{CacheQuery, ExportQuery, ImportQuery, Input};
use crate::module::Lifecycle;
use crate::rules::Access;

pub(super) async fn sections(
    service: &Lifecycle,
    visitor: &Visitor,
    access: &Access,
    values: &Values,
) -> Result<Markup, PageError> {
    let (owner, path) = (&access.owner().name, overview_path(access));
    let last = service.last_cache_export(access.owner().id).await?;
    let is_admin = visitor.user().is_some_and(|user| user.is_admin);
    let since = html! {
        "Empty for everything. For only what is new, enter " code { "last" } " or the number of an earlier export."
        @if let Some(last) = last { " The last one is " code { (last.0) } ", from " (relative_time(visitor, last)) "." }
    };
    let registry = values.text("registry", "Registries");
    let caches = Form::post(visitor, format!("{path}/export-caches"))
        .full_load()
        .field(registry.hint("Names separated by spaces, or * for all remotes."))
        .field(values.text("since", "Since").hint(since))
        .field_if(
            is_admin,
            values.checkbox("advisories", "Add the site’s advisories"),
        )
        .field_if(
            is_admin,
            values.checkbox("actions", "Add the actions that jobs downloaded"),
        )
        .button(Button::submit("Download caches").icon(icons::LuDownload));
    let import = Form::post(visitor, format!("{path}/import"))
        .field(Field::file("bundle", "Bundle").accept(".tar").required())
        .button(Button::submit("Import bundle"));
    let command = format!(
        "echo \"Authorization: token $DEVFLOW_TOKEN\" | curl --fail-with-body -X POST -T {owner}-packages.tar -H @- \\\n    \
         {}/api/v1/registry/import/{owner}",
        visitor.base().as_str()
    );
    Ok(html! {
        (Heading::section("Export packages").description("Download published packages as one file."))
        form.fields method="get" action={ (path) "/export" } {
            @for field in selection_fields(service, values) { (field) }
            (values.checkbox("skip_refused", "Skip images that a policy refuses"))
            div.row.actions { (Button::submit("Download bundle").icon(icons::LuDownload)) }
        }
        (Heading::section("Export caches").description("Download what remotes have cached, for a site without a network connection."))
        (caches)
        (Heading::section("Import").description("Upload a bundle of packages or caches, or send it with a token that has the scopes write:package and write:user."))
        (import)
        (code_block(&command))
    })
}

pub(super) async fn export_packages(
    Extension(service): Service,
    visitor: Visitor,
    _: CurrentUser,
    Path(owner): Path<String>,
    Query(query): Query<ExportQuery>,
    extensions: Extensions,
) -> Result<Response, PageError> {
    let (registry, peer) = (&service.registry, Peer::of(&extensions));
    let access: Access = registry.open_owner(&visitor.viewer, &owner).await?;
    let reading = registry.open_owner(&visitor.viewer, &owner).await?;
    let caches = CacheQuery::default();
    match service
        .clone()
        .export(&reading, (&query, &caches), peer)
        .await
    {
        Ok(response) => Ok(response),
        Err(error) => {
            let values = Values::from([("type", query.package_type), ("name", query.name)]);
            page(&service, &visitor, &access, &values, Some(&error)).await
        }
    }
}

/// A form with a CSRF token starts this export, because later ones continue it.
pub(super) async fn export_caches(
    Extension(service): Service,
    visitor: Visitor,
    _: CurrentUser,
    Path(owner): Path<String>,
    extensions: Extensions,
    CsrfForm(query): CsrfForm<CacheQuery>,
) -> Result<Response, PageError> {
    let (registry, peer) = (&service.registry, Peer::of(&extensions));
    let access: Access = registry.open_owner(&visitor.viewer, &owner).await?;
    let reading = registry.open_owner(&visitor.viewer, &owner).await?;
    let packages = ExportQuery::default();
    let result = match query.is_empty() {
        true => Err(ApiError::invalid("name a registry, or use * for all")),
        false => (service.clone().export(&reading, (&packages, &query), peer)).await,
    };
    match result {
        Ok(response) => Ok(response),
        Err(error) => {
            let values = Values::from([
                ("registry", query.registry),
                ("since", query.since),
                ("advisories", query.advisories.to_string()),
                ("actions", query.actions.to_string()),
            ]);
            page(&service, &visitor, &access, &values, Some(&error)).await
        }
    }
}

pub(super) async fn import(
    Extension(service): Service,
    visitor: Visitor,
    _: CurrentUser,
    Path(owner): Path<String>,
    extensions: Extensions,
    mut form: MultipartForm,
) -> Result<Response, PageError> {
    let access: Access = service.registry.open_owner(&visitor.viewer, &owner).await?;
    let back = redirect(overview_path(&access));
    let (state, peer) = (&service.registry.state, Peer::of(&extensions));
    let tenant = Tenant::of(access.viewer(), peer);
    let _permit = state.pushes.enter(tenant, Cost::of_push(None)).await?;
    let Some(upload) = form.next_file(u64::MAX).await? else {
        return Ok(back.error("Choose a bundle.").into_response());
    };
    let imported = service.import(&access, ImportQuery::default(), Input::Form(upload));
    let report = Box::pin(imported).await?;
    let stored = report.created + report.updated + report.cached;
    let summary = format!("Items imported: {stored}. Unchanged: {}.", report.unchanged);
    let back = match report.problems.first() {
        None => back.success(summary),
        Some(first) => back.error(format!(
            "{summary} Skipped: {}, such as {}: {}.",
            report.skipped, first.version, first.message
        )),
    };
    Ok(back.into_response())
}
