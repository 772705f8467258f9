//! The routes of a Composer 2 repository, at Gitea's paths.

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_common::parse;
use registry_protocol::{
    Context, Document, Error, Format, IndexFiles, OrInvalid, Package, Result, encode_segment,
};
use serde_json::{Value, json};

use super::package::{self, Fields};
use super::{Composer, audit, index};

/// The results on a page of a search, by default and at most.
const PAGE_SIZES: (usize, usize) = (30, 100);

pub(super) async fn handle(context: &Context) -> Result<Response> {
    match (context.method(), &context.path()[..]) {
        ("GET", ["packages.json"]) => Box::pin(root(context)).await,
        ("GET", ["list.json"]) => Box::pin(list(context)).await,
        ("GET", ["search.json"]) => search(context).await,
        ("GET", ["p2", vendor, file]) => metadata(context, vendor, file).await,
        // A reverse proxy may have decoded the slash in the name.
        ("GET", ["files", name @ .., version, file]) => {
            let package = context.package(&name.join("/")).await?;
            let found = package
                .release(version)
                .and_then(|release| release.file(file));
            let found = found.ok_or_else(|| {
                Error::not_found(format!(
                    "{file} not found; run `composer update` if its branch or tag has moved"
                ))
            })?;
            context.download(&package, found).await
        }
        ("POST", [audit::PATH]) => Box::pin(audit::handle(context)).await,
        ("PUT", []) => {
            // A `+` that is not percent-encoded arrives as a space.
            let version = context
                .query("version")
                .unwrap_or_default()
                .replace(' ', "+");
            let upload = context.upload().await?;
            context
                .publish(context.blocking(|| package::read(upload, version)).await?)
                .await?;
            Ok(StatusCode::CREATED.into_response())
        }
        _ => Err(context.unknown_route()),
    }
}

async fn metadata(context: &Context, vendor: &str, file: &str) -> Result<Response> {
    let stem = file
        .strip_suffix(".json")
        .ok_or_else(|| context.unknown_route())?;
    let project = stem.strip_suffix("~dev").unwrap_or(stem);
    let (name, is_dev) = (format!("{vendor}/{project}"), project != stem);
    match context.package(&name).await {
        Ok(package) => {
            context
                .document(&package, stem, move |it, site| {
                    index::render(it, site, is_dev)
                })
                .await
        }
        // With upstreams there is no list of names, so Composer also asks for names that packages
        // only provide. As an error this could become a 401, which would stop it.
        Err(error) if error.is_not_found() && context.has_remotes() => {
            Ok(Composer.error_response(&error))
        }
        Err(error) => Err(error),
    }
}

/// Responds with JSON about the local packages that the viewer sees.
async fn catalog(
    context: &Context,
    variant: &str,
    render: impl FnOnce(&[Package]) -> Value + Send + 'static,
) -> Result<Response> {
    let response = context.catalog_file(("", variant), "", |catalog, _| {
        Ok(IndexFiles::from([(
            String::new(),
            Document::json(&render(&catalog.packages))?,
        )]))
    });
    response.await
}

async fn root(context: &Context) -> Result<Response> {
    let url = &context.site().url;
    let mut root = json!({
        "metadata-url": format!("{url}/p2/%package%.json"),
        "search": format!("{url}/search.json?q=%query%&type=%type%"),
        "list": format!("{url}/list.json"),
    });
    audit::announce(context, &mut root).await?;
    if context.has_remotes() {
        return context.respond(Document::json(&root)?).await;
    }
    let variant = format!("root {}", root[audit::PATH]);
    // Without the list, Composer asks for every package of a project, and stops at a 401.
    let render = |packages: &[Package]| {
        root["available-packages"] = packages.iter().map(|it| it.name.as_str()).collect();
        root
    };
    catalog(context, &variant, render).await
}

/// Returns the fields of a package's latest version, if it has the type `kind` or that is empty.
fn latest(package: &Package, kind: &str) -> Option<Fields> {
    let fields = parse::from_metadata(&package.latest(&Composer)?.metadata);
    let actual = package::text(&fields, "type");
    (kind.is_empty() || kind == actual || kind == "library" && actual.is_empty()).then_some(fields)
}

/// Whether a name matches a pattern in which `*` is any text.
fn matches(pattern: &str, name: &str) -> bool {
    let mut parts = pattern.split('*');
    let (start, end) = (parts.next().unwrap_or_default(), parts.next_back());
    let rest = name.strip_prefix(start);
    let rest =
        rest.and_then(|rest| parts.try_fold(rest, |rest, part| Some(rest.split_once(part)?.1)));
    rest.is_some_and(|rest| end.map_or(rest.is_empty(), |end| rest.ends_with(end)))
}

async fn list(context: &Context) -> Result<Response> {
    let query = |name| context.query(name).unwrap_or_default().to_lowercase();
    let (mut filter, vendor, kind) = (query("filter"), query("vendor"), query("type"));
    let variant = format!("list {filter:?} {vendor:?} {kind:?}");
    while filter.contains("**") {
        filter = filter.replace("**", "*");
    }
    let render = move |packages: &[Package]| {
        let listed = packages.iter().filter(|it| {
            (filter.is_empty() || matches(&filter, &it.name))
                && (vendor.is_empty() || it.name.split('/').next() == Some(&vendor))
                && latest(it, &kind).is_some()
        });
        json!({"packageNames": Vec::from_iter(listed.map(|it| &it.name))})
    };
    catalog(context, &variant, render).await
}

async fn search(context: &Context) -> Result<Response> {
    let number = |name: &str, default: usize| {
        let number = context
            .query(name)
            .map_or(Some(default), |it| it.parse().ok());
        number
            .filter(|it| *it > 0)
            .or_invalid(&format!("{name} must be a number from 1"))
    };
    let (page, size) = (
        number("page", 1)?,
        number("per_page", PAGE_SIZES.0)?.min(PAGE_SIZES.1),
    );
    let [text, kind] = ["q", "type"].map(|name| context.query(name).unwrap_or_default());
    let (packages, site) = (context.search_all(&text).await?, context.site().clone());
    let render = move || {
        let found = Vec::from_iter(packages.iter().filter(|it| latest(it, &kind).is_some()));
        let mut results = Vec::new();
        for package in found.chunks(size).nth(page - 1).unwrap_or_default() {
            let Some(release) = package.latest(&Composer) else {
                continue;
            };
            let fields = index::entry(&package.name, release, &site)?;
            results.push(json!({
                "name": package.name,
                "description": package::text(&fields, "description"),
                "downloads": package.head().map(|it| it.downloads),
                "abandoned": fields.get("abandoned"),
            }));
        }
        let mut body = json!({"results": results, "total": found.len()});
        if page.saturating_mul(size) < found.len() {
            let [text, kind] = [&text, &kind].map(|it| encode_segment(it));
            body["next"] = json!(format!(
                "{}/search.json?q={text}&type={kind}&page={}&per_page={size}",
                site.url,
                page + 1
            ));
        }
        Document::json(&body)
    };
    context.respond(context.blocking(render).await?).await
}
