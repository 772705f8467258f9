//! The routes of the npm registry API.

use axum::response::Response;
use http::{StatusCode, header};
use registry_protocol::{
    Context, Document, Error, Freshness, Package, Release, ReleaseFile, Result,
};
use serde_json::json;

use super::json::{ok, respond};
use super::packument::{self, ABBREVIATED, Form};
use super::search::search;
use super::{account, audit, edit, publish, signatures};

/// Splits a path after its package name, whose scope may be a segment of its own.
fn split_name<'a>(path: &'a [&'a str]) -> Option<(String, &'a [&'a str])> {
    match path {
        [scope, name, rest @ ..] if scope.starts_with('@') && !scope.contains('/') => {
            Some((format!("{scope}/{name}"), rest))
        }
        [name, rest @ ..] => Some(((*name).to_owned(), rest)),
        [] => None,
    }
}

pub(super) async fn handle(context: &Context) -> Result<Response> {
    let path = context.path();
    let is_tags = path.starts_with(&["-", "package"]);
    let split = split_name(&path[if is_tags { 2 } else { 0 }..]);
    let (name, rest) = split.ok_or_else(|| context.unknown_route())?;
    match (is_tags, name.as_str()) {
        (true, _) => Box::pin(tags(context, &name, rest)).await,
        (false, "-") => Box::pin(service(context, rest)).await,
        (false, _) => package(context, &name, rest).await,
    }
}

async fn package(context: &Context, name: &str, path: &[&str]) -> Result<Response> {
    match (context.method(), path) {
        ("GET", []) => index(context, name).await,
        // Gitea has the version before the file name, and some lock files have the scope there.
        ("GET", ["-", file] | ["-", _, file]) => download(context, name, file).await,
        ("GET", [version]) => Box::pin(single_version(context, name, version)).await,
        ("PUT", []) => Box::pin(publish::put(context, name, None)).await,
        ("PUT", ["-rev", revision]) => Box::pin(publish::put(context, name, Some(revision))).await,
        ("DELETE", ["-rev", revision]) => {
            Box::pin(edit::delete_package(context, name, revision)).await
        }
        ("DELETE", ["-", file, "-rev", _] | ["-", _, file, "-rev", _]) => {
            Box::pin(edit::delete_version(context, name, file)).await
        }
        _ => Err(context.unknown_route()),
    }
}

async fn tags(context: &Context, name: &str, path: &[&str]) -> Result<Response> {
    match (context.method(), path) {
        ("GET", ["dist-tags"]) => {
            let package = context.package(name).await?;
            let document = Document::json(&packument::tags(&package))?;
            context.respond(document).await
        }
        ("PUT" | "POST", ["dist-tags", tag]) => edit::set_tag(context, name, tag).await,
        ("DELETE", ["dist-tags", tag]) => edit::delete_tag(context, name, tag).await,
        _ => Err(context.unknown_route()),
    }
}

/// Handles the paths below `/-/` that name no package.
async fn service(context: &Context, path: &[&str]) -> Result<Response> {
    let unsupported = |message: &str| Err(Error::new(StatusCode::METHOD_NOT_ALLOWED, message));
    match (context.method(), path) {
        ("GET", ["ping"]) => Ok(respond(StatusCode::OK, &json!({}))),
        ("GET", ["whoami"]) => {
            let body = json!({"username": context.user_name()?});
            Ok(respond(StatusCode::OK, &body))
        }
        ("GET", ["npm", "v1", "keys"]) => signatures::keys(context).await,
        ("GET", ["npm", "v1", "attestations", rest @ ..]) => {
            signatures::attestations(context, &rest.join("/")).await
        }
        ("GET", ["v1", "search"]) => search(context).await,
        ("PUT", ["user", id]) => account::log_in(context, id).await,
        ("GET", ["npm", "v1", "tokens"]) => account::list_tokens(context).await,
        ("POST", ["npm", "v1", "tokens"]) => account::create_token(context).await,
        ("DELETE", ["user", "token", key] | ["npm", "v1", "tokens", "token", key]) => {
            context.revoke_token(key).await?;
            Ok(ok(StatusCode::OK))
        }
        // After this status npm asks for a name and a password.
        ("POST", ["v1", "login"]) => unsupported("log in with a user name and a password"),
        ("POST", ["npm", "v1", "security", rest @ ..]) => audit::handle(context, rest).await,
        _ => Err(context.unknown_route()),
    }
}

async fn index(context: &Context, name: &str) -> Result<Response> {
    let package = context.package(name).await?;
    let accept = context.header(header::ACCEPT).unwrap_or_default();
    let (form, variant) = match context.query("write") {
        Some(value) if value == "true" => (Form::Editable, "editable"),
        _ if accept.contains(ABBREVIATED) => (Form::Abbreviated, "abbreviated"),
        _ => (Form::Full, "full"),
    };
    // A client that sends the document back must see the stored tags.
    let package = match form {
        Form::Editable if context.merges(name) => {
            context.local_package(name).await?.unwrap_or(package)
        }
        Form::Editable => package,
        Form::Abbreviated | Form::Full => context.with_rollouts(package).await?,
    };
    let document = context.document(&package, variant, move |package, site| {
        packument::render(package, site, form)
    });
    document.await
}

async fn single_version(context: &Context, name: &str, version_or_tag: &str) -> Result<Response> {
    let package = context.package(name).await?;
    let package = context.with_rollouts(package).await?;
    let tagged = packument::tags(&package).get(version_or_tag).copied();
    let release = (package.release(version_or_tag)).or_else(|| package.release(tagged?));
    let release =
        release.ok_or_else(|| Error::not_found(format!("version {version_or_tag} not found")))?;
    context.note_use(release);
    let manifest = packument::version(&package.name, release, context.site())?;
    context.respond(Document::json(&manifest)?).await
}

/// Finds a file by its name, or by the lower-case name that Gitea's lock files have.
pub(super) fn find_file<'a>(
    package: &'a Package,
    name: &str,
) -> Option<(&'a Release, &'a ReleaseFile)> {
    let similar = || (package.files()).find(|(_, file)| file.name.eq_ignore_ascii_case(name));
    package.file(name).or_else(similar)
}

async fn download(context: &Context, name: &str, file: &str) -> Result<Response> {
    let package = context.package(name).await?;
    let found = find_file(&package, file);
    let (_, file) = found.ok_or_else(|| Error::not_found(format!("file {file} not found")))?;
    match file.name.ends_with(".tgz") {
        true => context.download(&package, file).await,
        false => {
            context
                .serve_file(&package, file, Freshness::Immutable)
                .await
        }
    }
}
