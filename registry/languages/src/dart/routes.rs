//! The routes of a pub repository. The upload itself publishes, so any frontend serves any step.

use axum::response::{IntoResponse, Response};
use http::{StatusCode, header};
use registry_common::parse::MAX_MANIFEST_BYTES;
use registry_protocol::{Context, Document, Error, OrInvalid, Result, encode_segment};
use serde_json::{Value, json};

use super::{MEDIA_TYPE, listing, pubspec};

pub(super) async fn handle(context: &Context) -> Result<Response> {
    let path = context.path();
    let rest = match &path[..] {
        ["api", "packages", rest @ ..] => rest,
        ["packages", name, "versions", file] if context.method() == "GET" => {
            return download(context, name, file).await;
        }
        _ => &[],
    };
    match (context.method(), rest) {
        ("GET", ["versions", "new"]) => {
            context.user_name()?;
            let url = format!("{}/api/packages/versions/new/upload", context.site().url);
            (context.respond(document(&json!({"url": url, "fields": {}})))).await
        }
        ("POST", ["versions", "new", "upload"]) => Box::pin(upload(context)).await.or_else(as_xml),
        ("GET", ["versions", "new", "finalize", name, version]) => {
            let package = context.writable_package(name).await?;
            (package.filter(|it| it.release(version).is_some()))
                .ok_or_else(|| missing(name, version))?;
            let message = format!("Published {name} {version}.");
            (context.respond(document(&json!({"success": {"message": message}})))).await
        }
        ("GET", [name]) => {
            let package = context.package(name).await?;
            (context.document(&package, "", |it, site| {
                Ok(document(&listing::render(it, site)))
            }))
            .await
        }
        ("GET", [name, "advisories"]) => {
            let found = context.upstream_indexes(name, "advisories", MAX_MANIFEST_BYTES);
            let body = found.await?.into_iter().next();
            let body =
                body.ok_or_else(|| Error::not_found("no upstream lists advisories for it"))?;
            context.respond(Document::new(MEDIA_TYPE, body)).await
        }
        ("GET", [name, "files", file]) => download(context, name, file).await,
        ("GET", [name, "versions", version] | [name, version]) => {
            let package = context.package(name).await?;
            let release = package.release(version).inspect(|it| context.note_use(it));
            let entry = release.and_then(|it| listing::entry(&package.name, it, context.site()));
            (context.respond(document(&entry.ok_or_else(|| missing(name, version))?))).await
        }
        _ => Err(context.unknown_route()),
    }
}

fn document(value: &Value) -> Document {
    Document::new(MEDIA_TYPE, value.to_string())
}

fn missing(name: &str, version: &str) -> Error {
    Error::not_found(format!("{name} has no version {version}"))
}

async fn download(context: &Context, name: &str, file: &str) -> Result<Response> {
    let version = file.strip_suffix(".tar.gz").unwrap_or(file);
    let package = context.package(name).await?;
    let file = package.release(version).and_then(|it| it.files.first());
    (context.download(&package, file.ok_or_else(|| missing(name, version))?)).await
}

async fn upload(context: &Context) -> Result<Response> {
    let form = context.multipart().await?;
    let archive = form
        .file("file")
        .or_invalid("the form has no file `file`")?
        .upload
        .clone();
    let publication = context.blocking(move || pubspec::read(archive)).await?;
    let location = format!(
        "{}/api/packages/versions/new/finalize/{}/{}",
        context.site().url,
        publication.name,
        encode_segment(&publication.version)
    );
    context.publish(publication).await?;
    Ok((StatusCode::NO_CONTENT, [(header::LOCATION, location)]).into_response())
}

/// Renders a refused upload as a cloud storage service would, since the client prints no other form.
fn as_xml(error: Error) -> Result<Response> {
    if !matches!(error.status.as_u16(), 400 | 405 | 409 | 413 | 507) {
        return Err(error);
    }
    let message = error.message.replace('&', "&amp;").replace('<', "&lt;");
    let body = format!("<?xml version=\"1.0\"?><Error><Message>{message}</Message></Error>");
    Ok((
        error.status,
        [(header::CONTENT_TYPE, "application/xml")],
        body,
    )
        .into_response())
}
