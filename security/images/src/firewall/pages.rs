//! The page of a remote's firewall.

use std::sync::Arc;

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use domain::accounts::Owner;
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Alert, Heading, Pager, Tone, badge, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use registry_upstream::NamedRegistry;
use scan_core::Severity;
use serde::Deserialize;

use super::Firewall;
use super::api::RemotePath;
use super::policy::FirewallPolicy;
use super::systems::examples;
use crate::CONTAINER;
use crate::fields::{
    FORM_BYTES, errors_of, keys_field, list_field, severity_errors, split_keys, split_list,
    unrated_field,
};

pub(super) fn routes() -> Router<Arc<AppState>> {
    Router::new().route(
        "/{owner}/-/registries/{name}/firewall",
        get(show).merge(post(save)),
    )
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PolicyForm {
    severity: String,
    unrated_severity: String,
    distribution: String,
    only_fixed: bool,
    accepted: String,
    allowed_licenses: String,
    denied_licenses: String,
    allow_unknown_license: bool,
    allow_unchecked: bool,
    signing_keys: String,
    exempt: String,
    report_only: bool,
}

fn remote_path(remote: &NamedRegistry) -> String {
    format!("/{}/-/registries/{}", remote.owner, remote.name)
}

fn form(
    visitor: &Visitor,
    (remote, system_kind): (&NamedRegistry, Option<&str>),
    it: &FirewallPolicy,
    errors: &Errors,
) -> Markup {
    let has_licenses = system_kind != Some("deb");
    let examples = system_kind.map_or("", examples);
    let hint =
        format!("The release whose advisories apply, as in {examples}. Use one remote for each.");
    let distribution = Field::text("distribution", "Distribution").hint(&hint);
    let levels = Severity::ALL
        .iter()
        .rev()
        .map(|it| (it.as_str(), it.as_str()));
    let levels = [("", "Off")].into_iter().chain(levels);
    let severity = Field::select("severity", "Refuse a vulnerability of at least", levels);
    let form = Form::post(visitor, remote_path(remote) + "/firewall")
        .edit()
        .errors(errors)
        .field(severity.value(it.severity.map_or("", Severity::as_str)))
        .field(unrated_field(it.unrated_severity))
        .field_if(system_kind.is_some(), distribution.value(&it.distribution))
        .field(Field::checkbox(
            "only_fixed",
            "Only if a fixed version exists",
            it.only_fixed,
        ))
        .field(Field::checkbox(
            "allow_unchecked",
            "Serve what cannot be checked",
            it.allow_unchecked,
        ))
        .field(
            list_field("accepted", "Accepted advisories", &it.accepted)
                .hint("One id per line, such as CVE-2024-1234."),
        )
        .field_if(
            has_licenses,
            list_field("allowed_licenses", "Allowed licences", &it.allowed_licenses)
                .hint("SPDX ids, such as MIT. Empty allows all that are not denied."),
        )
        .field_if(
            has_licenses,
            list_field("denied_licenses", "Denied licences", &it.denied_licenses),
        )
        .field_if(
            has_licenses,
            Field::checkbox(
                "allow_unknown_license",
                "Serve versions whose licence is unknown",
                it.allow_unknown_license,
            ),
        )
        .field_if(
            remote.package_type == CONTAINER,
            keys_field(&it.signing_keys),
        )
        .field(
            list_field("exempt", "Exceptions", &it.exempt)
                .hint("One NAME or NAME@VERSION per line, which may end in *."),
        )
        .field(Field::checkbox(
            "report_only",
            "Only report violations, and serve them",
            it.report_only,
        ));
    html! { (form.submit("Save")) }
}

async fn page(
    firewall: &Firewall,
    visitor: &Visitor,
    (owner, remote): (&Owner, &NamedRegistry),
    (policy, errors): (&FirewallPolicy, &Errors),
) -> Result<Response, PageError> {
    firewall.check_supported(remote)?;
    let (pager, advisories) = (Pager::new(visitor), &firewall.scanner.advisories);
    let violations = firewall.violations(remote.id, pager.slice()).await?;
    let system_kind = firewall.system_kind(remote);
    let release = system_kind.and_then(|kind| policy.ecosystem(kind));
    let has_advisories = match release.as_deref().or(firewall.ecosystem(remote)) {
        Some(ecosystem) => advisories.has_ecosystem(ecosystem).await?,
        None => !advisories.revision().await?.is_empty(),
    };
    let content = html! { div.medium {
        (Heading::page("Firewall").description(html! {
            "The rules for downloads from " a href=(remote_path(remote)) { (remote.name) } ", also through virtual registries."
        }))
        div.stack {
            @if !has_advisories {
                (Alert::warning("This server has no advisories for this type, so vulnerabilities cannot be checked. A site administrator can import them."))
            }
            (form(visitor, (remote, system_kind), policy, errors))
        }
        (Heading::section("Violations"))
        @if violations.items.is_empty() { p.faint { "None have been recorded." } } @else {
            div.card { ul.list { @for it in &violations.items { li { div {
                div.row {
                    strong.wrap { (it.name) "@" (it.version) }
                    @if it.is_refused { (badge(Tone::Danger, "refused")) } @else { (badge(Tone::Warning, "served")) }
                    span.faint { (relative_time(visitor, it.requested_at)) }
                }
                div.wrap { (it.reason) }
            } } } } }
        }
        (pager.links(violations.total))
    } };
    let title = &format!("Firewall of {}/{}", owner.name, remote.name);
    let page = Page { title, content }.in_owner(visitor, owner).await?;
    Ok((errors.status(), page).into_response())
}

async fn show(
    Extension(firewall): Extension<Firewall>,
    visitor: Visitor,
    Path(path): Path<RemotePath>,
) -> Result<Response, PageError> {
    let access = (firewall
        .upstreams
        .registry
        .open_owner(&visitor.viewer, &path.owner))
    .await?;
    let remote = firewall.registry(&access, &path.name).await?;
    let (policy, errors) = (firewall.stored_policy(remote.id).await?, Errors::new());
    page(
        &firewall,
        &visitor,
        (access.owner(), &remote),
        (&policy, &errors),
    )
    .await
}

async fn save(
    Extension(firewall): Extension<Firewall>,
    visitor: Visitor,
    Path(path): Path<RemotePath>,
    CsrfForm(form): CsrfForm<PolicyForm, FORM_BYTES>,
) -> Result<Response, PageError> {
    let access = (firewall
        .upstreams
        .registry
        .open_owner(&visitor.viewer, &path.owner))
    .await?;
    let remote = firewall.registry(&access, &path.name).await?;
    let policy = FirewallPolicy {
        severity: Severity::parse(&form.severity),
        unrated_severity: Severity::parse(&form.unrated_severity),
        distribution: form.distribution.trim().to_lowercase(),
        only_fixed: form.only_fixed,
        accepted: split_list(&form.accepted),
        allowed_licenses: split_list(&form.allowed_licenses),
        denied_licenses: split_list(&form.denied_licenses),
        allow_unknown_license: form.allow_unknown_license,
        allow_unchecked: form.allow_unchecked,
        signing_keys: split_keys(&form.signing_keys),
        exempt: split_list(&form.exempt),
        report_only: form.report_only,
    };
    let errors = if let Some(errors) = severity_errors(&form.severity, &form.unrated_severity) {
        errors
    } else if let Err(error) = firewall.save_policy(&remote, &policy).await {
        errors_of(&error)
    } else {
        let saved = redirect(remote_path(&remote) + "/firewall").success("The rules were saved.");
        return Ok(saved.into_response());
    };
    page(
        &firewall,
        &visitor,
        (access.owner(), &remote),
        (&policy, &errors),
    )
    .await
}
