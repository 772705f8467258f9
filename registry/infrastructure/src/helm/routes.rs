//! The routes of a chart repository, and ChartMuseum's API for changing it.

use axum::Json;
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_common::file_names::Readings;
use registry_protocol::{
    Context, Document, Error, Freshness, IndexFiles, OrInvalid, Publication, Result, Upload,
};
use serde_json::json;

use super::chart::{self, Provenance};
use super::{Helm, index, version};

/// The one section of the catalog.
const SECTION: &str = "";

const INDEX: &str = "index.yaml";

pub(super) async fn handle(context: &Context) -> Result<Response> {
    match (context.method(), &context.path()[..]) {
        ("GET", [INDEX]) => {
            context
                .catalog_file((SECTION, INDEX), INDEX, |catalog, site| {
                    Ok(IndexFiles::from([(
                        INDEX.to_owned(),
                        index::index(catalog, site),
                    )]))
                })
                .await
        }
        ("GET", [file] | ["charts", file]) => download(context, file).await,
        ("GET", ["api", "charts"]) => list_charts(context).await,
        ("GET", ["api", "charts", name]) => list_versions(context, name).await,
        ("GET", ["api", "charts", name, version]) => describe(context, name, version).await,
        ("POST", ["api", route @ ("charts" | "prov")]) => {
            Box::pin(upload(context, *route == "prov")).await?;
            Ok((StatusCode::CREATED, Json(json!({"saved": true}))).into_response())
        }
        ("DELETE", ["api", "charts", name, version]) => {
            context.delete_version(name, version).await?;
            Ok(Json(json!({"deleted": true})).into_response())
        }
        _ => Err(context.unknown_route()),
    }
}

async fn download(context: &Context, name: &str) -> Result<Response> {
    let archive = name.strip_suffix(".prov").unwrap_or(name);
    let stem = archive
        .strip_suffix(".tgz")
        .ok_or_else(|| context.unknown_route())?;
    let (package, _) = Readings::of(stem, version::is_valid)
        .find(context, Some(SECTION))
        .await?;
    let (_, file) =
        (package.file(name)).ok_or_else(|| Error::not_found(format!("{name} not found")))?;
    match archive == name {
        true => context.download(&package, file).await,
        false => {
            context
                .serve_file(&package, file, Freshness::Immutable)
                .await
        }
    }
}

async fn list_charts(context: &Context) -> Result<Response> {
    let number = |name: &str, default: usize| match context.query(name) {
        Some(text) => text
            .parse::<usize>()
            .or_invalid(&format!("{name} must be a number")),
        None => Ok(default),
    };
    let (offset, limit) = (number("offset", 0)?, number("limit", usize::MAX)?);
    context
        .catalog_file(
            (SECTION, &format!("charts {offset} {limit}")),
            "",
            move |catalog, _| {
                let document =
                    Document::new("application/json", index::charts(catalog, offset, limit));
                Ok(IndexFiles::from([(String::new(), document)]))
            },
        )
        .await
}

async fn list_versions(context: &Context, name: &str) -> Result<Response> {
    let package = context.catalog_package(SECTION, name).await?;
    context
        .document(&package, "versions", |package, _| {
            let versions = index::versions(package).unwrap_or_else(|| "[]".to_owned());
            Ok(Document::new("application/json", versions))
        })
        .await
}

async fn describe(context: &Context, name: &str, version: &str) -> Result<Response> {
    let package = context.catalog_package(SECTION, name).await?;
    let release = match version {
        "latest" => package.latest(&Helm),
        _ => package.release(version),
    };
    let release = release.inspect(|it| context.note_use(it));
    let entry = release.and_then(|release| index::entry(&package.name, release));
    let entry =
        entry.ok_or_else(|| Error::not_found(format!("{name} has no version {version}")))?;
    context.respond(Document::json(&entry)?).await
}

/// Receives a chart, a provenance file or both, as a form or else as the body.
async fn receive(
    context: &Context,
    is_provenance: bool,
) -> Result<(Option<Upload>, Option<Upload>)> {
    if !context.is_multipart() {
        let upload = Some(context.upload().await?);
        return Ok(if is_provenance {
            (None, upload)
        } else {
            (upload, None)
        });
    }
    let form = context.multipart().await?;
    let [archive, provenance] =
        ["chart", "prov"].map(|field| form.file(field).map(|it| it.upload.clone()));
    let known = usize::from(archive.is_some()) + usize::from(provenance.is_some());
    match known == form.files.len() + form.fields.len() {
        true => Ok((archive, provenance)),
        false => Err(Error::invalid(
            "the form can have only the files `chart` and `prov`, once each",
        )),
    }
}

async fn upload(context: &Context, is_provenance: bool) -> Result<()> {
    let (archive, provenance) = receive(context, is_provenance).await?;
    let provenance = context
        .blocking(move || provenance.map(Provenance::read).transpose())
        .await?;
    let Some(archive) = archive else {
        let provenance = provenance.or_invalid("the form has no file `chart` or `prov`")?;
        return context
            .publish(add_provenance(context, provenance).await?)
            .await;
    };
    let sha256 = archive.checksums().sha256;
    let mut publication = context.blocking(move || chart::read(archive)).await?;
    let (name, version) = (&publication.name, &publication.version);
    let stem = format!("{name}-{version}");
    Readings::of(&stem, version::is_valid)
        .check_unused(context, name)
        .await?;
    if let Some(provenance) = provenance {
        let file = provenance.into_file(&chart::file_name(name, version), &sha256)?;
        publication.files.push(file);
    }
    context.publish(publication).await
}

async fn add_provenance(context: &Context, provenance: Provenance) -> Result<Publication> {
    let package = context.writable_package(&provenance.name).await?;
    let name = chart::file_name(&provenance.name, &provenance.version);
    let archive = package.as_ref().and_then(|package| package.file(&name));
    let missing = || {
        Error::not_found(format!(
            "upload {name} before its provenance file, or with it"
        ))
    };
    provenance.into_publication(&archive.ok_or_else(missing)?.1.checksums.sha256)
}
