//! The routes of the sparse index and of the web API.

use axum::response::Response;
use http::{HeaderValue, StatusCode, header};
use registry_protocol::{
    Context, Document, Error, Format, OrInvalid, Package, Release, Result, VersionState,
};
use serde_json::{Value, json};

use super::{Cargo, check_name, index, manifest, version_key};

/// The directory of a second index that never asks for a token.
///
/// Cargo sends a token only if `config.json` requires one, and then does not work without it. One
/// address therefore cannot serve both private crates and anonymous clients.
pub(super) const PUBLIC: &str = "public";

/// The results of a search that does not ask for a number, as on crates.io.
const DEFAULT_PER_PAGE: u32 = 10;

/// The most results of one search, which is also cargo's limit.
const MAX_PER_PAGE: u32 = 100;

pub(super) async fn handle(context: &Context) -> Result<Response> {
    match (context.method(), &context.path()[..]) {
        (_, ["api", "v1", "crates", rest @ ..]) => api(context, rest).await,
        ("GET", ["config.json"]) => config(context, context.has_private_packages().await?).await,
        ("GET", [PUBLIC, "config.json"]) => config(context, !context.is_anonymous()).await,
        ("GET", [PUBLIC, path @ ..]) => match index_file(context, path).await {
            // As an error it could become a 401, which cargo does not take for a missing crate.
            Err(error) if error.is_not_found() => Ok(Cargo.error_response(&error)),
            result => result,
        },
        ("GET", path) => index_file(context, path).await,
        _ => Err(context.unknown_route()),
    }
}

async fn api(context: &Context, path: &[&str]) -> Result<Response> {
    let body = match (context.method(), path) {
        ("GET", [name, version, "download"]) => {
            let package = context.package(name).await?;
            let file = find_release(&package, version)?.files.first();
            let file = file.ok_or_else(|| Error::not_found("the version has no file"))?;
            return context.download(&package, file).await;
        }
        ("GET", []) => search(context).await?,
        ("PUT", ["new"]) => {
            let (body, site) = (context.envelope(u64::MAX).await?, context.site().clone());
            let parse = move || manifest::parse_publish(&body, &site);
            context.publish(context.blocking(parse).await?).await?;
            json!({"ok": true})
        }
        ("DELETE", [name, version, "yank"]) => set_yanked(context, name, version, true).await?,
        ("PUT", [name, version, "unyank"]) => set_yanked(context, name, version, false).await?,
        ("GET", [name, "owners"]) => owners(&context.package(name).await?)?,
        ("PUT" | "DELETE", [_, "owners"]) => {
            context.user_name()?;
            return Err(Error::forbidden(
                "owners cannot be changed with cargo. To let others publish, link the package to a \
                 repository and give them write access to it, or add them to a team that may write \
                 the organisation's packages",
            ));
        }
        _ => return Err(context.unknown_route()),
    };
    context.respond(Document::json(&body)?).await
}

async fn config(context: &Context, needs_token: bool) -> Result<Response> {
    let needs_token = needs_token || context.requires_sign_in();
    let (url, base_url) = (&context.site().url, &context.site().base_url);
    if needs_token && context.is_anonymous() {
        let message = format!(
            "this registry has private crates, so it needs an access token; its public crates are \
             also at sparse+{url}/{PUBLIC}/"
        );
        let mut response = Cargo.error_response(&Error::new(StatusCode::UNAUTHORIZED, message));
        let login = format!("Cargo login_url=\"{base_url}/user/settings/applications\"");
        let login = HeaderValue::try_from(login).map_err(Error::internal)?;
        let headers = response.headers_mut();
        headers.insert(header::WWW_AUTHENTICATE, login);
        return Ok(response);
    }
    let body =
        json!({"dl": format!("{url}/api/v1/crates"), "api": url, "auth-required": needs_token});
    context.respond(Document::json(&body)?).await
}

async fn index_file(context: &Context, path: &[&str]) -> Result<Response> {
    let (name, _) = (path.split_last())
        .filter(|(name, directories)| {
            check_name(name).is_ok()
                && index::prefix(name).eq_ignore_ascii_case(&directories.join("/"))
        })
        .ok_or_else(|| context.unknown_route())?;
    let package = context.package(name).await?;
    context.document(&package, "index", index::render).await
}

fn find_release<'a>(package: &'a Package, version: &str) -> Result<&'a Release> {
    let is_same = |it: &&Release| version_key(&it.version) == version_key(version);
    (package.release(version))
        .or_else(|| package.releases.iter().find(is_same))
        .ok_or_else(|| Error::not_found(format!("{} has no version {version}", package.name)))
}

async fn set_yanked(context: &Context, name: &str, version: &str, yank: bool) -> Result<Value> {
    let package = context.writable_package(name).await?;
    let package =
        package.ok_or_else(|| Error::not_found(format!("{name} was not published here")))?;
    let release = find_release(&package, version)?;
    // Repeating a request keeps a reason or a deprecation that was set elsewhere.
    if release.is_yanked() != yank {
        let state = match yank {
            true => VersionState::Yanked,
            false => VersionState::Active,
        };
        context.set_state(name, &release.version, state, "").await?;
    }
    Ok(json!({"ok": true}))
}

fn owners(package: &Package) -> Result<Value> {
    let head = package.head().ok_or_else(|| {
        Error::not_found(format!(
            "{} comes from an upstream registry, which knows its owners",
            package.name
        ))
    })?;
    // Cargo reads the id as 32 bits and does not use it.
    Ok(json!({"users": [{"id": head.owner_id.0 as u32, "login": head.owner, "name": null}]}))
}

async fn search(context: &Context) -> Result<Value> {
    let number = |name: &str, default: u32| match context.query(name) {
        Some(text) => (text.parse::<u32>()).or_invalid(&format!("{name} must be a number")),
        None => Ok(default),
    };
    let limit = number("per_page", DEFAULT_PER_PAGE)?.min(MAX_PER_PAGE);
    let offset = u64::from(number("page", 1)?.saturating_sub(1)) * u64::from(limit);
    let text = context.query("q").unwrap_or_default();
    let found = context.search(&text, offset, limit).await?;
    let crates = Vec::from_iter(found.packages.iter().filter_map(|package| {
        let latest = package.latest(&Cargo).or(package.releases.last())?;
        let description = &package.head()?.description;
        Some(json!({"name": package.name, "max_version": latest.version, "description": description}))
    }));
    Ok(json!({"crates": crates, "meta": {"total": found.total}}))
}
