//! The routes of a yum repository. Each starts with a group of any number of segments.

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_common::distro::{self, checksum, placed};
use registry_protocol::{Context, Document, Error, Freshness, Result};

use super::{index, names, package};

const CUT_WARNING: &str = "warning: the file list is too long, so the index has only the files \
     below /etc and in bin directories\n";

pub(super) async fn handle(context: &Context) -> Result<Response> {
    let path = context.path();
    let end = path
        .iter()
        .position(|it| matches!(*it, "package" | "repodata"));
    let (segments, rest) = path.split_at(end.unwrap_or(path.len().saturating_sub(1)));
    let group = segments.join("/");
    match (context.method(), rest) {
        ("GET", ["repository.key"] | ["repodata", "repomd.xml.key"]) => {
            distro::repository_key(context).await
        }
        ("GET", [file]) if file.ends_with(".repo") => {
            let last = file.strip_suffix(".repo").filter(|it| !it.is_empty());
            let segments = Vec::from_iter(segments.iter().copied().chain(last));
            check_group(&segments)?;
            (context.respond(Document::text(repo_file(context, &segments)))).await
        }
        ("GET", [.., file]) if context.is_mirror() => {
            // A list is named by its hash, unless the upstream uses plain names.
            let prefix = file.split_once('-').filter(|_| path.contains(&"repodata"));
            let expected = prefix.and_then(|(hash, _)| checksum(hash));
            let freshness = match expected.is_some() || file.ends_with(".rpm") {
                true => Freshness::Immutable,
                false => Freshness::Revalidate,
            };
            context
                .mirror(freshness, expected.unwrap_or_default())
                .await
        }
        ("GET", ["repodata", file]) => {
            check_group(segments)?;
            let (signer, section) = (context.signer().await?, group.clone());
            context
                .catalog_file(
                    (&section, &signer.fingerprint()),
                    file,
                    move |catalog, _| index::render(catalog, &group, &signer),
                )
                .await
        }
        (
            "GET",
            ["package", name, version, architecture] | ["package", name, version, architecture, _],
        ) => {
            check_group(segments)?;
            download(
                context,
                &group,
                (name, &stored_version(version)),
                architecture,
            )
            .await
        }
        ("PUT", ["upload"]) => upload(context, segments).await,
        ("DELETE", ["package", name, version, architecture]) => {
            let version = stored_version(version);
            let file = names::file_name(name, &version, architecture);
            distro::remove(context, (name, &version), &file, &group).await?;
            Ok(StatusCode::NO_CONTENT.into_response())
        }
        _ => Err(context.unknown_route()),
    }
}

fn check_group(segments: &[&str]) -> Result<()> {
    names::is_group(segments).then_some(()).ok_or_else(|| {
        Error::invalid("invalid group: use up to 8 segments of letters, digits and '+-._'")
    })
}

/// Accepts `EPOCH-VERSION-RELEASE` too, as Gitea spells it.
pub(super) fn stored_version(version: &str) -> String {
    let count = usize::from(version.matches('-').count() == 2);
    names::Evr::parse(&version.replacen('-', ":", count)).text()
}

/// Renders a `.repo` file. The signed index has each package's hash, so packages need no signature.
/// A remote without a key relies on the signatures of the packages instead.
fn repo_file(context: &Context, group: &[&str]) -> String {
    let (url, label) = (&context.site().url, &context.site().label);
    let id = [&["devflow", label.as_str()], group].concat().join("-");
    let checks = match context.is_mirror() && context.mirror_key().is_none() {
        true => "repo_gpgcheck=0\ngpgcheck=1".to_owned(),
        false => format!("repo_gpgcheck=1\ngpgcheck=0\ngpgkey={url}/repository.key"),
    };
    format!(
        "[{}]\nname={}\nbaseurl={}\nenabled=1\n{checks}\n",
        id.replace('+', "-"),
        [&[label.as_str()], group].concat().join(" "),
        [&[url.as_str()], group].concat().join("/"),
    )
}

async fn download(
    context: &Context,
    group: &str,
    (name, version): (&str, &str),
    architecture: &str,
) -> Result<Response> {
    let package = context.catalog_package(group, name).await?;
    let file = names::file_name(name, version, architecture);
    let release = package.release(version);
    let entry = release.and_then(|it| placed(it).find(|it| it.place == group && it.name == file));
    let entry =
        entry.ok_or_else(|| Error::not_found(format!("there is no file {file} in /{group}")))?;
    context.download(&package, entry.file).await
}

async fn upload(context: &Context, group: &[&str]) -> Result<Response> {
    let upload = distro::single(distro::receive(context).await?)?;
    check_group(group)?;
    if (context.query("sign")).is_some_and(|it| !matches!(it.as_str(), "false" | "0")) {
        return Err(Error::invalid(
            "the registry signs its index but not packages; sign with rpmsign before uploading",
        ));
    }
    let (parsed, is_cut) = context.blocking(|| package::read(upload)).await?;
    distro::publish(context, &parsed, &group.join("/"), names::compare).await?;
    Ok((StatusCode::CREATED, if is_cut { CUT_WARNING } else { "" }).into_response())
}
