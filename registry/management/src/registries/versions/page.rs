//! The page of a remote's versions.

use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::response::IntoResponse;
use frontend_core::AppState;
use frontend_core::permission::Administer;
use frontend_core::routing::{get, post};
use frontend_ui::components::{
    Button, EmptyState, Heading, Link, Pager, Tone, badge, relative_time, search_form, tabs,
};
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::format::{byte_size, plural};
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use registry_upstream::{CachedVersion, NamedRegistry};
use serde::Deserialize;

use super::Change;
use crate::registries::api::RegistryPath;
use crate::registries::pages::{PageResult, Request, Server, errors_of, open, path_of};

pub(in crate::registries) fn routes() -> Router<Arc<AppState>> {
    Router::new().route(
        "/{owner}/-/registries/{name}/versions",
        get(show).merge(post(change)),
    )
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Operation {
    #[default]
    Deny,
    Allow,
    Purge,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct VersionForm {
    operation: Operation,
    package: String,
    version: String,
    reason: String,
}

fn versions_path(remote: &NamedRegistry) -> String {
    format!("{}/versions", path_of(remote))
}

fn reason_field() -> Field {
    Field::text("reason", "Reason").hint("Clients get it with the refusal.")
}

fn cached_row(visitor: &Visitor, path: &str, version: &CachedVersion, is_denied: bool) -> Markup {
    let confirm = |label: &str, message: &str| {
        let title = format!("{label} {} {}", version.name, version.version);
        Confirm::new(visitor, path, label)
            .trigger(Button::plain(label).small().aria_label(&title))
            .title(title)
            .message(message)
            .hidden("operation", label.to_lowercase())
            .hidden("package", &version.name)
            .hidden("version", &version.version)
    };
    html! {
        li.entry {
            div.grow {
                div.row {
                    span.name.wrap { (version.name) }
                    span.mono.wrap { (version.version) }
                    @if version.removed.is_some() { (badge(Tone::Warning, "removed upstream")) }
                    @if is_denied { (badge(Tone::Danger, "denied")) }
                }
                div.meta {
                    span { (byte_size(version.bytes)) " in " (plural(version.files, "file", "files")) }
                    span { "Cached " (relative_time(visitor, version.cached)) }
                    @if let Some(time) = version.removed { span { "Removal noticed " (relative_time(visitor, time)) } }
                }
            }
            div.row {
                @if !is_denied { (confirm("Deny", "Builds that need this version fail until it is allowed again.").field(reason_field())) }
                (confirm("Purge", "Its files are fetched again if the upstream has them, and are lost otherwise."))
            }
        }
    }
}

impl Request<Administer> {
    async fn cached_list(&self, remote: &NamedRegistry, only_removed: bool) -> PageResult<Markup> {
        let (visitor, upstreams) = (&self.visitor, &self.registries.server.upstreams);
        let (pager, prefix) = (Pager::new(visitor), visitor.query("q").unwrap_or_default());
        let (page, total) = upstreams
            .cached_versions(remote, (prefix.trim(), only_removed), pager.slice())
            .await?;
        let denials = match upstreams.remotes(remote).await?.first() {
            Some(remote) => Some(upstreams.denials(remote).await?),
            None => None,
        };
        let is_denied = |it: &CachedVersion| {
            denials
                .iter()
                .any(|all| all.refusal(&it.name, &it.version).is_some())
        };
        Ok(html! {
            div.tools { (search_form(visitor, "Start of a package’s name")) }
            @if page.is_empty() {
                (EmptyState::new(icons::LuPackage, "No versions found", match only_removed {
                    true => "A removal is noticed when a client next asks for the package.",
                    false => "A version appears here when a client downloads it.",
                }))
            } @else {
                div.card { ul.list {
                    @for version in &page { (cached_row(visitor, &versions_path(remote), version, is_denied(version))) }
                } }
            }
            (pager.links(total))
        })
    }

    async fn denied_list(
        &self,
        remote: &NamedRegistry,
        input: &VersionForm,
        errors: &Errors,
    ) -> PageResult<Markup> {
        let (visitor, upstreams) = (&self.visitor, &self.registries.server.upstreams);
        let (all, pager) = (
            upstreams.denied_versions(remote.id).await?,
            Pager::new(visitor),
        );
        let offset = usize::try_from(pager.slice().offset).unwrap_or(usize::MAX);
        let page = Vec::from_iter(all.iter().skip(offset).take(pager.slice().limit as usize));
        let form = || Form::post(visitor, format!("{}?show=denied", versions_path(remote)));
        let version = Field::text("version", "Version").hint("One exact version, tag or digest.");
        let deny = form()
            .errors(errors)
            .field(
                Field::text("package", "Package")
                    .value(&input.package)
                    .required(),
            )
            .field(version.value(&input.version).required())
            .field(reason_field().value(&input.reason));
        Ok(html! {
            @if !page.is_empty() {
                div.card { ul.list { @for it in page {
                    li.entry {
                        div.grow {
                            div.row { span.name.wrap { (it.name) } span.mono.wrap { (it.version) } }
                            div.meta { span { "Denied " (relative_time(visitor, it.created)) } span.wrap { (it.reason) } }
                        }
                        (form().hidden("operation", "allow").hidden("package", &it.name).hidden("version", &it.version)
                            .inline(Button::submit("Allow").small().aria_label(format!("Allow {} {}", it.name, it.version))))
                    }
                } } }
            }
            (pager.links(all.len() as u64))
            (Heading::section("Deny a version").description("It is refused here and in the virtual registries that use this remote."))
            div.card { div.inside { (deny.submit("Deny")) } }
        })
    }

    async fn versions_page(
        &self,
        remote: &NamedRegistry,
        shown: &str,
        input: &VersionForm,
        errors: &Errors,
    ) -> PageResult {
        let list = match shown {
            "denied" => self.denied_list(remote, input, errors).await?,
            _ => self.cached_list(remote, shown == "removed").await?,
        };
        let links = [
            ("Cached", "cached"),
            ("Removed upstream", "removed"),
            ("Denied", "denied"),
        ]
        .map(|(label, key)| {
            Link::new(label, format!("{}?show={key}", versions_path(remote))).current(key == shown)
        });
        let content = html! {
            (Heading::section(html! { "Versions of " a href=(path_of(remote)) { (remote.name) } }))
            div.stack { (tabs("Versions", links)) div { (list) } }
        };
        self.respond(&format!("Versions of {}", remote.name), content, errors)
            .await
    }
}

async fn show(
    _: CurrentUser,
    server: Server,
    visitor: Visitor,
    Path(path): Path<RegistryPath>,
) -> PageResult {
    let shown = visitor.query("show").unwrap_or_else(|| "cached".to_owned());
    let request = open::<Administer>(server, visitor, &path.owner).await?;
    let remote = request
        .registries
        .find_remote(&request.access, &path.name)
        .await?;
    request
        .versions_page(&remote, &shown, &VersionForm::default(), &Errors::new())
        .await
}

async fn change(
    server: Server,
    visitor: Visitor,
    Path(path): Path<RegistryPath>,
    CsrfForm(input): CsrfForm<VersionForm>,
) -> PageResult {
    let request = open::<Administer>(server, visitor, &path.owner).await?;
    let (registries, reason) = (&request.registries, input.reason.as_str());
    let remote = registries.find_remote(&request.access, &path.name).await?;
    let (change, shown, message) = match input.operation {
        Operation::Deny => (Change::Deny { reason }, "denied", "The version is denied."),
        Operation::Allow => (Change::Allow, "denied", "The version is allowed again."),
        Operation::Purge => (Change::Purge, "cached", "The version was purged."),
    };
    let changed = registries
        .change_version(&remote, (&input.package, &input.version), change)
        .await;
    if let (Err(error), Operation::Deny) = (&changed, input.operation) {
        return request
            .versions_page(&remote, shown, &input, &errors_of(error))
            .await;
    }
    changed?;
    Ok(redirect(format!("{}?show={shown}", versions_path(&remote)))
        .success(message)
        .into_response())
}
