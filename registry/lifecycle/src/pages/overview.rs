//! The list of an owner's rules, with the forms of signing keys and bundles.

use axum::Extension;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use frontend_core::api::ApiError;
use frontend_ui::components::{Alert, Button, EmptyState, Heading};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::StatusCode;
use maud::{Markup, html};

use super::rule::{RulePage, Values};
use super::{Service, bundles, frame, keys, last_error, overview_path, state_badge};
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

pub(super) async fn page(
    service: &Lifecycle,
    visitor: &Visitor,
    access: &Access,
    values: &Values,
    error: Option<&ApiError>,
) -> Result<Response, PageError> {
    let owner = &access.owner().name;
    let content = html! {
        h2.visually-hidden { "Package rules" }
        @if let Some(error) = error { (Alert::error(format!("Nothing was exported: {}.", error.message()))) }
        (rules::<Retention>(service, visitor, access).await?)
        (rules::<Replication>(service, visitor, access).await?)
        (keys::section(service, visitor, access).await)
        (bundles::sections(service, visitor, access, values).await?)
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
