//! Creates the remotes and virtual registries for the common public registries in one step.

use std::sync::Arc;

use axum::extract::Path;
use axum::response::IntoResponse;
use axum::{Json, Router};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::Administer;
use frontend_core::routing::{ApiRouter, get, post};
use frontend_core::{AppState, routes};
use frontend_ui::components::{Button, Heading};
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use registry_core::{OwnerAccess, Visibility};
use registry_protocol::Instruction;
use registry_upstream::{NamedRegistry, Settings, UpstreamError};
use serde::{Deserialize, Serialize};

use super::form::VISIBILITIES;
use super::model::{Kind, Registries, RegistryOptions};
use super::pages::{PageResult, Request, Server, errors_of, open, path_of};
use super::types::{PackageType, address};
use crate::pages::setup::steps;

/// Each type, with the names of its remote and of its virtual registry.
const PRESETS: [(&str, &str, &str); 6] = [
    ("npm", "npmjs", "npm"),
    ("pypi", "pypi-org", "pypi"),
    ("maven", "maven-central", "maven"),
    ("go", "golang-org", "go"),
    ("cargo", "crates-io-cache", "cargo"),
    ("container", "docker-hub", "docker"),
];

pub(super) fn api_routes() -> ApiRouter {
    ApiRouter::new().routes(routes!(set_up))
}

pub(super) fn page_routes() -> Router<Arc<AppState>> {
    Router::new().route(
        "/{owner}/-/registries/-/proxies",
        get(show).merge(post(submit)),
    )
}

pub(super) fn page_path(owner: &str) -> String {
    format!("/{owner}/-/registries/-/proxies")
}

#[derive(Default, Deserialize, utoipa::ToSchema)]
#[serde(default)]
struct ProxyOptions {
    /// That of the new virtual registries; `private` by default.
    visibility: Option<Visibility>,
}

/// A virtual registry in front of a public one.
#[derive(Serialize, utoipa::ToSchema)]
struct RegistryProxy {
    #[serde(rename = "type")]
    package_type: &'static str,
    name: String,
    visibility: Visibility,
    address: String,
    configuration: Vec<ClientStep>,
}

/// A step that configures a client.
#[derive(Serialize, utoipa::ToSchema)]
struct ClientStep {
    title: &'static str,
    /// The file that gets `text`. If it is empty, `text` has shell commands.
    file: &'static str,
    text: String,
}

/// Finds a remote of a type's public registry, and a virtual registry that has it.
fn find(
    all: &[NamedRegistry],
    package_type: PackageType,
) -> (Option<&NamedRegistry>, Option<&NamedRegistry>) {
    let mut remotes = all.iter().filter(|named| {
        named.package_type == package_type.name()
            && matches!(&named.settings, Settings::Remote(it) if Some(it.url.trim_end_matches('/')) == package_type.public_upstream())
    });
    let proxy = all.iter().find(|named| matches!(&named.settings, Settings::Virtual(it) if remotes.clone().any(|remote| it.remotes.contains(&remote.id))));
    // A new virtual registry would share the credentials of a remote with all its users.
    (
        remotes.find(|named| matches!(&named.settings, Settings::Remote(it) if !it.has_password)),
        proxy,
    )
}

impl Registries {
    fn presets(&self) -> Vec<(PackageType, &'static str, &'static str)> {
        PRESETS
            .iter()
            .filter_map(|it| Some((PackageType::find(&self.server, it.0)?, it.1, it.2)))
            .collect()
    }

    fn client_steps(&self, package_type: PackageType, named: &NamedRegistry) -> Vec<Instruction> {
        let mut steps = package_type.instructions(&self.base, named);
        steps.retain(|it| !it.title.to_lowercase().contains("publish"));
        steps
    }

    /// Creates what is missing and changes nothing else, so it can be repeated.
    async fn create_proxies(
        &self,
        access: &OwnerAccess<Administer>,
        options: ProxyOptions,
    ) -> Result<Vec<(PackageType, NamedRegistry)>, UpstreamError> {
        let (all, mut proxies) = (self.server.upstreams.list(access).await?, Vec::new());
        for (package_type, remote_name, proxy_name) in self.presets() {
            let new = |kind, name: &str| RegistryOptions {
                name: std::iter::once(name.to_owned())
                    .chain((2..).map(|it| format!("{name}-{it}")))
                    .find(|name| all.iter().all(|it| it.name != *name)),
                package_type: Some(package_type.name().to_owned()),
                kind: Some(kind),
                ..RegistryOptions::default()
            };
            let remote = match find(&all, package_type) {
                (_, Some(proxy)) => {
                    proxies.push((package_type, proxy.clone()));
                    continue;
                }
                (Some(remote), None) => remote.name.clone(),
                (None, None) => {
                    let url = package_type.public_upstream().map(str::to_owned);
                    self.save(
                        access,
                        None,
                        RegistryOptions {
                            url,
                            ..new(Kind::Remote, remote_name)
                        },
                    )
                    .await?
                    .name
                }
            };
            let proxy = RegistryOptions {
                remotes: Some(vec![remote]),
                visibility: options.visibility,
                ..new(Kind::Virtual, proxy_name)
            };
            proxies.push((package_type, self.save(access, None, proxy).await?));
        }
        Ok(proxies)
    }
}

/// Create the missing proxies of npm, PyPI, Maven Central, Go, crates.io and Docker Hub, and list all six
#[utoipa::path(
    post, path = "/registry/proxies/{owner}", operation_id = "createRegistryProxies", tag = "package",
    params(("owner" = String, Path, description = "The owner's account name")),
    request_body = ProxyOptions, responses((status = 200, body = [RegistryProxy])),
)]
async fn set_up(
    registries: Registries,
    access: OwnerAccess<Administer>,
    Body(options): Body<ProxyOptions>,
) -> Result<Json<Vec<RegistryProxy>>, ApiError> {
    let proxies = registries
        .create_proxies(&access, options)
        .await?
        .into_iter();
    let step = |Instruction { title, file, text }| ClientStep { title, file, text };
    Ok(Json(Vec::from_iter(proxies.map(
        |(package_type, named)| {
            RegistryProxy {
                package_type: package_type.name(),
                visibility: named.visibility,
                address: address(&registries.base, &named),
                configuration: registries
                    .client_steps(package_type, &named)
                    .into_iter()
                    .map(step)
                    .collect(),
                name: named.name,
            }
        },
    ))))
}

async fn page(request: &Request<Administer>, errors: &Errors) -> PageResult {
    let (title, registries) = ("Proxies of public registries", &request.registries);
    let all = registries.server.upstreams.list(&request.access).await?;
    let proxies = Vec::from_iter(
        registries
            .presets()
            .into_iter()
            .map(|it| (it.0, find(&all, it.0).1)),
    );
    let form = Form::post(&request.visitor, page_path(&request.access.owner().name)).errors(errors);
    let about = "They cache npm, PyPI, Maven Central, Go, crates.io and Docker Hub, and serve this account’s own packages first.";
    let content = html! { div.medium {
        (Heading::page(title).description(about))
        @if proxies.iter().any(|it| it.1.is_none()) {
            (form.field(Field::select("visibility", "Visibility", VISIBILITIES).value("private")).submit("Create the proxies"))
        }
        @for (package_type, proxy) in proxies { @if let Some(named) = proxy {
            (Heading::section(package_type.title()).action(Button::link("Settings", path_of(named))))
            (steps(&registries.client_steps(package_type, named)))
        } }
    } };
    request.respond(title, content, errors).await
}

async fn show(
    _: CurrentUser,
    server: Server,
    visitor: Visitor,
    Path(owner): Path<String>,
) -> PageResult {
    page(&open(server, visitor, &owner).await?, &Errors::new()).await
}

async fn submit(
    server: Server,
    visitor: Visitor,
    Path(owner): Path<String>,
    CsrfForm(options): CsrfForm<ProxyOptions>,
) -> PageResult {
    let request = open(server, visitor, &owner).await?;
    match request
        .registries
        .create_proxies(&request.access, options)
        .await
    {
        Ok(_) => Ok(redirect(page_path(&request.access.owner().name))
            .success("The proxies are ready.")
            .into_response()),
        Err(error) => page(&request, &errors_of(&error)).await,
    }
}
