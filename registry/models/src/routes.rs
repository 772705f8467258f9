//! The routes of all model types.

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_common::file_names::check_name;
use registry_protocol::{
    Checksums, Context, Document, Error, Freshness, OrInvalid, Package, Publication, PublishedFile,
    Release, Result,
};

use crate::onnx::manifest;
use crate::{Kind, index, parse_version, pytorch, report, tensorflow};

/// The header in which an upload can announce its hash.
const CHECKSUM: &str = "X-Checksum-Sha256";

pub(crate) async fn handle(kind: Kind, context: &Context) -> Result<Response> {
    match (context.method(), &context.path()[..]) {
        ("GET", [manifest::PATH]) if kind == Kind::Onnx => {
            let file = context.catalog_file(("", ""), manifest::PATH, manifest::render);
            file.await
        }
        ("GET", [file])
            if kind == Kind::PyTorch && context.is_mirror() && pytorch::has_hash(file) =>
        {
            let file = context.mirror(Freshness::Immutable, Checksums::default());
            file.await
        }
        ("GET", [name]) => list(kind, context, name).await,
        ("GET", [name, version]) => describe(kind, context, name, version).await,
        ("GET", [name, version, file]) => download(kind, context, [name, version, file]).await,
        ("PUT", [name, version, file @ ..]) if file.len() <= 1 => {
            let file = file.first().copied();
            Box::pin(publish(kind, context, (name, version), file)).await
        }
        ("DELETE", [name, version]) => {
            context.delete_version(name, version).await?;
            Ok(StatusCode::NO_CONTENT.into_response())
        }
        _ => Err(context.unknown_route()),
    }
}

fn find<'a>(package: &'a Package, version: &str) -> Result<&'a Release> {
    let missing = || Error::not_found(format!("{} has no version {version}", package.name));
    package.release(version).ok_or_else(missing)
}

async fn list(kind: Kind, context: &Context, name: &str) -> Result<Response> {
    let package = context.package(name).await?;
    if kind == Kind::TensorFlow && tensorflow::requested_format(context)?.is_some() {
        let example = package.latest(&kind).map_or("VERSION", |it| &it.version);
        return Err(Error::invalid(format!(
            "add a version, as in {}/{name}/{example}: tensorflow_hub caches a URL for ever",
            context.site().url
        )));
    }
    let render = move |package: &Package, site: &_| index::render(kind, package, site);
    context.document(&package, "", render).await
}

async fn describe(kind: Kind, context: &Context, name: &str, version: &str) -> Result<Response> {
    let package = context.package(name).await?;
    let release = find(&package, version)?;
    context.note_use(release);
    if kind == Kind::TensorFlow
        && let Some(format) = tensorflow::requested_format(context)?
    {
        let mut files = release.files.iter();
        let file = files.find(|it| report::model_of(it)["format"] == format);
        let missing = || Error::not_found(format!("{name} {version} has no {format} file"));
        return context.download(&package, file.ok_or_else(missing)?).await;
    }
    let version = index::version(kind, context.site(), &package.name, release);
    context.respond(Document::json(&version)?).await
}

async fn download(kind: Kind, context: &Context, path: [&str; 3]) -> Result<Response> {
    let [name, version, file] = path;
    let package = context.package(name).await?;
    let release = find(&package, version)?;
    context.note_use(release);
    let by_url = || (release.files.iter()).find(|it| index::url_name(kind, it) == file);
    let missing = || Error::not_found(format!("{name} {version} has no file {file}"));
    let file = release.file(file).or_else(by_url).ok_or_else(missing)?;
    // A signed URL cannot be used to get a later one.
    if context.query("link").is_some() && context.query("signature").is_none() {
        let link = context.signed_url(&path).await?;
        return context.respond(Document::text(link)).await;
    }
    if file.metadata.is_empty() {
        return context
            .serve_file(&package, file, Freshness::Immutable)
            .await;
    }
    context.download(&package, file).await
}

/// Receives the body as the file `name`, or else the files of a form.
async fn receive(context: &Context, name: Option<&str>) -> Result<Vec<PublishedFile>> {
    if let Some(name) = name {
        let file = PublishedFile::new(check_name(name)?, context.upload().await?);
        file.upload.verify(&Checksums {
            sha256: context.header(CHECKSUM).unwrap_or_default().to_owned(),
            ..Checksums::default()
        })?;
        return Ok(vec![file]);
    }
    if !context.is_multipart() || context.header(CHECKSUM).is_some() {
        return Err(Error::invalid(format!(
            "put one file at NAME/VERSION/FILE, or a multipart form without {CHECKSUM} at NAME/VERSION"
        )));
    }
    let (form, mut files) = (context.multipart().await?, Vec::<PublishedFile>::new());
    if let Some((field, _)) = form.fields.first() {
        return Err(Error::invalid(format!("the field {field:?} is not a file")));
    }
    for part in form.files {
        let name = check_name(&part.file_name)?;
        if files.iter().any(|it| it.name.eq_ignore_ascii_case(&name)) {
            return Err(Error::invalid(format!("two files are named {name}")));
        }
        files.push(PublishedFile::new(name, part.upload));
    }
    Ok(files)
}

async fn publish(
    kind: Kind,
    context: &Context,
    (name, version): (&str, &str),
    file: Option<&str>,
) -> Result<Response> {
    context.check_write(name).await?;
    let key = parse_version(version).or_invalid(&format!(
        "the version {version:?} is invalid: use up to three numbers, as in 3, 1.2.0 or 2.0-rc.1"
    ))?;
    let mut files = receive(context, file).await?;
    let inspect = move || Ok((report::inspect(kind, &mut files)?, files));
    let (details, files) = context.blocking(inspect).await?;
    let publication = Publication {
        name: name.to_owned(),
        version: version.to_owned(),
        version_key: key.to_string(),
        details: Some(details),
        files,
        ..Publication::default()
    };
    context.publish(publication).await?;
    Ok(StatusCode::CREATED.into_response())
}
