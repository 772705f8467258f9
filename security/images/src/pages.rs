//! The page of an image's scan, the section that links to it, and the form of an owner's policy.

use std::sync::Arc;

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use domain::accounts::Owner;
use frontend_core::AppState;
use frontend_core::permission::{Administer, Read};
use frontend_core::routing::{get, post};
use frontend_ui::components::{
    Alert, Button, Heading, Link, Pager, Tone, badge, relative_time, tabs,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::format::plural;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use registry_core::pages::{owner_path, version_path};
use registry_core::{Authorized, PackageKey, RegistryError};
use scan_core::Severity;
use serde::Deserialize;

use crate::fields::{severity_errors, unrated_field};
use crate::gate::ImagePolicy;
use crate::inventory::ImageVulnerability;
use crate::store::{ALL_PLATFORMS, ImageScan, ImageScanStatus, VULNERABILITIES};
use crate::{CONTAINER, Service, signatures};

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(
            "/{owner}/-/packages/container/{name}/{version}/scan",
            get(show).merge(post(request_scan)),
        )
        .route(
            "/{owner}/-/image-policy",
            get(show_policy).merge(post(save_policy)),
        )
        .route(
            "/{owner}/-/signature-policy",
            get(signatures::show).merge(post(signatures::save)),
        )
}

pub(crate) fn scan_path<P>(access: &Authorized<P>, version: &str) -> Result<String, RegistryError> {
    Ok(version_path(access.owner(), access.package()?, version) + "/scan")
}

fn policy_path(owner: &Owner) -> String {
    format!("/{}/-/image-policy", owner.name)
}

fn key(owner: String, name: String) -> PackageKey {
    let package_type = CONTAINER.to_owned();
    PackageKey {
        owner,
        package_type,
        name,
    }
}

fn tone(severity: Severity) -> Tone {
    match severity {
        Severity::Critical | Severity::High => Tone::Danger,
        Severity::Medium => Tone::Warning,
        Severity::Low | Severity::Info => Tone::Neutral,
    }
}

fn badges(scan: &ImageScan) -> Markup {
    html! {
        @if let Some(result) = &scan.result {
            @for (severity, count) in result.counts.iter().rev() {
                @let count = count.saturating_sub(result.unrated_counts.get(severity).copied().unwrap_or(0));
                @if count > 0 { (badge(tone(*severity), format!("{count} {severity}"))) }
            }
            @let unrated = result.unrated_counts.values().sum::<u64>();
            @if unrated > 0 { (badge(Tone::Warning, format!("{unrated} unrated"))) }
            @if !result.warnings.is_empty() { (badge(Tone::Warning, "Incomplete")) }
            @else if result.counts.values().all(|it| *it == 0) { (badge(Tone::Success, "No known vulnerabilities")) }
        }
        @match scan.status {
            ImageScanStatus::Queued => (badge(Tone::Info, "Queued")),
            ImageScanStatus::Failed => (badge(Tone::Danger, "Scan failed")),
            ImageScanStatus::NotScanned => (badge(Tone::Neutral, "Not scanned")),
            _ => {}
        }
    }
}

/// Renders the counts of each platform, with links to their scans.
pub(crate) fn section(
    access: &Authorized<Read>,
    scans: &[ImageScan],
) -> Result<Markup, RegistryError> {
    Ok(html! {
        @if !scans.is_empty() {
            (Heading::section("Security"))
            div.card { ul.list { @for scan in scans { li { div.row {
                a.name href=(scan_path(access, &scan.digest)?) { "Scan of " (scan.platform) }
                (badges(scan))
                @if let Some(result) = scan.result.as_ref().filter(|it| !it.problems.is_empty()) {
                    span.faint { (plural(result.problems.len() as u64, "configuration finding", "configuration findings")) }
                }
            } } } } }
        }
    })
}

async fn show(
    Extension(scanner): Service,
    visitor: Visitor,
    Path((owner, name, version)): Path<(String, String, String)>,
) -> Result<Response, PageError> {
    let access = scanner
        .registry
        .open::<Read>(&visitor.viewer, key(owner, name))
        .await?;
    let version = scanner.registry.version(&access, &version).await?;
    let (owner, package) = (access.owner(), access.package()?);
    let scans = scanner
        .scans(version.target_id, access.may_write(), ALL_PLATFORMS)
        .await?
        .items;
    let scan = scans.first().ok_or_else(PageError::not_found)?;
    let found: Vec<ImageVulnerability> = scanner.document(scan.id, VULNERABILITIES).await?;
    let (policy, is_enabled) = (
        scanner.policy(&owner.name).await?,
        scanner.is_enabled(owner.id).await?,
    );
    let mut heading = Heading::page("Security scan").description(html! {
        a.wrap href=(version_path(owner, package, &version.name)) { (package.name) (if version.is_tag() { ":" } else { "@" }) (version.name) }
    });
    if access.may_administer() {
        heading = heading.action(Button::link("Pull policy", policy_path(owner)));
    }
    if access.may_write() && is_enabled {
        let form = Form::post(&visitor, scan_path(&access, &version.name)?);
        heading = heading.action(form.inline(Button::submit("Scan now")));
    }
    let link = |it: &ImageScan| {
        Ok(Link::new(&it.platform, scan_path(&access, &it.digest)?).current(it.id == scan.id))
    };
    let content = html! {
        (heading)
        @if scans.len() > 1 { (tabs("Platforms", scans.iter().map(link).collect::<Result<Vec<_>, RegistryError>>()?)) }
        div.stack {
            div.row { strong { (scan.platform) } (badges(scan)) }
            @if !is_enabled { (Alert::warning("Scanning is turned off for this owner, so results are not updated.")) }
            @else if scan.result.is_none() && scan.error.is_none() {
                (Alert::info("Images are scanned shortly after a push. Reload this page for the result."))
            }
            @if let Some(error) = &scan.error { (Alert::error(error)) }
            @for warning in scan.result.iter().flat_map(|it| &it.warnings) { (Alert::warning(html! { span.wrap { (warning) } })) }
        }
        (results(&visitor, scan, &found, &policy))
    };
    let title = &format!("Security scan of {}/{}", owner.name, package.name);
    Page { title, content }
        .in_owner(&visitor.under_tab(owner_path(owner)), owner)
        .await
}

fn results(
    visitor: &Visitor,
    scan: &ImageScan,
    found: &[ImageVulnerability],
    policy: &ImagePolicy,
) -> Markup {
    let (pager, slice) = (Pager::new(visitor), Pager::new(visitor).slice());
    html! { @if let Some((result, time)) = scan.result.as_ref().zip(scan.time) {
        (Heading::section("Vulnerabilities").description(html! {
            (found.len()) " found in " (plural(result.package_count as u64, "package", "packages"))
            @if !result.distribution.is_empty() { " on " (result.distribution) } ", checked " (relative_time(visitor, time))
        }))
        @if !found.is_empty() { div.card.scroll { table.data {
            thead { tr { th { "Severity" } th { "Advisory" } th { "Package" } th { "Installed" } th { "Fixed in" } } }
            @for it in found.iter().skip(slice.offset as usize).take(slice.limit as usize) { tr {
                td {
                    (badge(tone(it.severity), it.to_vulnerability().label()))
                    @if let Some(least) = it.partial_severity { div.faint.small { "at least " (least) } }
                }
                td {
                    strong.nowrap { (it.id) } @if policy.refuses(it) { " " (badge(Tone::Danger, "blocks pulls")) }
                    div.faint.small.optional { (it.summary) }
                    @if !it.cves.is_empty() { div.faint.small.optional { (it.cves.join(", ")) } }
                }
                td { (it.package) div.faint.small title=(it.path) { (it.ecosystem) } }
                td { code { (it.installed_version) } }
                td { @if let Some(fixed) = &it.fixed_version { code { (fixed) } } @else { span.faint { "No fix" } } }
            } }
        } } }
        (pager.links(found.len() as u64))
        @if !result.problems.is_empty() {
            (Heading::section("Configuration"))
            div.card { ul.list { @for it in &result.problems { li { div {
                div.row { (badge(tone(it.severity), it.severity.as_str())) strong.wrap { (it.title) } }
                p { (it.remediation) }
            } } } } }
        }
    } }
}

async fn request_scan(
    Extension(scanner): Service,
    visitor: Visitor,
    Path((owner, name, version)): Path<(String, String, String)>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let access = scanner
        .registry
        .open(&visitor.viewer, key(owner, name))
        .await?;
    let version = scanner.registry.version(&access, &version).await?;
    scanner.request_scan(&access, &version).await?;
    Ok(redirect(scan_path(&access, &version.name)?).success("The scan was queued."))
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PolicyForm {
    severity: String,
    unrated_severity: String,
    only_fixed: bool,
    accepted: String,
    require_scan: bool,
    allow_incomplete: String,
}

async fn policy_page(
    visitor: &Visitor,
    owner: &Owner,
    policy: &ImagePolicy,
    errors: &Errors,
) -> Result<Response, PageError> {
    let levels = Severity::ALL
        .iter()
        .rev()
        .map(|it| (it.as_str(), it.as_str()));
    let severity = Field::select(
        "severity",
        "Refuse images with a vulnerability of at least",
        [("", "Off")].into_iter().chain(levels),
    );
    let form = Form::post(visitor, policy_path(owner))
        .edit()
        .errors(errors)
        .field(severity.value(policy.severity.map_or("", Severity::as_str)))
        .field(unrated_field(policy.unrated_severity))
        .field(Field::checkbox(
            "only_fixed",
            "Only if a fixed version exists",
            policy.only_fixed,
        ))
        .field(
            Field::textarea("accepted", "Accepted advisories")
                .value(policy.accepted.join("\n"))
                .monospace()
                .hint("One id per line, such as CVE-2024-1234. These never block a pull."),
        )
        .field(Field::checkbox(
            "require_scan",
            "Refuse images without a complete scan",
            policy.require_scan, ))
        .field(Field::textarea("allow_incomplete", "Images whose scan may be incomplete")
                .value(policy.incomplete_patterns().join("\n")).rows(2).monospace()
                .hint("One name per line, which may end in *. An image without packages needs this exception."))
        .submit("Save");
    let title = "Pull policy for images";
    let about = "It applies to all images that were pushed to this owner. Each remote registry has its own firewall.";
    let link = Button::link("Required signatures", signatures::page_path(owner));
    let content =
        html! { div.medium { (Heading::page(title).description(about).action(link)) (form) } };
    let page = Page { title, content }
        .in_owner(&visitor.under_tab(owner_path(owner)), owner)
        .await?;
    Ok((errors.status(), page).into_response())
}

async fn show_policy(
    Extension(scanner): Service,
    visitor: Visitor,
    Path(name): Path<String>,
) -> Result<Response, PageError> {
    let access = scanner
        .registry
        .open_owner::<Administer>(&visitor.viewer, &name)
        .await?;
    let policy = scanner.policy(&access.owner().name).await?;
    policy_page(&visitor, access.owner(), &policy, &Errors::new()).await
}

async fn save_policy(
    Extension(scanner): Service,
    visitor: Visitor,
    Path(name): Path<String>,
    CsrfForm(form): CsrfForm<PolicyForm>,
) -> Result<Response, PageError> {
    let access = scanner.registry.open_owner(&visitor.viewer, &name).await?;
    let list =
        |text: &str| Vec::from_iter(text.replace(',', " ").split_whitespace().map(str::to_owned));
    let mut policy = ImagePolicy {
        severity: Severity::parse(&form.severity),
        unrated_severity: Severity::parse(&form.unrated_severity),
        only_fixed: form.only_fixed,
        accepted: list(&form.accepted),
        allow_incomplete: Some(list(&form.allow_incomplete)),
        require_scan: form.require_scan,
    };
    let errors = match severity_errors(&form.severity, &form.unrated_severity) {
        Some(errors) => errors,
        None => match scanner.save_policy(&access, &mut policy).await {
            Ok(()) => {
                return Ok(redirect(policy_path(access.owner()))
                    .success("The policy was saved.")
                    .into_response());
            }
            Err(error @ RegistryError::Invalid { field, .. }) => {
                Errors::from_failure(field, &error)
            }
            Err(error) => Errors::from_failure("", &error),
        },
    };
    policy_page(&visitor, access.owner(), &policy, &errors).await
}
