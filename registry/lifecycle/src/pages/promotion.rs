//! The form that promotes a version.

use axum::Extension;
use axum::extract::{Path, Query};
use axum::response::{IntoResponse, Response};
use frontend_core::permission::Read;
use frontend_ui::components::Heading;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use registry_core::Authorized;
use registry_core::pages::action_path;

use super::rule::Values;
use super::{Service, VersionQuery};
use crate::error::Error;
use crate::promotion::Promotion;

pub(super) async fn show(
    Extension(service): Service,
    visitor: Visitor,
    _: CurrentUser,
    Path(owner): Path<String>,
    Query(query): Query<VersionQuery>,
) -> Result<Response, PageError> {
    let registry = &service.registry;
    let source = registry.open(&visitor.viewer, query.key(owner)).await?;
    let version = registry.version(&source, &query.version).await?;
    let tags = service.own_tags(&version).await?;
    let values = Values::from([("tags", tags.join(" "))]);
    page(&visitor, &source, &query.version, &values, &Errors::new())
}

pub(super) async fn submit(
    Extension(service): Service,
    visitor: Visitor,
    _: CurrentUser,
    Path(owner): Path<String>,
    Query(query): Query<VersionQuery>,
    CsrfForm(values): CsrfForm<Values>,
) -> Result<Response, PageError> {
    let (viewer, version) = (&visitor.viewer, &query.version);
    let source = service.registry.open(viewer, query.key(owner)).await?;
    let promotion = Promotion {
        target_owner: values.get("target_owner").trim().to_owned(),
        tags: Some(
            values
                .get("tags")
                .split_whitespace()
                .map(str::to_owned)
                .collect(),
        ),
        allow_wider_visibility: values.get("allow_wider_visibility") == "true",
    };
    let errors = match Box::pin(service.promote(viewer, &source, version, &promotion)).await {
        Ok(promoted) => {
            let mut message = format!("{version} was promoted to {}.", promoted.owner);
            if !promoted.skipped_signatures.is_empty() {
                message += " Some signatures or attachments were left out: the target has its own, or a policy refuses them.";
            }
            return Ok(redirect(promoted.path).success(message).into_response());
        }
        Err(Error::Invalid {
            field: field @ ("target_owner" | "tags"),
            rule,
        }) => Errors::of(field, rule),
        Err(error @ Error::TargetForbidden) => Errors::from_failure("target_owner", &error),
        Err(error) => Errors::from_failure("", &error),
    };
    page(&visitor, &source, version, &values, &errors)
}

fn page(
    visitor: &Visitor,
    source: &Authorized<Read>,
    version: &str,
    values: &Values,
    errors: &Errors,
) -> Result<Response, PageError> {
    let package = source.package()?;
    let owner = values.text("target_owner", "Target owner").required();
    let tags = values.text("tags", "Tags");
    let wider = values.checkbox("allow_wider_visibility", "Allow wider visibility");
    let visibility = package.visibility.as_str();
    let form = Form::post(visitor, action_path(package, "promote", version))
        .errors(errors)
        .field(owner.hint("A user or organisation whose packages you may publish."))
        .field(tags.hint("The tags to point at it there, separated by spaces."))
        .field(wider.hint(format!(
            "This package is {visibility}. The target's own visibility applies there."
        )))
        .submit("Promote")
        .cancel(package.path());
    let title = &format!("Promote {} {version}", package.name);
    let purpose = "Publishes the same files under another owner. The version also stays here.";
    let content = html! { (Heading::page(title).description(purpose)) (form) };
    let page = Page { title, content }.render(visitor);
    Ok((errors.status(), page).into_response())
}
