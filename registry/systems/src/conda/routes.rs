//! The routes of a channel and of the local channels below it. Remotes supply only the former, so
//! that an upstream's labels offer no way around the rules for a name.

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_common::distro;
use registry_protocol::{Checksums, Context, Error, Freshness, OrInvalid, Result};

use super::index::Subdir;
use super::names::{self, FORMATS};
use super::{package, upstream};

pub(super) async fn handle(context: &Context) -> Result<Response> {
    match (context.method(), &context.path()[..]) {
        ("PUT", [directory @ .., file]) => upload(context, names::prefix(directory)?, file).await,
        ("GET", ["channeldata.json" | "notices.json"]) if context.is_mirror() => {
            context
                .mirror(Freshness::Revalidate, Checksums::default())
                .await
        }
        ("GET", [channel @ .., subdir, file]) if names::is_subdir(subdir) => {
            let prefix = names::prefix(channel)?;
            match names::split_file_name(file) {
                Some((name, _)) => download(context, &(prefix + name), subdir, file).await,
                None => Box::pin(index(context, prefix, subdir, file)).await,
            }
        }
        ("DELETE", [channel @ .., subdir, file]) => {
            let (name, version) =
                names::split_file_name(file).ok_or_else(|| context.unknown_route())?;
            let name = names::prefix(channel)? + name;
            context
                .delete_files(&name, version, &[format!("{subdir}/{file}")])
                .await?;
            Ok(StatusCode::NO_CONTENT.into_response())
        }
        _ => Err(context.unknown_route()),
    }
}

async fn index(context: &Context, prefix: String, subdir: &str, file: &str) -> Result<Response> {
    let section = if prefix.is_empty() { subdir } else { "" };
    let is_small = section.is_empty() || !context.has_remotes();
    let file = file
        .strip_prefix("current_")
        .filter(|_| is_small)
        .unwrap_or(file);
    let is_bzip2 = match file {
        "repodata.json" | "repodata.json.zst" => false,
        "repodata.json.bz2" if is_small => true,
        // Clients probe for optional forms. An error could become a 401, at which they would stop.
        _ => {
            return Ok((
                StatusCode::NOT_FOUND,
                "no such file; the index is repodata.json\n",
            )
                .into_response());
        }
    };
    let upstreams = context
        .large_indexes(section, &upstream::locations(section))
        .await?;
    // Every channel has this subdir, so its absence shows a wrong address.
    if context.is_mirror() && subdir == "noarch" && upstreams.is_empty() {
        return Err(Error::not_found(
            "there is no such channel: a remote serves the one at its URL, which needs noarch/repodata.json",
        ));
    }
    let (cutoff, is_exempt) = context.age_cutoff();
    let index = Subdir {
        prefix,
        name: subdir.to_owned(),
        upstreams,
        cutoff,
        is_exempt: Box::new(is_exempt),
    };
    let variant = format!("{} {is_bzip2}", index.variant());
    let response = context.catalog_file(
        (section, &variant),
        file,
        move |catalog, _| match is_bzip2 {
            true => index.render_bzip2(catalog),
            false => index.render(catalog),
        },
    );
    Box::pin(response).await
}

async fn download(context: &Context, name: &str, subdir: &str, file: &str) -> Result<Response> {
    let section = if name.contains('/') {
        String::new()
    } else {
        format!("{subdir}/{name}")
    };
    let package = context.catalog_package(&section, name).await?;
    let found = package.file(&format!("{subdir}/{file}"));
    let (_, found) =
        found.ok_or_else(|| Error::not_found(format!("there is no {file} in {subdir}")))?;
    context.download(&package, found).await
}

async fn upload(context: &Context, directory: String, file: &str) -> Result<Response> {
    let format = FORMATS
        .into_iter()
        .find(|(extension, _)| file.ends_with(extension));
    let (extension, _) = format.or_invalid("the file's name must end in .conda or .tar.bz2")?;
    let upload = distro::single(distro::receive(context).await?)?;
    let publication = context
        .blocking(move || package::read(upload, &directory, extension))
        .await?;
    context.publish(publication).await?;
    Ok(StatusCode::CREATED.into_response())
}
