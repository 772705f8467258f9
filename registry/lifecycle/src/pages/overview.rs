//! The list of an owner's rules, and the export.

use axum::Extension;
use axum::extract::{Path, Query};
use axum::response::{IntoResponse, Response};
use frontend_core::api::ApiError;
use frontend_core::request::Peer;
use frontend_ui::components::{Alert, Button, EmptyState, Heading, code_block};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::{Extensions, StatusCode};
use maud::{Markup, html};

use super::rule::{RulePage, Values};
use super::{Service, frame, keys, last_error, overview_path, selection_fields, state_badge};
use crate::bundle::ExportQuery;
use crate::module::Lifecycle;
use crate::replication::Replication;
use crate::retention::Retention;
use crate::rules::Access;

pub(super) async fn show(
    Extension(service): Service,
    visitor: Visitor,
    _: CurrentUser,
    Path(owner): Path<String>,
) -> Result<Response, PageError> {
    let access = service.registry.open_owner(&visitor.viewer, &owner).await?;
    page(&service, &visitor, &access, &Values::default(), None).await
}

/// Streams a bundle. The REST route does not accept a browser's session.
pub(super) async fn export(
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
    match service.clone().export(&reading, &query, peer).await {
        Ok(response) => Ok(response),
        Err(error) => {
            let values = Values::from([("type", query.package_type), ("name", query.name)]);
            page(&service, &visitor, &access, &values, Some(&error)).await
        }
    }
}

async fn page(
    service: &Lifecycle,
    visitor: &Visitor,
    access: &Access,
    values: &Values,
    error: Option<&ApiError>,
) -> Result<Response, PageError> {
    let owner = &access.owner().name;
    let import = format!(
        "echo \"Authorization: token $DEVFLOW_TOKEN\" | curl --fail-with-body -X POST -T {owner}-packages.tar -H @- \\\n    \
         {}/api/v1/registry/import/{owner}",
        visitor.base().as_str()
    );
    let content = html! {
        h2.visually-hidden { "Package rules" }
        @if let Some(error) = error { (Alert::error(format!("Nothing was exported: {}.", error.message()))) }
        (rules::<Retention>(service, visitor, access).await?)
        (rules::<Replication>(service, visitor, access).await?)
        (keys::section(service, visitor, access).await)
        (Heading::section("Export").description("Download packages as one file, for a site without a network connection."))
        form.fields method="get" action={ (overview_path(access)) "/export" } {
            @for field in selection_fields(service, values) { (field) }
            (values.checkbox("skip_refused", "Skip images that a policy refuses"))
            div.row.actions { (Button::submit("Download bundle").icon(icons::LuDownload)) }
        }
        (Heading::section("Import").description("Send a bundle with a token that has the scopes write:package and write:user."))
        (code_block(&import))
    };
    let title = &format!("Package rules of {owner}");
    let page = frame(Page { title, content }, visitor, access.owner()).await?;
    Ok((error.map_or(StatusCode::OK, ApiError::status), page).into_response())
}

async fn rules<S: RulePage>(
    service: &Lifecycle,
    visitor: &Visitor,
    access: &Access,
) -> Result<Markup, PageError> {
    let (rules, kind) = (service.rules::<S>(access).await?, S::KIND);
    let path = format!("{}/{kind}", overview_path(access));
    let add = Button::link(format!("Add {kind} rule"), format!("{path}/new")).icon(icons::LuPlus);
    Ok(html! {
        (Heading::section(S::TITLE).description(S::PURPOSE).action(add))
        div.card {
            @if rules.is_empty() {
                (EmptyState::new(icons::LuPackage, format!("No {kind} rules"), S::FIRST_STEP))
            } @else {
                ul.list { @for rule in &rules {
                    li {
                        div.row {
                            a.name.wrap href={ (path) "/" (rule.id.0) } { (rule.settings.subject()) }
                            (state_badge(rule))
                        }
                        (S::summary(visitor, access, rule))
                        (last_error(visitor, rule))
                    }
                } }
            }
        }
    })
}
