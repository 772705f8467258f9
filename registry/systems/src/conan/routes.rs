//! Version 2 of Conan's REST API. Recipes and binaries have the same routes below their paths.

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_protocol::{Context, Document, Error, Freshness, Package, Result};
use serde_json::{Value, json};

use super::reference::{MANIFEST, METADATA, Reference, Revision, check_part, is_file_name};
use super::upload::Target;
use super::upstream::Proxied;
use super::{hosted, search};

pub(super) async fn handle(context: &Context) -> Result<Response> {
    match (context.method(), &context.path()[..]) {
        ("GET", ["v1" | "v2", "ping"]) => {
            Ok([("x-conan-server-capabilities", "revisions")].into_response())
        }
        ("GET", ["v1" | "v2", "users", "authenticate"]) => {
            let token = context.bearer_token().await?;
            Ok(([("cache-control", "no-store")], token).into_response())
        }
        ("GET", ["v1" | "v2", "users", "check_credentials"]) => {
            Ok(context.user_name()?.to_owned().into_response())
        }
        ("GET", ["v2", "conans", "search"]) => Box::pin(search::respond(context)).await,
        (method, ["v2", "conans", name, version, user, channel, path @ ..]) => {
            let recipe = Reference::recipe([*name, *version, *user, *channel])?;
            let (reference, path) = match path {
                ["revisions", revision, "packages", id, path @ ..] => {
                    (recipe.with_binary(revision, id)?, path)
                }
                _ => (recipe, path),
            };
            if let ["revisions", revision, ..] = path {
                check_part("revision", revision)?;
            }
            match method {
                "GET" => Box::pin(read(context, &reference, path)).await,
                _ => Box::pin(write(context, &reference, path)).await,
            }
        }
        (_, ["v1", "conans" | "files", ..]) => Err(Error::invalid(
            "this registry does not serve the API without revisions; use Conan 2",
        )),
        _ => Err(context.unknown_route()),
    }
}

fn file_name(path: &[&str]) -> Result<String> {
    let name = path.join("/");
    match is_file_name(&name) {
        true => Ok(name),
        false => Err(Error::invalid(format!(
            "the file name {name:?} is invalid: use a relative path without '..', ':' and '\\'"
        ))),
    }
}

async fn write(context: &Context, reference: &Reference<'_>, path: &[&str]) -> Result<Response> {
    match (context.method(), path) {
        ("PUT", ["revisions", revision, "files", file @ ..]) => {
            let file = &file_name(file)?;
            Target {
                reference,
                revision,
                file,
            }
            .receive(context)
            .await?;
            return Ok(StatusCode::CREATED.into_response());
        }
        ("DELETE", []) => hosted::remove(context, reference, None).await?,
        ("DELETE", ["revisions", revision]) => {
            hosted::remove(context, reference, Some(revision)).await?
        }
        ("DELETE", ["revisions", revision, "packages"]) if reference.binary.is_none() => {
            hosted::remove_binaries(context, reference, revision, "").await?;
        }
        _ => return Err(context.unknown_route()),
    }
    Ok(StatusCode::OK.into_response())
}

async fn read(context: &Context, reference: &Reference<'_>, path: &[&str]) -> Result<Response> {
    let package = &context.package(&reference.name).await?;
    if package.name != reference.name {
        return Err(reference.not_found());
    }
    let proxied = match hosted::has_version(package, reference.version) {
        true => None,
        false => Some(Proxied::new(context, package, reference)?),
    };
    let reader = Reader {
        package,
        reference,
        proxied,
    };
    hosted::note_use(context, package, reference, path);
    let is_recipe = reference.binary.is_none();
    let value = match path {
        ["latest"] => describe(&reader.revisions(false).await?[0]),
        ["revisions"] => {
            // The client looks for a lock file's revision in this list, so no miss shows here.
            let revisions = reader.revisions(true).await?;
            let revisions = Vec::from_iter(revisions.iter().map(describe));
            json!({"reference": reference.to_string(), "revisions": revisions})
        }
        ["search"] if is_recipe => {
            reader
                .binaries(&reader.revisions(false).await?[0].id)
                .await?
        }
        ["revisions", revision, "search"] if is_recipe => reader.binaries(revision).await?,
        ["revisions", revision, "files"] => {
            let names = reader.file_names(revision).await?.into_iter();
            json!({"files": Value::from_iter(names.map(|name| (name, json!({}))))})
        }
        ["revisions", revision, "files", file @ ..] => {
            return reader.download(context, revision, &file_name(file)?).await;
        }
        _ => return Err(context.unknown_route()),
    };
    context.respond(Document::json(&value)?).await
}

/// Keeps the milliseconds, by which a client orders revisions.
fn describe(revision: &Revision) -> Value {
    let time = jiff::Timestamp::from_millisecond(revision.time.millis().cast_signed());
    json!({"revision": revision.id, "time": format!("{:.3}", time.unwrap_or_default())})
}

/// Reads a recipe or binary from the local package, or else from its upstream.
struct Reader<'a> {
    package: &'a Package,
    reference: &'a Reference<'a>,
    proxied: Option<Proxied<'a>>,
}

impl Reader<'_> {
    /// Returns at least one revision, the latest first.
    async fn revisions(&self, is_urgent: bool) -> Result<Vec<Revision>> {
        let mut revisions = match &self.proxied {
            Some(proxied) => proxied.revisions(is_urgent).await?,
            None => hosted::revisions(self.package, self.reference),
        };
        revisions.sort_by_key(|it| it.is_withdrawn);
        match revisions.is_empty() {
            true => Err(self.reference.not_found()),
            false => Ok(revisions),
        }
    }

    async fn binaries(&self, revision: &str) -> Result<Value> {
        if let Some(proxied) = &self.proxied {
            return proxied.configurations(revision).await;
        }
        let release = self
            .package
            .release(&self.reference.stored_version(revision));
        release
            .map(hosted::configurations)
            .ok_or_else(|| self.reference.lacks(revision))
    }

    fn local_files(&self, revision: &str) -> Result<hosted::Files<'_>> {
        let files = hosted::files(self.package, self.reference, revision);
        match files.contains_key(MANIFEST) {
            true => Ok(files),
            false => Err(self.reference.lacks(revision)),
        }
    }

    async fn file_names(&self, revision: &str) -> Result<Vec<String>> {
        match &self.proxied {
            Some(proxied) => proxied.file_names(revision).await,
            None => Ok(self
                .local_files(revision)?
                .into_keys()
                .map(str::to_owned)
                .collect()),
        }
    }

    async fn download(&self, context: &Context, revision: &str, name: &str) -> Result<Response> {
        let file = match &self.proxied {
            Some(proxied) => proxied.file(revision, name).await?,
            None => {
                let missing = || Error::not_found(format!("{} has no file {name}", self.reference));
                let file = self
                    .local_files(revision)?
                    .remove(name)
                    .ok_or_else(missing)?;
                file.clone()
            }
        };
        let freshness = match name {
            // Each download of a recipe or binary has one manifest, so that is what counts.
            MANIFEST => return context.download(self.package, &file).await,
            _ if name.starts_with(METADATA) => Freshness::Revalidate,
            _ => Freshness::Immutable,
        };
        context.serve_file(self.package, &file, freshness).await
    }
}
