//! The pages below `/{owner}/-/registries`.

use std::sync::Arc;

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use frontend_core::AppState;
use frontend_core::permission::{Administer, Permission, Read};
use frontend_core::routing::{get, post};
use frontend_ui::components::{
    Button, DangerZone, EmptyState, Heading, Link, Menu, Pager, Tone, badge, copy_field, icon,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Form};
use frontend_ui::format::{byte_size, plural};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, CurrentUser, Visitor};
use maud::{Markup, html};
use registry_core::OwnerAccess;
use registry_protocol::PackageServer;
use registry_upstream::{NamedRegistry, UpstreamError};
use serde::Deserialize;

use super::api::RegistryPath;
use super::form::{RegistryForm, Subject};
use super::model::{Kind, Registries, RegistryModel};
use super::types::{PackageType, default_address};
use crate::pages::setup::steps;

/// The largest form, which can hold a signing key or three lists of patterns.
const FORM_BYTES: usize = 256 << 10;

pub(super) type Server = Extension<Arc<PackageServer>>;
pub(super) type PageResult<T = Response> = Result<T, PageError>;

pub(super) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/{owner}/-/registries", get(list))
        .route(
            "/{owner}/-/registries/-/new/{kind}/{type}",
            get(new).merge(post(create)),
        )
        .route("/{owner}/-/registries/{name}", get(show).merge(post(edit)))
        .route("/{owner}/-/registries/{name}/clear", post(clear))
        .route("/{owner}/-/registries/{name}/delete", post(delete))
        .route("/{owner}/-/registries/{name}/default", post(set_default))
}

/// A page request by a visitor who has permission `P` on an owner's packages.
pub(super) struct Request<P> {
    pub(super) registries: Registries,
    pub(super) visitor: Visitor,
    pub(super) access: OwnerAccess<P>,
}

pub(super) async fn open<P: Permission>(
    server: Server,
    visitor: Visitor,
    owner: &str,
) -> PageResult<Request<P>> {
    Ok(Request {
        access: server.registry.open_owner(&visitor.viewer, owner).await?,
        registries: registries_of(server, &visitor),
        visitor,
    })
}

pub(super) fn registries_of(server: Server, visitor: &Visitor) -> Registries {
    Registries {
        server: server.0,
        viewer: visitor.viewer.clone(),
        base: visitor.base().clone(),
    }
}

pub(super) fn path_of(named: &NamedRegistry) -> String {
    format!("/{}/-/registries/{}", named.owner, named.name)
}

fn badges(named: &NamedRegistry) -> Markup {
    html! {
        @for text in [named.package_type.as_str(), Kind::of(&named.settings).as_str(), named.visibility.as_str()] {
            (badge(Tone::Neutral, text))
        }
        @if named.is_default { (badge(Tone::Info, "default")) }
    }
}

fn cache_size(model: &RegistryModel) -> String {
    let entries = plural(model.cache_entries, "file", "files");
    format!("{} cached in {entries}", byte_size(model.cache_bytes))
}

pub(super) fn errors_of(error: &UpstreamError) -> Errors {
    match error {
        UpstreamError::Invalid { field, .. } => Errors::from_failure(field, error),
        _ => Errors::from_failure("", error),
    }
}

async fn list(server: Server, visitor: Visitor, Path(owner): Path<String>) -> PageResult {
    let Request {
        registries,
        visitor,
        access,
    } = open::<Read>(server, visitor, &owner).await?;
    let (owner, pager) = (access.owner(), Pager::new(&visitor));
    let (all, slice) = (registries.list(&access).await?, pager.slice());
    let rest = all
        .iter()
        .skip(usize::try_from(slice.offset).unwrap_or(usize::MAX));
    let page = Vec::from_iter(rest.take(slice.limit as usize).cloned());
    let models = registries.describe(&page, false).await?;
    let is_administrator = registries.may_administer(&owner.name).await?;
    let menu = |label: &str, kind: Kind| {
        let path = format!("/{}/-/registries/-/new/{}", owner.name, kind.as_str());
        let types = PackageType::all(&registries.server).into_iter();
        Menu::new(label)
            .filter("Filter types")
            .links(types.map(|it| Link::new(it.title(), format!("{path}/{}", it.name()))))
    };
    let content = html! {
        div.tools {
            span.faint.grow { "A remote caches another registry. A virtual registry puts local packages in front of remotes." }
            @if is_administrator {
                div.row { (Button::link("Public proxies", super::proxy::page_path(&owner.name))) (menu("New remote", Kind::Remote)) (menu("New virtual registry", Kind::Virtual).right()) }
            }
        }
        @if page.is_empty() {
            (EmptyState::new(icons::LuLayers, "No registries", match is_administrator {
                true => "“Public proxies” sets up npm, PyPI, Maven, Go, Cargo and Docker Hub in one step.",
                false => "Those who administer this account’s packages can create them.",
            }))
        } @else {
            div.card { ul.list {
                @for (named, model) in page.iter().zip(&models) {
                    li.entry {
                        span.entry-icon { (icon(icons::LuLayers)) }
                        div.grow {
                            div.row { a.name href=(path_of(named)) { (named.name) } (badges(named)) }
                            div.meta {
                                span.mono.wrap { (model.address) }
                                @if Kind::of(&named.settings) == Kind::Remote { span { (cache_size(model)) } }
                            }
                        }
                    }
                }
            } }
        }
        (pager.links(all.len() as u64))
    };
    let title = &format!("Registries of {}", owner.name);
    Page { title, content }.in_owner(&visitor, owner).await
}

#[derive(Deserialize)]
struct NewPath {
    owner: String,
    kind: String,
    #[serde(rename = "type")]
    package_type: String,
}

impl<P> Request<P> {
    fn new_subject(&self, path: &NewPath) -> PageResult<Subject<'static>> {
        let kind = [Kind::Remote, Kind::Virtual]
            .into_iter()
            .find(|it| it.as_str() == path.kind);
        let found = kind.zip(PackageType::find(
            &self.registries.server,
            &path.package_type,
        ));
        let (kind, package_type) = found.ok_or_else(PageError::not_found)?;
        Ok(Subject {
            kind,
            package_type,
            existing: None,
        })
    }

    fn subject<'a>(&self, named: &'a NamedRegistry) -> PageResult<Subject<'a>> {
        let package_type = PackageType::find(&self.registries.server, &named.package_type);
        Ok(Subject {
            kind: Kind::of(&named.settings),
            package_type: package_type.ok_or_else(PageError::not_found)?,
            existing: Some(named),
        })
    }

    pub(super) async fn respond(
        &self,
        title: &str,
        content: Markup,
        errors: &Errors,
    ) -> PageResult {
        let page = Page { title, content }.in_owner(&self.visitor, self.access.owner());
        Ok((errors.status(), page.await?).into_response())
    }

    async fn new_page(
        &self,
        subject: Subject<'_>,
        input: &RegistryForm,
        errors: &Errors,
    ) -> PageResult {
        let (kind, package_type) = (subject.kind.as_str(), subject.package_type);
        let list = format!("/{}/-/registries", self.access.owner().name);
        let title = format!("New {kind} registry: {}", package_type.title());
        let action = format!("{list}/-/new/{kind}/{}", package_type.name());
        let content = html! {
            div.medium {
                (Heading::section(&title))
                (input.render(Form::post(&self.visitor, action).errors(errors), subject).submit("Create").cancel(list))
            }
        };
        self.respond(&title, content, errors).await
    }

    /// Renders a registry's page. `refused` is a submitted form with its errors.
    async fn page(
        &self,
        named: &NamedRegistry,
        refused: Option<(RegistryForm, Errors)>,
    ) -> PageResult {
        let (subject, base) = (self.subject(named)?, &self.registries.base);
        let is_administrator = self.registries.may_administer(&named.owner).await?;
        let model = self
            .registries
            .describe_one(named, is_administrator)
            .await?;
        let (size, address) = (cache_size(&model), model.address);
        let (input, errors) = refused.unwrap_or((model.options.into(), Errors::new()));
        let content = html! {
            div.heading {
                span.symbol { (icon(icons::LuLayers)) }
                div.grow {
                    div.row { h2 { (named.name) } (badges(named)) }
                    @if subject.kind == Kind::Remote { div.meta { span { (size) } } }
                }
                @if is_administrator && subject.kind == Kind::Remote {
                    (Button::link("Versions", format!("{}/versions", path_of(named))).icon(icons::LuPackage))
                    @if subject.package_type.has_firewall() {
                        (Button::link("Firewall", format!("{}/firewall", path_of(named))).icon(icons::LuShieldAlert))
                    }
                }
            }
            div.card { div.inside.stack {
                (copy_field("Address", &address))
                @if named.is_default {
                    p { "As the instance’s default, it is also served at " code.wrap { (default_address(base, &named.package_type)) } "." }
                }
            } }
            (steps(&subject.package_type.instructions(base, named)))
            @if is_administrator {
                (Heading::section("Settings"))
                div.card { div.inside {
                    (input.render(Form::post(&self.visitor, path_of(named)).edit().linked(&["url", "password"]).errors(&errors), subject).submit("Save"))
                } }
                (actions(&self.visitor, named))
            }
        };
        self.respond(&named.name, content, &errors).await
    }
}

impl Request<Administer> {
    async fn save(
        &self,
        subject: Subject<'_>,
        input: &RegistryForm,
    ) -> Result<Response, UpstreamError> {
        let options = input.options(subject)?;
        let named = self
            .registries
            .save(&self.access, subject.existing, options)
            .await?;
        Ok(redirect(path_of(&named))
            .success("The registry was saved.")
            .into_response())
    }
}

fn actions(visitor: &Visitor, named: &NamedRegistry) -> DangerZone {
    let (path, mut zone) = (path_of(named), DangerZone::new());
    let confirm = |action: &str, label: &str, text: &str| {
        Confirm::new(visitor, format!("{path}/{action}"), label).message(text)
    };
    if visitor.user().is_some_and(|user| user.is_admin) {
        let address = default_address(visitor.base(), &named.package_type);
        let text = format!(
            "The default registry is served at {address}. Its owner decides what everybody gets there."
        );
        let label = if named.is_default {
            "Stop using as default"
        } else {
            "Use as default"
        };
        let form =
            Form::post(visitor, format!("{path}/default")).hidden("is_default", !named.is_default);
        zone = zone.row(
            "The instance’s default",
            text,
            form.inline(Button::submit(label)),
        );
    }
    if Kind::of(&named.settings) == Kind::Remote {
        let text = "Everything is fetched again, and what the upstream no longer has is lost.";
        zone = zone.row(
            "Clear the cache",
            text,
            confirm("clear", "Clear the cache", text),
        );
    }
    let text = "Clients that use its address fail. Local packages stay.";
    zone.row(
        "Delete this registry",
        text,
        confirm("delete", "Delete this registry", text),
    )
}

async fn new(
    _: CurrentUser,
    server: Server,
    visitor: Visitor,
    Path(path): Path<NewPath>,
) -> PageResult {
    let request = open::<Administer>(server, visitor, &path.owner).await?;
    let (subject, access) = (request.new_subject(&path)?, &request.access);
    let all = request.registries.server.upstreams.list(access).await?;
    let input = RegistryForm::suggested(subject.package_type, &access.owner().name, &all);
    request.new_page(subject, &input, &Errors::new()).await
}

async fn create(
    server: Server,
    visitor: Visitor,
    Path(path): Path<NewPath>,
    CsrfForm(input): CsrfForm<RegistryForm, FORM_BYTES>,
) -> PageResult {
    let request = open::<Administer>(server, visitor, &path.owner).await?;
    let subject = request.new_subject(&path)?;
    match request.save(subject, &input).await {
        Ok(response) => Ok(response),
        Err(error) => request.new_page(subject, &input, &errors_of(&error)).await,
    }
}

async fn show(server: Server, visitor: Visitor, Path(path): Path<RegistryPath>) -> PageResult {
    let request = open::<Read>(server, visitor, &path.owner).await?;
    let named = request.registries.find(&request.access, &path.name).await?;
    request.page(&named, None).await
}

async fn edit(
    server: Server,
    visitor: Visitor,
    Path(path): Path<RegistryPath>,
    CsrfForm(input): CsrfForm<RegistryForm, FORM_BYTES>,
) -> PageResult {
    let request = open::<Administer>(server, visitor, &path.owner).await?;
    let named = request.registries.find(&request.access, &path.name).await?;
    match request.save(request.subject(&named)?, &input).await {
        Ok(response) => Ok(response),
        Err(error) => request.page(&named, Some((input, errors_of(&error)))).await,
    }
}

async fn clear(
    server: Server,
    visitor: Visitor,
    Path(path): Path<RegistryPath>,
    _: CsrfForm,
) -> PageResult<Redirect> {
    let request = open::<Administer>(server, visitor, &path.owner).await?;
    request
        .registries
        .clear_cache(&request.access, &path.name)
        .await?;
    Ok(path.redirect().success("The cache is being cleared."))
}

async fn delete(
    server: Server,
    visitor: Visitor,
    Path(path): Path<RegistryPath>,
    _: CsrfForm,
) -> PageResult<Redirect> {
    let request = open::<Administer>(server, visitor, &path.owner).await?;
    let upstreams = &request.registries.server.upstreams;
    match upstreams.delete(&request.access, &path.name).await {
        Ok(()) => {
            Ok(redirect(format!("/{}/-/registries", path.owner))
                .success("The registry was deleted."))
        }
        Err(UpstreamError::Conflict(cause)) => Ok(path
            .redirect()
            .error(format!("It was not deleted: {cause}."))),
        Err(error) => Err(error.into()),
    }
}

#[derive(Deserialize)]
struct DefaultForm {
    is_default: bool,
}

async fn set_default(
    _: AdminUser,
    server: Server,
    visitor: Visitor,
    Path(path): Path<RegistryPath>,
    CsrfForm(form): CsrfForm<DefaultForm>,
) -> PageResult<Redirect> {
    let request = open::<Administer>(server, visitor, &path.owner).await?;
    request
        .registries
        .set_default(&path.owner, &path.name, form.is_default)
        .await?;
    Ok(path.redirect().success("The default registry was changed."))
}

impl RegistryPath {
    fn redirect(&self) -> Redirect {
        redirect(format!("/{}/-/registries/{}", self.owner, self.name))
    }
}
