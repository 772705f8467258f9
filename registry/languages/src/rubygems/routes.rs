//! The routes of a gem server.

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_common::file_names::{Readings, is_unavailable};
use registry_protocol::{
    Catalog, Context, Document, Error, Freshness, IndexFiles, OrInvalid, Result, VersionState,
};
use url::form_urlencoded;

use super::legacy::{self, Selection};
use super::{attestations, compact, gem, version};

/// The one section of the catalog.
const SECTION: &str = "";

/// The largest form of a yank.
const MAX_FORM_BYTES: usize = 4096;

pub(super) async fn handle(context: &Context) -> Result<Response> {
    match (context.method(), &context.path()[..]) {
        // Older versions of `gem install` use the compact index only if this succeeds.
        ("GET", []) => context.respond(Document::text("RubyGems registry\n")).await,
        ("GET", ["info", name]) => info(context, name).await,
        ("GET", ["gems", file]) => download(context, file).await,
        ("GET", ["quick", "Marshal.4.8", file]) => specification(context, file).await,
        ("GET", [file]) => catalog_file(context, file).await,
        ("GET", ["api", "v1", "attestations", file]) => attestations::serve(context, file).await,
        ("POST", ["api", "v1", "gems"]) => push(context).await,
        ("DELETE", ["api", "v1", "gems", "yank"]) => yank(context).await,
        _ => Err(context.unknown_route()),
    }
}

async fn catalog_file(context: &Context, file: &str) -> Result<Response> {
    let render: fn(&Catalog) -> Result<Document> = match file {
        "versions" => |catalog| Ok(compact::document(compact::versions(catalog))),
        "names" => |catalog| Ok(compact::document(compact::names(catalog))),
        "specs.4.8.gz" => |catalog| legacy::list(catalog, Selection::Released),
        "latest_specs.4.8.gz" => |catalog| legacy::list(catalog, Selection::Latest),
        "prerelease_specs.4.8.gz" => |catalog| legacy::list(catalog, Selection::Prerelease),
        _ => return Err(context.unknown_route()),
    };
    // Each file is a variant of its own, so that Bundler does not wait for the Marshal lists.
    let path = file.to_owned();
    context
        .catalog_file((SECTION, file), file, move |catalog, _| {
            Ok(IndexFiles::from([(path, render(catalog)?)]))
        })
        .await
}

async fn info(context: &Context, name: &str) -> Result<Response> {
    match context.package(name).await {
        Ok(package) if package.name == name => {
            context
                .document(&package, "info", |package, _| {
                    Ok(compact::document(compact::info(package)))
                })
                .await
        }
        Ok(package) => Err(Error::not_found(format!(
            "{name} is spelled {}",
            package.name
        ))),
        // Bundler gives up on the index if a gem of `/versions` has no file here, as when all its
        // versions are yanked upstream or are too new.
        Err(error) if is_unavailable(&error) => {
            match context.catalog_package(SECTION, name).await {
                Ok(_) => {
                    context
                        .respond(compact::document(compact::SEPARATOR.to_owned()))
                        .await
                }
                Err(_) => Err(error),
            }
        }
        Err(error) => Err(error),
    }
}

async fn download(context: &Context, name: &str) -> Result<Response> {
    let stem = name
        .strip_suffix(".gem")
        .ok_or_else(|| context.unknown_route())?;
    let (package, _) = Readings::of(stem, version::is_valid)
        .find(context, None)
        .await?;
    let (_, file) = package.file(name).ok_or_else(|| context.unknown_route())?;
    context.download(&package, file).await
}

async fn specification(context: &Context, name: &str) -> Result<Response> {
    let stem = name
        .strip_suffix(".gemspec.rz")
        .ok_or_else(|| context.unknown_route())?;
    let (package, stored) = Readings::of(stem, version::is_valid)
        .find(context, None)
        .await?;
    if let Some((_, file)) = package.file(name).filter(|it| !package.is_local(it.0)) {
        return context
            .serve_file(&package, file, Freshness::Immutable)
            .await;
    }
    if let Some(release) = package.release(stored) {
        context.note_use(release);
    }
    let stored = stored.to_owned();
    context
        .document(&package, name, move |package, _| {
            legacy::specification(
                &package.name,
                package.release(&stored).or_invalid("no such version")?,
            )
        })
        .await
}

async fn push(context: &Context) -> Result<Response> {
    let (upload, attestations) = match context.is_multipart() {
        true => attestations::split(&context.multipart().await?)?,
        false => (context.upload().await?, None),
    };
    let mut publication = context.blocking(move || gem::read(upload)).await?;
    let (name, stored) = (publication.name.clone(), publication.version.clone());
    let stem = format!("{name}-{stored}");
    Readings::of(&stem, version::is_valid)
        .check_unused(context, &name)
        .await?;
    publication
        .files
        .extend(attestations.map(|it| attestations::file(&stem, it)));
    context.publish(publication).await?;
    Ok((StatusCode::CREATED, format!("Published {name} {stored}\n")).into_response())
}

async fn yank(context: &Context) -> Result<Response> {
    context.user_name()?;
    let body = context.body(MAX_FORM_BYTES).await?;
    let field = |key: &str| {
        let found = form_urlencoded::parse(&body).find(|(name, _)| name == key);
        found
            .map(|(_, value)| value.into_owned())
            .or_else(|| context.query(key))
    };
    let name = field("gem_name").or_invalid("the form has no gem_name")?;
    let number = field("version").or_invalid("the form has no version")?;
    let wanted = version::join(&number, &field("platform").unwrap_or_default());
    let (package, key) = (
        context.writable_package(&name).await?,
        version::key(&wanted),
    );
    let releases = package
        .as_ref()
        .map_or(&[][..], |package| &package.releases);
    let release = releases
        .iter()
        .find(|it| version::is_valid(&wanted) && version::key(&it.version) == key);
    let release = release.ok_or_else(|| {
        Error::not_found(format!(
            "{name} has no version {wanted}; a platform's gem needs --platform"
        ))
    })?;
    if !release.is_yanked() {
        context
            .set_state(&name, &release.version, VersionState::Yanked, "")
            .await?;
    }
    Ok(format!("Yanked {name} {}\n", release.version).into_response())
}
