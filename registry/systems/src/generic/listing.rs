//! Directory listings, as JSON or as the HTML in which Ivy and Gradle look for versions.
//!
//! An upstream's page is never passed on: only the names that it links to are.

use std::collections::BTreeMap;

use axum::response::Response;
use http::{StatusCode, header};
use percent_encoding::percent_decode_str;
use registry_common::parse::{escape_xml, format_time};
use registry_protocol::{Context, Document, Error, Package, ReleaseFile, Result, encode_segment};
use serde_json::json;
use url::Url;

use super::path::{self, ROOT_FILE};

/// Names and whether each is a directory, with the file if it is a local version's.
type Entries = BTreeMap<(String, bool), Option<ReleaseFile>>;

/// The local state of a package name.
enum Name {
    Local(Package),
    /// A hidden, deleted or similar package has it, or there is no remote.
    Taken,
    Free,
}

async fn look_up(context: &Context, name: &str) -> Result<Name> {
    if context.merges(name) {
        return match context.package(name).await {
            Err(error) if error.is_not_found() => Ok(Name::Free),
            found => found.map(Name::Local),
        };
    }
    match context.local_package(name).await {
        Ok(found) => Ok(found.map_or(Name::Free, Name::Local)),
        Err(error) if error.is_not_found() => Ok(Name::Taken),
        // The patterns can still allow names below this one.
        Err(error) if error.status == StatusCode::FORBIDDEN => {
            match context.allows_upstream(name) {
                true => Ok(Name::Taken),
                false => Ok(Name::Free),
            }
        }
        Err(error) => Err(error),
    }
}

pub(super) async fn serve(context: &Context, directory: &[&str]) -> Result<Response> {
    directory
        .iter()
        .copied()
        .try_for_each(path::check_segment)?;
    let prefix = String::from_iter(directory.iter().flat_map(|it| [*it, "/"]));
    let children = context.child_names(&prefix, ROOT_FILE).await?;
    let mut entries = Entries::from_iter(children.into_iter().map(|it| (it, None)));
    let version = path::version_of(directory)?;
    let (mut asks_upstream, mut has_upstream_files) = (true, true);
    if let Some((name, version)) = &version {
        let own = look_up(context, &directory.join("/")).await?;
        asks_upstream = matches!(own, Name::Free) || context.merges(&directory.join("/"));
        if let Name::Local(package) = own {
            let releases = package
                .releases
                .iter()
                .filter(|it| !it.is_yanked() && !path::is_reserved(&it.version));
            entries.extend(releases.map(|it| ((it.version.clone(), true), None)));
        }
        let parent = look_up(context, name).await?;
        has_upstream_files = matches!(parent, Name::Free) || context.merges(name);
        if let Name::Local(package) = parent
            && let Some(release) = package.release(version)
        {
            asks_upstream = false;
            entries.extend(
                release
                    .files
                    .iter()
                    .map(|it| ((it.name.clone(), false), Some(it.clone()))),
            );
        }
    }
    if asks_upstream {
        for (url, page) in context.upstream_directories().await? {
            let links = context.blocking(move || links(&url, &page)).await?;
            let names = Vec::from_iter(links.iter().map(|(name, _)| name.clone()));
            let parent = directory.join("/");
            let mut hidden = context.denied_versions(&parent, &names).await?;
            // A directory without a digit is taken for a part of other packages' names.
            let versions = links
                .iter()
                .filter(|it| it.1 && it.0.contains(char::is_numeric));
            let versions = Vec::from_iter(versions.map(|it| it.0.clone()));
            hidden.extend(context.uncached_versions(&parent, &versions).await?);
            for (name, is_directory) in links.into_iter().filter(|it| !hidden.contains(&it.0)) {
                let package = version.as_ref().map_or(&name, |(package, _)| package);
                if is_directory || has_upstream_files && context.allows_upstream(package) {
                    entries.entry((name, is_directory)).or_default();
                }
            }
        }
    }
    if entries.is_empty() {
        return Err(Error::not_found(format!("there are no files in /{prefix}")));
    }
    let is_json = context
        .header(header::ACCEPT)
        .is_some_and(|it| it.starts_with("application/json"));
    let document = context
        .blocking(move || render(&prefix, &entries, is_json))
        .await?;
    context.respond(document).await
}

/// Returns the direct children of the directory `url` that its page links to.
fn links(url: &str, page: &[u8]) -> Result<Vec<(String, bool)>> {
    let (base, page) = (
        Url::parse(url).map_err(Error::internal)?,
        String::from_utf8_lossy(page),
    );
    let decode = |url: &Url| {
        percent_decode_str(url.path())
            .decode_utf8_lossy()
            .into_owned()
    };
    let directory = decode(&base);
    let child = |tag: &str| {
        let lower = tag.to_ascii_lowercase();
        lower.strip_prefix('a')?.strip_prefix(char::is_whitespace)?;
        let value = &tag[lower.find("href=")? + "href=".len()..];
        let href = match value.chars().next()? {
            quote @ ('"' | '\'') => value[1..].split(quote).next()?,
            _ => value.split([' ', '>']).next()?,
        };
        let target = base
            .join(&href.replace("&amp;", "&"))
            .ok()
            .filter(|it| it.origin() == base.origin())?;
        let path = decode(&target);
        let rest = path.strip_prefix(&directory)?;
        let name = rest.strip_suffix('/').unwrap_or(rest);
        path::check_segment(name).ok()?;
        Some((name.to_owned(), name != rest))
    };
    Ok(page.split('<').skip(1).filter_map(child).collect())
}

fn render(prefix: &str, entries: &Entries, is_json: bool) -> Result<Document> {
    let mut entries = Vec::from_iter(entries);
    entries.sort_by_cached_key(|&((name, is_directory), _)| (!is_directory, path::sort_key(name)));
    let time = |file: &ReleaseFile| file.published.and_then(format_time);
    if is_json {
        let entries = entries.iter().map(|((name, is_directory), file)| {
            let (kind, file) = (
                if *is_directory { "directory" } else { "file" },
                file.as_ref(),
            );
            json!({"name": name, "type": kind, "size": file.map(|it| it.size),
                "sha256": file.map(|it| &it.checksums.sha256), "created_at": file.and_then(time)})
        });
        return Document::json(&Vec::from_iter(entries));
    }
    let title = format!("Index of /{}", escape_xml(prefix));
    let mut html = format!(
        "<!DOCTYPE html>\n<html lang=\"en\"><head><meta name=\"color-scheme\" content=\"light dark\">\
         <title>{title}</title></head>\n<body><h1>{title}</h1><pre>\n"
    );
    if !prefix.is_empty() {
        html += "<a href=\"../\">../</a>\n";
    }
    for ((name, is_directory), file) in entries {
        // Ivy skips a link that differs from its text, and versions can have a plus sign.
        let href = encode_segment(name).replace("%2B", "+");
        let slash = if *is_directory { "/" } else { "" };
        html += &format!("<a href=\"{href}{slash}\">{}{slash}</a>", escape_xml(name));
        if let Some(file) = file {
            let width = 70_usize.saturating_sub(name.chars().count());
            html += &format!(
                " {:>width$} {:>12}",
                time(file).unwrap_or_default(),
                file.size
            );
        }
        html.push('\n');
    }
    Ok(Document::new(
        "text/html; charset=utf-8",
        html + "</pre></body></html>\n",
    ))
}
