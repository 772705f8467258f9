//! The addresses of registries, and authentication.

use std::sync::{Arc, Mutex, OnceLock};

use async_trait::async_trait;
use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{from_fn, from_fn_with_state, map_request, map_request_with_state};
use axum::response::Response;
use domain::Viewer;
use domain::audit::Actor;
use frontend_core::admission::Cost;
use frontend_core::request::{
    Area, BaseUrl, Peer, drain_body, observe, security_headers, set_file_policies,
};
use frontend_core::routing::any;
use frontend_core::{AppState, Overlay};
use http::{HeaderValue, header};
use percent_encoding::percent_decode_str;
use registry_core::Owners;
use registry_upstream::{NamedRegistry, Policy, Settings};

use crate::aliases;
use crate::context::Source;
use crate::credentials::{PathToken, hide_path_token};
use crate::error_response::error_response;
use crate::{Context, Error, Format, PackageServer, Result, Site, encode_segment};

/// The end of a host route that serves an owner's registry.
const OWNER: &str = "/{owner}";

/// Returns the routes of owners' packages, of named registries, and those that types add.
pub(crate) fn routes(server: &Arc<PackageServer>) -> Router<Arc<AppState>> {
    let roots = [
        "/api/packages/{owner}/{type}",
        "/api/registries/{owner}/{name}",
    ];
    let added = server.formats.iter().flat_map(|it| it.host_routes());
    let added = added.map(|route| match route.ends_with(OWNER) {
        true => format!("{route}/{{*path}}"),
        false => (*route).to_owned(),
    });
    router(server, roots.into_iter().flat_map(paths_below).chain(added))
}

/// The default registries at `/registry/{type}`. `registry` is also a valid account name, so a
/// repository at such a path keeps it until an administrator sets a default registry for the type.
pub(crate) struct DefaultRegistries(pub(crate) Arc<PackageServer>);

#[async_trait]
impl Overlay for DefaultRegistries {
    fn routes(&self) -> Router<Arc<AppState>> {
        router(
            &self.0,
            paths_below("/registry/{type}")
                .into_iter()
                .chain(aliases::ROUTES.map(str::to_owned)),
        )
    }

    async fn claims(&self, path: &str) -> bool {
        if let Some((name, _)) = aliases::split(&Vec::from_iter(path.split('/').skip(1).take(5))) {
            // After a failed query the route reports the failure, because clients would remember a 404.
            return !matches!(self.0.upstreams.address_alias(name).await, Ok(None));
        }
        let name = path
            .strip_prefix("/registry/")
            .and_then(|rest| rest.split('/').next());
        let Some((name, format)) = name.and_then(|name| Some((name, self.0.format(name)?))) else {
            return false;
        };
        let repositories = &self.0.registry.state.stale_forge.repositories;
        let is_taken = matches!(repositories.find("registry", name).await, Ok(Some(_)));
        !is_taken
            || matches!(
                self.0.upstreams.find_default(format.name()).await,
                Ok(Some(_))
            )
    }
}

fn paths_below(root: &str) -> [String; 3] {
    ["", "/", "/{*path}"].map(|rest| format!("{root}{rest}"))
}

fn router(
    server: &Arc<PackageServer>,
    paths: impl IntoIterator<Item = String>,
) -> Router<Arc<AppState>> {
    paths
        .into_iter()
        .fold(Router::new(), |router, path| {
            router.route(&path, any(handle))
        })
        .with_state(Arc::clone(server))
        .layer(from_fn(security_headers))
        .layer(from_fn_with_state(
            (Arc::clone(&server.registry.state), Area("packages")),
            observe,
        ))
        .layer(map_request(crate::account::hide_token))
        .layer(map_request_with_state(Arc::clone(server), hide_path_token))
}

/// The registry that a path names.
pub(crate) struct Address {
    pub(crate) format: &'static dyn Format,
    pub(crate) owner: String,
    pub(crate) named: Option<NamedRegistry>,
    /// The number of path segments that name it. It is 0 for a host route.
    pub(crate) segments: usize,
    /// For an alias, the directory of the registry that it stands for.
    pub(crate) alias_path: Option<String>,
}

impl Address {
    /// Returns the address of a path below `/registry/{type}` while the type has no default registry.
    fn by_scope(format: &'static dyn Format, path: &[&str]) -> Result<Self> {
        if !format.has_scopes() {
            return Err(Error::not_found(format!(
                "no default registry of this type is set; use /api/packages/OWNER/{}, or ask a \
                 site administrator to choose one",
                format.name()
            )));
        }
        let scope = path
            .iter()
            .find_map(|it| it.strip_prefix('@')?.split('/').next());
        Ok(Self {
            format,
            owner: scope.unwrap_or_default().to_owned(),
            named: None,
            segments: 2,
            alias_path: None,
        })
    }

    /// Whether it serves each viewer's own packages, so that no response may be shared.
    fn is_personal(&self) -> bool {
        self.segments == 2 && self.owner.is_empty()
    }

    fn site(&self, base: &BaseUrl, path: &[String]) -> Site {
        let root = match self.segments {
            0 if self.owner.is_empty() => Vec::new(),
            0 => vec!["api", "packages", &self.owner, self.format.name()],
            length => path[..length].iter().map(String::as_str).collect(),
        };
        let base_url = base.as_str().to_owned();
        let label = self.named.as_ref().map_or(&self.owner, |named| &named.name);
        Site {
            url: (root.iter()).fold(base_url.clone(), |url, it| url + "/" + &encode_segment(it)),
            base_url,
            owner: self.owner.to_ascii_lowercase(),
            label: label.to_ascii_lowercase(),
        }
    }
}

fn decode(segment: &str) -> String {
    percent_decode_str(segment).decode_utf8_lossy().into_owned()
}

async fn handle(State(server): State<Arc<PackageServer>>, request: Request) -> Response {
    let runtime = &server.registry.state.runtime;
    let started = runtime.clock.monotonic();
    let (mut parts, body) = request.into_parts();
    let segments = parts.uri.path().split('/').filter(|it| !it.is_empty());
    let mut path = Vec::from_iter(segments.map(decode));
    // The suffix of `/api/packages/{owner}/rpm.repo` is a path below the registry's address.
    if let [api, kind, _, name] = &mut path[..]
        && api == "api"
        && kind == "packages"
        && let Some(dot) = name.find('.')
    {
        let suffix = name.split_off(dot);
        path.push(suffix);
    }
    let address = match find_address(&server, &path).await {
        Ok(address) => address,
        Err(error) => {
            drain_body(&parts.headers, body, runtime).await;
            // A missing registry looks like a hidden one.
            let is_anonymous = !parts.headers.contains_key(header::AUTHORIZATION);
            let is_hidden = is_anonymous
                && error.is_not_found()
                && path.get(1).is_some_and(|it| it == "registries");
            return error_response(
                &parts.headers,
                None,
                &if is_hidden { Error::sign_in() } else { error },
            );
        }
    };
    let (format, is_personal) = (address.format, address.is_personal());
    if let Some(token) = parts.extensions.remove::<PathToken>() {
        if token.format == format.name() {
            parts.extensions.insert(token);
        } else {
            path[token.position] = decode(&token.text);
        }
    }
    let site = address.site(&BaseUrl::from_parts(&parts), &path);
    let path = address.path_below(path);
    let mut context = Context {
        server: Arc::clone(&server),
        format,
        site: Arc::new(site),
        viewer: Viewer::Anonymous,
        source: Source::default(),
        parts,
        path,
        body: Mutex::new(body),
        body_state: OnceLock::new(),
        read_failure: Arc::default(),
        received: Mutex::default(),
        resolution: Mutex::default(),
    };
    let result = match open(&mut context, address).await {
        Ok(()) => run(&context).await,
        Err(error) => Err(error),
    };
    drain_body(&context.parts.headers, context.take_body(), runtime).await;
    let mut response =
        result.unwrap_or_else(|error| error_response(&context.parts.headers, Some(format), &error));
    set_policies(&mut response, is_personal);
    let elapsed = runtime.clock.monotonic().saturating_sub(started);
    server
        .metrics
        .record(format.name(), response.status(), elapsed);
    response
}

fn set_policies(response: &mut Response, is_personal: bool) {
    let headers = response.headers_mut();
    if !headers.contains_key(header::CACHE_CONTROL) {
        set_file_policies(headers);
    }
    if is_personal {
        headers.insert(
            header::CACHE_CONTROL,
            HeaderValue::from_static("private, no-store"),
        );
    }
}

async fn find_address(server: &PackageServer, path: &[String]) -> Result<Address> {
    if let Some(address) = aliases::resolve(server, path).await? {
        return Ok(address);
    }
    let format = |name: &str| {
        let known = || Vec::from_iter(server.formats.iter().map(|format| format.name())).join(", ");
        (server.format(name)).ok_or_else(|| {
            Error::not_found(format!("unknown package type; use one of {}", known()))
        })
    };
    let (named, segments) = match Vec::from_iter(path.iter().map(String::as_str))[..] {
        ref whole @ ["api", "packages", owner, name, ..] => {
            let (format, owner) = (format(name)?, owner.to_owned());
            return Ok(Address {
                format,
                owner,
                named: None,
                segments: api_segments(whole),
                alias_path: None,
            });
        }
        ["api", "registries", owner, name, ..] => {
            let found = server.upstreams.find(owner, name).await?;
            (
                found
                    .filter(|it| server.format(&it.package_type).is_some())
                    .ok_or_else(no_registry)?,
                4,
            )
        }
        ["registry", name, ref rest @ ..] => {
            let format = format(name)?;
            match server.upstreams.find_default(format.name()).await? {
                Some(found) => (found, 2),
                None => return Address::by_scope(format, rest),
            }
        }
        ref path => return find_host_route(server, path).ok_or_else(no_registry),
    };
    Ok(Address {
        format: format(&named.package_type)?,
        owner: named.owner.clone(),
        named: Some(named),
        segments,
        alias_path: None,
    })
}

/// Returns the number of segments that name the registry in a path below `/api`.
pub(crate) fn api_segments(path: &[&str]) -> usize {
    match path {
        ["api", "packages", _, _, "-", "public", ..] => 6,
        _ => 4,
    }
}

fn find_host_route(server: &PackageServer, path: &[&str]) -> Option<Address> {
    let owner_in = |route: &&'static str| {
        let fixed = Vec::from_iter(route.trim_end_matches(OWNER).split('/').skip(1));
        Some(
            path.strip_prefix(&fixed[..])?
                .first()
                .copied()
                .unwrap_or(""),
        )
    };
    server.formats.iter().find_map(|&format| {
        Some(Address {
            format,
            owner: format.host_routes().iter().find_map(owner_in)?.to_owned(),
            named: None,
            segments: 0,
            alias_path: None,
        })
    })
}

pub(crate) fn no_registry() -> Error {
    Error::not_found("registry not found")
}

/// Authenticates the request and gives the context the packages that the address serves.
async fn open(context: &mut Context, address: Address) -> Result<()> {
    let server = Arc::clone(&context.server);
    context.viewer = match Box::pin(context.authenticate()).await {
        // A client that logs in again still sends its old token.
        Err(_) if address.format.is_open(&context.path()) => Viewer::Anonymous,
        found => found?,
    };
    let state = &server.registry.state;
    if state.must_sign_in(&context.viewer) && !address.format.is_open(&context.path()) {
        return Err(Error::sign_in());
    }
    state.require_resident(&context.site.owner).await?;
    if address.is_personal() {
        return Box::pin(open_personal(context)).await;
    }
    let Some(named) = address.named else {
        context.source.owners = Owners::Named(address.owner);
        return Ok(());
    };
    if let Err(error) = server.upstreams.check_read(&context.viewer, &named).await {
        return match Error::from(error) {
            _ if address.format.is_open(&context.path()) => Ok(()),
            error if !error.is_not_found() => Err(error),
            _ if context.is_anonymous() => Err(Error::sign_in()),
            _ => Err(no_registry()),
        };
    }
    let (remotes, path) = (server.upstreams.remotes(&named).await?, context.path());
    let urls = Vec::from_iter(remotes.iter().map(|it| it.settings.url.as_str()));
    let asked =
        (remotes.iter()).filter(|it| address.format.asks_upstream(&path, &it.settings.url, &urls));
    context.source.remotes = asked.cloned().collect();
    for remote in &mut context.source.remotes {
        remote.index_marks = address.format.index_marks();
    }
    if let Settings::Virtual(settings) = &named.settings {
        context.source.owners = Owners::Ids(settings.owners.clone());
        context.source.policy = Policy::of(settings);
    }
    context.source.named = Some(named);
    Ok(())
}

/// Gives the context the viewer's own packages; for a CI job, those of its repository's owner.
async fn open_personal(context: &mut Context) -> Result<()> {
    let id = match context.viewer.user() {
        Some(user) => user
            .job
            .map(|job| job.owner)
            .or(user.service_of)
            .unwrap_or(user.id),
        None if context.format.is_open(&context.path()) => return Ok(()),
        None => return Err(Error::sign_in()),
    };
    let owner = context.registry().owner_name(id).await?;
    let owner = owner.ok_or_else(no_registry)?.to_ascii_lowercase();
    context.registry().state.require_resident(&owner).await?;
    Arc::make_mut(&mut context.site).owner.clone_from(&owner);
    context.source.owners = Owners::Named(owner);
    Ok(())
}

async fn run(context: &Context) -> Result<Response> {
    let result = match context.parts.method.is_safe() {
        true => context.handle_read().await,
        false if context.is_audit() => {
            platform_db::read_only::set_enforced(false);
            context.format.handle(context).await
        }
        false => Box::pin(write(context)).await,
    };
    match result {
        Err(error)
            if error.is_not_found()
                && context.is_anonymous()
                && context.has_private_packages().await? =>
        {
            Err(Error::sign_in())
        }
        result => result,
    }
}

/// Handles a write under a permit, with its audit events attributed to the viewer.
async fn write(context: &Context) -> Result<Response> {
    let state = &context.server.registry.state;
    let length = context.content_length();
    if adds_jobs(context, length) {
        state.wait_for_backlog(&context.viewer).await?;
    }
    let permit = match context.is_anonymous() || length.is_some_and(|length| length <= 4096) {
        true => context.admit().await?,
        false => {
            state
                .pushes
                .enter(context.tenant(), Cost::of_push(length))
                .await?
        }
    };
    let actor = Actor::new(&context.viewer, Some(Peer::of(&context.parts.extensions).0));
    let is_waiting = || {
        context
            .body_state
            .get()
            .is_some_and(|body| body.is_awaited())
    };
    permit
        .during(actor.scope(context.handle_write()), is_waiting)
        .await
}

/// Returns whether a write is subject to back-pressure. Signing in is anonymous, a short POST other
/// than a form is a query, and an import is itself a job.
fn adds_jobs(context: &Context, length: Option<u64>) -> bool {
    let content_type = context.parts.headers.get(header::CONTENT_TYPE);
    let is_query = context.parts.method == http::Method::POST
        && length.is_some_and(|length| length <= 4096)
        && !content_type.is_some_and(|it| it.as_bytes().starts_with(b"multipart/"));
    !context.is_anonymous() && !is_query && registry_core::Migration::current().is_none()
}
