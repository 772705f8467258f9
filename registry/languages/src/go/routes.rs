//! The GOPROXY protocol (<https://go.dev/ref/mod#goproxy-protocol>), and uploads as in Gitea.

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_common::parse;
use registry_protocol::{Context, Document, Error, Freshness, Package, Result};
use runtime::Timestamp;
use serde_json::json;

use super::names::{self, INCOMPATIBLE, is_pseudo, is_version_of};
use super::repository::Module;
use super::{archive, upstream};

/// The part of a module that a request asks for.
#[derive(Debug)]
pub(super) enum Resource {
    List,
    Latest,
    /// The description of a version, or of a branch or commit that an upstream can resolve.
    Info(String),
    Mod(String),
    Zip(String),
}

impl Resource {
    /// Parses the segments of a URL. Returns the module's path too.
    pub(super) fn parse(segments: &[&str]) -> Option<(String, Self)> {
        let path = |module: &[&str]| {
            names::unescape(&module.join("/")).filter(|it| names::check_path(it).is_ok())
        };
        let (path, file) = match segments {
            [module @ .., "@latest"] => return Some((path(module)?, Self::Latest)),
            [module @ .., "@v", "list"] => return Some((path(module)?, Self::List)),
            [module @ .., "@v", file] => (path(module)?, names::unescape(file)?),
            _ => return None,
        };
        let (version, extension) = file.rsplit_once('.')?;
        let (incompatible, version) = (format!("{version}{INCOMPATIBLE}"), version.to_owned());
        let resource = match extension {
            "info" if is_version_of(&path, &incompatible) => Self::Info(incompatible),
            "info" => Self::Info(version),
            "mod" if is_version_of(&path, &version) => Self::Mod(version),
            "zip" if is_version_of(&path, &version) => Self::Zip(version),
            _ => return None,
        };
        Some((path, resource))
    }

    pub(super) fn version(&self) -> Option<&str> {
        match self {
            Self::List | Self::Latest => None,
            Self::Info(version) | Self::Mod(version) | Self::Zip(version) => Some(version),
        }
    }
}

pub(super) fn missing(path: &str, resource: &Resource) -> Error {
    let version = resource.version().map(|it| format!("@{it}"));
    Error::not_found(format!(
        "module {path}{} not found",
        version.unwrap_or_default()
    ))
}

pub(super) fn list<'a>(versions: impl Iterator<Item = &'a str>) -> Document {
    Document::text(String::from_iter(
        versions
            .filter(|it| !is_pseudo(it))
            .flat_map(|it| [it, "\n"]),
    ))
}

pub(super) fn info(version: &str, time: Option<Timestamp>) -> Result<Document> {
    Document::json(&json!({"Version": version, "Time": time.and_then(parse::format_time)}))
}

pub(super) async fn handle(context: &Context) -> Result<Response> {
    let result = match (context.method(), &context.path()[..]) {
        ("PUT", ["upload"]) => {
            let upload = context.upload_at_most(archive::MAX_MODULE_BYTES).await?;
            let publication = context.blocking(|| archive::read(upload)).await?;
            if let Some(module) = Module::locate(context, &publication.name).await? {
                module.check_may_replace(context).await?;
            }
            context.publish(publication).await?;
            return Ok(StatusCode::CREATED.into_response());
        }
        ("GET", ["sumdb", database, rest @ ..]) => {
            Box::pin(upstream::checksums(context, database, rest)).await
        }
        ("GET", segments) => Box::pin(get(context, segments)).await,
        _ => return Err(context.unknown_route()),
    };
    match result {
        // The go command tries several paths for an import, and a 401 for any of them stops it.
        // It sends credentials without a challenge, so hidden and missing modules both get 404.
        Err(error) if error.is_not_found() && context.is_anonymous() => {
            let hint = match error.message.ends_with("not found") {
                true => "; a private module needs a token, which go sends only over https",
                false => "",
            };
            Ok((error.status, format!("{error}{hint}\n")).into_response())
        }
        result => result,
    }
}

async fn get(context: &Context, segments: &[&str]) -> Result<Response> {
    let (path, resource) = Resource::parse(segments).ok_or_else(|| context.unknown_route())?;
    if let Some(module) = Module::locate(context, &path).await?
        && !context.is_name_taken(&path).await?
    {
        return module.serve(context, resource).await;
    }
    let local = match context.local_package(&path).await {
        _ if resource.version().is_none() && context.merges(&path) => None,
        // The go command first tries an import's whole path as a module, and a 403 would stop it.
        Err(error)
            if error.status == StatusCode::FORBIDDEN
                && is_below_local_module(context, &path).await? =>
        {
            return Err(missing(&path, &resource));
        }
        local => local?,
    };
    let package = match local {
        // Lookups ignore case, but module paths do not.
        Some(package) if package.name != path => return Err(missing(&path, &resource)),
        Some(package) => package,
        None if resource.version().is_none() => context.package(&path).await?,
        None => return Box::pin(upstream::file(context, &path, &resource)).await,
    };
    serve(context, &package, &resource).await
}

async fn is_below_local_module(context: &Context, path: &str) -> Result<bool> {
    for (end, _) in path.rmatch_indices('/') {
        if context.is_name_taken(&path[..end]).await? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Responds with a part of an uploaded module, or of a version that an upstream lists.
pub(super) async fn serve(
    context: &Context,
    package: &Package,
    resource: &Resource,
) -> Result<Response> {
    fn offered(package: &Package) -> impl Iterator<Item = &str> {
        package
            .releases
            .iter()
            .filter(|it| !it.is_yanked())
            .map(|it| it.version.as_str())
    }
    let (version, extension) = match resource {
        Resource::List => {
            return context
                .document(package, "list", |it, _| Ok(list(offered(it))))
                .await;
        }
        Resource::Latest => (names::latest(offered(package)).unwrap_or_default(), "info"),
        Resource::Info(version) => (version.as_str(), "info"),
        Resource::Mod(version) => (version.as_str(), "mod"),
        Resource::Zip(version) => (version.as_str(), "zip"),
    };
    let release = package
        .release(version)
        .ok_or_else(|| missing(&package.name, resource))?;
    context.note_use(release);
    match (release.file(&format!("{version}.{extension}")), resource) {
        (None, _) => context.respond(info(version, release.published)?).await,
        (Some(file), Resource::Zip(_)) => context.download(package, file).await,
        (Some(file), Resource::Latest) => {
            context
                .serve_file(package, file, Freshness::Revalidate)
                .await
        }
        (Some(file), _) => {
            context
                .serve_file(package, file, Freshness::Immutable)
                .await
        }
    }
}
